gateway_sources = files(
  'args.c', 'envelope.c', 'problem.c',
  'bucket_ids.c', 'call.c', 'etag.c', 'idempotency.c', 'operation.c', 'route_batch.c',
  'route_info.c', 'route_keys.c',
)
