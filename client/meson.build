# libquoit, and the command `quoit` on top of its public header.

binder_sources = files(
  'sql/binder/binder.c', 'sql/binder/emit_expr.c', 'sql/binder/emit_query.c', 'sql/binder/expr.c',
  'sql/binder/grouping.c', 'sql/binder/hints.c', 'sql/binder/names.c', 'sql/binder/native.c',
  'sql/binder/parse_expr.c', 'sql/binder/parse_operand.c', 'sql/binder/parse_query.c',
  'sql/binder/parse_token.c', 'sql/binder/predicates.c', 'sql/binder/push_filters.c',
  'sql/binder/push_order.c',
  'sql/binder/push_groups.c', 'sql/binder/resolve.c', 'sql/binder/binder_support.c',
  'sql/binder/times.c', 'sql/binder/check_digits.c',
  'sql/binder/coercions.c', 'sql/binder/assigned.c', 'sql/binder/place_checks.c',
  'sql/binder/check_comparisons.c', 'sql/binder/check_operands.c', 'sql/binder/index_joins.c')
libquoit_sources = binder_sources + files(
  'library/admin.c', 'library/blocking.c', 'library/client.c', 'library/error_codes.c',
  'library/bulk_note.c',
  'library/del_range.c', 'library/explain_partitions.c', 'library/handle.c', 'library/indexes.c',
  'library/iter.c', 'library/lease.c', 'library/lease_keepalive.c', 'library/multi_key.c',
  'library/spread_merge.c',
  'library/scan_executor.c', 'library/spread.c', 'library/cancel.c', 'library/tenant_limits.c',
  'library/trash.c',
  'library/buckets.c',
  'library/compaction.c',
  'library/fences.c',
  'library/heal_settings.c',
  'library/period_name.c', 'library/traceparent.c',
  'library/txn_optimistic.c', 'library/txn.c', 'library/update_convert.c', 'library/users.c',
  'library/watch.c',
  'library/barrier.c',
  'library/session/hot_keys.c', 'library/session/bucket_cache.c',
  'library/session/login_credentials.c',
  'library/session/partition_map_cache.c', 'library/session/hlc_estimate.c',
  'library/session/pool.c',
  'library/session/route.c', 'library/session/session.c', 'library/session/session_answer.c',
  'library/session/session_choose.c', 'library/session/session_copy.c',
  'library/session/session_login.c', 'library/session/session_encode.c',
  'library/session/session_strong_retry.c', 'library/session/session_cutover.c',
  'library/session/buffer_pool.c', 'library/session/txn_id_text.c',
  'library/session/session_workers.c',
  'library/session/session_nearest.c', 'library/session/session_ping.c',
  'library/session/session_hedge.c',
  'library/session/session_late.c', 'library/session/recent_writes.c',
  'library/net/client_dial.c', 'library/net/client_link.c', 'library/net/client_tls.c',
  'library/net/client_uv.c',
  'library/scan/failed_partitions.c', 'library/scan/page_buffer.c', 'library/scan/page_token.c',
  'library/scan/page_retry.c', 'library/scan/unread_key_ranges.c', 'library/scan/query_args.c',
  'library/scan/unread_spans.c',
  'library/scan/del_range_rules.c', 'library/scan/walk.c', 'library/scan/walk_requests.c',
  'library/watch/dedup.c', 'library/watch/watch_span.c', 'library/watch/resume_token.c',
  'library/watch/watcher.c', 'library/watch/watcher_catch_up.c', 'library/watch/watcher_drop.c',
  'library/watch/watcher_follow.c', 'library/barrier_driver.c',
  'select/field_update.c',
  'select/columns.c', 'select/condition.c', 'select/query_diagnostics.c', 'select/witnesses.c',
  'select/explain_and_progress.c', 'select/offset_token.c', 'select/pushdown.c',
  'select/join.c', 'select/key_set.c', 'select/lexer.c', 'select/operands.c', 'select/prepare.c',
  'select/execute.c', 'select/select.c', 'select/select_plan.c', 'select/statement.c',
  'select/listing.c', 'select/plan_index.c', 'select/plan_order.c',
  'select/key_ranges.c', 'select/text_check.c', 'select/unsupported.c')
libquoit_sources += files('library/local_reads.c')
libquoit_sources += files('sql/engine/coroutine.c', 'sql/engine/dispatch.c', 'sql/engine/read.c',
  'sql/engine/run.c', 'sql/sandbox.c', 'sql/sqlite.c', 'sql/engine/step.c', 'sql/temp_vfs.c',
  'sql/engine/refuse.c')
libquoit_sources += files('sql/dml/assignments.c', 'sql/dml/dml_statement.c', 'sql/dml/execute.c',
  'sql/dml/find_rows.c', 'sql/dml/row_spool.c', 'sql/dml/write_rows.c')
libquoit_sources += files('sql/aggregates.c', 'sql/functions.c', 'sql/like.c', 'sql/value.c',
  'sql/time_argument.c', 'sql/long_numbers.c',
  'sql/string_search.c', 'sql/type_checks.c', 'sql/type_faults.c',
  'sql/table/cursor.c', 'sql/table/guesses.c',
  'sql/table/join.c', 'sql/table/lookup.c', 'sql/table/report.c',
  'sql/table/row_map.c', 'sql/table/source.c', 'sql/table/tables.c')
# Everything, hidden symbols included: for the command and for unit tests.
client_lib = static_library('quoitclient', libquoit_sources, pic: true,
  dependencies: [proto_dep, tls_dep, uv_dep, threads_dep, sqlite_dep],
  include_directories: root_inc)
client_dep = declare_dependency(link_with: client_lib,
  dependencies: [proto_dep, tls_dep, uv_dep, sqlite_dep], include_directories: root_inc)
if for_wheel
  subdir_done()
endif

# The command is the target named quoit; a library of that name in this folder would clash with it.
# It stays loaded after dlclose: a thread that asks the resolver may return into it at any time.
libquoit = shared_library('libquoit', link_whole: client_lib, name_prefix: '',
  link_args: ['-Wl,-z,nodelete',
    '-Wl,--version-script=' + meson.current_source_dir() / 'library/libquoit.map'],
  link_depends: 'library/libquoit.map',
  version: meson.project_version(), soversion: '0', install: true,
  dependencies: [proto_dep, tls_dep, uv_dep, threads_dep])

# The installed archive has one object, in which only the public functions and the compiler's own
# symbols are global. A name such as file_exists would otherwise clash with one of the program.
joined = custom_target(output: 'libquoit-joined.o', input: [client_lib, tls_lib, proto_lib, pb_lib],
  command: [cc.cmd_array(), '-r', '-nostdlib', '-o', '@OUTPUT@', '-Wl,--whole-archive', '@INPUT0@',
    '-Wl,--no-whole-archive', '@INPUT1@', '@INPUT2@', '@INPUT3@'])
sealed = custom_target(output: 'libquoit.o', input: joined,
  command: [find_program('objcopy'), '--wildcard', '--keep-global-symbol=quoit_[a-z]*',
    '--keep-global-symbol=_*', '--keep-global-symbol=DW.ref.*', '@INPUT@', '@OUTPUT@'])
# ar would keep the members of an archive that is there already.
custom_target(output: 'libquoit.a', input: sealed, install: true, install_dir: get_option('libdir'),
  command: ['sh', '-c', 'rm -f "$1" && "$0" rcsD "$1" "$2"', find_program('ar'), '@OUTPUT@',
    '@INPUT@'])

# A program that links with the shared library needs no other -dev package. Requires.private would
# demand the .pc files of libuv and protobuf-c even then, so static linking lists them as flags.
import('pkgconfig').generate(
  name: 'libquoit', filebase: 'libquoit',
  description: 'client library of the quoit key-value store',
  version: meson.project_version(), libraries: ['-L${libdir}', '-lquoit'],
  libraries_private: ['-luv', '-lprotobuf-c', '-lmurmurhash', '-lssl', '-lcrypto', '-lpthread',
    '-ldl', '-lrt'])

subdir('command')
quoit_exe = executable('quoit', quoit_sources, tsan_sources,
  dependencies: [top_dep, shell_dep, many_dep, import_dep, restore_dep, bench_dep, simulate_dep,
    gateway_dep, client_dep, threads_dep, yaml_dep],
  include_directories: root_inc, install: true)

# Man pages and completions, generated from the programs, the header and the sample configuration.
scdoc = find_program('scdoc', required: false)
if not scdoc.found()
  message('scdoc was not found: man pages will not be built or installed')
endif
python = find_program('/usr/bin/python3', 'python3')
man = '../docs/man'
gen_docs = files(man / 'gen_docs.py')
# page: its section, and the program or file that gen_docs.py fills the template from
pages = {
  'quoit': ['1', quoit_exe],
  'libquoit': ['3', quoit_header],
  'quoit.yaml': ['5', sample_config],
  'quoitd': ['8', quoitd],
}
foreach name, how : pages
  page = name + '.' + how[0]
  scd = custom_target(page + '.scd', input: man / page + '.scd.in', output: page + '.scd',
    command: [python, gen_docs, how[1], 'man', '@INPUT@', meson.project_version()],
    depend_files: [gen_docs, access_header, topic_headers], capture: true,
    build_by_default: scdoc.found())
  if scdoc.found()
    custom_target(page, input: scd, output: page, command: scdoc, feed: true, capture: true,
      build_by_default: true, install: true, install_dir: get_option('mandir') / 'man' + how[0])
  endif
endforeach
# `man quoit_get` shows libquoit(3).
foreach word : scdoc.found() ? fs.read('library/libquoit.map').split() : []
  if word.startswith('quoit_') and word.endswith(';')
    install_symlink(word.strip(';') + '.3', pointing_to: 'libquoit.3',
      install_dir: get_option('mandir') / 'man3')
  endif
endforeach
# bash-completion finds quoit.bash for the command quoit
completions = {
  'bash': ['quoit.bash', 'bash-completion/completions'],
  'zsh': ['_quoit', 'zsh/site-functions'],
  'fish': ['quoit.fish', 'fish/vendor_completions.d'],
}
foreach shell, to : completions
  custom_target('completion-' + shell, output: to[0], capture: true,
    command: [python, gen_docs, quoit_exe, shell],
    depend_files: [gen_docs, man / 'complete_names.sh'],
    build_by_default: true, install: true, install_dir: get_option('datadir') / to[1])
endforeach
