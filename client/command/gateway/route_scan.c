/* route_scan: one page of a scan. A page with a gap is a failure, never a shorter page. */
#include "client/command/gateway/pool.h"
#include "client/command/gateway/records.h"

#define LIMIT_DEFAULT 100
#define LIMIT_MAX 10000
/* No record is added beyond this, so that even the largest fits into GATEWAY_BODY_BYTES_MAX. */
#define PAGE_BYTES (1u << 20)

static int fail(int code, const char *text, struct problem *ret_problem)
{
    *ret_problem = problem_of(code, text);
    return code;
}

static int write_page(struct quoit_iter *it, bool has_values, struct envelope *e,
                      struct problem *ret_problem)
{
    struct quoit_progress progress = {.size = sizeof(progress)};
    struct quoit_record record;
    int r = 0;

    envelope_open(e, NULL, '{');
    envelope_open(e, "records", '[');
    while (e->out.len < PAGE_BYTES && (r = quoit_iter_next(it, &record)) == 0)
        records_write(e, &record, has_values, quoit_iter_type(it), quoit_iter_expires_ms(it));
    envelope_close(e, ']');
    if (quoit_iter_progress(it, &progress) < 0)
        return fail(-QUOIT_ERR_NO_MEMORY, NULL, ret_problem);
    if (r < 0 || progress.n_gaps > 0)
        return fail(r < 0 ? r : progress.gaps[0].code, progress.text, ret_problem);
    envelope_text(e, "page", progress.page);
    envelope_close(e, '}');
    return 0;
}

static int scan(struct quoit *q, const char *bucket, const struct quoit_query *query,
                struct quoit_options options, struct envelope *e, struct problem *ret_problem)
{
    struct quoit_result result;
    struct quoit_iter *it;
    int r = quoit_bucket_id(q, bucket, &options.bucket, &options, &result);

    if (r < 0)
        return fail(r, result.text, ret_problem);
    r = quoit_iter_new(q, query, &options, &it);
    if (r < 0)
        return fail(r, quoit_query_fault(query, options.bucket), ret_problem);
    r = write_page(it, !query->keys_only, e, ret_problem);
    quoit_iter_free(it);
    return r;
}

static struct quoit_query read_query(struct args *a)
{
    struct quoit_query query = records_query(a);
    const char *page = args_text(a, "page");
    uint64_t limit = args_number(a, "limit", 1, LIMIT_MAX);

    query.limit = limit ? limit : LIMIT_DEFAULT;
    query.spread = args_number(a, "spread", 2, QUOIT_SPREAD_MAX);
    query.reverse = args_bool(a, "reverse");
    query.page = page && *page ? page : NULL;
    return query;
}

static void serve(struct exchange *x)
{
    struct quoit_options options;
    struct quoit_query query;
    struct envelope e = {0};
    struct problem p = {0};
    struct quoit *q;
    struct args a;

    args_of_query(&a, x, &p);
    options = args_options(&a);
    query = read_query(&a);
    q = args_end(&a) ? pool_borrow(x, options.timeout_ms, &p) : NULL;
    if (q)
        pool_return(x, q, scan(q, x->target.bucket, &query, options, &e, &p));
    if (p.status) {
        buf_deinit(&e.out);
        problem_send(x, &p);
    } else {
        problem_or_json(x, &e, false);
    }
}

void route_scan(struct exchange *x)
{
    pool_run(x, SHARE_THREAD, serve);
}
