/* row_spool: see row_spool.h. The file is a stack, and works without SQLite being loaded. */
#include "client/sql/dml/row_spool.h"

#include "proto/base/err.h"
#include "proto/query/row_codec.h"

#define N_FIELDS 5

void row_spool_deinit(struct row_spool *s)
{
    if (s->file.base.pMethods)
        s->file.base.pMethods->xClose(&s->file.base);
    buf_deinit(&s->chunk);
}

static bool push(struct temp_file *f, const void *from, size_t len)
{
    return f->base.pMethods->xWrite(&f->base, from, (int)len, (int64_t)f->size) == SQLITE_OK;
}

static bool pop(struct temp_file *f, void *to, size_t len)
{
    int64_t at = (int64_t)(f->size - len);

    return f->base.pMethods->xRead(&f->base, to, (int)len, at) == SQLITE_OK &&
           f->base.pMethods->xTruncate(&f->base, at) == SQLITE_OK;
}

int row_spool_add(struct row_spool *s, const struct spooled_row *row)
{
    const struct datum fields[N_FIELDS] = {datum_string(row->key), datum_string(row->sort),
                                           datum_string(row->digest), datum_string(row->assigned),
                                           datum_integer(row->value_bytes)};
    int e = 0;

    if (s->chunk.len >= ROW_SPOOL_CHUNK_BYTES) {
        if ((!s->file.base.pMethods && !temp_vfs_open(&s->disk, &s->file)) ||
            !push(&s->file, s->chunk.data, s->chunk.len) ||
            !push(&s->file, &s->chunk.len, sizeof(s->chunk.len)))
            return -ERR_IO;
        s->chunk.len = 0;
    }
    for (size_t i = 0; e == 0 && i < N_FIELDS; i++)
        e = row_append(&s->chunk, &fields[i]);
    return e;
}

int row_spool_refill(struct row_spool *s)
{
    size_t len = 0;

    if (s->taken_bytes < s->chunk.len || s->file.size == 0)
        return 0;
    s->taken_bytes = s->chunk.len = 0;
    /* Every chunk has been in this buffer. */
    if (!pop(&s->file, &len, sizeof(len)) || len > s->chunk.cap ||
        !pop(&s->file, s->chunk.data, len))
        return -ERR_IO;
    s->chunk.len = len;
    return 0;
}

bool row_spool_take(struct row_spool *s, struct spooled_row *ret)
{
    struct datum fields[N_FIELDS] = {0};
    struct slice rest;

    if (s->taken_bytes == s->chunk.len)
        return false;
    rest = slice_from(buf_slice(&s->chunk), s->taken_bytes);
    for (size_t i = 0; i < N_FIELDS; i++) {
        if (!row_take(&rest, &fields[i]))
            return false;
    }
    s->taken_bytes = s->chunk.len - rest.len;
    *ret = (struct spooled_row){.key = fields[0].bytes,
                                .sort = fields[1].bytes,
                                .digest = fields[2].bytes,
                                .assigned = fields[3].bytes,
                                .value_bytes = (size_t)fields[4].integer};
    return true;
}
