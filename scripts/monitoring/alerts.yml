# Prometheus alert rules for quoit. List this file under rule_files, and scrape all nodes of a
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
          summary: Some keys of {{ $labels.job }} have no quorum, according to at least one node
          description: Run `quoit admin status` on two nodes. It shows the problem and the fix.
      - alert: QuoitDegraded
        expr: max by (job) (quoit_cluster_verdict{verdict="degraded"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Cluster {{ $labels.job }} is degraded, but every key has a quorum
          description: Run `quoit admin status`. It shows the problem and the fix.
      - alert: QuoitNodeSilent
        expr: up == 0 and on (job, instance) last_over_time(quoit_info[1d])
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped, so its other alerts are silent too"
          description: Check that quoitd is running there, and the target's status in Prometheus.
      - alert: QuoitNodeNotReady
        expr: quoit_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running, but is not ready for clients"
          description: Its /readyz endpoint gives the reason.
      - alert: QuoitClockOff
        expr: quoit_clock_off == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The clock of {{ $labels.instance }} is out of sync, so it refuses client writes
          description: Correct its clock (NTP).
      - alert: QuoitNodeSlow
        expr: quoit_node_slow == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is much slower than the others, so requests avoid it"
          description: "`quoit admin status` says whether its CPU, disk or network is the cause."
      - alert: QuoitJobStuck
        expr: >-
          max by (job) (quoit_job_steps_left > 0 and changes(quoit_job_steps_left[30m]) == 0)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Rebalancing in {{ $labels.job }} has not moved a slot for an hour
          description: "`quoit admin job` shows whether the job is paused, or what blocks it."
      - alert: QuoitHealingHeld
        expr: max by (job, node, guard) (quoit_heal_state{state="held"}) == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The replicas of {{ $labels.node }} are not being rebuilt ({{ $labels.guard }})
          description: "`quoit admin status` names the guard, and the command that overrides it."
      - alert: QuoitNodeOut
        expr: max by (job, node) (quoit_heal_state{state="out"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} is out, and other nodes have taken its replicas"
          description: Repair or remove it. Until then, a small cluster will not heal another node.
      - alert: QuoitRecordsSalvaged
        expr: quoit_salvage_file_bytes > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has saved records that the cluster may have lost"
          description: Review salvaged.jsonl in its data directory, and then remove it.
      - alert: QuoitProcessNearLimit
        expr: quoit_process_used / quoit_process_limit >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses 80 % of the {{ $labels.resource }} it may have"
          description: At the limit it refuses writes. `quoit admin status` says what to raise.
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
          description: See the outcome label of quoit_requests_total, and run `quoit admin status`.
      - alert: QuoitRequestsSlow
        expr: >-
          rate(quoit_slow_requests_total[5m])
          / sum without (verb) (rate(quoit_request_seconds_count[5m])) > 0.05
          and rate(quoit_slow_requests_total[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $value | humanizePercentage }} of the requests to {{ $labels.instance }} are slow
          description: "`quoit admin slow` shows where their time went."
      - alert: QuoitSkew
        expr: max by (job) (quoit_cluster_skewed) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: One key, partition, worker or node of {{ $labels.job }} is a hot spot
          description: "`quoit admin status` identifies it and suggests a fix."
      - alert: QuoitHotSpotGrows
        expr: max by (job) (quoit_hot_findings{kind="growing"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A partition of {{ $labels.job }} has doubled its share of the requests
          description: "`quoit admin hot` names it."
      - alert: QuoitClientsFar
        expr: max by (job) (quoit_hot_findings{kind="far"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: A partition of {{ $labels.job }} is far from the region of its clients
          description: "`quoit admin hot` gives the command that brings it nearer."
      - alert: QuoitFullScans
        expr: >-
          sum by (job, bucket) (rate(quoit_bucket_full_scans_total[10m]))
          / sum by (job, bucket) (rate(quoit_bucket_scans_total[10m])) >= 0.5
          and sum by (job, bucket) (rate(quoit_bucket_full_scans_total[10m])) >= 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $value | humanizePercentage }} of the scans and queries of {{ $labels.bucket }} read
            all partitions
          description: Name a key or prefix, or use a global index. `--explain` shows what is read.
      - alert: QuoitBackupOld
        expr: min by (job, bucket) (quoit_backup_age_seconds) > 2 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            Bucket {{ $labels.bucket }} was last backed up {{ $value | humanizeDuration }} ago
          description: >-
            Check the backup job. If it was stopped on purpose, run `quoit backup --unmonitor`.
      - alert: QuoitRestorePointOld
        expr: min by (job, bucket) (quoit_restore_point_age_seconds) > 300
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            The last restore point of {{ $labels.bucket }} is {{ $value | humanizeDuration }} old
          description: >-
            Check `quoit backup --follow`. If it was stopped on purpose, run `quoit backup
            --unmonitor`.
      - alert: QuoitMirrorBehind
        expr: min by (job, bucket) (quoit_mirror_lag_seconds) > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            Standby {{ $labels.bucket }} of {{ $labels.job }} is {{ $value | humanizeDuration }}
            behind its source
          description: Check that `quoit mirror` runs, and read its log.
      - alert: QuoitSwitchoverStuck
        expr: max by (job, state) (quoit_standbys{state=~"draining|promoting"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Buckets of {{ $labels.job }} are still {{ $labels.state }}, and accept no writes
          description: Run `quoit admin status`. It shows the problem and the fix.
      - alert: QuoitQuotaForecast
        expr: >-
          min by (job, limit, bucket, first_part, user) (quoit_limit_full_in_seconds) <= 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: >-
            The quota of {{ $labels.bucket }} {{ $labels.first_part }}{{ $labels.user }} will be
            full in {{ $value | humanizeDuration }}
          description: Delete records, or raise it with `quoit admin limit set`.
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
          summary: The global index {{ $labels.index }} of {{ $labels.bucket }} is lagging
          description: Queries that use it miss recent writes. `quoit admin status` shows the fix.
      - alert: QuoitIndexPaused
        expr: quoit_index_paused == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has too little space to build {{ $labels.index }}"
          description: Free space there and the build continues, or drop the index.
      - alert: QuoitConnectionsRefused
        expr: increase(quoit_client_connections_refused_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.instance }} refuses clients at its connection limit
          description: "`quoit admin clients` lists the connections."
      - alert: QuoitStrongRequestsWait
        expr: quoit_strong_longest_wait_seconds > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Requests to strong buckets are stalled on {{ $labels.instance }}
          description: "`quoit admin status` shows which node they are waiting for."
      - alert: QuoitTransactionsBlock
        expr: >-
          quoit_strong_longest_wait_seconds > 2
          and ignoring (reason) quoit_strong_waiting_requests{reason="transaction"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Unfinished transactions are blocking keys on {{ $labels.instance }}
          description: "`quoit admin status` names a node that is down and must come back."
      - alert: QuoitTransactionsBarred
        expr: >-
          sum by (job) (increase(quoit_txn_barred_total[5m])
          + increase(quoit_txn_resolved_keys_total[5m])) > 10
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Transactions in {{ $labels.job }} repeatedly stall while holding keys
          description: A node, disk or network link pauses for seconds. Check `quoit admin slow`.
      - alert: QuoitLeadersChange
        expr: increase(quoit_strong_terms_total[5m]) > 3 * quoit_strong_led_partitions + 100
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} repeatedly takes over leadership of the same partitions"
          description: A node or network link is flapping. Check `quoit admin status` and the logs.

  - name: quoit-data
    rules:
      - alert: QuoitDiskFull
        expr: quoit_store_space_low == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is out of space, and refuses writes"
          description: >-
            Free at least quoit_store_missing_bytes: add disk space or a node, or delete records.
      - alert: QuoitDiskFillsUp
        expr: quoit_store_room_low == 1 unless quoit_store_space_low == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running out of space for writes"
          description: quoit_store_room_bytes shows what is left. Free space, or add a node.
      - alert: QuoitDiskForecast
        expr: quoit_store_full_in_seconds <= 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will be full in {{ $value | humanizeDuration }}"
          description: It has grown steadily for days. Add disk space or a node, or delete records.
      # For growth too new for that forecast. The short range ends the alert after an import.
      - alert: QuoitDiskFullWithinADay
        expr: >-
          predict_linear(quoit_store_room_bytes[6h], 86400) < 0
          and predict_linear(quoit_store_room_bytes[30m], 86400) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will be full within a day at its current rate"
          description: Find the writer with `quoit admin hot --by writes`, or add disk space.
      - alert: QuoitReplicationLags
        expr: max by (job, node) (quoit_replication_lag_seconds) > 900
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} has been missing writes for {{ $value | humanizeDuration }}"
          description: Stop no other node. `quoit admin status` says why it is behind.
      - alert: QuoitSizeSkew
        expr: max by (job) (quoit_partition_size_skew_ratio) >= 3
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: A partition of {{ $labels.job }} has {{ $value }} times its bucket's median size
          description: "`quoit admin status` names it and suggests a fix."
      - alert: QuoitRecordsDamaged
        expr: >-
          increase(quoit_corrupt_records_total[1h]) + increase(quoit_scrub_bad_records_total[1h])
          > 0
        labels: {severity: warning}
        annotations:
          summary: Corrupt records were found on {{ $labels.instance }}
          description: >-
            They are repaired from other replicas; quoit_repair_damaged_records counts those that
            are still waiting. Check the disk.
      - alert: QuoitRecordsLost
        expr: quoit_store_gaps > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has lost records that are not repaired yet"
          description: >-
            A sorted run was damaged. The repair needs a majority of the other replicas; see
            `quoit admin status`. Check the disk.
      - alert: QuoitCompactionBehind
        expr: increase(quoit_store_flush_pauses_total[5m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Compaction is behind on {{ $labels.instance }}, which slows writes
          description: Write less, or add a node.
      - alert: QuoitDiskUnreadable
        expr: quoit_scrub_unreadable_parts_total > 0
        labels: {severity: critical}
        annotations:
          summary: The data file of {{ $labels.instance }} has corruption that cannot be repaired
          description: Stop the node, and replace it with `quoit admin replace`.
      - alert: QuoitSnapshotHeld
        expr: quoit_store_snapshot_age_commits > 100
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: An old read snapshot makes the data file of {{ $labels.instance }} grow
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
          summary: "{{ $labels.job }} keeps splitting, merging or moving, though its data is stable"
          description: "`quoit admin history` says why."

  - name: quoit-security
    rules:
      - alert: QuoitCertificateExpires
        expr: quoit_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: >-
            The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}
          description: Renew it with `quoit cert node`. Cluster health changes only on expiry.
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
          summary: The CA of {{ $labels.job }} expires in {{ $value | humanizeDuration }}
          description: Rotate to a new CA.
      - alert: QuoitTlsFilesStale
        expr: quoit_tls_files_stale == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use the files in its --tls directory"
          description: It keeps using the previous files. Its log gives the reason.
      - alert: QuoitHandshakesFail
        expr: >-
          sum without (outcome) (rate(quoit_tls_handshakes_total{outcome=~"failed|refused"}[5m]))
          > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: TLS handshakes are failing on {{ $labels.instance }}
          description: Clients or nodes have a wrong certificate or no TLS, or connect too fast.
      - alert: QuoitPlainTextEnds
        expr: >-
          (quoit_tls_plain_connections > 0 or increase(quoit_monitor_plain_requests_total[5m]) > 0)
          and quoit_tls_plain_left_seconds > 0 and quoit_tls_plain_left_seconds < 3600
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} will soon refuse plain-text connections that are in use"
          description: Move them to TLS, or restart the node with a later --plain-until.
      - alert: QuoitAccessRefused
        expr: >-
          sum without (outcome) (rate(quoit_password_checks_total{outcome=~"wrong|blocked"}[5m]))
          > 0.1
          or sum without (verb, outcome) (rate(quoit_requests_total{outcome="denied"}[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps refusing passwords or requests"
          description: Password guessing, or a misconfigured client. The audit log shows who.
      - alert: QuoitAuditLogIncomplete
        expr: >-
          quoit_audit_file_failing == 1
          or sum without (outcome) (increase(quoit_audit_entries_total{outcome="left_out"}[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: The audit log of {{ $labels.instance }} cannot be written, or is flooded
          description: Check the --audit-log file, and its entries of the kind left_out.

  - name: quoit-gateway
    rules:
      - alert: QuoitGatewayDown
        expr: >-
          quoit_gateway_ready == 0
          or up == 0 and on (job, instance) last_over_time(quoit_gateway_ready[1d])
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The HTTP gateway {{ $labels.instance }} reaches no node, or cannot be scraped
          description: Check that `quoit gateway` is running there, and its /readyz endpoint.
      - alert: QuoitGatewayErrors
        expr: >-
          sum without (route, status) (rate(quoit_gateway_requests_total{status=~"5.."}[5m]))
          / sum without (route, status) (rate(quoit_gateway_requests_total[5m])) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The HTTP gateway {{ $labels.instance }} fails over 5% of its requests
          description: Run `quoit admin status`. If the cluster is healthy, add a gateway.
