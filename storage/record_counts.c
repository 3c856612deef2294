/* record_counts: see record_counts.h.
 *
 * The list of buckets holds only those that have records, so a zone of the default bucket alone has
 * an empty list and pays nothing for it. A bucket that finds the list full is not counted, and the
 * list is partial until the zone is counted anew.
 */
#include "storage/record_counts.h"

#include "proto/base/number.h"

/* ---- buckets ------------------------------------------------------------------------------- */

/* Index of the first bucket whose id is not below `id`. */
static uint32_t find_bucket(const struct store_buckets *b, uint32_t id)
{
    uint32_t low = 0, high = b->n;

    while (low < high) {
        uint32_t mid = low + (high - low) / 2;

        if (b->list[mid].id < id)
            low = mid + 1;
        else
            high = mid;
    }
    return low;
}

void record_counts_add_bucket(struct store_buckets *b, struct store_bucket more)
{
    uint32_t at = find_bucket(b, more.id);

    if (at < b->n && b->list[at].id == more.id) {
        b->list[at].n_records += more.n_records;
        b->list[at].n_tombstones += more.n_tombstones;
        b->list[at].n_bytes += more.n_bytes;
    } else if (b->n == STORE_BUCKETS_MAX) {
        b->is_partial = true;
    } else {
        memmove(&b->list[at + 1], &b->list[at], (b->n++ - at) * sizeof(b->list[0]));
        b->list[at] = more;
    }
}

static void remove_from_bucket(struct store_buckets *b, const struct key *key,
                               const struct state *state)
{
    uint32_t at = find_bucket(b, key->bucket);
    struct store_bucket *bucket = &b->list[at];

    if (at == b->n || bucket->id != key->bucket)
        return;
    /* In a partial list the record may never have been counted. */
    bucket->n_records = minus_u64(bucket->n_records, 1);
    bucket->n_tombstones = minus_u64(bucket->n_tombstones, state_is_gone(state));
    bucket->n_bytes = minus_u64(bucket->n_bytes, record_counts_bytes(key, state));
    if (bucket->n_records == 0)
        memmove(bucket, bucket + 1, (--b->n - at) * sizeof(*bucket));
}

void record_counts_join_buckets(struct store_buckets *buckets, const struct store_buckets *more)
{
    buckets->is_partial |= more->is_partial;
    for (uint32_t i = 0; i < more->n; i++)
        record_counts_add_bucket(buckets, more->list[i]);
}

bool record_counts_has_any(const struct store_buckets *buckets, struct bucket_ids ids)
{
    for (uint32_t i = 0; i < buckets->n; i++)
        if (bucket_ids_have(ids, buckets->list[i].id))
            return true;
    return buckets->is_partial && ids.n > 0;
}

/* ---- totals -------------------------------------------------------------------------------- */

void record_counts_add(struct store_info *info, struct store_buckets *buckets,
                       const struct key *key, const struct state *state)
{
    info->n_records++;
    info->n_tombstones += state_is_gone(state);
    info->n_bytes += record_counts_bytes(key, state);
    if (version_compare(state->version, info->max_version) > 0)
        info->max_version = state->version;
    if (record_counts_is_expiring(state) &&
        (info->n_expiring++ == 0 || state->expires_ms < info->first_end_ms))
        info->first_end_ms = state->expires_ms;
    if (buckets && key->bucket != BUCKET_DEFAULT)
        record_counts_add_bucket(buckets,
                                 (struct store_bucket){key->bucket, 1, state_is_gone(state),
                                                       record_counts_bytes(key, state)});
}

void record_counts_remove(struct store_info *info, struct store_buckets *buckets,
                          const struct key *key, const struct state *state)
{
    info->n_records--;
    info->n_tombstones -= state_is_gone(state);
    info->n_bytes -= record_counts_bytes(key, state);
    info->n_expiring -= record_counts_is_expiring(state);
    if (buckets && key->bucket != BUCKET_DEFAULT)
        remove_from_bucket(buckets, key, state);
}

/* The estimate knows nothing of records that were added since. Once these are a share of all,
 * the earliest moment takes its place: their writes then pay for reading them all. */
static void note_expiring(struct store_info *info, uint64_t *n_unseen)
{
    if (info->n_expiring == 1) {
        *n_unseen = 0;
        info->due_ms = UINT64_MAX;
    }
    if (++*n_unseen * STORE_PURGE_SHARE >= info->n_records)
        info->due_ms = info->first_end_ms;
}

/* The estimate "never" holds only while the expiring records are less than a share of all.
 * They become more also when other records go. */
static bool has_become_due(const struct store_info *info)
{
    return info->due_ms == UINT64_MAX && info->n_expiring > 0 &&
           info->n_expiring * STORE_PURGE_SHARE >= info->n_records;
}

void record_counts_change(struct store_info *info, struct store_buckets *buckets,
                          uint64_t *n_unseen, const struct key *key, const struct state *old,
                          const struct state *new)
{
    if (old->kind != STATE_NONE)
        record_counts_remove(info, buckets, key, old);
    if (new->kind != STATE_NONE)
        record_counts_add(info, buckets, key, new);
    if (new->kind != STATE_NONE && record_counts_is_expiring(new))
        note_expiring(info, n_unseen);
    if (has_become_due(info))
        info->due_ms = info->first_end_ms;
}

bool record_counts_agrees(const struct store_info *told, const struct store_info *counted)
{
    return told->n_records == counted->n_records && told->n_tombstones == counted->n_tombstones &&
           told->n_bytes == counted->n_bytes && told->n_expiring == counted->n_expiring &&
           version_compare(counted->max_version, told->max_version) <= 0;
}

void record_counts_join(struct store_info *info, const struct store_info *more)
{
    if (more->n_expiring > 0 && (info->n_expiring == 0 || more->first_end_ms < info->first_end_ms))
        info->first_end_ms = more->first_end_ms;
    if (more->n_expiring > 0 && (info->n_expiring == 0 || more->due_ms < info->due_ms))
        info->due_ms = more->due_ms;
    info->n_records += more->n_records;
    info->n_tombstones += more->n_tombstones;
    info->n_expiring += more->n_expiring;
    info->n_bytes += more->n_bytes;
    if (version_compare(more->max_version, info->max_version) > 0)
        info->max_version = more->max_version;
}
