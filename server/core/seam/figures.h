/* figures: what a worker's core counts, one row each.
 *
 *     X(field of struct worker_stats, counter or gauge, name of the metric, its help)
 *
 * A new counter is its row and `w->stats.field++`. The row makes the field, its copy for other
 * threads (edge/worker/meter.h) and the metric, which is the sum over the workers. A gauge is
 * measured in worker_stats(). The lists stand in different places of /metrics.
 */
#ifndef QUOIT_CORE_FIGURES_H
#define QUOIT_CORE_FIGURES_H

#define WORKER_FLIGHT_FIGURES(X)                                                                   \
    X(n_ops, gauge, "quoit_requests_in_flight", "Requests on data being served.")                  \
    X(inflight_bytes, gauge, "quoit_requests_in_flight_bytes",                                     \
      "Bytes of keys and values in the requests being served.")                                    \
    X(n_following, gauge, "quoit_feed_requests_waiting",                                           \
      "Requests of watches that wait for news.")                                                   \
    X(n_events, counter, "quoit_feed_events_total",                                                \
      "Changes that watches have got from journals.")                                              \
    X(n_match_pages, counter, "quoit_query_pages_total", "Pages of queries that were answered.")   \
    X(n_spans_lost, counter, "quoit_feed_lost_total",                                              \
      "Partitions in which a watch has lost its place in the journal.")

#define WORKER_REPLICA_FIGURES(X)                                                                  \
    X(n_peer_in, counter, "quoit_peer_messages_total", "Messages of other nodes and workers.")     \
    X(n_dropped, counter, "quoit_peer_requests_dropped_total",                                     \
      "Requests of other nodes that were past their deadline.")                                    \
    X(n_restamped, counter, "quoit_restamped_writes_total",                                        \
      "Writes that were superseded and stamped anew.")                                             \
    X(n_read_repairs, counter, "quoit_read_repairs_total",                                         \
      "Gets that wrote the newest state back to replicas.")                                        \
    X(n_compared, counter, "quoit_repair_comparisons_total",                                       \
      "Replicas compared with others in the background.")                                          \
    X(n_equal, counter, "quoit_repair_comparisons_equal_total",                                    \
      "Background comparisons that found both replicas equal.")                                    \
    X(n_compare_failed, counter, "quoit_repair_comparisons_failed_total",                          \
      "Background comparisons that came to no result.")                                            \
    X(n_pulled, counter, "quoit_repair_fetched_records_total",                                     \
      "Records that were missing and were fetched.")                                               \
    X(n_pulled_bytes, counter, "quoit_repair_fetched_bytes_total",                                 \
      "Bytes of keys and values that repair has fetched.")                                         \
    X(n_told, counter, "quoit_repair_given_records_total",                                         \
      "Records that others fetched from here.")                                                    \
    X(n_told_bytes, counter, "quoit_repair_given_bytes_total",                                     \
      "Bytes of keys and values that other nodes have fetched from here.")                         \
    X(n_pairs_differ, gauge, "quoit_repair_differing_pairs",                                       \
      "Pairs of replicas that differed when last compared.")                                       \
    X(n_behind, gauge, "quoit_repair_pairs_left",                                                  \
      "Replicas to be compared with since this node was away; 0: what it missed is here.")         \
    X(n_purge_rounds, counter, "quoit_purge_rounds_total",                                         \
      "Partitions of which all replicas let their tombstones go, driven from here.")               \
    X(n_settling_rounds, counter, "quoit_feed_settling_rounds_total",                              \
      "Rounds that raised the settled floor of a partition with a feed, driven from here.")        \
    X(n_purges_abandoned, counter, "quoit_purge_rounds_abandoned_total",                           \
      "Purge rounds and settling rounds that were abandoned; they are retried.")                   \
    X(n_untidy, gauge, "quoit_partitions_untidy",                                                  \
      "Partitions of buckets, moved or dropped, of which this node may still have records.")       \
    X(n_healed, counter, "quoit_repair_healed_records_total",                                      \
      "Damaged records that were healed from other replicas.")                                     \
    X(n_damaged, gauge, "quoit_repair_damaged_records", "Damaged records that wait to be healed.") \
    X(n_heals_refused, counter, "quoit_repair_heals_put_off_total",                                \
      "Damaged records that found too many waiting, and are healed when they are met again.")      \
    X(n_hedges, counter, "quoit_hedged_reads_total",                                               \
      "Slow replicas that a read did not wait for.")                                               \
    X(n_shared, counter, "quoit_shared_reads_total",                                               \
      "Gets of a hot key that shared their question to the replicas with another get.")            \
    X(n_closed, counter, "quoit_closed_writes_total",                                              \
      "Writes that were refused because their key lies in a closed part of its bucket.")           \
    X(n_not_open, counter, "quoit_opening_writes_total",                                           \
      "Writes that were put off because not all nodes knew yet of their newly opened partition.")  \
    X(n_clock_refused, counter, "quoit_clocks_refused_total",                                      \
      "Times of others that were too far ahead.")                                                  \
    X(n_corrupt, counter, "quoit_corrupt_records_total",                                           \
      "Records of this node that failed their checksum when read.")

#define WORKER_STRONG_FIGURES(X)                                                                   \
    X(n_led, gauge, "quoit_strong_led_partitions",                                                 \
      "Partitions whose strong keys this node leads.")                                             \
    X(n_txn_committed, counter, "quoit_txn_committed_total",                                       \
      "Transactions with writes that this node has committed.")                                    \
    X(n_txn_read, counter, "quoit_txn_read_only_total",                                            \
      "Read-only transactions that this node has answered.")                                       \
    X(n_txn_refused, counter, "quoit_txn_refused_total",                                           \
      "Transactions that one of their items has refused.")                                         \
    X(n_txn_careful, counter, "quoit_txn_careful_passes_total",                                    \
      "Transactions that met others, and then took their keys one after the other.")               \
    X(n_txn_conflicts, counter, "quoit_txn_conflicts_total",                                       \
      "Attempts of transactions that failed although they took their keys in order.")              \
    X(n_txn_barred, counter, "quoit_txn_barred_total",                                             \
      "Attempts of transactions that came too late to commit: others had barred them.")            \
    X(n_txn_swept, counter, "quoit_txn_swept_total",                                               \
      "Committed transactions that their coordinator had left, and that this node has finished.")  \
    X(n_txn_resolved, counter, "quoit_txn_resolved_keys_total",                                    \
      "Keys that this node has freed as their leader, because their coordinator was silent.")      \
    X(n_terms, counter, "quoit_strong_terms_total",                                                \
      "Terms that this node has taken as leader of a partition.")                                  \
    X(n_settled, counter, "quoit_strong_settled_reads_total",                                      \
      "Reads that this node answered as leader: the replicas differed, or the value looked "       \
      "expired.")                                                                                  \
    X(n_rewritten, counter, "quoit_strong_restamped_records_total",                                \
      "Records that this node wrote again as leader, to settle them.")                             \
    X(n_batched, counter, "quoit_strong_batched_requests_total",                                   \
      "Requests that this node, as leader, carried out in one round with an earlier write of "     \
      "their key.")                                                                                \
    X(n_conflicts, counter, "quoit_strong_conflicts_total",                                        \
      "Conditions that failed at this node as leader.")                                            \
    X(n_repeats, counter, "quoit_strong_repeated_writes_total",                                    \
      "Writes that a client sent again after an unknown outcome.")                                 \
    X(n_handed, counter, "quoit_strong_handed_requests_total",                                     \
      "Requests that were handed to a leader on another node.")

/* These have a series only while the cluster has an index. */
#define WORKER_INDEX_FIGURES(X)                                                                    \
    X(n_entries_stored, counter, "quoit_index_entries_stored_total",                               \
      "Entries of global indexes that replicas here have stored.")                                 \
    X(n_entries_cleaned, counter, "quoit_index_entries_cleaned_total",                             \
      "Stale entries of global indexes that were deleted.")

#define WORKER_FIGURES(X)                                                                          \
    WORKER_FLIGHT_FIGURES(X)                                                                       \
    WORKER_REPLICA_FIGURES(X) WORKER_STRONG_FIGURES(X) WORKER_INDEX_FIGURES(X)

#endif
