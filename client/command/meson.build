# The verbs, under the headings of the help. The file of NAME defines `const struct verb verb_NAME`.
verbs = {
  'Read and write records': {
    'get': 'keys/cmd_kv.c',
    'put': 'keys/cmd_kv.c',
    'del': 'keys/cmd_kv.c',
    'scan': 'range/cmd_scan.c',
    'ls': 'range/cmd_scan.c',
    'count': 'range/cmd_count.c',
    'query': 'query/cmd_query.c',
    'watch': 'watch/cmd_watch.c',
    'ttl': 'keys/cmd_kv.c',
  },
  'Update records atomically': {
    'expire': 'keys/update.c',
    'persist': 'keys/update.c',
    'add': 'keys/update.c',
    'patch': 'keys/update.c',
    'txn': 'txn/cmd_txn.c',
    'lock': 'lock/cmd_lock.c',
  },
  'Import, back up and replicate': {
    'import': 'import/cmd_import.c',
    'export': 'range/cmd_export.c',
    'backup': 'backup/cmd_backup.c',
    'restore': 'restore/cmd_restore.c',
    'archive': 'archive/cmd_archive.c',
    'mirror': 'mirror/cmd_mirror.c',
  },
  'Tools': {
    'where': 'admin/cmd_where.c',
    'ping': 'admin/cmd_ping.c',
    'bench': 'bench/cmd_bench.c',
    'simulate': 'simulate/cmd_simulate.c',
    'gateway': 'gateway/cmd_gateway.c',
    'dev': 'dev/cmd_dev.c',
  },
  'Monitor the cluster': {
    'top': 'top/cmd_top.c',
    'admin_status': 'admin/cmd_status.c',
    'admin_hot': 'admin/cmd_hot.c',
    'admin_slow': 'admin/cmd_slow.c',
    'admin_clients': 'admin/cmd_clients.c',
  },
  'Manage buckets': {
    'admin_bucket': 'admin/cmd_bucket.c',
    'admin_index': 'index/cmd_index.c',
    'admin_limit': 'limit/cmd_limit.c',
    'admin_partitions': 'admin/cmd_partitions.c',
    'admin_schema': 'admin/schema/cmd_schema.c',
    'admin_trash': 'admin/cmd_trash.c',
  },
  'Add, remove and rebalance nodes': {
    'admin_add': 'admin/cmd_change.c',
    'admin_drain': 'admin/cmd_change.c',
    'admin_remove': 'admin/cmd_change.c',
    'admin_replace': 'admin/cmd_change.c',
    'admin_weight': 'admin/cmd_change.c',
    'admin_balance': 'admin/cmd_balance.c',
    'admin_tag': 'admin/cmd_change.c',
    'admin_untag': 'admin/cmd_change.c',
  },
  'Maintain and recover the cluster': {
    'admin_heal': 'admin/cmd_heal.c',
    'admin_maintenance': 'admin/cmd_heal.c',
    'admin_compact': 'admin/cmd_compact.c',
    'admin_job': 'admin/cmd_job.c',
    'admin_jobs': 'admin/cmd_job.c',
    'admin_history': 'admin/cmd_job.c',
    'admin_upgrade': 'admin/cmd_upgrade.c',
    'admin_recover': 'admin/cmd_recover.c',
    'admin_promote': 'mirror/cmd_promote.c',
  },
  'Manage users and permissions': {
    'admin_user': 'users/cmd_user.c',
    'admin_role': 'users/cmd_role.c',
    'whoami': 'users/cmd_whoami.c',
  },
  'Manage TLS certificates': {
    'cert_init': 'cert/cmd_create.c',
    'cert_authority': 'cert/cmd_create.c',
    'cert_node': 'cert/cmd_create.c',
    'cert_user': 'cert/cmd_create.c',
    'cert_token': 'cert/cmd_token.c',
    'cert_revoke': 'cert/cmd_revoke.c',
    'cert_crl': 'cert/cmd_crl.c',
    'cert_show': 'cert/cmd_show.c',
  },
}

# All of the command that is neither a verb's file nor in one of the libraries below.
quoit_sources = files(
  'help.c', 'quoit.c', 'verbs.c',
  'admin/activity.c', 'admin/balance_view.c', 'admin/change.c', 'admin/cluster_mismatch.c',
  'admin/bucket_list.c', 'admin/bucket_task.c',
  'admin/job.c', 'admin/plan_view.c', 'admin/request_recorder.c', 'admin/round_trip_view.c',
  'admin/copy/cmd_copy.c', 'admin/copy/concurrent_copy_guard.c', 'admin/copy/copy.c',
  'admin/copy/cutover.c', 'admin/copy/follow_feed.c', 'admin/copy/indexes.c',
  'admin/copy/target_definition.c',
  'admin/schema/plan.c', 'admin/schema/bucket_setting.c', 'admin/schema/ranges.c',
  'admin/schema/read.c', 'admin/schema/schema.c', 'admin/schema/write.c',
  'admin/schema/yaml_file.c',
  'archive/archive_period.c',
  'backup/consistent.c', 'backup/inspect.c', 'backup/last_backup.c', 'backup/recopy.c',
  'backup/restorability.c',
  'backup/follow/buckets.c', 'backup/follow/follower.c', 'backup/follow/gaps.c',
  'backup/follow/log_writer.c', 'backup/follow/runs.c', 'backup/follow/whole.c',
  'bench/bench_account_total.c', 'bench/bench_run.c',
  'cert/ca_dir.c', 'cert/cert_view.c', 'cert/cluster_requests.c', 'cert/crl.c', 'cert/issue.c',
  'cert/signer.c',
  'dev/children.c',
  'keys/cmd_del_range.c', 'keys/kv_view.c', 'keys/spread_counter.c',
  'keys/many/cmd_many.c',
  'lock/process_tree.c', 'lock/supervisor.c',
  'mirror/align.c', 'mirror/mirror.c', 'mirror/overwrite.c', 'mirror/records.c',
  'mirror/requests.c', 'mirror/roles.c', 'mirror/settings.c', 'mirror/source.c',
  'mirror/source_clock.c', 'mirror/switchover.c', 'mirror/target.c', 'mirror/tokens.c',
  'mirror/users.c',
  'query/query_input.c', 'query/write_statement.c',
  'range/record_printer.c', 'range/stream.c',
  'restore/archived.c', 'restore/delta.c', 'restore/dropped_users.c', 'restore/indexes.c',
  'restore/limits.c', 'restore/load.c', 'restore/mark.c', 'restore/outcome.c',
  'restore/preflight.c', 'restore/reopen.c', 'restore/settings.c', 'restore/tenants.c',
  'restore/users.c',
  'simulate/comparison.c', 'simulate/workload_reader.c',
  'txn/script.c', 'txn/script_file.c', 'txn/txn_view.c',
  'users/access_cmd.c',
  'watch/event_line.c', 'watch/state_file.c',
)

verb_names = []
verb_rows = []
foreach heading, group : verbs
  foreach name, file : group
    verb_names += 'verb_' + name
    verb_rows += '{&verb_@0@, "@1@"}'.format(name, heading)
    quoit_sources += files(file)
  endforeach
endforeach
configure_file(output: 'verb_list.h', configuration: {
  'VERB_LIST_NAMES': ', '.join(verb_names), 'VERB_LIST_ROWS': ', '.join(verb_rows)})

subdir('shared')

# What the verb import is made of, for its tests. Only the command links hiredis.
import_lib = static_library('quoitimport', [
    'import/redis_connection.c', 'import/redis_info.c', 'import/redis_keys.c',
    'import/redis_socket.c', 'import/summary.c', 'import/types_view.c'],
  dependencies: [cli_dep, dependency('hiredis')], include_directories: root_inc)
import_dep = declare_dependency(link_with: import_lib, dependencies: cli_dep)

# The pure part of the verb simulate. It runs the nodes' placement, which libquoit never links.
simulate_lib = static_library('quoitsimulate', [
    'simulate/forecast.c', 'simulate/key_stats.c', 'simulate/model_ring.c'],
  dependencies: [cli_dep, core_dep], include_directories: root_inc)
simulate_dep = declare_dependency(link_with: simulate_lib, dependencies: [cli_dep, core_dep])

# The pure part of the verb bench, for its tests.
bench_lib = static_library('quoitbench', [
    'bench/bench_assert.c', 'bench/bench_keys.c'],
  dependencies: cli_dep, include_directories: root_inc)
bench_dep = declare_dependency(link_with: bench_lib, dependencies: cli_dep)

# The parts of a restore that need no cluster, for their tests.
restore_lib = static_library('quoitrestore', [
    'restore/record_diff.c', 'restore/target_time.c'],
  dependencies: cli_dep, include_directories: root_inc)
restore_dep = declare_dependency(link_with: restore_lib, dependencies: cli_dep)

# What get, put and del of many keys are made of, for their tests.
many_lib = static_library('quoitmany', [
    'keys/many/batch.c', 'keys/many/line_parser.c', 'keys/many/outcomes.c'],
  dependencies: cli_dep, include_directories: root_inc)
many_dep = declare_dependency(link_with: many_lib, dependencies: cli_dep)

# What the shell is made of, for its tests. Only the command links libedit.
shell_lib = static_library('quoitshell', [
    'shell/child.c', 'shell/complete.c', 'shell/editor.c', 'shell/history.c',
    'shell/history_filter.c', 'shell/shell.c', 'shell/txn_buffer.c', 'shell/wide_chars.c'],
  dependencies: [cli_dep, dependency('libedit')], include_directories: root_inc)
shell_dep = declare_dependency(link_with: shell_lib, dependencies: cli_dep)

# The verb top. Only the command links ncurses.
top_lib = static_library('quoittop', [
    'top/charts.c', 'top/dashboard.c', 'top/list.c', 'top/overview.c', 'top/poller.c',
    'top/rows_clients.c', 'top/rows_hot.c', 'top/rows_nodes.c', 'top/terminal.c',
    'top/text_pane.c'],
  dependencies: [cli_dep, dependency('ncursesw')], include_directories: root_inc)
top_dep = declare_dependency(link_with: top_lib, dependencies: cli_dep)

subdir('gateway')
