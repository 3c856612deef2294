gateway_sources = files(
  'args.c', 'envelope.c', 'problem.c',
)
