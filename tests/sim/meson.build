# A few hundred fixed seeds and all that ever failed; fresh ones: sim --minutes. See README.md.
sim_sources = files('ambush.c', 'balance.c', 'check.c', 'client.c', 'copies.c', 'disk.c',
  'expiry.c', 'fault.c',
  'heap.c', 'linear.c', 'main.c', 'members.c', 'net.c', 'node.c', 'orders.c', 'rings.c',
  'edits.c', 'parts.c', 'parts_check.c', 'parts_cuts.c', 'parts_orders.c', 'parts_slots.c',
  'scans.c', 'scans_check.c', 'scans_delete.c', 'scans_keys.c', 'search.c', 'stages.c',
  'strong.c', 'strong_ambush.c', 'strong_batches.c', 'strong_check.c', 'strong_client.c',
  'strong_commands.c',
  'strong_terms.c', 'txn.c', 'txn_check.c', 'txn_client.c', 'verdict.c', 'world.c',
  'feed.c', 'feed_check.c', 'feed_pause.c', 'feed_reader.c', 'rests.c',
  'queries.c', 'queries_check.c', 'queries_draw.c', 'queries_end.c', 'queries_index.c',
  'queries_plan.c', 'queries_values.c')
exe = executable('sim', sim_sources, dependencies: [core_dep, storage_dep, client_dep],
  link_args: ['-Wl,--wrap=batch_fill', '-Wl,--wrap=keys_rest'], kwargs: for_tests)
sim_link = custom_target(input: exe, kwargs: as_link)

# Meson has malloc fill memory; a worker's tables are tens of MiB of untouched zeros.
sim_env = environment({'MALLOC_PERTURB_': '0'})
# For a machine that others use as well: seconds, where a free one needs two minutes.
sim_timeout = 3600
sim_plain = get_option('b_sanitize') == 'none'
# With fewer some of what has to happen does not (COVERS_ALL in main.c).
sim_per_test = sim_plain ? 600 : 20
foreach part : [0, 1]
  test('sim seeds ' + (part + 1).to_string(), env_exe, suite: 'sim', env: sim_env,
    timeout: sim_timeout, args: [sim_link[0], '--quiet', '--seeds',
      '@0@..@1@'.format(part * 1000 + 1, part * 1000 + sim_per_test)])
endforeach
test('sim expiry seeds', env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: [sim_link[0], '--quiet', '--expiry', '--seeds', sim_plain ? '1..100' : '1..5'])
test('sim scans seeds', env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: [sim_link[0], '--quiet', '--scans', '--seeds', sim_plain ? '1..60' : '1..3'])
test('sim strong seeds', env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: [sim_link[0], '--quiet', '--strong', '--seeds', sim_plain ? '1..100' : '1..6'])
test('sim copies seeds', env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: [sim_link[0], '--quiet', '--copies', '--seeds', sim_plain ? '1..30' : '1..3'])
foreach name, run : {'': [[], 40], ' partitions': [['--partitions'], 15]}
  test('sim txn' + name + ' seeds', env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
    args: [sim_link[0], '--quiet', '--txn', run[0], '--seeds',
      '1..@0@'.format(sim_plain ? run[1] : 3)])
endforeach
test('sim txn repeats itself', env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: [sim_link[0], '--quiet', '--twice', '--txn', '--seeds', sim_plain ? '2001..2004' : '2001'])
# Buckets with partitions of their own, in each mode. From 60 seeds on, all that has to happen does
# (COVERS_PARTITIONS in main.c).
foreach name, run : {'': [[], 30], ' expiry': [['--expiry'], 10], ' scans': [['--scans'], 60],
    ' strong': [['--strong'], 15], ' copies': [['--copies'], 5]}
  test('sim partitions' + name + ' seeds', env_exe, suite: 'sim', env: sim_env,
    timeout: sim_timeout, args: [sim_link[0], '--quiet', '--partitions', run[0], '--seeds',
      '1..@0@'.format(sim_plain ? run[1] : 2)])
endforeach
test('sim partitions repeats itself', env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: [sim_link[0], '--quiet', '--twice', '--partitions', '--seed', '2001'])
# Readers of feeds. From 12 seeds on, all that has to happen does (COVERS_FEED in main.c). A feed on
# the shared ring has rounds in 64 partitions, and costs most.
foreach name, run : {'partitions': [['--partitions'], '1..12'],
    'repeats itself': [['--twice'], '3'], 'txn': [['--partitions', '--txn'], '2..3'],
    'scans': [['--partitions', '--scans'], '2']}
  test('sim feed ' + name, env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
    args: [sim_link[0], '--quiet', '--feed', run[0], '--seeds', sim_plain ? run[1] : '3'])
endforeach
# Queries and indexes. From 8 seeds on, all that has to happen does (COVERS_QUERIES in main.c).
foreach name, run : {'repeats itself': [['--partitions', '--twice'], '2'],
    'partitions': [['--partitions', '--expiry'], '1..10'],
    'scans': [['--partitions', '--scans'], '1..7'], 'shared ring': [['--scans'], '1..4'],
    'strong': [['--partitions', '--strong'], '1..10'], 'txn': [['--partitions', '--txn'], '1..7'],
    'feed': [['--partitions', '--feed'], '1..4']}
  test('sim queries ' + name, env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
    args: [sim_link[0], '--quiet', '--queries', run[0], '--seeds', sim_plain ? run[1] : '2'])
endforeach
# Balances by load. From 8 seeds on, they change primaries and move slots (COVERS_BALANCE).
foreach name, run : {'skew': [['--skew'], '1..5'], 'seeds': [['--balance'], '1..40'],
    'strong': [['--balance', '--strong', '--partitions'], '1..15'],
    'txn': [['--balance', '--txn'], '1..8']}
  test('sim balance ' + name, env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
    args: [sim_link[0], '--quiet', run[0], '--seeds', sim_plain ? run[1] : '2'])
endforeach
test('sim kept seeds', env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: [sim_link[0], '--quiet', '--file', files('kept_seeds.txt')])
test('sim repeats itself', env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: [sim_link[0], '--quiet', '--twice', '--seeds', sim_plain ? '2001..2010' : '2001..2003'])
test('sim scans repeats itself', env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: [sim_link[0], '--quiet', '--twice', '--scans', '--seeds',
    sim_plain ? '2001..2003' : '2001'])
test('sim strong repeats itself', env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: [sim_link[0], '--quiet', '--twice', '--strong', '--seeds',
    sim_plain ? '2001..2003' : '2001'])
# The checker of strong keys, on histories that are made by hand.
exe = executable('test_search', ['search.c', 'test_search.c'],
  dependencies: [cmocka_dep, proto_dep], kwargs: for_tests)
search_link = custom_target(input: exe, kwargs: as_link)
test('sim search', env_exe, args: search_link[0], suite: 'unit', protocol: 'tap', env: unit_env)

# Who is there: clusters of membership alone. See gossip.c.
exe = executable('gossip', ['gossip.c', 'heap.c', 'quiet.c'], dependencies: core_dep,
  kwargs: for_tests)
gossip_link = custom_target(input: exe, kwargs: as_link)
test('sim gossip', env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: [gossip_link[0], '--check'])
test('sim many partitions stay quiet', env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: [gossip_link[0], '--nodes', sim_plain ? '100' : '30',
    '--partitions', sim_plain ? '10000' : '1000'])

# What decides about rings: registers alone. See registers.c.
exe = executable('registers', ['heap.c', 'registers.c', 'registers_check.c',
  'seeds.c'],
  dependencies: core_dep, kwargs: for_tests)
registers_link = custom_target(input: exe, kwargs: as_link)
foreach part : [0, 1]
  n = sim_plain ? 200 : 15
  test('sim registers seeds ' + (part + 1).to_string(), env_exe, suite: 'sim', env: sim_env,
    timeout: sim_timeout,
    args: [registers_link[0], '--seeds', '@0@..@1@'.format(part * n + 1, part * n + n)])
endforeach
test('sim registers repeats itself', env_exe, suite: 'sim', env: sim_env,
  timeout: sim_timeout, args: [registers_link[0], '--twice', '--seeds', '1001..1010'])

# What changes the cluster: registers and rebalancers. See jobs.c.
exe = executable('jobs', ['edits.c', 'heap.c', 'jobs.c', 'jobs_balance.c', 'jobs_check.c',
  'jobs_levels.c',
  'jobs_node.c', 'jobs_parts.c', 'jobs_recover.c', 'jobs_steward.c', 'seeds.c'],
  dependencies: core_dep, kwargs: for_tests)
jobs_link = custom_target(input: exe, kwargs: as_link)
test('sim jobs', env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: [jobs_link[0], '--seeds', sim_plain ? '1..100' : '1..10'])
test('sim jobs with partitions', env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: [jobs_link[0], '--partitions', '--seeds', sim_plain ? '1..30' : '1..3'])
test('sim jobs with balance', env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: [jobs_link[0], '--balance', '--seeds', sim_plain ? '1..25' : '1..2'])
test('sim jobs repeats itself', env_exe, suite: 'sim', env: sim_env, timeout: sim_timeout,
  args: [jobs_link[0], '--twice', '--seeds', '1001..1005'])
test_targets += [sim_link, search_link, gossip_link, registers_link, jobs_link]

# The list of planted mistakes has to follow the code: noticed with the change, and not only in the
# long gate.
test('mutant texts', find_program('mutants.py'), suite: 'unit', protocol: 'tap',
  args: ['--texts', meson.project_source_root()])
# The planted mistakes: minutes, so not among the tests. They are linked with the objects of the
# tests: ninja tests && meson test --benchmark --suite mutation
if sim_plain
  benchmark('sim mutants', find_program('mutants.py'), suite: 'mutation', protocol: 'tap',
    timeout: 3600, args: [meson.project_source_root(), meson.project_build_root()])
endif
