# By hand: what these print depends on the machine, so they are not tests.
benches = {'store_bench': storage_dep, 'memtable_bench': storage_pure_dep, 'log_bench': storage_dep,
  'claim_bench': core_dep, 'lone_bench': client_dep, 'query_bench': client_dep,
  'txn_bench': client_dep, 'resp_bench': []}
# Beside etcd; scripts/setup bench installs it.
nghttp2_dep = dependency('libnghttp2', required: false)
if nghttp2_dep.found()
  benches += {'etcd_bench': nghttp2_dep}
endif
foreach name, deps : benches
  exe = executable(name, name + '.c', dependencies: deps, kwargs: for_tests)
  test_targets += exe
  # The exception: it aborts if a placement or a plan for 1,000 nodes fails.
  if name == 'claim_bench'
    link = custom_target(input: exe, kwargs: as_link)
    test_targets += link
    test('plans for 1000 nodes', env_exe, args: [link[0], '1'], suite: ['model', 'long'],
      timeout: 1200)
  endif
endforeach
