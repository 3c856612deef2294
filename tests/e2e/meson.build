# Real processes, driven by Debian's own Python, which sees python3-protobuf. The suite "nodes"
# starts the most kinds of threads: .ci/run has its quick tests under ASan, too.
e2e_python = find_program('/usr/bin/python3')
if is_variable('quoitd') and is_variable('quoit_exe')
  proto_dir = meson.project_source_root() / 'proto'
  # Programs that use the shared library.
  programs = {}
  foreach source : ['library.c', 'library_order.c', 'library_strong.c', 'library_doors.c',
      'library_select.c', 'library_txn.c', 'library_switch.c',
      'library_indexes.c', 'library_sql.c',
      'library_patch.c', 'library_spread.c', 'library_types.c',
      'library_lease.c', 'library_stop.c', '../../chaos/strong_client.c']
    exe = executable(fs.stem(source), 'library' / source, link_with: libquoit,
      dependencies: source == 'library_sql.c' ? jansson_dep : [],
      kwargs: for_tests)
    link = custom_target(input: exe, kwargs: as_link)
    test_targets += link
    programs += {fs.stem(source): link[0]}
  endforeach
  # name: number of tests that share its cases and run side by side, arguments. Where there are
  # several, `--suite NAME` means all of them.
  e2e_tests = {
    'chaos': [4, [quoitd, proto_dir, programs['strong_client'], quoit_exe]],
    'jobs': [4, [quoitd, quoit_exe, proto_dir]],
    'expiry': [4, [quoitd, quoit_exe, proto_dir]],
    'command': [2, [quoitd, quoit_exe, programs['library']]],
    'gateway_keys': [1, [quoitd, quoit_exe]],
    'gateway_outcomes': [2, [quoitd, quoit_exe]],
    'gateway_server': [2, [quoitd, quoit_exe]],
    'gateway_shares': [2, [quoitd, quoit_exe]],
    'gateway_options': [1, [quoitd, quoit_exe]],
    'gateway_tenants': [1, [quoitd, quoit_exe]],
    'schema': [2, [quoitd, quoit_exe]],
    'dev': [1, [quoitd, quoit_exe]],
    'gateway_retries': [1, [quoitd, quoit_exe]],
    'queries': [1, [quoitd, quoit_exe, programs['library_order']]],
    'selections': [1, [quoitd, quoit_exe, proto_dir, programs['library_select']]],
    'sql_engine': [3, [quoitd, quoit_exe, programs['library_sql']]],
    'sql': [2, [quoitd, quoit_exe, programs['library_sql'], proto_dir]],
    'sql_statements': [4, [quoitd, quoit_exe, programs['library_sql']]],
    'listings': [3, [quoitd, quoit_exe, programs['library_sql']]],
    'sql_checks': [1, [quoitd, quoit_exe, programs['library_sql']]],
    'sql_types': [3, [quoitd, quoit_exe, programs['library_sql']]],
    'sqlite': [4, [quoitd, quoit_exe, programs['library_sql']]],
    'updates': [1, [quoitd, quoit_exe, programs['library_strong'], programs['library_txn']]],
    'leases': [1, [quoitd, quoit_exe, programs['library_lease'], programs['library_stop']]],
    'bucket_switch': [1, [quoitd, quoit_exe, proto_dir, programs['library_switch']]],
    'library_doors': [1, [quoitd, quoit_exe, proto_dir, programs['library_doors']]],
    'cold': [2, [quoitd, quoit_exe]],
    'sorted_runs': [7, [quoitd, quoit_exe]],
    'daemon': [2, [quoitd, proto_dir]],
    'recover': [2, [quoitd, quoit_exe]],
    'copies': [2, [quoitd, quoit_exe, proto_dir]],
    'rings': [2, [quoitd, quoit_exe, ring_tamper[0]]],
    'status': [1, [quoitd, quoit_exe, meson.project_source_root()]],
    'splits': [1, [quoitd, quoit_exe, meson.project_source_root()]],
    'hot': [1, [quoitd, quoit_exe, proto_dir, meson.project_source_root()]],
    'rates': [2, [quoitd, quoit_exe, proto_dir]],
    'healing': [3, [quoitd, quoit_exe]],
    'salvage': [1, [quoitd, quoit_exe]],
    'os_limits': [1, [quoitd, quoit_exe]],
    'steward': [1, [quoitd, quoit_exe]],
    'balance': [4, [quoitd, quoit_exe, proto_dir]],
    'auto_balance': [1, [quoitd, quoit_exe]],
    'watching': [1, [quoitd, quoit_exe]],
    'watch': [2, [quoitd, quoit_exe]],
    'feed_outage': [1, [quoitd, quoit_exe]],
    'simulate': [1, [quoit_exe, meson.project_source_root()]],
    'forecast': [4, [quoitd, quoit_exe]],
    'sizes': [1, [quoitd, quoit_exe]],
    'auto_lead': [1, [quoitd, quoit_exe]],
    'skew': [1, [quoitd, quoit_exe]],
    'distances': [2, [quoitd, quoit_exe]],
    'worker_skew': [1, [quoitd, quoit_exe]],
    'worker_connections': [1, [quoitd, quoit_exe]],
    'quota': [2, [quoitd, quoit_exe, proto_dir]],
    'alerts': [1, []],
    'region_outage': [1, [quoitd, quoit_exe]],
    'distant_move': [1, [quoitd, quoit_exe]],
    'distant_scans': [1, [quoitd, quoit_exe]],
    'residency': [1, [quoitd, quoit_exe]],
    'region_txn': [1, [quoitd, quoit_exe]],
    'sweeper': [1, [quoitd, quoit_exe, proto_dir]],
    'install': [1, [quoitd, quoit_exe]],
    'monitors': [1, [quoitd, quoit_exe, proto_dir]],
    'page_api': [1, [quoitd, quoit_exe, proto_dir]],
    'slow': [1, [quoitd, quoit_exe, proto_dir]],
    'redis_twin': [4, [quoitd, quoit_exe]],
    'redis_kills': [3, [quoitd, quoit_exe]],
    'redis_scripts': [2, [quoitd, quoit_exe]],
    'redis_full': [1, [quoitd, quoit_exe]],
    'forwarding': [1, [quoitd, quoit_exe, proto_dir]],
    'backpressure': [1, [quoitd, quoit_exe, proto_dir]],
    'volume': [1, [quoitd, proto_dir]],
    'client': [1, [quoitd, proto_dir]],
    'tls': [2, [quoitd, quoit_exe, proto_dir]],
    'rights': [2, [quoitd, quoit_exe, proto_dir]],
    'index_protocol': [1, [quoitd, quoit_exe, proto_dir]],
    'limit_orders': [1, [quoitd, quoit_exe, proto_dir]],
    'redis_port': [1, [quoitd, quoit_exe, proto_dir]],
    'redis_queue': [2, [quoitd, quoit_exe]],
    'unfriendly': [1, [quoitd, quoit_exe, proto_dir]],
    'gateway_rights': [2, [quoitd, quoit_exe]],
    'switch': [1, [quoitd, quoit_exe, proto_dir, programs['strong_client']]],
    'strong': [1, [quoitd, quoit_exe, proto_dir]],
    'type_protocol': [1, [quoitd, quoit_exe, proto_dir]],
    'txn_protocol': [1, [quoitd, quoit_exe, proto_dir]],
    'many': [1, [quoitd, quoit_exe, proto_dir]],
    'key_ranges': [1, [quoitd, quoit_exe, proto_dir]],
    'order': [1, [quoitd, quoit_exe, proto_dir]],
    'order_faults': [2, [quoitd, quoit_exe, proto_dir]],
    'backup_bank': [1, [quoitd, quoit_exe]],
    'backup_consistent': [2, [quoitd, quoit_exe]],
    'backup': [4, [quoitd, quoit_exe, meson.project_source_root()]],
    'backup_follow': [3, [quoitd, quoit_exe]],
    'mirror': [3, [quoitd, quoit_exe]],
    'snapshot': [1, [quoitd, quoit_exe]],
    'archive': [2, [quoitd, quoit_exe]],
    'import_templates': [1, [quoitd, quoit_exe]],
    'redis_import': [1, [quoitd, quoit_exe]],
    'restore_keys': [1, [quoitd, quoit_exe]],
    'restore': [1, [quoitd, quoit_exe]],
    'restore_users': [1, [quoitd, quoit_exe]],
    'restore_points': [1, [quoitd, quoit_exe]],
    'backup_remote': [3, [quoitd, quoit_exe]],
    'backup_s3': [1, [quoitd, quoit_exe]],
    'properties': [1, [quoitd, quoit_exe]],
    'carriers': [1, [quoitd, quoit_exe]],
    'standby_states': [1, [quoitd, quoit_exe]],
    'certs': [1, [quoitd, quoit_exe]],
    'txn': [1, [quoitd, quoit_exe, proto_dir, meson.project_source_root()]],
    'shell': [1, [quoitd, quoit_exe]],
    'query_command': [2, [quoitd, quoit_exe, meson.project_source_root()]],
    'top': [1, [quoitd, quoit_exe, proto_dir]],
    'access_orders': [1, [quoitd, quoit_exe, proto_dir]],
    'users': [1, [quoitd, quoit_exe, proto_dir]],
    'buckets': [1, [quoitd, quoit_exe, meson.project_source_root()]],
    'partitions': [1, [quoitd, quoit_exe, meson.project_source_root()]],
    'indexes': [4, [quoitd, quoit_exe, meson.project_source_root(), programs['library_indexes']]],
    'late_writes': [1, [quoitd, quoit_exe]],
    'open_quorum': [1, [quoitd, quoit_exe]],
    'sql_joins': [1, [quoitd, quoit_exe]],
    'sql_warnings': [1, [quoitd, quoit_exe]],
    'times': [1, [quoitd, quoit_exe]],
    'admin': [1, [quoit_exe, meson.project_source_root()]],
    'gateway_openapi': [1, [quoitd, quoit_exe]],
    'gateway_smoke': [1, [quoitd, quoit_exe]],
    'periods': [2, [quoitd, quoit_exe]],
    'early_warnings': [1, [quoitd, quoit_exe]],
  }
  # A daemon that knows one level more than ours, as the next version will: one file is compiled
  # anew. All of such a version: meson setup build-next -Dc_args=-DLEVEL_MAX=8
  exe = executable('quoitd-next', '../../server/main.c', '../../proto/level.c',
    c_args: '-DLEVEL_MAX=8', dependencies: edge_dep, kwargs: for_tests)
  quoitd_next = custom_target(input: exe, kwargs: as_link)
  test_targets += quoitd_next
  # And one that forms a cluster of level 4.
  exe = executable('quoitd-4', '../../server/main.c', '../../proto/level.c',
    c_args: '-DLEVEL_MAX=4', dependencies: edge_dep, kwargs: for_tests)
  quoitd_4 = custom_target(input: exe, kwargs: as_link)
  test_targets += quoitd_4
  e2e_tests += {'redis_walk': [4, [quoitd, quoit_exe, quoitd_4[0]]]}
  e2e_tests += {'redis_databases': [2, [quoitd, quoit_exe, quoitd_4[0]]]}
  e2e_tests += {
    'heal_commands': [1, [quoitd, quoit_exe, quoitd_4[0], meson.project_source_root()]]}
  e2e_tests += {
    'pushdown': [1, [quoitd, quoit_exe, programs['library_sql'], proto_dir, quoitd_4[0]]]}
  e2e_tests += {'regions': [1, [quoitd, quoit_exe, quoitd_4[0]]]}
  e2e_tests += {'trash': [1, [quoitd, quoit_exe, quoitd_4[0]]]}
  e2e_tests += {'dead_node': [1, [quoitd, quoit_exe, quoitd_4[0], meson.project_source_root()]]}
  # Programs of users cannot load a library that a sanitizer has changed.
  if get_option('b_sanitize') == 'none'
    e2e_tests += {
      'levels': [2, [quoitd, quoitd_next[0], quoit_exe, meson.project_source_root()]],
      'large_ring': [2, [quoitd, quoit_exe, ring_tamper[0]]],
      'containers': [2, [quoitd, quoit_exe, meson.project_source_root()]],
    }
    page_tests = ['docs', 'backup_page', 'c_page', 'data_pages', 'feed_page', 'generated_pages',
      'hot_spots_page', 'partitioning_page', 'query_page', 'redis_page', 'security_page',
      'regions_page', 'time_series_page', 'transactions_page', 'tutorial_page', 'http_page',
      'undo_page', 'standby_page', 'schema_pages']
    page_tests += python_dep.found() ? ['python_pages', 'recipes_page'] : []
    foreach name : page_tests
      e2e_tests += {name: [1, [quoitd, quoit_exe, meson.project_source_root()]]}
    endforeach
    if python_dep.found()
      python_folder = meson.project_build_root() / 'client/python'
      e2e_tests += {
        'bucket_copy': [4, [quoitd, quoit_exe, python_folder, proto_dir]],
        'nearest': [1, [quoitd, quoit_exe, python_folder]],
        'batched': [1, [quoitd, quoit_exe, python_folder]],
        'python': [1, [quoitd, quoit_exe, python_folder]],
        'patch': [1, [quoitd, quoit_exe, python_folder, programs['library_patch'], quoitd_4[0]]],
        'python_barrier': [1, [quoitd, quoit_exe, python_folder]],
        'python_cache': [1, [quoitd, quoit_exe, python_folder]],
        'python_dbapi': [1, [quoitd, quoit_exe, python_folder]],
        'python_examples': [1, [quoitd, quoit_exe, python_folder]],
        'python_locks': [1, [quoitd, quoit_exe, python_folder]],
        'python_process': [1, [quoitd, quoit_exe, python_folder]],
        'python_queries': [1, [quoitd, quoit_exe, python_folder]],
        'python_ranges': [1, [quoitd, quoit_exe, python_folder]],
        'sql_writes': [2, [quoitd, quoit_exe, python_folder]],
        'slow': [1, [quoitd, quoit_exe, proto_dir, python_folder]],
        'spread': [2, [quoitd, quoit_exe, python_folder, programs['library_spread']]],
        'types': [1, [quoitd, quoit_exe, python_folder, programs['library_types']]],
        'sql_strict': [1, [quoitd, quoit_exe, python_folder]],
        'python_tenants': [1, [quoitd, quoit_exe, python_folder]],
        'standby_status': [1, [quoitd, quoit_exe, python_folder]],
        'fences': [1, [quoitd, quoit_exe, python_folder]],
        'switchover': [3, [quoitd, quoit_exe, python_folder]],
        'python_testing': [1, [quoitd, quoit_exe]],
        'python_txn': [1, [quoitd, quoit_exe, python_folder, proto_dir]],
        'python_waits': [1, [quoitd, quoit_exe, python_folder]],
        'python_watch': [1, [quoitd, quoit_exe, python_folder]],
        'python_wheel': [1, [quoitd]],
      }
    endif
  endif
  e2e_tests += {'gateway_streams': [1, [quoitd, quoit_exe]],
    'gateway_streams_long': [3, [quoitd, quoit_exe]]}
  # What scripts/test leaves out; a name means all its parts. The gate runs both kinds, and
  # under ASan the medium ones and those of "nodes".
  e2e_medium = ['access_orders', 'auto_balance', 'balance 2', 'balance 3', 'balance 4', 'certs',
    'python_barrier', 'batched',
    'gateway_streams', 'gateway_shares', 'gateway_tenants', 'schema 1',
    'command 1', 'copies 1', 'daemon 2', 'hot', 'install', 'key_ranges', 'library_doors',
    'sql_statements 1', 'cold 1', 'feed_outage', 'region_outage',
    'archive 1', 'auto_lead', 'sql_engine 2', 'gateway_openapi',
    'sql_writes 1', 'gateway_rights 2',
    'monitors', 'periods 1', 'python_process', 'python_queries', 'python_ranges', 'query_command 2',
    'gateway_keys', 'gateway_outcomes 1', 'nearest', 'pushdown',
    'backup_consistent 1',
    'patch', 'python_cache', 'python_dbapi', 'http_page',
    'backup_remote 1', 'redis_scripts 1', 'redis_databases 1',
    'quota 2', 'rates 2', 'redis_full', 'redis_walk 1', 'redis_walk 2', 'redis_walk 4', 'restore',
    'rights 1', 'splits', 'spread 2', 'sql 2', 'status', 'steward', 'type_protocol', 'unfriendly',
    'trash', 'dead_node', 'heal_commands', 'late_writes', 'open_quorum', 'regions', 'distances 1',
    'carriers', 'restore_users',
    'properties', 'python_tenants', 'users', 'watch 2', 'watching', 'worker_connections',
    'sql_joins', 'sql_strict', 'sql_warnings', 'gateway_server 1']
  e2e_long = ['backup 2', 'backup 3', 'backup 4', 'bucket_copy 2', 'bucket_copy 3', 'bucket_copy 4',
    'gateway_streams_long', 'fences', 'standby_states', 'switchover',
    'mirror', 'snapshot', 'backup_bank', 'backup_consistent 2',
    'archive 2', 'cold 2', 'sorted_runs 2', 'sorted_runs 3', 'sorted_runs 4', 'sorted_runs 5',
    'sorted_runs 6', 'sorted_runs 7', 'distances 2', 'region_txn', 'sql_writes 2',
    'chaos', 'containers', 'expiry', 'forecast', 'indexes 2', 'indexes 3', 'indexes 4', 'jobs',
    'sql_statements 2', 'sql_statements 3', 'sql_statements 4', 'gateway_server 2',
    'sql_types 2', 'sql_types 3', 'listings 2', 'listings 3',
    'early_warnings', 'gateway_outcomes 2', 'gateway_retries', 'distant_move', 'sql_engine 3',
    'backup_follow', 'undo_page', 'standby_status', 'standby_page', 'recipes_page',
    'levels', 'order_faults', 'periods 2', 'python_wheel', 'recover 1', 'redis_kills',
    'redis_scripts 2',
    'redis_queue 2', 'redis_twin 2', 'redis_twin 3', 'redis_twin 4', 'residency',
    'backup_remote 2', 'backup_remote 3', 'backup_s3', 'redis_databases 2',
    'gateway_rights 1', 'restore_keys', 'restore_points',
    'salvage', 'os_limits',
    'large_ring', 'distant_scans', 'rings', 'skew', 'worker_skew', 'sqlite', 'healing', 'volume']
  # These mostly wait, for half a minute or more, and so begin first.
  e2e_first = ['command', 'daemon', 'status', 'periods', 'docs', 'strong', 'watch']
  # The gate runs these under TSan, beside "nodes", which has a gateway and a mirror.
  e2e_threads = ['redis_port', 'sorted_runs 1']
  # Under TSan these need two cores to meet their deadlines.
  e2e_alone = get_option('b_sanitize') != 'thread' ? [] : [
    'indexes 2', 'mirror 1', 'gateway_streams_long 1', 'backup_follow 1']
  e2e_test = {'protocol': 'tap', 'timeout': 1200, 'priority': 2}
  e2e_folders = ['cluster', 'command', 'data', 'library', 'pages', 'promise', 'python', 'redis',
    'security', 'gateway']
  foreach name, t : e2e_tests
    foreach folder : e2e_folders
      file = folder / 'test_' + name + '.py'
      if fs.exists(file)
        break
      endif
    endforeach
    command = ['-B', files(file), t[1]]
    suites = name in ['chaos', 'jobs', 'daemon', 'client', 'leases', 'slow', 'forwarding',
      'gateway_smoke'] ? ['e2e', 'nodes'] : ['e2e']
    suites += t[0] > 1 ? name : []
    foreach part : range(1, t[0] + 1)
      title = t[0] > 1 ? '@0@ @1@'.format(name, part) : name
      length = name in e2e_long or title in e2e_long ? ['long'] : []
      length += name in e2e_medium or title in e2e_medium ? ['medium'] : []
      length += title in e2e_threads ? ['threads'] : []
      test(title, e2e_python, args: [command, '@0@/@1@'.format(part, t[0])], suite: suites + length,
        is_parallel: title not in e2e_alone,
        kwargs: e2e_test + (name in e2e_first ? {'priority': 3} : {}))
    endforeach
    # Cases that assert a time or a rate run alone.
    if fs.read(file).contains('\n@timed')
      test(name + ' timed', e2e_python, args: [command, 'timed'], kwargs: e2e_test, suite: suites,
        is_parallel: false)
    endif
  endforeach
  test('rig', e2e_python, suite: 'e2e', kwargs: e2e_test,
    args: ['-B', files('../rig/test_rig.py'), quoitd, quoit_exe])
  # One case of each of these long tests is quick enough for scripts/test.
  foreach name, case : {'chaos': 'killed_nodes_lose_nothing', 'jobs': 'a_lost_node_is_replaced'}
    test(name + ' short', e2e_python, suite: ['e2e', 'nodes'], kwargs: e2e_test,
      args: ['-B', files('cluster/test_' + name + '.py'), e2e_tests[name][1], case])
  endforeach
  test('carriers short', e2e_python, suite: 'e2e', kwargs: e2e_test,
    args: ['-B', files('data/test_carriers.py'), quoitd, quoit_exe, 'every_field_has_a_row'])
  test('backup_follow short', e2e_python, suite: ['e2e', 'medium', 'threads'], kwargs: e2e_test,
    args: ['-B', files('command/test_backup_follow.py'), quoitd, quoit_exe,
      'each_restore_point_has_its_state_and_a_stop_loses_nothing'])
  foreach suite, case : {'nodes': 'a_bucket_is_copied_and_is_then_read_only',
      'medium': 'every_kind_of_bucket_and_change_is_followed'}
    test('mirror ' + suite, e2e_python, suite: ['e2e', suite], kwargs: e2e_test,
      args: ['-B', files('command/test_mirror.py'), quoitd, quoit_exe, case])
  endforeach
  if 'switchover' in e2e_tests
    test('switchover short', e2e_python, suite: ['e2e', 'medium'], kwargs: e2e_test,
      args: ['-B', files('command/test_switchover.py'), e2e_tests['switchover'][1],
        'a_switchover_under_load_loses_nothing'])
  endif
  # Between them, these seeds have most kinds of action.
  foreach seed : [5, 9, 11, 24, 43, 45, 86]
    test('operator @0@'.format(seed), e2e_python, suite: ['e2e', 'long', 'operator'],
      kwargs: e2e_test, args: ['-B', files('../operator/test_operator.py'), quoitd, quoit_exe,
                               '--seed=@0@'.format(seed)])
  endforeach
  # With sorted runs so small that flushes and compactions never stop.
  foreach part : range(1, e2e_tests['chaos'][0] + 1)
    test('chaos with runs @0@'.format(part), e2e_python, suite: ['e2e', 'nodes', 'long'],
      kwargs: e2e_test, env: {'QUOIT_TEST_RUNS': '1'},
      args: ['-B', files('cluster/test_chaos.py'), e2e_tests['chaos'][1],
             '@0@/@1@'.format(part, e2e_tests['chaos'][0])])
  endforeach
  test('chaos with runs timed', e2e_python, suite: ['e2e', 'nodes', 'long'], kwargs: e2e_test,
    env: {'QUOIT_TEST_RUNS': '1'}, is_parallel: false,
    args: ['-B', files('cluster/test_chaos.py'), e2e_tests['chaos'][1], 'timed'])
  # Replicas that differ come to agree; the same program measures it (tests/bench/README.md).
  test('repair', e2e_python, suite: ['e2e', 'long'], kwargs: e2e_test,
    args: ['-B', files('../bench/repair.py'), '--tap', '--build', meson.project_build_root(),
           '--tamper', store_tamper[0]],
    depends: [quoitd, quoit_exe])
  if get_option('b_sanitize') == 'none'
    test('thirty nodes', e2e_python, suite: ['e2e', 'long'], timeout: 1200, is_parallel: false,
      args: ['-B', files('../bench/scale.py'), '--build', meson.project_build_root(),
             '--nodes', '3,30', '--workers', '2', '--keys', '2000', '--idle', '1'],
      depends: [quoitd, quoit_exe])
  endif
  # Not with a sanitizer either. A suite of its own, since it builds each release first; a part that
  # finds no build makes it, or waits for it.
  if get_option('b_sanitize') == 'none'
    roots = [meson.project_source_root(), meson.project_build_root()]
    today = [quoitd, quoit_exe, libquoit] + get_variable('python_package', [])
    test('soak', e2e_python, suite: ['e2e', 'long'], kwargs: e2e_test, depends: libquoit,
      args: ['-B', files('cluster/test_soak.py'), quoitd, quoit_exe, programs['strong_client']])
    # release: into how many parts its short and its long cases are divided. .ci/run has only the
    # short cases of the newest.
    releases = {'0.1.0': [1, 1], '0.2.0': [2, 1], '0.3.0': [5, 3], '0.4.0': [6, 3]}
    foreach version, n_parts : releases
      newest = version
    endforeach
    foreach version, n_parts : releases
      name = 'promise ' + version
      suites = version == newest ? ['promise', 'newest'] : ['promise']
      test(name + ' build', e2e_python, suite: suites, protocol: 'tap', timeout: 1200,
        priority: 3, args: ['-B', files('promise/releases.py'), roots, version])
      script = ['-B', files('promise/test_promise.py'), roots, version]
      foreach length, n : {'short': n_parts[0], 'long': n_parts[1]}
        foreach part : range(1, n + 1)
          test('@0@ @1@-@2@'.format(name, length, part), e2e_python, protocol: 'tap',
            suite: length == 'short' ? suites : 'promise', timeout: 1200, priority: 2,
            depends: today, args: script + [length, '@0@/@1@'.format(part, n)])
        endforeach
      endforeach
      test(name + ' timed', e2e_python, suite: 'promise', protocol: 'tap', timeout: 1200,
        is_parallel: false, depends: today, args: script + 'timed')
    endforeach
  endif
endif
