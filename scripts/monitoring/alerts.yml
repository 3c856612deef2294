# Alert rules of quoit for Prometheus. Name this file under rule_files, and scrape all nodes of a
# cluster in one job. "critical": requests fail, or data is in danger. "warning": it can wait until
# morning. The thresholds suit most clusters; change them in a copy.
groups:
  - name: quoit-cluster
    rules:
      - alert: QuoitUnavailable
        expr: max by (job) (quoit_cluster_verdict{verdict="unavailable"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Some keys of {{ $labels.job }} have no quorum, as at least one node sees it
          description: Run `quoit admin status` at two nodes. It says what is wrong and what to do.
      - alert: QuoitDegraded
        expr: max by (job) (quoit_cluster_verdict{verdict="degraded"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Something is wrong in {{ $labels.job }}, but every key has a quorum
          description: Run `quoit admin status`. It says what is wrong and what to do.
      - alert: QuoitNodeSilent
        expr: up == 0 and on (job, instance) last_over_time(quoit_info[1d])
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped, so its other alerts are silent too"
          description: See whether quoitd runs there, and what Prometheus says of the target.
      - alert: QuoitNodeNotReady
        expr: quoit_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs, but is not ready for clients"
          description: Its page /readyz says why.
      - alert: QuoitClockOff
        expr: quoit_clock_off == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The clock of {{ $labels.instance }} is off, so it takes no writes from clients
          description: Set its clock right (NTP).
      - alert: QuoitJobStuck
        expr: >-
          max by (job) (quoit_job_steps_left > 0 and changes(quoit_job_steps_left[30m]) == 0)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The job of {{ $labels.job }} has moved no slot for an hour
          description: "`quoit admin job` says whether it is paused, or what it waits for."
      - alert: QuoitCapacityNearlyUsed
        expr: max by (job, resource) (quoit_capacity_used / quoit_capacity_limit) >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.job }} uses {{ $value | humanizePercentage }} of its limit of
            {{ $labels.resource }}
          description: The limit cannot be raised. `quoit admin status` says how to make room.

  - name: quoit-requests
    rules:
      - alert: QuoitRequestsFail
        expr: >-
          sum by (job) (rate(quoit_requests_total{outcome!~
            "ok|not_found|conflict|new_term|limited|bad_request|denied"}[5m]))
          / sum by (job) (rate(quoit_requests_total[5m])) > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.job }} fail"
          description: The label outcome of quoit_requests_total says how. Run `quoit admin status`.
      - alert: QuoitRequestsSlow
        expr: >-
          rate(quoit_slow_requests_total[5m])
          / sum without (verb) (rate(quoit_request_seconds_count[5m])) > 0.05
          and rate(quoit_slow_requests_total[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} answers {{ $value | humanizePercentage }} slowly"
          description: "`quoit admin slow` shows where their time went."
      - alert: QuoitSkew
        expr: max by (job) (quoit_cluster_skewed) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: One key, partition or node of {{ $labels.job }} has far more than its share
          description: "`quoit admin hot` says which, and what helps."
      - alert: QuoitQuotaNearlyFull
        expr: >-
          max by (job, limit, bucket, first_part, user)
          (quoit_limit_used_bytes / quoit_limit_quota_bytes) >= 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The quota of {{ $labels.bucket }} {{ $labels.first_part }}{{ $labels.user }} is
            {{ $value | humanizePercentage }} full
          description: >-
            At 100 % writes are refused. Delete records, or raise it with `quoit admin limit set`.
      - alert: QuoitIndexLags
        expr: max by (job, bucket, index) (quoit_index_lag_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The global index {{ $labels.index }} of {{ $labels.bucket }} lacks recent writes
          description: Queries that use it miss rows. `quoit admin status` says what to do.
      - alert: QuoitIndexPaused
        expr: quoit_index_paused == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has too little space to build {{ $labels.index }}"
          description: Make room there, and the build goes on; or drop the index.
      - alert: QuoitConnectionsRefused
        expr: increase(quoit_client_connections_refused_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: More clients connect to {{ $labels.instance }} than its limit allows
          description: "`quoit admin clients` lists the connections."
      - alert: QuoitStrongRequestsWait
        expr: quoit_strong_longest_wait_seconds > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Requests to strong buckets wait at {{ $labels.instance }}
          description: "`quoit admin status` says for which node."
      - alert: QuoitTransactionsBlock
        expr: >-
          quoit_strong_longest_wait_seconds > 2
          and ignoring (reason) quoit_strong_waiting_requests{reason="transaction"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Transactions hold keys at {{ $labels.instance }}, and do not let them go
          description: "`quoit admin status` names a node that is down and must come back."
      - alert: QuoitTransactionsBarred
        expr: >-
          sum by (job) (increase(quoit_txn_barred_total[5m])
          + increase(quoit_txn_resolved_keys_total[5m])) > 10
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Transactions of {{ $labels.job }} stall again and again while they hold keys
          description: A node, its disk or a link pauses for seconds. Look at `quoit admin slow`.
      - alert: QuoitLeadersChange
        expr: increase(quoit_strong_terms_total[5m]) > 3 * quoit_strong_led_partitions + 100
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} becomes leader of the same partitions again and again"
          description: A node or a link is unsteady. Look at `quoit admin status` and at the logs.

  - name: quoit-data
    rules:
      - alert: QuoitDiskFull
        expr: quoit_store_space_low == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is out of space, and refuses writes"
          description: >-
            quoit_store_missing_bytes must become free. Make room, add a node, or delete records.
      - alert: QuoitDiskFillsUp
        expr: quoit_store_room_low == 1 unless quoit_store_space_low == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has little room left for writes"
          description: quoit_store_room_bytes is what is left. Make room, or add a node.
      - alert: QuoitRecordsDamaged
        expr: >-
          increase(quoit_corrupt_records_total[1h]) + increase(quoit_scrub_bad_records_total[1h])
          > 0
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} damages records
          description: >-
            They are healed from other replicas; quoit_repair_damaged_records counts those that
            still wait. Check the disk.
      - alert: QuoitDiskUnreadable
        expr: quoit_scrub_unreadable_parts_total > 0
        labels: {severity: critical}
        annotations:
          summary: The data file of {{ $labels.instance }} has damage that cannot be healed
          description: Stop the node, and replace it with `quoit admin replace`.
      - alert: QuoitSnapshotHeld
        expr: quoit_store_snapshot_age_commits > 100
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A reader holds on to old pages of {{ $labels.instance }}, whose data file grows
          description: Look for another process that has the file open, such as mdb_copy.
      - alert: QuoitPartitionUnsplittable
        expr: max by (job) (quoit_partitions_unsplittable) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A partition of {{ $labels.job }} is too large or too busy, and cannot be split
          description: "`quoit admin status` says why."
      - alert: QuoitStewardRestless
        expr: >-
          max by (job) (increase(quoit_steward_deeds_total[1h])) > 60
          unless abs(sum by (job) (delta(quoit_store_keys[1h])))
          > 0.01 * sum by (job) (quoit_store_keys)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} splits, merges or moves all the time, and its data stays"
          description: "`quoit admin history` says why."

  - name: quoit-security
    rules:
      - alert: QuoitCertificateExpires
        expr: quoit_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: >-
            The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}
          description: Renew it with `quoit cert node`. The verdict changes only when it is over.
      - alert: QuoitUserCertificateExpires
        expr: >-
          min by (job, user) (quoit_tls_user_certificate_expiry_timestamp_seconds) - time()
          < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: >-
            A certificate of the user {{ $labels.user }} expires in {{ $value | humanizeDuration }}
          description: It is in use. Renew it with `quoit cert user`.
      - alert: QuoitAuthorityExpires
        expr: min by (job) (quoit_tls_authority_expiry_timestamp_seconds) - time() < 60 * 86400
        labels: {severity: warning}
        annotations:
          summary: The authority of {{ $labels.job }} expires in {{ $value | humanizeDuration }}
          description: Change to a new authority.
      - alert: QuoitTlsFilesStale
        expr: quoit_tls_files_stale == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use the files in its --tls folder"
          description: It goes on with the earlier ones. Its log says why.
      - alert: QuoitHandshakesFail
        expr: >-
          sum without (outcome) (rate(quoit_tls_handshakes_total{outcome=~"failed|refused"}[5m]))
          > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Handshakes fail at {{ $labels.instance }}
          description: Clients or nodes have a wrong certificate or no TLS, or connect too fast.
      - alert: QuoitPlainTextEnds
        expr: >-
          (quoit_tls_plain_connections > 0 or increase(quoit_monitor_plain_requests_total[5m]) > 0)
          and quoit_tls_plain_left_seconds > 0 and quoit_tls_plain_left_seconds < 3600
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is about to shut out those who have no TLS"
          description: Give them TLS, or start the node with a later --plain-until.
      - alert: QuoitAccessRefused
        expr: >-
          sum without (outcome) (rate(quoit_password_checks_total{outcome=~"wrong|blocked"}[5m]))
          > 0.1
          or sum without (verb, outcome) (rate(quoit_requests_total{outcome="denied"}[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps refusing passwords or requests"
          description: Somebody guesses, or a client is set up wrongly. The audit log says who.
      - alert: QuoitAuditLogIncomplete
        expr: >-
          quoit_audit_file_failing == 1
          or sum without (outcome) (increase(quoit_audit_entries_total{outcome="left_out"}[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: The audit log of {{ $labels.instance }} cannot be written, or is flooded
          description: Look at the file of --audit-log, and at the entries of the kind left_out.
