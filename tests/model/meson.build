# The same suite against the store and its model, and one against the other.
# What several tests share is compiled once.
foreach name, sources : {'store': ['store_rig.c', 'index_rig.c'], 'log': 'log_rig.c',
    'runs': 'runs_rig.c', 'fault': 'fault_store.c', 'disk': ['log_shim.c', 'log_disk.c'],
    'tamper': ['fault_tamper.c', 'scrub_rig.c']}
  rigs += {name: declare_dependency(link_whole: static_library('rig_' + name, sources,
    dependencies: [storage_dep, cmocka_dep], kwargs: for_tests))}
endforeach
store_rig_dep = [rigs['store'], storage_dep]
log_rig_dep = [rigs['log'], store_rig_dep]
claim_exact_dep = declare_dependency(sources: files('claim_exact.c'),
  dependencies: [core_dep, cc.find_library('m', required: false)])
# Left to scripts/check: each takes more than three seconds of CPU time.
long_tests = ['claim', 'store_twin', 'log_crash', 'store_order', 'store_chunks', 'store_log_io',
  'store_log_full', 'store_log_power', 'store_scan', 'store_scrub', 'store_index_scan',
  'store_runs_damage']
# These run again with sorted runs, in the whole gate.
runs_tests = ['store_twin', 'store_estimate', 'store_wipes', 'store_log_power', 'store_log_io',
  'store_log_full', 'store_kill']
model_tests = {
  'claim': claim_exact_dep,
  'log': log_rig_dep,
  'log_damage': log_rig_dep,
  'store': store_rig_dep,
  'store_cold': store_rig_dep,
  'store_crash': store_rig_dep,
  'store_index': [store_rig_dep, declare_dependency(
    link_args: ['-Wl,--wrap=mdb_get', '-Wl,--wrap=mdb_txn_commit', '-Wl,--wrap=XXH3_64bits',
      '-Wl,--wrap=mdb_cursor_open'])],
  'store_memory': [store_rig_dep, wrap_malloc_dep,
    declare_dependency(link_args: '-Wl,--wrap=aligned_alloc')],
  'store_strong': [store_rig_dep, declare_dependency(link_args: '-Wl,--wrap=lmdb_env_get')],
  'store_runs': [rigs['runs'], store_rig_dep],
  'store_runs_damage': [rigs['runs'], rigs['tamper'], store_rig_dep, lmdb_dep],
  'store_twin': store_rig_dep,
  'store_estimate': store_rig_dep,
  'store_weigh': [store_rig_dep, core_dep],
  'store_wipes': store_rig_dep,
}
foreach name, deps : model_tests
  exe = executable('test_model_' + name, 'test_' + name + '.c',
    dependencies: [deps, cmocka_dep], kwargs: for_tests)
  link = custom_target(input: exe, kwargs: as_link)
  test_targets += link
  test('model_' + name, env_exe, args: link[0], protocol: 'tap', env: unit_env, timeout: 400,
    suite: name in long_tests ? ['model', 'long'] : 'model')
  if name in runs_tests
    test('model_' + name + ' with runs', env_exe, args: ['QUOIT_TEST_RUNS=1', link[0]],
      protocol: 'tap', env: unit_env, timeout: 400, suite: ['model', 'long'])
  endif
endforeach

# Claim under another rule of zones than its own.
test_claim_loose = executable('test_model_claim_loose', 'test_claim.c',
  dependencies: [claim_exact_dep, cmocka_dep], c_args: '-DCLAIM_LOOSE',
  link_args: '-Wl,--wrap=claim_spread', kwargs: for_tests)
link = custom_target(input: test_claim_loose, kwargs: as_link)
test_targets += link
test('model_claim_loose', env_exe, args: link[0], protocol: 'tap', suite: ['model', 'long'],
  env: unit_env, timeout: 400)

# Disks that fail. log_shim stands between these programs and the kernel, so they export symbols.
log_fault_dep = [rigs['disk'], log_rig_dep]
fault_dep = [rigs['disk'], rigs['fault'], store_rig_dep]
tamper_dep = [rigs['tamper'], fault_dep]
# name -> source, dependencies
fault_tests = {
  'log_crash': ['test_log_crash.c', log_fault_dep],
  'log_io': ['test_log_io.c', log_fault_dep],
  'store_log': ['test_store_log.c', [fault_dep, declare_dependency(
    link_args: ['-Wl,--wrap=lmdb_snapshot_next', '-Wl,--wrap=log_append',
      '-Wl,--wrap=getrusage', '-Wl,--wrap=lmdb_walk_next', '-Wl,--wrap=log_segment_read',
      '-Wl,--wrap=log_stop', '-Wl,--wrap=pace_rest_ms', '-Wl,--wrap=madvise',
      '-Wl,--wrap=mincore'])]],
  'store_log_damage': ['test_store_log_damage.c', fault_dep],
  'store_log_full': ['test_store_log_full.c', fault_dep],
  'store_log_io': ['test_store_log_io.c', fault_dep],
  'store_holes': ['test_store_holes.c', fault_dep],
  'store_heal': ['test_store_heal.c', tamper_dep],
  'store_purge': ['test_store_purge.c', [tamper_dep, declare_dependency(
    link_args: '-Wl,--wrap=lmdb_txn_purge_next')]],
  'store_expiry': ['test_store_expiry.c', [tamper_dep, declare_dependency(
    link_args: '-Wl,--wrap=lmdb_txn_purge_next')]],
  'store_chunks': ['test_store_chunks.c', tamper_dep],
  'store_order': ['test_store_order.c', tamper_dep],
  'store_scan': ['test_store_scan.c', tamper_dep],
  'store_index_scan': ['test_store_index_scan.c', [tamper_dep, declare_dependency(
    link_args: ['-Wl,--wrap=store_log_has_room_to_build', '-Wl,--wrap=lmdb_txn_entry_put',
      '-Wl,--wrap=memtable_new_derived'])]],
  'store_mark': ['test_store_mark.c', fault_dep],
  'store_scrub': ['test_store_scrub.c', tamper_dep],
  'store_schedule': ['test_store_schedule.c', [tamper_dep, declare_dependency(
    link_args: ['-Wl,--wrap=scheduler_next_ms', '-Wl,--wrap=scheduler_charge'])]],
  'store_log_power': ['test_store_log_power.c', fault_dep],
  'store_lmdb': ['test_store_lmdb.c', [fault_dep, declare_dependency(
    link_args: '-Wl,--wrap=lmdb_txn_begin')]],
  'store_kill': ['test_store_kill.c', fault_dep],
}
store_tamper = executable('store_tamper', ['store_tamper.c', 'fault_tamper.c'],
  dependencies: [storage_dep, cmocka_dep, lmdb_dep], kwargs: for_tests)
ring_tamper = executable('ring_tamper', 'ring_tamper.c', dependencies: [core_dep, storage_dep],
  kwargs: for_tests)
store_tamper = custom_target(input: store_tamper, kwargs: as_link)
ring_tamper = custom_target(input: ring_tamper, kwargs: as_link)
test_targets += [store_tamper, ring_tamper]
foreach name, t : fault_tests
  exe = executable('test_' + name, t[0], dependencies: [t[1], cmocka_dep],
    export_dynamic: true, kwargs: for_tests)
  link = custom_target(input: exe, kwargs: as_link)
  test_targets += link
  test(name, env_exe, args: link[0], protocol: 'tap', env: unit_env, timeout: 1200,
    suite: name in long_tests ? ['fault', 'long'] : 'fault')
  if name in runs_tests
    test(name + ' with runs', env_exe, args: ['QUOIT_TEST_RUNS=1', link[0]], protocol: 'tap',
      env: unit_env, timeout: 1200, suite: ['fault', 'long'])
  endif
endforeach
