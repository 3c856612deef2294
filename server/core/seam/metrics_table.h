/* metrics_table: the metrics of a worker's core, one row each.
 *
 *     X(field of struct worker_stats, counter or gauge, name of the metric, its help)
 *
 * To add a counter, add a row and `w->stats.field++`. The row generates the field, its copy for
 * other threads (edge/worker/meter.h) and the metric, which is the sum over the workers. Gauges are
 * measured in worker_stats(). The lists appear at different places in /metrics.
 */
#ifndef QUOIT_CORE_METRICS_TABLE_H
#define QUOIT_CORE_METRICS_TABLE_H

#define WORKER_FLIGHT_FIGURES(X)                                                                   \
    X(n_ops, gauge, "quoit_requests_in_flight", "Data requests in flight.")                        \
    X(inflight_bytes, gauge, "quoit_requests_in_flight_bytes",                                     \
      "Bytes of keys and values in the requests in flight.")                                       \
    X(n_in_batch, counter, "quoit_batched_requests_total",                                         \
      "Gets and writes that began in a batch.")                                                    \
    X(n_handed_over, counter, "quoit_batch_handovers_total",                                       \
      "Requests that left their batch because a reply was unusual or late, or the ring changed.")  \
    X(n_held, counter, "quoit_backpressure_waits_total",                                           \
      "Times that a client's connection had to wait because too many requests were in flight.")    \
    X(n_following, gauge, "quoit_feed_requests_waiting",                                           \
      "Watch requests that are waiting for changes.")                                              \
    X(n_events, counter, "quoit_feed_events_total",                                                \
      "Change feed events delivered to watches from the replicas' journals.")                      \
    X(n_match_pages, counter, "quoit_query_pages_total", "Query result pages returned.")           \
    X(n_spans_lost, counter, "quoit_feed_lost_total",                                              \
      "Times that a watch lost its position in a partition's journal.")

#define WORKER_REPLICA_FIGURES(X)                                                                  \
    X(n_peer_in, counter, "quoit_peer_messages_total",                                             \
      "Messages received from other nodes and workers.")                                           \
    X(n_dropped, counter, "quoit_peer_requests_dropped_total",                                     \
      "Requests from other nodes dropped because their deadline had passed.")                      \
    X(n_restamped, counter, "quoit_restamped_writes_total",                                        \
      "Writes retried with a new timestamp because a newer version existed.")                      \
    X(n_read_repairs, counter, "quoit_read_repairs_total", "Gets that performed a read repair.")   \
    X(n_compared, counter, "quoit_repair_comparisons_total",                                       \
      "Replica comparisons run by anti-entropy repair.")                                           \
    X(n_equal, counter, "quoit_repair_comparisons_equal_total",                                    \
      "Repair comparisons that found both replicas equal.")                                        \
    X(n_compare_failed, counter, "quoit_repair_comparisons_failed_total",                          \
      "Repair comparisons that did not complete.")                                                 \
    X(n_pulled, counter, "quoit_repair_fetched_records_total",                                     \
      "Missing records that repair fetched from other replicas.")                                  \
    X(n_pulled_bytes, counter, "quoit_repair_fetched_bytes_total",                                 \
      "Bytes of keys and values that repair fetched from other replicas.")                         \
    X(n_told, counter, "quoit_repair_given_records_total",                                         \
      "Records that other nodes fetched from this node.")                                          \
    X(n_told_bytes, counter, "quoit_repair_given_bytes_total",                                     \
      "Bytes of keys and values that other nodes fetched from this node.")                         \
    X(n_pairs_differ, gauge, "quoit_repair_differing_pairs",                                       \
      "Replica pairs that differed at their last comparison.")                                     \
    X(n_behind, gauge, "quoit_repair_pairs_left",                                                  \
      "Replicas still to be compared since this node was down; 0 once it has caught up.")          \
    X(n_purge_rounds, counter, "quoit_purge_rounds_total",                                         \
      "Tombstone purge rounds, one partition each, that this node coordinated to completion.")     \
    X(n_settling_rounds, counter, "quoit_feed_settling_rounds_total",                              \
      "Rounds coordinated by this node that advanced a partition's change feed watermark.")        \
    X(n_majority_rounds, counter, "quoit_feed_majority_rounds_total",                              \
      "Watermark rounds that used only a majority, because a replica was down or behind.")         \
    X(n_timelines_left, counter, "quoit_feed_timeline_breaks_total",                               \
      "Times that an old write reached a replica late and invalidated its quorum watermark.")      \
    X(n_fallbacks, counter, "quoit_feed_fallbacks_total",                                          \
      "Catch-up requests that could not use their quorum watermark, and so repeat changes.")       \
    X(n_purges_abandoned, counter, "quoit_purge_rounds_abandoned_total",                           \
      "Purge and watermark rounds that were abandoned; they are retried.")                         \
    X(n_untidy, gauge, "quoit_partitions_untidy",                                                  \
      "Moved or dropped partitions of buckets whose records this node has yet to clean up.")       \
    X(n_unsalvaged, gauge, "quoit_salvage_partitions_left",                                        \
      "Partitions to be searched for writes that only a replaced replica of this node has.")       \
    X(n_offered, counter, "quoit_salvage_offers_total",                                            \
      "Records of replaced replicas that this node offered to the current ones.")                  \
    X(n_salvaged, counter, "quoit_salvage_saved_records_total",                                    \
      "Records of replaced replicas that this node saved to its file for review.")                 \
    X(n_healed, counter, "quoit_repair_healed_records_total",                                      \
      "Corrupt records repaired from other replicas.")                                             \
    X(n_damaged, gauge, "quoit_repair_damaged_records", "Corrupt records waiting for repair.")     \
    X(n_heals_refused, counter, "quoit_repair_heals_put_off_total",                                \
      "Corrupt records not queued because the repair queue was full; repaired when next found.")   \
    X(n_hedges, counter, "quoit_hedged_reads_total",                                               \
      "Hedged reads: a replica was slow, so the read did not wait for it.")                        \
    X(n_shared, counter, "quoit_shared_reads_total",                                               \
      "Gets of a hot key that were coalesced with another get.")                                   \
    X(n_closed, counter, "quoit_closed_writes_total",                                              \
      "Writes refused because their key is in a closed range of its bucket.")                      \
    X(n_fenced, counter, "quoit_fenced_writes_total",                                              \
      "Writes refused because their key is behind a write fence.")                                 \
    X(n_not_open, counter, "quoit_opening_writes_total",                                           \
      "Requests deferred because their keys were still being dropped or opened.")                  \
    X(n_epoch_reads, counter, "quoit_epoch_reads_total",                                           \
      "Round trips to the voters, made before answering for closed keys.")                         \
    X(n_late, counter, "quoit_late_writes_total",                                                  \
      "Writes deferred until their period of a time bucket was opened on demand.")                 \
    X(n_clock_refused, counter, "quoit_clocks_refused_total",                                      \
      "Remote timestamps rejected for being too far in the future.")                               \
    X(n_corrupt, counter, "quoit_corrupt_records_total",                                           \
      "Local records that failed their checksum when read.")

#define WORKER_STRONG_FIGURES(X)                                                                   \
    X(n_led, gauge, "quoit_strong_led_partitions",                                                 \
      "Partitions for whose strong keys this node is the leader.")                                 \
    X(n_txn_committed, counter, "quoit_txn_committed_total",                                       \
      "Read-write transactions committed by this node.")                                           \
    X(n_txn_read, counter, "quoit_txn_read_only_total",                                            \
      "Read-only transactions answered by this node.")                                             \
    X(n_txn_refused, counter, "quoit_txn_refused_total",                                           \
      "Transactions refused by one of their items, such as a failed condition.")                   \
    X(n_txn_forwarded, counter, "quoit_txn_forwarded_total",                                       \
      "Transactions within one partition that were sent whole to its leader.")                     \
    X(n_txn_reservations, counter, "quoit_txn_reservations_total",                                 \
      "Requests of transact to reserve its keys after repeated conflicts.")                        \
    X(n_txn_careful, counter, "quoit_txn_careful_passes_total",                                    \
      "Transactions that hit contention and fell back to acquiring their keys in order.")          \
    X(n_txn_conflicts, counter, "quoit_txn_conflicts_total",                                       \
      "Transaction attempts that failed even though they acquired their keys in order.")           \
    X(n_txn_barred, counter, "quoit_txn_barred_total",                                             \
      "Transaction attempts that could not commit because others had already aborted them.")       \
    X(n_txn_paused, counter, "quoit_txn_paused_total",                                             \
      "Transactions that waited for the commit barrier of a backup.")                              \
    X(n_txn_swept, counter, "quoit_txn_swept_total",                                               \
      "Committed transactions that their coordinator abandoned and this node completed.")          \
    X(n_txn_resolved, counter, "quoit_txn_resolved_keys_total",                                    \
      "Keys that this node released as leader because the transaction's coordinator was silent.")  \
    X(n_terms, counter, "quoit_strong_terms_total", "Leader terms that this node has started.")    \
    X(n_settled, counter, "quoit_strong_settled_reads_total",                                      \
      "Reads answered through the leader because replicas differed or the value looked expired.")  \
    X(n_rewritten, counter, "quoit_strong_restamped_records_total",                                \
      "Records that this node rewrote as leader to make their replicas agree.")                    \
    X(n_batched, counter, "quoit_strong_batched_requests_total",                                   \
      "Requests that this node, as leader, batched with an earlier write to the same key.")        \
    X(n_conflicts, counter, "quoit_strong_conflicts_total",                                        \
      "Conditions that failed on this node as leader.")                                            \
    X(n_patches, counter, "quoit_strong_patches_total",                                            \
      "Patches that this node applied as leader, outside transactions.")                           \
    X(n_repeats, counter, "quoit_strong_repeated_writes_total",                                    \
      "Writes that a client retried after an unknown outcome.")                                    \
    X(n_handed, counter, "quoit_strong_handed_requests_total",                                     \
      "Requests forwarded to a leader on another node.")

/* These have a series only while the cluster has an index. */
#define WORKER_INDEX_FIGURES(X)                                                                    \
    X(n_entries_stored, counter, "quoit_index_entries_stored_total",                               \
      "Global index entries written by this node's replicas.")                                     \
    X(n_entries_cleaned, counter, "quoit_index_entries_cleaned_total",                             \
      "Stale global index entries deleted.")

#define WORKER_FIGURES(X)                                                                          \
    WORKER_FLIGHT_FIGURES(X)                                                                       \
    WORKER_REPLICA_FIGURES(X) WORKER_STRONG_FIGURES(X) WORKER_INDEX_FIGURES(X)

#endif
