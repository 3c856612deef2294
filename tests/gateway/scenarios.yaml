# What the Go and the TypeScript client must both do. test_clients.py runs each scenario with a
# new client, against the buckets s (strong, with a feed), w (last writer wins) and t (tenants).
#
# A step is one call: `do`, and its arguments as the drivers take them. The bucket is s unless it
# has `in`. Keys get the scenario's own prefix in place of `@`. {hex: ...} stands for bytes.
#   gives      what the result must contain. A failure has `error`: refused, condition, denied,
#              unavailable, unknown or lost
#   faults     of its requests, in their order (relay.py)
#   requests   how many the client sends
#   keep       names for parts of the result, which later steps use as $NAME
# These steps are the test's own: `connect` makes a new client, `quoit` runs the command, `cut`
# breaks the watches, and `release` delivers a held request, and gives its status.

values keep every byte and digit:
  - {do: get, key: "@k", gives: {existed: false}}
  - {do: put, key: "@k", value: &odd {n: 123456789012345678901234567890, m: -9007199254740993, f: 0.5, s: "<é\"\\ 12345678901234567890>", z: null}}
  - {do: get, key: "@k", gives: {value: *odd}}
  - {do: scan, prefix: "@", gives: {entries: [{key: "@k", value: *odd}]}}
  - {do: query, sql: "SELECT m FROM s WHERE _key = ? AND m = ?", params: ["@k", -9007199254740993], gives: {rows: [{m: -9007199254740993}]}}
  - {do: put, key: "@../a b+c%2F?#", sort: "\0.", value: {hex: "00ff"}}
  - {do: get, key: "@../a b+c%2F?#", sort: "\0.", gives: {value: {hex: "00ff"}}}
  - {do: put, key: {hex: "40ff"}, sort: {hex: "fe"}, value: null}
  - {do: scan, key: {hex: "40ff"}, gives: {entries: [{key: {hex: "40ff"}, sort: {hex: "fe"}, value: null}]}}
  - {do: increment, key: "@n", by: 9007199254740993, gives: {value: 9007199254740993}}
  - {do: delete, key: "@k", return_old: true, gives: {existed: true, value: *odd}}
  - {do: delete, key: "@k", gives: {existed: false}}
  - {do: get, in: none, key: "@k", gives: {error: refused, code: UNKNOWN_BUCKET}, requests: 1}

conditions:
  - {do: put, key: "@k", value: 1, if_absent: true, keep: {first: version}}
  - {do: put, key: "@k", value: 2, if_absent: true, gives: {error: condition}, requests: 1}
  - {do: get, key: "@k", gives: {version: $first}}
  - {do: put, key: "@k", value: 2, if_version: $first}
  - {do: delete, key: "@k", if_version: $first, gives: {error: condition}}
  - {do: put, key: "@k", value: 3, if_value: 1, gives: {error: condition}}
  - {do: put, key: "@k", value: 3, if_value: 2, return_old: true, gives: {value: 2}}
  - {do: increment, key: "@k", by: -4, if_at_least: 4, gives: {error: condition}}
  - {do: increment, key: "@k", by: -3, if_at_least: 3, gives: {value: 0}}
  - {do: put, key: "@other", value: 1, if_present: true, gives: {error: condition}}
  - {do: put, in: w, key: "@k", value: 1, if_absent: true, gives: {error: refused, code: NOT_STRONG}}

patches and expiry:
  - {do: patch, key: "@k", merge: {a: 1}, gives: {error: refused, code: NOT_FOUND}}
  - {do: patch, key: "@k", merge: {a: 1}, increment: {n: 2}, upsert: true, return_new: true, gives: {value: {a: 1, n: 2}}}
  - {do: patch, key: "@k", increment: {n: -3}, where: "n >= ?", params: [3], gives: {error: condition}}
  - {do: patch, key: "@k", merge: {a: null}, where: "n >= ?", params: [2], ttl_ms: 60000, keep: {end: expires_ms}}
  - {do: put, key: "@k", value: 1, ttl_ms: 900000, keep_ttl: true, gives: {expires_ms: $end}}
  - {do: expire, key: "@k", expires_ms: 4000000000000}
  - {do: get, key: "@k", gives: {expires_ms: 4000000000000}}
  - {do: expire, key: "@k", never: true}
  - {do: get, key: "@k", gives: {expires_ms: 0}}

batches and transactions:
  - do: batch
    ops: [{do: put, key: "@a", value: 1}, {do: put, in: w, key: "@b", value: 2}, {do: get, key: "@a"},
          {do: get, key: "@none"}, {do: delete, in: none, key: "@a"}]
    gives: {results: [{}, {}, {value: 1}, {existed: false}, {error: refused}]}
  - do: commit
    ops: [{do: increment, key: "@c", by: 5}, {do: check, key: "@a", if_absent: true}]
    gives: {error: condition, item: 1}
  - do: commit
    ops: [{do: increment, key: "@c", by: 5}, {do: get, key: "@a"}, {do: delete, key: "@a"}]
    gives: {results: [{value: 5}, {value: 1}, {existed: true}]}

transact:
  # `body` is its calls; `meanwhile` is an increment of that key in each of the first `times` runs.
  - {do: put, key: "@a", value: 1}
  - do: transact
    body: [{do: get, key: "@a"}, {do: get, key: "@b"}, {do: put, key: "@b", value: 7}, {do: get, key: "@b"},
           {do: delete, key: "@a"}, {do: get, key: "@a"}]
    gives: {runs: 1, read: [1, null, 7, null]}
  - {do: transact, body: [{do: get, key: "@b"}, {do: increment, key: "@c", by: 1}], meanwhile: "@b", times: 3, gives: {runs: 4, read: [10]}}
  - {do: transact, body: [{do: get, key: "@new"}, {do: put, key: "@c", value: 5}], meanwhile: "@new", times: 1, gives: {runs: 2, read: [1]}}
  - do: transact
    body: [{do: get, key: "@b"}, {do: get, key: "@c"}, {do: put, key: "@c", value: 9}, {do: fail}]
    meanwhile: "@b"
    times: 1
    gives: {error: own, runs: 2}
  - {do: transact, body: [{do: get, key: "@b"}, {do: put, key: "@c", value: 9, if_absent: true}], gives: {error: condition, item: 0, runs: 1}}
  - {do: transact, body: [{do: get, key: "@b"}, {do: increment, key: "@c", by: 1}], faults: [null, lose], gives: {runs: 1}}
  - {do: get, key: "@c", gives: {value: 6}}

pages:
  - do: batch
    ops: [{do: put, key: "@k", sort: "1", value: {n: 1}}, {do: put, key: "@k", sort: "2", value: {n: 2}},
          {do: put, key: "@k", sort: "3", value: {n: 3}}]
  - {do: scan_page, key: "@k", reverse: true, size: 2, gives: {entries: [{sort: "3"}, {sort: "2"}]}, keep: {page: next}}
  - {do: scan_page, key: "@k", reverse: true, size: 2, page: $page, gives: {entries: [{sort: "1"}], next: ""}}
  - {do: scan, key: "@k", start: "2", size: 1, faults: [null, lose, 503], gives: {entries: [{sort: "2"}, {sort: "3"}]}}
  - {do: query, sql: &newest "SELECT n FROM s WHERE _key = ? ORDER BY _sort DESC LIMIT 2", params: ["@k"], gives: {rows: [{n: 3}, {n: 2}]}, keep: {page: next}}
  - {do: query, sql: *newest, params: ["@k"], page: $page, faults: [truncate], gives: {rows: [{n: 1}], next: ""}}
  - {do: query_all, sql: *newest, params: ["@k"], gives: {rows: [{n: 3}, {n: 2}, {n: 1}]}}
  - {do: query_all, sql: "SELECT n FROM s WHERE _key = ? ORDER BY n LIMIT 2", params: ["@k"], gives: {error: refused, code: TRUNCATED}}
  - {do: query, sql: "SELEKT", gives: {error: refused}, requests: 1}
  - {do: execute, sql: &double "UPDATE s SET n = 2 * n WHERE _key = ?", params: ["@k"], faults: [503], gives: {changed: 3}}
  - {do: execute, sql: *double, params: ["@k"], faults: [lose], gives: {error: unknown}, requests: 1}

a lost reply is retried, and has the first result:
  - {do: increment, key: "@n", by: 1, faults: [lose, 429, truncate, 502, 503, 504, drop], gives: {value: 1}, requests: 8}
  - {do: put, key: "@k", value: 1, if_absent: true, faults: [lose], keep: {version: version}}
  - {do: get, key: "@k", gives: {version: $version}}
  - {do: delete, key: "@k", return_old: true, faults: [lose], gives: {value: 1}}
  - {do: increment, key: "@n", by: 1, once: "@order-7", gives: {value: 2}}
  - {do: increment, key: "@n", by: 1, once: "@order-7", gives: {value: 2}}
  - {do: increment, key: "@n", by: 2, once: "@order-7", faults: [drop], gives: {error: refused, code: KEY_REUSED}}
  - {do: put, key: "@large", size: 200000}
  - {do: delete, key: "@large", return_old: true, faults: [lose], gives: {error: lost}}
  - {do: put, key: "@large", size: 5000000}

a refusal after an unknown outcome is made final:
  - {do: increment, key: "@n", by: -1, if_at_least: 1, faults: [hold], gives: {error: condition}, requests: 3}
  - {do: put, key: "@n", value: 5}
  - {do: release, gives: {status: 422}}
  - {do: get, key: "@n", gives: {value: 5}}

an unknown outcome stays unknown:
  - {do: connect, timeout_ms: 1000}
  - {do: increment, key: "@n", by: 1, faults: [hold], then: 429, gives: {error: unknown}, keep: {key: idempotency_key}}
  - {do: increment, key: "@n", by: 1, then: 429, gives: {error: unavailable}}
  - {do: increment, key: "@n", by: 1, once: "@perhaps-before", then: 429, gives: {error: unknown}}
  - {do: resolve, once: $key, then: 503, gives: {error: unknown}}
  - {do: connect}
  - {do: release, gives: {status: 200}}
  - {do: resolve, once: $key, faults: [lose], gives: {done: true}}
  - {do: resolve, once: "@never", gives: {done: false}}
  - {do: increment, key: "@n", by: 1, faults: [hang], abort_ms: 500, gives: {error: unknown, aborted: true}}
  - {do: increment, key: "@n", by: 1, abort_ms: -1, gives: {error: unavailable, aborted: true}, requests: 0}
  - {do: get, key: "@n", gives: {value: 1}}

a write without an idempotency key is not repeated:
  - {do: put, in: w, key: "@k", value: 1, requests: 2}
  - {do: put, in: w, key: "@k", value: 2, faults: [503, lose], gives: {error: unknown}, requests: 2}
  - {do: put, in: w, key: "@k", value: 3, repeatable: true, faults: [lose], requests: 2}
  - {do: batch, ops: [{do: delete, in: w, key: "@k"}], faults: [lose], gives: {results: [{error: unknown}]}, requests: 1}
  - {do: put, in: t, key: "closed:k", value: 1, repeatable: true, gives: {error: refused}}
  - {do: put, in: t, key: "closed:k", value: 1, repeatable: true, faults: [lose], gives: {error: unknown}, requests: 2}
  - {do: connect, gateway: bare}
  - {do: increment, key: "@n", by: 1, gives: {value: 1}, requests: 2}
  - {do: increment, key: "@n", by: 1, faults: [lose], gives: {error: unknown, idempotency_key: ""}, requests: 1}
  - {do: increment, key: "@n", by: 1, once: "@mine", gives: {error: refused, code: UNSUPPORTED}}
  - {do: get, key: "@n", gives: {value: 2}}

it fails over:
  - {do: connect, dead_first: true, gateway: bare}
  - {do: put, in: w, key: "@k", value: 1}
  - {do: connect, attempt_ms: 500}
  - {do: increment, key: "@n", by: 1, faults: [hang], gives: {value: 1}}
  - {do: watch, faults: [hang]}
  - {do: connect, gateway: dead, timeout_ms: 200}
  - {do: put, in: w, key: "@k", value: 1, gives: {error: unavailable, code: UNREACHABLE}}
  - {do: watch, gives: {error: unavailable}}

watches resume:
  # `events` gives the last state of each key, once it has seen the key `until`.
  - {do: put, key: "@a", value: 1}
  - {do: watch, prefix: "@", initial: true, faults: [503, drop]}
  - {do: events, until: "@a", gives: {keys: {"@a": 1}}}
  - {do: cut}
  - {do: put, key: "@b", value: 18446744073709551616}
  - {do: events, until: "@b", faults: [503], gives: {keys: {"@b": 18446744073709551616}}, keep: {token: token}}
  - {do: delete, key: "@a"}
  - {do: watch, prefix: "@", token: $token}
  - {do: events, until: "@a", gone: true, gives: {keys: {"@a": null}}}
  - {do: watch, in: w, gives: {error: refused}, requests: 1}
  - {do: quoit, line: "admin bucket create brief --by range --feed 1h"}
  - {do: put, in: brief, key: "x", value: 1}
  - {do: watch, in: brief, initial: true}
  - {do: events, until: "x"}
  - {do: quoit, line: "admin partitions drop brief --start m --yes"}
  - {do: events, until: "x", gone: true, gives: {keys: {x: null}}}
  - {do: quoit, line: "admin bucket drop brief --yes"}
  - {do: events, until: "y", gives: {error: refused, code: UNKNOWN_BUCKET}}

tenants:
  - {do: tenant, in: t, name: "@x", action: state, gives: {open: false}}
  - {do: tenant, in: t, name: "@x", action: open, faults: [lose], gives: {open: true}}
  - {do: put, in: t, key: "@x:k", value: 1}
  - {do: tenant, in: t, name: "@x", action: pin, tag: eu, gives: {tag: eu}}
  - {do: tenant, in: t, name: "@x", action: limit, rate: 900, gives: {rate: 900}}
  - {do: tenant, in: t, name: "@x", action: limit, gives: {rate: 0}}

TLS and logins:
  - {do: connect, gateway: secure, user: ann}
  - {do: increment, key: "ann:@", by: 1, gives: {value: 1}}
  - {do: put, key: "bob:@", value: 1, gives: {error: denied}}
  - {do: connect, gateway: secure, user: bob}  # who may not use the bucket of idempotency keys
  - {do: increment, key: "bob:@", by: 1, gives: {value: 1}}
  - {do: connect, gateway: secure, token: true}
  - {do: get, key: "ann:@", gives: {value: 1}}
  - {do: connect, gateway: secure, user: nobody}
  - {do: get, key: "ann:@", gives: {error: denied}}
  - {do: connect, gateway: secure, user: ann, trusts: false}
  - {do: put, key: "ann:@", value: 1, gives: {error: refused, code: TLS}}
