/* scan_query: see scan_query.h. */
#include "server/core/request/scan_query.h"

#include "proto/base/number.h"
#include "proto/query/partial_result.h"
#include "proto/query/tally_notes.h"
#include "proto/scan_window.h"
#include "server/core/request/scan_global_index.h"
#include "server/core/request/scan_merge.h"
#include "server/core/request/scan_route.h"

/* Rows, or a fold, of this size end the page. One more of the largest value still fits a frame. */
#define SHAPED_BYTES (2 * LIMIT_SCAN_PAGE_BYTES)
#define FOLD_BYTES_MAX (LIMIT_VALUE_BYTES + 3 * LIMIT_SCAN_PAGE_BYTES)
/* The client does not receive the records of a fold, so tiny pages would save it nothing. But the
 * coordinator holds them, for all pages of the client's window. */
#define FOLD_PAGE_BYTES_MIN (LIMIT_SCAN_PAGE_BYTES / SCAN_WINDOW_SHARES)

#define TEXT_ROW_TOO_LARGE "a row of this query would have more than 8 MiB: select fewer fields"

const char *scan_query_wrong(const struct wire_question *question)
{
    struct program program;

    return program_read_question(question->program, question->exact, question->qualified, &program)
               ? NULL
               : WIRE_MALFORMED "program is not valid";
}

void scan_query_take(struct op *op, const struct wire_scan_request *scan, uint8_t **at)
{
    struct op_match *m = op->scan.match;

    memset(&m->gives_nothing, 0, sizeof *m - offsetof(struct op_match, gives_nothing));
    m->program_bytes = slice_keep(at, scan->question->program);
    m->exact_bytes = slice_keep(at, scan->question->exact);
    m->gives_nothing = !program_read_question(m->program_bytes, m->exact_bytes,
                                              scan->question->qualified, &m->program);
    m->index = scan->reads_part ? 0 : scan->question->index;
    if (m->gives_nothing || !program_needs_values(&m->program))
        op->scan.gives = GIVES_KEYS;
    if (!m->gives_nothing && program_folds(&m->program))
        op->scan.page_bytes = (uint32_t)max_u64(op->scan.page_bytes, FOLD_PAGE_BYTES_MIN);
}

/* ---- the slots' pages ---------------------------------------------------------------------- */

void scan_query_review(struct worker *w, struct op *op)
{
    struct op_match *m = op->scan.match;

    if (m->round != op->round) {
        worker_bury(w, m->first.blob);
        m->first.blob = NULL;
        m->round = op->round;
    }
    op->scan.asks_one = !m->first.blob;
}

_Static_assert(offsetof(struct blob, data) % _Alignof(struct wire_sieve) == 0,
               "the bytes of a blob are aligned for a sieve");

const struct wire_sieve *scan_query_filter(struct worker *w, const struct op *op)
{
    const struct op_match *m = op->scan.match;
    struct blob *blob = blob_new(sizeof(struct wire_sieve));
    struct wire_sieve *sieve = blob ? (struct wire_sieve *)(void *)blob->data : NULL;

    worker_bury(w, blob);
    if (!sieve)
        return NULL;
    *sieve = (struct wire_sieve){.program = m->program_bytes,
                                 .exact = m->exact_bytes,
                                 .qualified = m->program.qualified_paths,
                                 .index = m->index,
                                 .only = op->scan.only,
                                 .key_start = op->scan.keys.low,
                                 .key_end = op->scan.keys.high};
    if (m->first.blob) {
        sieve->follows = true;
        sieve->until = m->first.cursor;
        sieve->digest = m->sieved.digest;
        sieve->settled = m->sieved.settled;
        sieve->watermark = m->sieved.watermark;
    }
    return sieve;
}

int scan_query_refusal(const struct op *op, const struct wire_scan_reply *reply)
{
    if (!reply->sieved) /* a node that does not know filters has sent all records */
        return ERR_UNSUPPORTED;
    return reply->sieved->is_same && !op->scan.match->first.blob ? ERR_BAD_REQUEST : 0;
}

void scan_query_recv(struct worker *w, struct op *op, uint32_t slot,
                     const struct wire_sieved *sieved)
{
    struct op_match *m = op->scan.match;
    struct scan_answer *answer = &op->scans[slot];

    if (sieved->is_same) {
        worker_bury(w, answer->blob);
        *answer = m->first;
        blob_ref(answer->blob);
    } else if (!m->first.blob) {
        m->first = *answer;
        blob_ref(answer->blob);
        m->sieved = *sieved;
        m->first_tally = sieved->tally ? *sieved->tally : m->first_tally;
    }
}

/* ---- counts -------------------------------------------------------------------------------- */

/* True if the merged page ends where the first slot's does. */
static bool ends_as_first(const struct worker *w, const struct op *op, struct slice cursor)
{
    struct slice first = op->scan.match->first.cursor;
    uint8_t bytes[STORE_CURSOR_BYTES_MAX];
    struct cursor own;
    uint64_t token;
    struct key key;

    if (first.len == 0)
        return cursor.len == 0 || (cursor_read(cursor, &own) && own.kind == CURSOR_BOUND);
    return store_cursor_decode(first, &token, &key) == 0 &&
           slice_equal(cursor, slice_of(bytes, scan_cursor_after(w, &key, bytes)));
}

static void add_counts(uint64_t *to, size_t *n_to, const uint64_t *from, size_t n)
{
    for (size_t i = 0; i < n; i++)
        to[i] += from[i];
    *n_to = n > *n_to ? n : *n_to;
}

/* The slot's counts would take in records that the next page reads again. A page that ends earlier
 * therefore counts only what it gives. */
void scan_query_count(const struct worker *w, struct op *op, struct slice cursor, size_t n_records)
{
    struct op_match *m = op->scan.match;
    const struct wire_tally *first = &m->first_tally;
    struct wire_tally *sum = &m->tally;

    sum->is_sifted |= m->base || first->is_sifted;
    if (m->base || !ends_as_first(w, op, cursor)) {
        sum->n_read += n_records;
        return;
    }
    sum->n_read += first->n_read;
    sum->n_not_json += first->n_not_json;
    add_counts(sum->lacking, &sum->n_lacking, first->lacking, first->n_lacking);
    add_counts(sum->numbers, &sum->n_numbers, first->numbers, first->n_numbers);
    add_counts(sum->texts, &sum->n_texts, first->texts, first->n_texts);
    program_add_skipped(sum, first);
}

/* ---- the reply ----------------------------------------------------------------------------- */

bool scan_query_takes(const struct op *op, const struct key *key, struct slice value)
{
    struct op_match *m = op->scan.match;

    return !m->gives_nothing &&
           program_matches(&m->program, key, value, m->base ? &m->first_tally : NULL);
}

/* Packs the fold of the first records, and lowers *n to their number. 0 or -ERR_x. */
static int fold_records(struct worker *w, struct op_match *m, const struct wire_record *records,
                        size_t *n, struct buf *out)
{
    struct partial_result *fold =
        partial_result_new(&m->program, prng_next(&w->prng), FOLD_BYTES_MAX);
    int rc = fold ? 0 : -ERR_NO_MEMORY;
    size_t i = 0;

    for (; rc == 0 && i < *n && (i == 0 || partial_result_bytes(fold) < SHAPED_BYTES); i++)
        rc = partial_result_add(fold, &records[i].key, records[i].state.value);
    *n = i;
    if (rc == 0) {
        tally_note_mixed_groups(&m->tally, partial_result_mixed_paths(fold));
        rc = partial_result_pack(fold, out);
    }
    partial_result_free(fold);
    return rc == -ERR_FULL ? -ERR_VALUE_TOO_LARGE : rc;
}

/* The same for rows. Each value gets the length of its row, but not its place yet. */
static int project_records(const struct program *program, struct wire_record *records, size_t *n,
                           struct buf *out, struct wire_record *ret_last)
{
    size_t i = 0;

    for (; i < *n && out->len < SHAPED_BYTES; i++) {
        size_t at = out->len;
        int rc = program_project(program, &records[i].key, records[i].state.value, out);

        if (rc < 0)
            return rc;
        *ret_last = records[i];
        records[i].state.value.len = out->len - at;
    }
    *n = i;
    return 0;
}

/* Makes the result of the first records, and lowers *n to their number. *ret_last is the last of
 * them as it was. 0 or -ERR_x. */
static int shape(struct worker *w, struct op_match *m, struct wire_record *records, size_t *n,
                 struct wire_scan_result *ret, struct wire_record *ret_last)
{
    const struct program *program = &m->program;
    struct buf bytes = {0};
    struct blob *kept;
    const uint8_t *at;
    int rc = program_folds(program) ? fold_records(w, m, records, n, &bytes)
                                    : project_records(program, records, n, &bytes, ret_last);

    kept = rc == 0 ? blob_copy(buf_slice(&bytes)) : NULL;
    buf_deinit(&bytes);
    worker_bury(w, kept);
    if (!kept)
        return rc < 0 ? rc : -ERR_NO_MEMORY;
    if (program_folds(program)) {
        *ret_last = records[*n - 1];
        *ret = (struct wire_scan_result){.count = (uint32_t)*n, .folded = blob_slice(kept)};
        return 0;
    }
    at = kept->data;
    for (size_t i = 0; i < *n; i++) {
        records[i].state.value.data = at;
        at += records[i].state.value.len;
    }
    ret->n_records = *n;
    return 0;
}

static void refuse(struct worker *w, struct op *op, int err, struct effects *out)
{
    struct wire_response res = {.error = op_error(w, op, err)};

    if (err == ERR_VALUE_TOO_LARGE)
        res.error.text = slice_str(TEXT_ROW_TOO_LARGE);
    op_reply(w, op, &res, out);
}

void scan_query_reply(struct worker *w, struct op *op, struct wire_record *records, size_t n,
                      struct slice cursor, struct effects *out)
{
    struct op_match *m = op->scan.match;
    struct wire_response res = {.type = RESULT_SCAN,
                                .u.scan = {.records = records, .n_records = n}};
    struct wire_record last;
    size_t n_taken = n;
    int rc = n > 0 && scan_query_shapes(m) ? shape(w, m, records, &n_taken, &res.u.scan, &last) : 0;

    if (rc < 0) {
        refuse(w, op, -rc, out);
        return;
    }
    if (m->base)
        program_add_skipped(&m->tally, &m->first_tally);
    if (n_taken < n) {
        cursor = slice_of(m->cursor, m->base ? scan_lookup_cursor(w, op, &last, m->cursor)
                                             : scan_cursor_after(w, &last.key, m->cursor));
        m->tally = (struct wire_tally){.n_read = n_taken, .is_sifted = m->tally.is_sifted};
    }
    res.u.scan.cursor = cursor;
    res.u.scan.tally = &m->tally;
    if (m->base)
        scan_lookup_finish(op, &res.u.scan);
    w->stats.n_match_pages++;
    op_reply(w, op, &res, out);
}
