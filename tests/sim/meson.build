# A few hundred fixed seeds and all that ever failed; fresh ones: sim --minutes. See README.md.
sim_sources = files('ambush.c', 'balance.c', 'check.c', 'client.c', 'copies.c', 'disk.c',
  'cutover.c', 'expiry.c', 'fault.c', 'majority.c', 'trash.c', 'week.c',
  'heap.c', 'linear.c', 'main.c', 'members.c', 'net.c', 'node.c', 'orders.c', 'rings.c',
  'edits.c', 'parts.c', 'parts_check.c', 'parts_cuts.c', 'parts_orders.c', 'parts_slots.c',
  'scans.c', 'scans_check.c', 'scans_delete.c', 'scans_keys.c', 'search.c', 'stages.c',
  'strong.c', 'strong_ambush.c', 'strong_batches.c', 'strong_check.c', 'strong_client.c',
  'strong_commands.c', 'strong_invariants.c', 'strong_patches.c',
  'strong_terms.c', 'txn.c', 'txn_check.c', 'txn_client.c', 'verdict.c', 'world.c',
  'feed.c', 'feed_check.c', 'feed_outage.c', 'feed_pause.c', 'feed_reader.c', 'rests.c',
  'timelines.c', 'background.c', 'regions.c',
  'backups.c', 'healing.c', 'homes.c', 'salvage.c',
  'queries.c', 'queries_check.c', 'queries_draw.c', 'queries_end.c', 'queries_index.c',
  'queries_plan.c', 'queries_values.c')
exe = executable('sim', sim_sources, dependencies: [core_dep, storage_dep, client_dep],
  link_args: ['-Wl,--wrap=group_commit_fill', '-Wl,--wrap=key_table_rest'], kwargs: for_tests)
sim_link = custom_target(input: exe, kwargs: as_link)

# The checker of strong keys, on histories that are made by hand.
exe = executable('test_search', ['search.c', 'test_search.c'],
  dependencies: [cmocka_dep, proto_dep], kwargs: for_tests)
search_link = custom_target(input: exe, kwargs: as_link)
test('sim search', env_exe, args: search_link[0], suite: 'unit', protocol: 'tap', env: unit_env)

# Who is there: clusters of membership alone. See gossip.c.
exe = executable('gossip', ['gossip.c', 'gossip_cuts.c', 'gossip_regions.c', 'heap.c', 'quiet.c'],
  dependencies: core_dep, kwargs: for_tests)
gossip_link = custom_target(input: exe, kwargs: as_link)

# What decides about rings: registers alone. See registers.c.
exe = executable('registers', ['heap.c', 'registers.c', 'registers_check.c',
  'seeds.c'],
  dependencies: core_dep, kwargs: for_tests)
registers_link = custom_target(input: exe, kwargs: as_link)

# What changes the cluster: registers and rebalancers. See jobs.c.
exe = executable('jobs', ['edits.c', 'heap.c', 'jobs.c', 'jobs_balance.c', 'jobs_check.c',
  'jobs_healing.c', 'jobs_levels.c',
  'jobs_node.c', 'jobs_parts.c', 'jobs_recover.c', 'jobs_steward.c',
  'jobs_demand.c', 'seeds.c'],
  dependencies: core_dep, kwargs: for_tests)
jobs_link = custom_target(input: exe, kwargs: as_link)

# Who gets a busy worker's room: its admission alone. See overload.c.
exe = executable('overload', ['overload.c', 'seeds.c'], dependencies: core_dep, kwargs: for_tests)
overload_link = custom_target(input: exe, kwargs: as_link)
test_targets += [sim_link, search_link, gossip_link, registers_link, jobs_link, overload_link]

# Meson has malloc fill memory; a worker's tables are tens of MiB of untouched zeros.
sim_test = {'env': {'MALLOC_PERTURB_': '0'}, 'timeout': 1200}
sim_plain = get_option('b_sanitize') == 'none'
sim_command = [sim_link[0], '--quiet']
# Name: command, a few seeds, and the ranges of the long tests. Those are left out under a
# sanitizer. They are long enough for all that has to happen to happen (COVERS_* in main.c).
sim_runs = {
  'seeds': [sim_command, '1..12', ['1..400']],
  'expiry seeds': [[sim_command, '--expiry'], '1..5', ['1..100']],
  'scans seeds': [[sim_command, '--scans'], '1..3', ['1..60']],
  'strong seeds': [[sim_command, '--strong'], '1..6', ['1..100']],
  'copies seeds': [[sim_command, '--copies'], '1..3', ['1..30']],
  'txn seeds': [[sim_command, '--txn'], '1..3', ['1..40']],
  'txn partitions seeds': [[sim_command, '--txn', '--partitions'], '1..2', ['1..15']],
  'partitions seeds': [[sim_command, '--partitions'], '1..2', ['1..30']],
  'partitions expiry seeds': [[sim_command, '--partitions', '--expiry'], '1..2', ['1..10']],
  'partitions scans seeds': [[sim_command, '--partitions', '--scans'], '1..2', ['1..60']],
  'partitions strong seeds': [[sim_command, '--partitions', '--strong'], '1..2', ['1..15']],
  'partitions copies seeds': [[sim_command, '--partitions', '--copies'], '1..2', ['1..5']],
  'majority seeds': [[sim_command, '--majority'], '1..2', ['1..40']],
  'majority scans': [[sim_command, '--majority', '--scans'], '1', ['1..20']],
  'majority strong': [[sim_command, '--majority', '--strong'], '1..2', ['1..20']],
  'barrier': [[sim_command, '--barrier'], '3', ['1..20']],
  'homes': [[sim_command, '--homes'], '2', ['1..20']],
  'patches': [[sim_command, '--patches'], '2', ['3..20']],
  'patches txn': [[sim_command, '--patches', '--txn'], '2', ['3..15']],
  'majority txn': [[sim_command, '--majority', '--txn'], '1', ['1..10']],
  'trash seeds': [[sim_command, '--trash'], '1', ['1..20']],
  'trash txn': [[sim_command, '--trash', '--txn'], '1', ['1..10']],
  'majority queries': [[sim_command, '--majority', '--queries'], '2', ['1..6']],
  'majority cutover': [[sim_command, '--majority', '--cutover'], '1', ['1..15']],
  'cutover seeds': [[sim_command, '--cutover'], '1..3', ['1..40']],
  'cutover txn partitions': [[sim_command, '--cutover', '--txn', '--partitions'], '1', ['1..15']],
  'feed partitions': [[sim_command, '--feed', '--partitions'], '3', ['1..12']],
  'feed txn': [[sim_command, '--feed', '--partitions', '--txn'], '3', ['2']],
  'feed scans': [[sim_command, '--feed', '--partitions', '--scans'], '2', []],
  'queries partitions': [[sim_command, '--queries', '--partitions', '--expiry'], '2', ['1..10']],
  'queries scans': [[sim_command, '--queries', '--partitions', '--scans'], '2', ['1..7']],
  'queries shared ring': [[sim_command, '--queries', '--scans'], '2', ['1..4']],
  'queries strong': [[sim_command, '--queries', '--partitions', '--strong'], '2', ['1..10']],
  'queries txn': [[sim_command, '--queries', '--partitions', '--txn'], '2', ['1..7']],
  'queries ordered': [[sim_command, '--queries', '--ordered', '--partitions', '--scans'], '2',
    ['1..7']],
  'queries ordered strong': [[sim_command, '--queries', '--ordered', '--strong'], '2', ['1..5']],
  'queries feed': [[sim_command, '--queries', '--partitions', '--feed'], '2', ['1..4']],
  'timelines feed': [[sim_command, '--timelines', '--feed'], '4', ['1..12']],
  'timelines partitions': [[sim_command, '--timelines', '--feed', '--partitions'], '3', ['1..24']],
  'timelines txn': [[sim_command, '--timelines', '--feed', '--partitions', '--txn'], '3', ['4..9']],
  'timelines queries': [[sim_command, '--timelines', '--queries', '--partitions', '--strong'], '2',
    ['1..10']],
  'busy seeds': [[sim_command, '--busy', '--moves'], '1..2', ['3..40']],
  'busy queries': [[sim_command, '--busy', '--queries', '--partitions'], '2', ['3..8']],
  'regions seeds': [[sim_command, '--regions'], '1..4', ['5..60']],
  'regions strong': [[sim_command, '--regions', '--strong'], '1..2', ['3..20']],
  'regions scans': [[sim_command, '--regions', '--majority', '--scans'], '1', ['1..20']],
  'regions txn': [[sim_command, '--regions', '--txn'], '1', ['2..8']],
  'balance skew': [[sim_command, '--skew'], '2', ['1..5']],
  'balance seeds': [[sim_command, '--balance'], '2', ['1..40']],
  'balance strong': [[sim_command, '--balance', '--strong', '--partitions'], '2', ['1..15']],
  'balance txn': [[sim_command, '--balance', '--txn'], '2', ['1..8']],
  'healing': [[sim_command, '--healing'], '1', ['2..20']],
  'salvage': [[sim_command, '--salvage'], '1..2', ['3..40']],
  'salvage txn': [[sim_command, '--salvage', '--txn'], '1', ['2..10']],
  'salvage partitions': [[sim_command, '--salvage', '--majority'], '1', ['2..30']],
  'repeats itself': [[sim_command, '--twice'], '2001..2002', ['2003..2010']],
  'scans repeats itself': [[sim_command, '--twice', '--scans'], '2001', ['2002..2003']],
  'strong repeats itself': [[sim_command, '--twice', '--strong'], '2001', ['2002..2003']],
  'txn repeats itself': [[sim_command, '--twice', '--txn'], '2001', ['2002..2004']],
  'partitions repeats itself': [[sim_command, '--twice', '--partitions'], '2001', []],
  'feed repeats itself': [[sim_command, '--twice', '--feed'], '3', []],
  'queries repeats itself': [[sim_command, '--twice', '--queries', '--partitions'], '2', []],
  'registers seeds': [registers_link[0], '1..15', ['1..400']],
  'registers repeats itself': [[registers_link[0], '--twice'], '1001..1010', []],
  'overload seeds': [overload_link[0], '1..12', ['13..200']],
  'jobs': [jobs_link[0], '1..10', ['1..100']],
  'jobs with partitions': [[jobs_link[0], '--partitions'], '1..3', ['1..30']],
  'jobs with late writes': [[jobs_link[0], '--demand'], '1', ['1..30']],
  'jobs with balance': [[jobs_link[0], '--balance'], '1..2', ['1..25']],
  'jobs with healing': [[jobs_link[0], '--healing'], '1..15', ['16..300']],
  'jobs repeats itself': [[jobs_link[0], '--twice'], '1001..1005', []],
}
foreach name, run : sim_runs
  foreach seeds : [run[1]] + (sim_plain ? run[2] : [])
    test('sim @0@ @1@'.format(name, seeds), env_exe, args: [run[0], '--seeds', seeds],
      suite: seeds == run[1] ? 'sim' : ['sim', 'long'], kwargs: sim_test)
  endforeach
endforeach
# Only `scripts/check --all` runs these.
foreach seeds : sim_plain ? ['401..600', '1001..1600'] : []
  test('sim seeds ' + seeds, env_exe, args: [sim_command, '--seeds', seeds],
    suite: ['sim', 'long', 'extra'], kwargs: sim_test)
endforeach
test('sim kept seeds', env_exe, args: [sim_command, '--file', files('kept_seeds.txt')],
  suite: ['sim', 'kept'], priority: 3, kwargs: sim_test)
foreach seed : sim_plain ? ['3', '4', '5'] : []
  test('sim a week with a dead node ' + seed, env_exe,
    args: [sim_command, '--week', '--seed', seed], suite: ['sim', 'long'], kwargs: sim_test)
endforeach
test('sim gossip', env_exe, args: [gossip_link[0], '--check'], suite: ['sim', 'long'],
  kwargs: sim_test)
test('sim gossip large', env_exe, suite: ['sim', 'long'], kwargs: sim_test,
  args: [gossip_link[0], '--large', '--nodes', sim_plain ? '1000' : '100'])
foreach seed : ['1', '2', '3']
  test('sim gossip regions ' + seed, env_exe, args: [gossip_link[0], '--regions', '--seed', seed],
    suite: seed == '1' ? 'sim' : ['sim', 'long'], kwargs: sim_test)
endforeach
test('sim many partitions stay quiet', env_exe, suite: 'sim', kwargs: sim_test,
  args: [gossip_link[0], '--nodes', sim_plain ? '100' : '30',
    '--partitions', sim_plain ? '10000' : '1000'])

# The list of planted mistakes has to follow the code: noticed with the change, and not only in the
# long gate.
test('mutant texts', find_program('mutants.py'), suite: 'unit', protocol: 'tap',
  timeout: 400, args: ['--texts', meson.project_source_root()])
test('mutant judge', find_program('/usr/bin/python3'), suite: 'unit', protocol: 'tap',
  timeout: 400, args: ['-B', files('test_mutants.py')])
