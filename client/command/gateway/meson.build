gateway_sources = files(
  'args.c', 'bucket_ids.c', 'envelope.c', 'problem.c',
  'call.c', 'etag.c', 'idempotency.c', 'operation.c', 'route_batch.c',
  'route_info.c', 'route_keys.c', 'route_tenants.c',
  'landlock.c', 'share.c',
  'pool.c', 'records.c', 'route_scan.c', 'route_sql.c', 'route_watch.c', 'sql_child.c', 'sql_job.c',
)

gateway_sources += files(
  'admission.c', 'connection.c', 'event_loop.c', 'exchange.c', 'headers.c', 'http_io.c',
  'http_library.c', 'https.c', 'login_cache.c', 'monitoring.c', 'server.c', 'target.c')

openapi_bytes = custom_target(input: 'openapi.json', output: 'openapi_bytes.h', feed: true,
  capture: true, command: [find_program('/usr/bin/python3', 'python3'), '-c',
    'import sys; [print(*line, "", sep=",") for line in sys.stdin.buffer]'])
# Only the headers: http_library.c loads the libraries.
gateway_deps = [cli_dep, client_dep, threads_dep]
foreach library : microhttpd_dep
  gateway_deps += library.partial_dependency(compile_args: true)
endforeach
gateway_lib = static_library('quoitgateway', gateway_sources, openapi_bytes,
  dependencies: gateway_deps, include_directories: root_inc)
gateway_dep = declare_dependency(link_with: gateway_lib, dependencies: gateway_deps)
