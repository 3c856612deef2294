# libquoit, and the command `quoit` on top of its public header.
install_headers('quoit.h', 'quoit_access.h')

# Programs outside the tree get the version from quoit.h; it must be the project's.
version_parts = meson.project_version().split('.')
foreach macro : ['QUOIT_VERSION "@0@"'.format(meson.project_version()),
    'QUOIT_VERSION_MAJOR ' + version_parts[0], 'QUOIT_VERSION_MINOR ' + version_parts[1],
    'QUOIT_VERSION_PATCH ' + version_parts[2]]
  assert(fs.read('quoit.h').contains('#define ' + macro + '\n'),
    'client/quoit.h must say: #define ' + macro)
endforeach

libquoit_sources = files(
  'library/admin.c', 'library/blocking.c', 'library/client.c', 'library/client_uv.c',
  'library/codes.c', 'library/del_range.c', 'library/gaps.c', 'library/iter.c', 'library/kinds.c',
  'library/many.c', 'library/mark.c', 'library/session_strong.c', 'library/update.c',
  'library/page.c', 'library/page_token.c', 'library/patience.c', 'library/pool.c',
  'library/query.c', 'library/reader.c', 'library/route.c', 'library/session.c',
  'library/session_answer.c', 'library/session_choose.c', 'library/session_pack.c',
  'library/span.c', 'library/status.c', 'library/sweep.c', 'library/walk.c', 'library/walk_ask.c',
  'library/client_dial.c', 'library/client_link.c', 'library/client_tls.c', 'library/handle.c',
  'library/login.c', 'library/session_login.c', 'library/users.c')
# The command is the target named quoit; a library of that name in this folder would clash with it.
# It stays loaded after dlclose: a thread that asks the resolver may return into it at any time.
libquoit = both_libraries('libquoit', libquoit_sources, name_prefix: '',
  link_args: ['-Wl,-z,nodelete',
    '-Wl,--version-script=' + meson.current_source_dir() / 'library/libquoit.map'],
  link_depends: 'library/libquoit.map',
  version: meson.project_version(), soversion: '0', install: true,
  dependencies: [proto_dep, tls_dep, uv_dep, threads_dep], include_directories: root_inc)
# Everything, hidden symbols included, for unit tests.
client_dep = declare_dependency(link_with: libquoit.get_static_lib(),
  dependencies: [proto_dep, tls_dep, uv_dep], include_directories: root_inc)

# A program that links with the shared library needs no other -dev package. Requires.private would
# demand the .pc files of libuv and protobuf-c even then, so static linking lists them as flags.
import('pkgconfig').generate(
  name: 'libquoit', filebase: 'libquoit',
  description: 'client library of the quoit key-value store',
  version: meson.project_version(), libraries: ['-L${libdir}', '-lquoit'],
  libraries_private: ['-luv', '-lprotobuf-c', '-lmurmurhash', '-lssl', '-lcrypto', '-lpthread',
    '-ldl', '-lrt'])

# The command uses the library through quoit.h only; cli_dep is for tests of its helpers.
jansson_dep = dependency('jansson')
math_dep = cc.find_library('m')
cli_lib = static_library('quoitcli', [
    'command/admin/job_view.c', 'command/admin/pace.c', 'command/bench/bench_assert.c',
    'command/bench/bench_keys.c', 'command/cli.c', 'command/condition.c', 'command/histogram.c',
    'command/keys/kv_view.c', 'command/login.c', 'command/opt.c', 'command/password.c',
    'command/progress.c', 'command/report.c', 'command/text/life.c', 'command/text/lines.c',
    'command/text/magic.c', 'command/text/text.c'],
  dependencies: [proto_dep, jansson_dep, math_dep], include_directories: root_inc)
cli_dep = declare_dependency(link_with: cli_lib, dependencies: [proto_dep, jansson_dep, math_dep],
  include_directories: root_inc)

# What the verb import is made of, for its tests.
zlib_dep = dependency('zlib')
import_lib = static_library('quoitimport', [
    'command/import/columns.c', 'command/import/csv.c', 'command/import/format.c',
    'command/import/json_record.c', 'command/import/json_text.c', 'command/import/look.c',
    'command/import/mistakes.c', 'command/import/reader.c', 'command/import/remarks.c',
    'command/import/repeats.c', 'command/import/sender.c', 'command/import/source.c',
    'command/import/summary.c', 'command/import/unpack.c'],
  dependencies: [cli_dep, zlib_dep, zstd_dep], include_directories: root_inc)
import_dep = declare_dependency(link_with: import_lib, dependencies: [cli_dep, zlib_dep, zstd_dep],
  include_directories: root_inc)

# What get, put and del of many keys are made of, for their tests.
many_lib = static_library('quoitmany', [
    'command/many/batch.c', 'command/many/listing.c', 'command/many/outcomes.c'],
  dependencies: cli_dep, include_directories: root_inc)
many_dep = declare_dependency(link_with: many_lib, dependencies: cli_dep)

# What the shell is made of, for its tests. Only the command links libedit.
shell_lib = static_library('quoitshell', [
    'command/shell/child.c', 'command/shell/complete.c', 'command/shell/editor.c',
    'command/shell/history.c', 'command/shell/input.c', 'command/shell/line.c',
    'command/shell/secret.c', 'command/shell/shell.c', 'command/shell/wide.c',
    'command/shell/words.c'],
  dependencies: [cli_dep, dependency('libedit')], include_directories: root_inc)
shell_dep = declare_dependency(link_with: shell_lib, dependencies: cli_dep)

# The verbs for certificates.
cert_lib = static_library('quoitcert', [
    'command/cert/authority.c', 'command/cert/cert_view.c', 'command/cert/certificate.c',
    'command/cert/cluster.c', 'command/cert/cmd_crl.c', 'command/cert/cmd_make.c',
    'command/cert/cmd_revoke.c', 'command/cert/cmd_show.c', 'command/cert/cmd_token.c',
    'command/cert/crl.c', 'command/cert/folder.c', 'command/cert/hosts.c', 'command/cert/issue.c',
    'command/cert/signer.c', 'command/cert/verbs_cert.c'],
  dependencies: [cli_dep, tls_dep], include_directories: root_inc)
cert_dep = declare_dependency(link_with: cert_lib, dependencies: [cli_dep, tls_dep])

# How users and rights are read and shown, for their tests.
users_lib = static_library('quoitusers', [
    'command/users/rights.c', 'command/users/view.c'],
  dependencies: cli_dep, include_directories: root_inc)
users_dep = declare_dependency(link_with: users_lib, dependencies: cli_dep)

quoit_exe = executable('quoit', [
    'command/admin/bucket_view.c', 'command/admin/cmd_bucket.c', 'command/admin/cmd_change.c',
    'command/admin/cmd_job.c', 'command/admin/cmd_ping.c', 'command/admin/cmd_recover.c',
    'command/admin/cmd_status.c', 'command/admin/cmd_upgrade.c', 'command/admin/cmd_where.c',
    'command/admin/endpoints.c', 'command/admin/job.c', 'command/admin/plan_view.c',
    'command/admin/status_json.c', 'command/ask.c', 'command/bench/bench_run.c',
    'command/bench/cmd_bench.c', 'command/help.c', 'command/import/cmd_import.c',
    'command/keys/cmd_kv.c', 'command/keys/update.c', 'command/lock/cmd_lock.c',
    'command/lock/family.c', 'command/lock/keeper.c', 'command/lock/lease.c',
    'command/many/cmd_many.c', 'command/quoit.c', 'command/range/cmd_count.c',
    'command/range/cmd_del_range.c', 'command/range/cmd_export.c', 'command/range/cmd_scan.c',
    'command/range/ending.c', 'command/range/meter.c', 'command/range/rows.c',
    'command/range/selection.c', 'command/users/cmd_role.c', 'command/users/cmd_user.c',
    'command/users/cmd_whoami.c', 'command/users/order.c', 'command/verbs.c',
    'command/verbs_admin.c', 'command/verbs_data.c', 'command/verbs_users.c'],
  dependencies: [cert_dep, users_dep, shell_dep, many_dep, import_dep, client_dep, threads_dep],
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
  'libquoit': ['3', files('quoit.h')],
  'quoit.yaml': ['5', sample_config],
  'quoitd': ['8', quoitd],
}
foreach name, how : pages
  page = name + '.' + how[0]
  scd = custom_target(page + '.scd', input: man / page + '.scd.in', output: page + '.scd',
    command: [python, gen_docs, how[1], 'man', '@INPUT@', meson.project_version()],
    depend_files: [gen_docs, 'quoit_access.h'], capture: true, build_by_default: scdoc.found())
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
