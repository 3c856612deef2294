# libproto: the contract of both ends.
protoc = find_program('protoc')
find_program('protoc-gen-c')

# For clients in other languages. The peer protocol is not for them.
install_data('quoit.proto', 'ring.proto', install_dir: get_option('datadir') / 'quoit/proto')

subdir('api')

pb_generated = []
foreach name : ['ring', 'quoit', 'peer']
  pb_generated += custom_target(name + '-pb',
    input: name + '.proto',
    output: [name + '.pb-c.c', name + '.pb-c.h'],
    # imports name sibling files, so every schema is a source of each
    depend_files: ['ring.proto', 'quoit.proto', 'peer.proto'],
    command: [protoc, '--proto_path=@CURRENT_SOURCE_DIR@', '--c_out=@OUTDIR@', '@INPUT@'])
endforeach

pb_lib = static_library('quoitpb', pb_generated, dependencies: pbc_dep, pic: true,
  implicit_include_directories: false, override_options: ['warning_level=0', 'werror=false'])
pb_headers = []
foreach t : pb_generated
  pb_headers += t[1]
endforeach
# Only wire*.c and the test that walks the descriptors may use this one. It adds the build folder to
# the include path, not the source folder: headers of the project are included from its root.
pb_dep = declare_dependency(link_with: pb_lib, sources: pb_headers, dependencies: pbc_dep,
  compile_args: ['-isystem', meson.current_build_dir()])

# The plain structs, their conversions and their copies: gen/README.md.
python = find_program('/usr/bin/python3', 'python3')
wire_generated = custom_target('wire',
  input: ['ring.proto', 'quoit.proto', 'peer.proto'],
  output: ['enums.wire.h', 'ring.wire.h', 'quoit.wire.h', 'peer.wire.h', 'convert.wire.h',
    'convert.wire.c', 'copy.wire.c', 'direct.wire.c'],
  depend_files: ['gen/schema.py', 'gen/names.py', 'gen/emit_structs.py', 'gen/emit_convert.py',
    'gen/emit_copy.py', 'gen/emit_direct.py'],
  command: [python, '-B', files('gen/gen_wire.py'), '@OUTDIR@', '@INPUT@'])
wire_headers = [wire_generated[0], wire_generated[1], wire_generated[2], wire_generated[3]]

proto_lib = static_library('proto',
  ['bucket_definition.c', 'redis_collection.c', 'scan_cursor.c', 'level.c', 'order_key.c',
  'order_span.c',
   'order_span_text.c',
   'time_period.c', 'scan_bounds.c', 'scan_window.c', 'spread_key.c', 'token.c',
   'base/address.c', 'base/c_string.c', 'base/err.c', 'base/scheduler.c', 'base/slice.c',
   'base/time_parse.c', 'base/time_text.c', 'base/unit.c', 'base/utf8.c',
   'os/cidr.c', 'os/clocks.c', 'os/file.c', 'os/lookup.c', 'os/resolve.c', 'os/thread.c',
   'query/aggregate.c', 'query/datum.c', 'query/decimal_text.c', 'query/json_parser.c',
   'query/partial_result.c', 'query/scalar.c', 'query/tally_notes.c', 'query/time_order.c',
   'query/groups.c', 'query/index_value.c', 'query/index_fields.c', 'query/index_position.c',
   'query/field_path.c', 'query/program.c',
   'query/program_build.c', 'query/program_read.c', 'query/program_terms.c', 'query/top_n.c',
   'query/row_codec.c', 'query/siphash.c',
   'query/decimal_sum.c', 'query/json_edit.c', 'query/patch.c',
   'results/activity.c', 'results/jobs.c', 'results/partitions.c', 'results/status.c',
   'wire/write_retry_rule.c',
   'results/builder.c', 'results/policy.c', 'wire/steward_policy.c',
   'wire/on_demand_periods.c', 'wire/frame.c', 'wire/cert_identity.c', 'wire/message_tables.c',
   'wire/wire.c', 'wire/wire_batch.c',
   'wire/wire_access.c', 'wire/wire_access_request.c', 'wire/wire_copy.c', 'wire/wire_replica.c',
   'wire/wire_zero_copy.c', 'wire/wire_forward.c', 'wire/wire_tenant_limit.c', 'wire/wire_page.c',
   'wire/wire_peer.c', 'wire/wire_request.c', 'wire/wire_response.c', 'wire/wire_ring.c',
   'wire/wire_status.c', 'wire/wire_validate_writes.c',
   wire_generated],
  dependencies: [pb_dep, murmur_dep, threads_dep], include_directories: root_inc, pic: true,
  implicit_include_directories: false)
proto_dep = declare_dependency(link_with: [proto_lib, pb_lib], sources: wire_headers,
  dependencies: [pbc_dep, murmur_dep, threads_dep], include_directories: root_inc)

# TLS, secrets and base64: the part of proto that needs OpenSSL.
tls_lib = static_library('tls',
  ['tls/tls_check.c', 'tls/tls_files.c', 'tls/tls_session.c', 'tls/tls_bundle.c',
   'tls/tls_alerts.c',
   'tls/tls_x509_parse.c', 'tls/base64.c',
   'tls/join_token.c', 'tls/tls_blocking.c', 'tls/crypto.c', 'tls/secret_file.c'],
  dependencies: [proto_dep, openssl_dep], pic: true, implicit_include_directories: false)
tls_dep = declare_dependency(link_with: tls_lib, dependencies: [proto_dep, openssl_dep])
