# A few hundred fixed seeds and all that ever failed; fresh ones: sim --minutes. See README.md.
sim_sources = files('ambush.c', 'check.c', 'client.c', 'disk.c', 'expiry.c', 'fault.c',
  'heap.c', 'linear.c', 'main.c', 'members.c', 'net.c', 'node.c', 'orders.c', 'rings.c',
  'scans.c', 'scans_check.c', 'scans_delete.c', 'scans_keys.c', 'search.c', 'stages.c',
  'strong.c', 'strong_ambush.c', 'strong_check.c', 'strong_client.c', 'strong_terms.c',
  'verdict.c', 'world.c')
sim_exe = executable('sim', sim_sources, dependencies: [core_dep, storage_dep],
  include_directories: root_inc)

# Meson has malloc fill memory; a worker's tables are tens of MiB of untouched zeros.
sim_env = environment({'MALLOC_PERTURB_': '0'})
# For a machine that others use as well: seconds, where a free one needs two minutes.
sim_timeout = 3600
sim_plain = get_option('b_sanitize') == 'none'
# With fewer some of what has to happen does not (COVERS_ALL in main.c).
sim_per_test = sim_plain ? 600 : 20
foreach part : [0, 1]
  test('sim seeds ' + (part + 1).to_string(), sim_exe, suite: 'sim', env: sim_env,
    timeout: sim_timeout, args: ['--quiet', '--seeds',
      '@0@..@1@'.format(part * 1000 + 1, part * 1000 + sim_per_test)])
endforeach
test('sim expiry seeds', sim_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: ['--quiet', '--expiry', '--seeds', sim_plain ? '1..100' : '1..5'])
test('sim scans seeds', sim_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: ['--quiet', '--scans', '--seeds', sim_plain ? '1..60' : '1..3'])
test('sim strong seeds', sim_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: ['--quiet', '--strong', '--seeds', sim_plain ? '1..100' : '1..6'])
test('sim kept seeds', sim_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: ['--quiet', '--file', files('kept_seeds.txt')])
test('sim repeats itself', sim_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: ['--quiet', '--twice', '--seeds', sim_plain ? '2001..2010' : '2001..2003'])
test('sim scans repeats itself', sim_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: ['--quiet', '--twice', '--scans', '--seeds', sim_plain ? '2001..2003' : '2001'])
test('sim strong repeats itself', sim_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: ['--quiet', '--twice', '--strong', '--seeds', sim_plain ? '2001..2003' : '2001'])
# The checker of strong keys, on histories that are made by hand.
test('sim search', executable('test_search', ['search.c', 'test_search.c'],
  dependencies: cmocka_dep, include_directories: root_inc),
  suite: 'unit', protocol: 'tap', env: unit_env)

# Who is there: clusters of membership alone. See gossip.c.
gossip_exe = executable('gossip', ['gossip.c', 'heap.c'], dependencies: core_dep,
  include_directories: root_inc)
test('sim gossip', gossip_exe, suite: 'sim', env: sim_env, timeout: sim_timeout, args: ['--check'])

# What decides about rings: registers alone. See registers.c.
registers_exe = executable('registers', ['heap.c', 'registers.c', 'registers_check.c',
  'seeds.c'],
  dependencies: core_dep, include_directories: root_inc)
foreach part : [0, 1]
  n = sim_plain ? 200 : 15
  test('sim registers seeds ' + (part + 1).to_string(), registers_exe, suite: 'sim', env: sim_env,
    timeout: sim_timeout, args: ['--seeds', '@0@..@1@'.format(part * n + 1, part * n + n)])
endforeach
test('sim registers repeats itself', registers_exe, suite: 'sim', env: sim_env,
  timeout: sim_timeout, args: ['--twice', '--seeds', '1001..1010'])

# What changes the cluster: registers and rebalancers. See jobs.c.
jobs_exe = executable('jobs', ['heap.c', 'jobs.c', 'jobs_check.c', 'jobs_levels.c',
  'jobs_node.c', 'jobs_recover.c', 'seeds.c'],
  dependencies: core_dep, include_directories: root_inc)
test('sim jobs', jobs_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: ['--seeds', sim_plain ? '1..100' : '1..10'])
test('sim jobs repeats itself', jobs_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: ['--twice', '--seeds', '1001..1005'])

# The list of planted mistakes has to follow the code: noticed with the change, and not only in the
# long gate.
test('mutant texts', find_program('mutants.py'), suite: 'unit', protocol: 'tap',
  args: ['--texts', meson.project_source_root()])
# The planted mistakes: minutes, so not among the tests. meson test --benchmark --suite mutation
if sim_plain
  benchmark('sim mutants', find_program('mutants.py'), suite: 'mutation', protocol: 'tap',
    timeout: 3600, depends: [sim_exe, gossip_exe, registers_exe, jobs_exe],
    args: [meson.project_source_root(), meson.project_build_root()])
endif
