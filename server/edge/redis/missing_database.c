/* missing_database: requests to a database whose bucket this worker's ring lacks.
 *
 * A write has the bucket created. A read creates nothing, and gets the results of an empty
 * database. But the ring may be old, and a write through another node acknowledged already. So each
 * such read first asks for the bucket by its name, which the node denies only after it has asked
 * the voters.
 */
#include "server/core/redis/databases.h"
#include "server/edge/redis/pipeline_impl.h"
#include <stdlib.h>

int missing_database_judge(struct redis_job *job, const struct wire_request *req, bool writes,
                           struct wire_error *ret)
{
    struct client *cl = &job->rc->client;
    const struct redis_bucket *bucket = &job->rc->pipeline.bucket;
    bool reads = !req->is_handed && (req->op || job->call.command->by == REDIS_BY_WALK);
    int rc;

    if (!req->is_handed && (writes || req->is_watch)) { /* this WATCH stores a tombstone */
        rc = redis_bucket_admit(bucket, cl->wl, &cl->auth, RIGHT_WRITE, ret);
        return rc < 0 ? rc : redis_bucket_create(bucket, cl->wl, ret);
    }
    rc = redis_bucket_admit(bucket, cl->wl, &cl->auth,
                            reads ? RIGHT_READ : RIGHT_READ | RIGHT_WRITE, ret);
    return rc == 0 && reads ? MISSING_DATABASE_ASK : rc;
}

void missing_database_ask(struct redis_conn *rc, const struct wire_request *read)
{
    struct database_name name =
        database_name(rc->client.wl->node->config.redis_bucket, rc->pipeline.bucket.database);
    const struct wire_bucket_request find = {.order = BUCKET_FIND,
                                             .bucket.name = slice_str(name.s)};
    struct wire_request req = {
        .id = read->id, .op = OP_BUCKET, .deadline_ms = read->deadline_ms, .u.bucket = &find};

    client_ask(&rc->client, &req, (struct slice){0});
}

struct wire_response missing_database_answer(const struct wire_request *read,
                                             const struct wire_response *res)
{
    static const struct wire_update_result absent[LIMIT_TXN_ITEMS];

    if (abs(res->error.code) != ERR_UNKNOWN_BUCKET) /* a bucket that was found is on its way here */
        return (struct wire_response){
            .error = res->error.code ? res->error : (struct wire_error){.code = ERR_NOT_YET}};
    if (read->op != OP_TXN)
        return (struct wire_response){.type = RESULT_GET};
    return (struct wire_response){
        .type = RESULT_TXN,
        .u.txn = {.outcome = TXN_DONE, .results = absent, .n_results = read->u.txn.n_items}};
}
