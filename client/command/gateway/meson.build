gateway_sources = files(
)
