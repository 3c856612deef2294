# The verbs, in the order of the help. The file of NAME defines `const struct verb verb_NAME`.
verbs = {
  'get': 'keys/cmd_kv.c',
  'put': 'keys/cmd_kv.c',
  'del': 'keys/cmd_kv.c',
  'scan': 'range/cmd_scan.c',
  'ls': 'range/cmd_scan.c',
  'count': 'range/cmd_count.c',
  'query': 'query/cmd_query.c',
  'watch': 'watch/cmd_watch.c',
  'ttl': 'keys/cmd_kv.c',
  'expire': 'keys/update.c',
  'persist': 'keys/update.c',
  'add': 'keys/update.c',
  'patch': 'keys/update.c',
  'txn': 'txn/cmd_txn.c',
  'lock': 'lock/cmd_lock.c',
  'import': 'import/cmd_import.c',
  'export': 'range/cmd_export.c',
  'backup': 'backup/cmd_backup.c',
  'restore': 'restore/cmd_restore.c',
  'archive': 'archive/cmd_archive.c',
  'mirror': 'mirror/cmd_mirror.c',
  'where': 'admin/cmd_where.c',
  'ping': 'admin/cmd_ping.c',
  'bench': 'bench/cmd_bench.c',
  'simulate': 'simulate/cmd_simulate.c',
  'gateway': 'gateway/cmd_gateway.c',
  'top': 'top/cmd_top.c',
  'admin_status': 'admin/cmd_status.c',
  'admin_hot': 'admin/cmd_hot.c',
  'admin_slow': 'admin/cmd_slow.c',
  'admin_clients': 'admin/cmd_clients.c',
  'admin_bucket': 'admin/cmd_bucket.c',
  'admin_index': 'index/cmd_index.c',
  'admin_limit': 'limit/cmd_limit.c',
  'admin_partitions': 'admin/cmd_partitions.c',
  'admin_trash': 'admin/cmd_trash.c',
  'admin_add': 'admin/cmd_change.c',
  'admin_drain': 'admin/cmd_change.c',
  'admin_remove': 'admin/cmd_change.c',
  'admin_replace': 'admin/cmd_change.c',
  'admin_weight': 'admin/cmd_change.c',
  'admin_balance': 'admin/cmd_balance.c',
  'admin_tag': 'admin/cmd_change.c',
  'admin_untag': 'admin/cmd_change.c',
  'admin_heal': 'admin/cmd_heal.c',
  'admin_maintenance': 'admin/cmd_heal.c',
  'admin_compact': 'admin/cmd_compact.c',
  'admin_job': 'admin/cmd_job.c',
  'admin_jobs': 'admin/cmd_job.c',
  'admin_history': 'admin/cmd_job.c',
  'admin_upgrade': 'admin/cmd_upgrade.c',
  'admin_recover': 'admin/cmd_recover.c',
  'admin_promote': 'mirror/cmd_promote.c',
  'admin_user': 'users/cmd_user.c',
  'admin_role': 'users/cmd_role.c',
  'whoami': 'users/cmd_whoami.c',
  'cert_init': 'cert/cmd_create.c',
  'cert_authority': 'cert/cmd_create.c',
  'cert_node': 'cert/cmd_create.c',
  'cert_user': 'cert/cmd_create.c',
  'cert_token': 'cert/cmd_token.c',
  'cert_revoke': 'cert/cmd_revoke.c',
  'cert_crl': 'cert/cmd_crl.c',
  'cert_show': 'cert/cmd_show.c',
}

# All of the command that is neither a verb's file nor in one of the libraries below.
quoit_sources = files(
  'archive/archive_period.c', 'archive/archive_reader.c', 'archive/period_cache.c',
  'archive/period_page.c', 'backup/archived_copy.c', 'restore/archived.c',
  'admin/activity.c', 'admin/request_recorder.c',
  'admin/change.c', 'admin/cluster_mismatch.c', 'admin/job.c', 'admin/partition_options.c',
  'admin/plan_view.c',
  'admin/balance_view.c',
  'admin/round_trip_view.c',
  'admin/member_view.c', 'admin/bucket_policy.c',
  'backup/inspect.c', 'backup/compressor.c', 'backup/dump.c', 'backup/bucket_backup.c',
  'backup/staging.c', 'backup/upload.c', 'backup/retain.c', 'backup/lease.c',
  'backup/consistent.c', 'backup/recopy.c', 'backup/last_backup.c',
  'backup/backup_args.c', 'backup/background.c',
  'confirm.c', 'bench/bench_run.c', 'bench/bench_account_total.c', 'help.c', 'lock/process_tree.c',
  'lock/supervisor.c', 'many/cmd_many.c', 'quoit.c', 'range/cmd_del_range.c',
  'range/scan_summary.c', 'range/explain_partitions.c', 'range/scan_progress.c',
  'range/record_printer.c',
  'range/key_range_args.c',
  'range/stream.c', 'users/access_cmd.c', 'verbs.c',
  'query/result_table.c', 'query/printer.c', 'query/query_input.c', 'query/write_statement.c',
  'simulate/workload_reader.c', 'simulate/view.c',
  'follow/buckets.c', 'follow/follower.c', 'follow/log_writer.c',
  'follow/gaps.c', 'follow/runs.c', 'follow/whole.c',
  'mirror/align.c', 'mirror/mirror.c', 'mirror/records.c', 'mirror/requests.c', 'mirror/source.c',
  'mirror/settings.c', 'restore/settings.c', 'restore/dropped_users.c', 'restore/mark.c',
  'restore/tenants.c',
  'mirror/target.c', 'mirror/tokens.c', 'mirror/users.c',
  'mirror/overwrite.c', 'mirror/roles.c', 'mirror/source_clock.c', 'mirror/switchover.c',
  'watch/event_line.c', 'watch/state_file.c',
  'transfer/compare.c', 'transfer/feed_loop.c', 'transfer/key_sync.c',
  'copy/cmd_copy.c', 'copy/copy.c', 'copy/follow_feed.c', 'copy/cutover.c',
  'copy/concurrent_copy_guard.c', 'copy/target_definition.c',
  'copy/indexes.c', 'index/build_wait.c', 'index/view.c', 'restore/indexes.c',
  'limit/view.c', 'restore/limits.c', 'restore/delta.c', 'restore/reopen.c',
  'restore/load.c', 'restore/preflight.c', 'restore/outcome.c', 'restore/users.c',
  'keys/patch_parse.c', 'keys/spread_counter.c',
  'keys/update_parse.c', 'txn/script.c', 'txn/script_file.c', 'txn/txn_subcommands.c',
  'txn/txn_view.c')

verb_names = []
foreach name, file : verbs
  verb_names += 'verb_' + name
  quoit_sources += files(file)
endforeach
configure_file(output: 'verb_list.h', configuration: {
  'VERB_LIST_NAMES': ', '.join(verb_names), 'VERB_LIST_ADDRESSES': '&' + ', &'.join(verb_names)})

# The command uses the library through quoit.h only; cli_dep is for tests of its helpers.
math_dep = cc.find_library('m')
cli_lib = static_library('quoitcli', [
    'admin/job_view.c', 'bench/bench_assert.c', 'bench/bench_keys.c', 'cli.c',
    'condition.c', 'histogram.c', 'partition_view.c',
    'keys/kv_view.c', 'login.c', 'opt.c', 'password.c',
    'progress.c', 'report.c', 'text_layout.c', 'text/ttl.c', 'text/lines.c', 'text/file_magic.c',
    'admin/activity_view.c', 'text/partition_bounds.c', 'text/request_sample.c',
    'text/type_inference.c',
    'text/shell_quote.c', 'text/smart_quotes.c', 'tenant_args.c'],
  dependencies: [json_dep, tls_dep, math_dep], include_directories: root_inc)
cli_dep = declare_dependency(link_with: cli_lib, dependencies: [json_dep, tls_dep, math_dep],
  include_directories: root_inc)

# What the verb import is made of, for its tests.
zlib_dep = dependency('zlib')
hiredis_dep = dependency('hiredis') # only the command links it
import_lib = static_library('quoitimport', [
    'import/columns.c', 'import/csv.c', 'import/format.c', 'import/json_record.c',
    'import/input_file.c', 'import/json_scanner.c', 'import/precheck.c', 'transfer/rejects.c',
    'import/record_parser.c', 'import/redis_info.c', 'import/redis_keys.c',
    'import/redis_connection.c',
    'import/redis_socket.c',
    'import/warnings.c', 'transfer/duplicates.c', 'transfer/sender.c', 'import/text_decoder.c',
    'import/summary.c', 'import/decompress.c', 'import/text_file.c',
    'import/type_hints.c', 'import/date.c', 'import/number_format.c', 'import/types.c',
    'import/types_view.c', 'import/key_template.c', 'import/timestamp.c',
    'import/time_zone.c'],
  dependencies: [cli_dep, zlib_dep, zstd_dep, hiredis_dep], include_directories: root_inc)
import_dep = declare_dependency(link_with: import_lib, dependencies: [cli_dep, zlib_dep, zstd_dep],
  include_directories: root_inc)

# The pure part of the verb simulate. It runs the nodes' placement, which libquoit never links.
simulate_lib = static_library('quoitsimulate', [
    'simulate/key_stats.c', 'simulate/forecast.c', 'simulate/model_ring.c'],
  dependencies: [import_dep, core_dep], include_directories: root_inc)
simulate_dep = declare_dependency(link_with: simulate_lib, dependencies: [import_dep, core_dep])

# The files of a backup.
backup_lib = static_library('quoitbackup', [
    'place/place.c', 'place/remote.c', 'place/rclone.c', 'place/spool.c',
    'backup/catalog.c', 'backup/catalog_chain.c', 'backup/checksum.c', 'backup/manifest.c',
    'schema/key_range.c', 'schema/archive_marks.c', 'schema/standby_tenants.c',
    'schema/apply.c', 'schema/members.c',
    'schema/settings.c',
    'backup/instant.c', 'backup/log_reader.c', 'backup/segment.c',
    'restore/record_diff.c', 'restore/target_time.c',
    'schema/definition.c', 'schema/limit_json.c', 'schema/json_members.c', 'schema/users.c',
    'schema/definition_diff.c', 'backup/restorability.c', 'backup/replay.c'],
  dependencies: import_dep, include_directories: root_inc)
backup_dep = declare_dependency(link_with: backup_lib, dependencies: import_dep)

# What get, put and del of many keys are made of, for their tests.
many_lib = static_library('quoitmany', [
    'many/batch.c', 'many/line_parser.c', 'many/outcomes.c'],
  dependencies: cli_dep, include_directories: root_inc)
many_dep = declare_dependency(link_with: many_lib, dependencies: cli_dep)

# What the shell is made of, for its tests. Only the command links libedit.
shell_lib = static_library('quoitshell', [
    'shell/child.c', 'shell/complete.c', 'shell/txn_buffer.c', 'shell/editor.c', 'shell/history.c',
    'shell/input.c', 'shell/line_parse.c', 'shell/history_filter.c', 'shell/shell.c',
    'shell/wide_chars.c',
    'shell/sql_detect.c', 'shell/words.c'],
  dependencies: [cli_dep, dependency('libedit')], include_directories: root_inc)
shell_dep = declare_dependency(link_with: shell_lib, dependencies: cli_dep)

# The verb top. Only the command links ncurses.
top_lib = static_library('quoittop', [
    'top/charts.c', 'top/dashboard.c', 'top/poller.c', 'top/list.c', 'top/overview.c',
    'top/rows_clients.c', 'top/rows_hot.c', 'top/rows_nodes.c', 'top/text_pane.c',
    'top/terminal.c'],
  dependencies: [cli_dep, dependency('ncursesw')], include_directories: root_inc)
top_dep = declare_dependency(link_with: top_lib, dependencies: cli_dep)

# What the verbs for certificates are made of.
cert_lib = static_library('quoitcert', [
    'cert/ca_dir.c', 'cert/cert_view.c', 'cert/certificate.c', 'cert/cluster_requests.c',
    'cert/crl.c', 'cert/atomic_dir.c', 'cert/subject_alt_names.c', 'cert/issue.c', 'cert/signer.c'],
  dependencies: [cli_dep, tls_dep], include_directories: root_inc)
cert_dep = declare_dependency(link_with: cert_lib, dependencies: [cli_dep, tls_dep])

# How users and rights are read and shown, for their tests.
users_lib = static_library('quoitusers', [
    'users/permissions.c', 'users/view.c'],
  dependencies: cli_dep, include_directories: root_inc)
users_dep = declare_dependency(link_with: users_lib, dependencies: cli_dep)

subdir('gateway')
