buckets:
  shop:
    kind: strong
    feed: 1h
