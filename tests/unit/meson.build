# One executable per file, cmocka in TAP mode, so that each case counts.
# Room -> name -> the dependency it tests. Add a line for a new file.
# Fails chosen allocations; see the test.
wrap_malloc_dep = declare_dependency(
  link_args: ['-Wl,--wrap=malloc', '-Wl,--wrap=calloc', '-Wl,--wrap=realloc'])
# What several tests share is compiled once. Name: source, the rig that it builds on, dependencies.
rigs = {}
foreach name, r : {
  'wire_sample': [['proto/wire_sample.c', 'proto/wire_sample_strong.c',
                   'proto/wire_sample_access.c'], '', proto_dep],
  'tls': ['proto/tls_rig.c', '', tls_dep],
  'own_ring': ['core/own_ring.c', '', core_dep],
  'story': ['core/story.c', 'own_ring', core_dep],
  'cluster': ['core/cluster.c', 'own_ring', [core_dep, storage_dep]],
  'register': ['core/register_rig.c', '', core_dep],
  'job': ['core/job_rig.c', '', core_dep],
  'fill': ['core/fill_scene.c', 'cluster', core_dep],
  'round': ['core/round.c', 'cluster', core_dep],
  'row': ['core/row_scene.c', 'fill', core_dep],
  'scan': ['core/scan_scene.c', 'cluster', core_dep],
  'strong': ['core/strong_scene.c', 'cluster', core_dep],
}
  rigs += {name: declare_dependency(dependencies: [rigs.get(r[1], []), r[2]],
    link_whole: static_library('rig_' + name, r[0], dependencies: [r[2], cmocka_dep],
      kwargs: for_tests))}
endforeach
unit_tests = {
  'proto': {
    'address': proto_dep,
    'bucket': proto_dep,
    'common': tls_dep,
    'descriptor': pb_dep,
    'err': proto_dep,
    'frame': proto_dep,
    'join_token': tls_dep,
    'proto_memory': [rigs['wire_sample'], wrap_malloc_dep],
    'range': proto_dep,
    'select': proto_dep,
    'slice': [proto_dep, threads_dep],
    'tables': [proto_dep, pb_dep],
    'tls_files': rigs['tls'],
    'tls_session': rigs['tls'],
    'token': [proto_dep, murmur_dep],
    'wire': rigs['wire_sample'],
    'wire_access': rigs['wire_sample'],
    'wire_bad': rigs['wire_sample'],
    'wire_bucket': rigs['wire_sample'],
    'wire_map': proto_dep,
    'wire_direct': rigs['wire_sample'],
    'wire_gap': proto_dep,
    'wire_range': proto_dep,
    'wire_strong': proto_dep,
  },
  'storage': {
    'map_line': storage_pure_dep,
    'merge': storage_pure_dep,
    'cell': storage_pure_dep,
    'cold': storage_pure_dep,
    'fate': storage_pure_dep,
    'store_tally': storage_pure_dep,
    'pace': storage_pure_dep,
    'log_group': storage_pure_dep,
    'log_room': storage_pure_dep,
    'pass_place': storage_pure_dep,
    'record': storage_pure_dep,
    'room': storage_pure_dep,
    'log_record': storage_pure_dep,
    'zone': storage_dep,
    'memtable': [storage_pure_dep, threads_dep, wrap_malloc_dep],
  },
  'core': {
    'antientropy': [rigs['cluster'], wrap_malloc_dep],
    'purge': rigs['round'],
    'floor': rigs['round'],
    'purge_expiry': rigs['round'],
    'purge_dropped': rigs['fill'],
    'floor_facts': rigs['cluster'],
    'admission': core_dep,
    'belonging': core_dep,
    'access_change': core_dep,
    'cut_off': core_dep,
    'core_buckets': core_dep,
    'rows': [core_dep, storage_pure_dep],
    'claim': core_dep,
    'clock_expiry': core_dep,
    'coordinator': rigs['story'],
    'coordinator_expiry': rigs['story'],
    'coordinator_ring': rigs['story'],
    'core_values': core_dep,
    'disk_watch': core_dep,
    'replica': rigs['story'],
    'replica_suspect': rigs['story'],
    'scan_range': rigs['scan'],
    'scan_aim': rigs['scan'],
    'scan_merge': rigs['scan'],
    'scan_every_replica': rigs['scan'],
    'shared_reads': rigs['story'],
    'stamped_delete': [rigs['story'], rigs['round']],
    'strong_leader': rigs['strong'],
    'strong_batch': [rigs['strong'],
      declare_dependency(link_args: ['-Wl,--wrap=copy_new', '-Wl,--wrap=blob_copy'])],
    'strong_rule': core_dep,
    'strong_keys': core_dep,
    'strong_promise': rigs['strong'],
    'strong_doubt': rigs['strong'],
    'strong_route': rigs['strong'],
    'strong_upkeep': rigs['strong'],
    'strong_fill': [rigs['strong'], rigs['fill']],
    'strong_scan': rigs['strong'],
    'form': core_dep,
    'latency': core_dep,
    'lineage': rigs['own_ring'],
    'own_requests': rigs['cluster'],
    'split_requests': rigs['cluster'],
    'own_rings': rigs['cluster'],
    'membership': core_dep,
    'membership_clock': core_dep,
    'membership_ring': core_dep,
    'plan': core_dep,
    'job': rigs['job'],
    'rebalancer': rigs['job'],
    'rebalancer_access': rigs['job'],
    'rebalancer_bucket': rigs['job'],
    'rebalancer_level': rigs['job'],
    'rebalancer_open': rigs['job'],
    'plan_rows': rigs['job'],
    'cuts': core_dep,
    'refusal': core_dep,
    'rights': core_dep,
    'register': rigs['register'],
    'register_voters': rigs['register'],
    'ring': core_dep,
    'ring_form': core_dep,
    'verdict': core_dep,
    'voters': core_dep,
    'fill': rigs['fill'],
    'fill_faults': rigs['fill'],
    'fill_pace': rigs['fill'],
    'row_birth': rigs['row'],
    'row_fill': rigs['row'],
    'row_upkeep': rigs['row'],
    'short_way': rigs['fill'],
    'strong_edges': rigs['strong'],
    'strong_five': declare_dependency(sources: 'core/cluster.c', compile_args: '-DCLUSTER_NODES=5u',
      dependencies: [core_dep, storage_dep]),
  },
  'edge': {
    'edge_config': edge_dep,
    'edge_conn': edge_dep,
    'edge_conn_tls': [edge_dep, rigs['tls']],
    'edge_control': edge_dep,
    'edge_counts': edge_dep,
    'edge_disk': edge_dep,
    'edge_front': edge_dep,
    'edge_listener': edge_dep,
    'edge_log': edge_dep,
    'edge_resolve': edge_dep,
    'edge_effects': [edge_dep, wrap_malloc_dep],
    'edge_machine': edge_dep,
    'edge_mailbox': edge_dep,
    'edge_meter': edge_dep,
    'edge_anchor': edge_dep,
    'edge_audit': edge_dep,
    'edge_passwords': edge_dep,
    'edge_pauses': edge_dep,
    'edge_porch': edge_dep,
    'edge_ring_shelf': [edge_dep, rigs['wire_sample']],
    'edge_scrub': edge_dep,
  },
  'client': {
    'client_admin': [client_dep, rigs['wire_sample']],
    'client_bench': cli_dep,
    'client_bounds': cli_dep,
    'client_codes': client_dep,
    'client_finish': [cli_dep, client_dep],
    'client_frame': [cli_dep, client_dep],
    'client_hot': client_dep,
    'client_job': cli_dep,
    'client_json': [json_dep, rigs['wire_sample']],
    'client_login': client_dep,
    'client_mark': client_dep,
    'client_memory': [client_dep, rigs['wire_sample'], wrap_malloc_dep],
    'client_pace': cli_dep,
    'client_route': client_dep,
    'client_screen': cli_dep,
    'client_session': client_dep,
    'client_status': [client_dep, rigs['wire_sample']],
    'client_stop': client_dep,
    'client_strong': client_dep,
    'client_sweep': client_dep,
    'client_text': import_dep,
    'client_pieces': client_dep,
    'client_token': client_dep,
    'cert_hosts': cert_dep,
    'client_update': client_dep,
    'client_uv': client_dep,
    'client_walk': [client_dep, wrap_malloc_dep],
    'import_reader': import_dep,
    'import_sender': import_dep,
    'import_source': import_dep,
    'import_summary': [import_dep, client_dep],
    'many_listing': many_dep,
    'shell_history': shell_dep,
    'shell_line': shell_dep,
    'shell_words': shell_dep,
    'users_text': [users_dep, client_dep],
  },
}
# Those with more than one thread: TSan has nothing to say of the others.
unit_threads = ['slice', 'memtable', 'client_uv', 'edge_conn', 'edge_disk', 'edge_resolve',
  'edge_conn_tls',
  'edge_audit', 'edge_passwords', 'edge_effects', 'edge_mailbox']
unit_env = environment({'CMOCKA_MESSAGE_OUTPUT': 'TAP'})
unit_env.set('QUOIT_SOURCE', meson.project_source_root())
# It looks which pages its memory has: nothing else may touch them.
memtable_env = environment({'CMOCKA_MESSAGE_OUTPUT': 'TAP', 'MALLOC_PERTURB_': '0'})
# The cases themselves compute little, and compile in half the time unoptimised. What they test is
# optimised as it is shipped.
unit_options = get_option('b_sanitize') == 'none' ? ['optimization=0'] : []
foreach room, tests : unit_tests
  foreach name, deps : tests
    exe = executable('test_' + name, room / 'test_' + name + '.c',
      dependencies: [deps, cmocka_dep], kwargs: for_tests,
      override_options: unit_options)
    link = custom_target(input: exe, kwargs: as_link)
    test_targets += link
    test(name, env_exe, args: link[0], protocol: 'tap', timeout: 400,
      suite: name in unit_threads ? ['unit', 'threads'] : ['unit'],
      env: name == 'memtable' ? memtable_env : unit_env)
  endforeach
endforeach

# Of scripts/test itself, in Debian's Python.
test('tally', find_program('/usr/bin/python3'), suite: 'unit', protocol: 'tap',
  args: ['-B', files('test_tally.py'), meson.project_source_root() / 'scripts/tally.py'])
# The checker of scripts/chaos.
test('history', find_program('/usr/bin/python3'), suite: 'unit', protocol: 'tap',
  args: ['-B', files('../chaos/test_history.py')])
test('chaos_strong_checks', find_program('/usr/bin/python3'), suite: 'unit', protocol: 'tap',
  args: ['-B', files('../chaos/test_strong_checks.py')])
test('chaos_summary', find_program('/usr/bin/python3'), suite: 'unit', protocol: 'tap',
  args: ['-B', files('../chaos/test_summary.py')])
# Includes point down only.
test('arrows', find_program('/usr/bin/python3'), suite: 'unit', protocol: 'tap',
  args: ['-B', files('test_arrows.py'), meson.project_source_root()])
# The schemas serve other languages.
test('schemas', find_program('/usr/bin/python3'), suite: 'unit', protocol: 'tap',
  args: ['-B', files('proto/test_schemas.py'), meson.project_source_root()])
# The generator of plain structs and their conversions.
test('gen', find_program('/usr/bin/python3'), suite: 'unit', protocol: 'tap', timeout: 120,
  args: ['-B', files('proto/test_gen.py'), meson.project_source_root()])
# Links in the documentation resolve.
test('pages', find_program('/usr/bin/python3'), suite: 'unit', protocol: 'tap',
  args: ['-B', files('test_pages.py'), meson.project_source_root()])
