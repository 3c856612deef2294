/* bucket_view: see bucket_view.h. */
#include "client/command/admin/bucket_view.h"

#include "client/command/text/life.h"
#include "client/command/text/text.h"

static uint64_t scaled(uint64_t n, const struct quoit_status *s)
{
    return n / s->n_counted * s->n_partitions + n % s->n_counted * s->n_partitions / s->n_counted;
}

struct bucket_view bucket_view(const struct quoit_bucket *bucket, const struct quoit_status *status)
{
    struct bucket_view v = {.bucket = *bucket};

    for (size_t i = 0; status && status->n_counted > 0 && i < status->n_buckets; i++) {
        if (status->buckets[i].bucket.id != bucket->id)
            continue;
        v.is_counted = true;
        v.is_estimate = status->n_counted != status->n_partitions;
        v.n_records = scaled(status->buckets[i].n_records, status);
        v.n_bytes = scaled(status->buckets[i].n_bytes, status);
    }
    return v;
}

static const char *kind_word(uint32_t kind)
{
    return kind == QUOIT_BUCKET_LWW ? "lww" : kind == QUOIT_BUCKET_STRONG ? "strong" : "other";
}

json_t *bucket_view_json(const struct bucket_view *v)
{
    json_t *object = json_object();

    cli_json_text(object, "bucket", v->bucket.name);
    cli_json_int(object, "id", v->bucket.id);
    cli_json_text(object, "kind", kind_word(v->bucket.kind));
    cli_json_known(object, "ttl_ms", v->bucket.ttl_ms > 0, v->bucket.ttl_ms);
    cli_json_known(object, "records", v->is_counted, v->n_records);
    cli_json_known(object, "bytes", v->is_counted, v->n_bytes);
    json_object_set_new(object, "estimated", json_boolean(v->is_estimate));
    return object;
}

void bucket_view_records(const struct bucket_view *v, char *ret, size_t size)
{
    char count[32];

    text_show_count(v->n_records, count, sizeof(count));
    snprintf(ret, size, "%s%s", v->is_estimate ? "about " : "", v->is_counted ? count : "?");
}

void bucket_view_heading(int width)
{
    printf("%-*s  %4s  %-6s  %-12s  %18s  %10s\n", width, "BUCKET", "ID", "KIND", "TTL", "RECORDS",
           "SIZE");
}

void bucket_view_row(const struct bucket_view *v, int width)
{
    char ttl[64], records[64], size[32] = "?";

    life_show(v->bucket.ttl_ms, ttl, sizeof(ttl));
    bucket_view_records(v, records, sizeof(records));
    if (v->is_counted)
        text_show_bytes(v->n_bytes, size, sizeof(size));
    printf("%-*s  %4u  %-6s  %-12s  %18s  %10s\n", width, v->bucket.name, v->bucket.id,
           kind_word(v->bucket.kind), ttl, records, size);
}
