/* standby_json: see standby_json.h. */
#include "proto/json/standby_json.h"

#include "proto/standby_progress.h"

#define NAMES_MAX 3 /* for each phase, in a text */

/* NULL if it is not to be shown. A status does not list the buckets in the trash. */
static const char *name_of(const struct quoit_status *s, const struct quoit_standby *b,
                           uint32_t bucket)
{
    for (size_t i = 0; STANDBY_PHASE(b) && i < s->n_buckets; i++)
        if (s->buckets[i].bucket.id == b->bucket && (!bucket || bucket == b->bucket))
            return s->buckets[i].bucket.name;
    return NULL;
}

struct text standbys_text(const struct quoit_status *s, uint32_t bucket, uint64_t now_ms)
{
    struct text t = {""};

    for (enum standby_phase phase = STANDBY_PHASE_FOLLOWING; phase < STANDBY_PHASE_COUNT; phase++) {
        uint64_t lag_ms = 0;
        size_t n = 0;

        for (size_t i = 0; s && i < s->n_standbys; i++) {
            const struct quoit_standby *b = s->standbys[i];
            const char *name = name_of(s, b, bucket), *comma = n ? ", " : "; ";

            if (!name || STANDBY_PHASE(b) != phase)
                continue;
            lag_ms = max_u64(lag_ms, STANDBY_LAG_MS(b, now_ms));
            if (n++ < NAMES_MAX)
                text_append(
                    &t, "%s%s%s%s", *t.s ? comma : "", name, b->prefix.len ? " " : "",
                    text_shown(slice_of(b->prefix.data, b->prefix.len), LIMIT_NAME_BYTES).s);
        }
        if (n > NAMES_MAX)
            text_append(&t, " and %zu more", n - NAMES_MAX);
        if (n > 0 && phase == STANDBY_PHASE_FOLLOWING)
            text_append(&t, " (following, lag %s)",
                        lag_ms < STANDBY_REPORT_VALID_MS ? text_us(lag_ms * 1000).s
                                                         : text_seconds(lag_ms / 1000).s);
        else if (n > 0)
            text_append(&t, " (%s)", standby_phase_word(phase));
    }
    return t;
}

json_t *standbys_json(const struct quoit_status *s, uint32_t bucket, uint64_t now_ms,
                      bool shows_prefixes)
{
    json_t *list = json_array();

    for (size_t i = 0; i < s->n_standbys; i++) {
        const struct quoit_standby *b = s->standbys[i];
        const char *name = name_of(s, b, bucket);
        json_t *row;

        if (!name)
            continue;
        row = FIELDS({
            field_text("bucket", name),
            shows_prefixes || !b->prefix.len
                ? field_bytes("prefix", slice_of(b->prefix.data, b->prefix.len))
                : field_text("prefix", NULL),
            field_text("state", standby_phase_word(STANDBY_PHASE(b))),
            field_known("lag_ms", STANDBY_PHASE(b) == STANDBY_PHASE_FOLLOWING,
                        STANDBY_LAG_MS(b, now_ms)),
            field_known("caught_up_ms", b->caught_up_ms > 0, b->caught_up_ms),
            field_known("complete_ms", b->complete_ms > 0, b->complete_ms),
            field_text("primary", *b->primary ? b->primary : NULL),
        });
        json_array_append_new(list, row);
    }
    return list;
}
