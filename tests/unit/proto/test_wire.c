/* Round trips: every message comes back as it went, field by field; and what the schema leaves open
 * (defaults, absent fields) reads as documented.
 */
#include "tests/unit/test.h"

#include "proto/level.h"
#include "proto/wire/frame.h"
#include "tests/unit/proto/assert_access.h"
#include "tests/unit/proto/wire_sample.h"
#include "tests/unit/readme.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- comparing --------------------------------------------------------------------------- */

static void assert_slice(struct slice a, struct slice b)
{
    assert_int_equal(a.len, b.len);
    assert_true(slice_equal(a, b));
}

static void assert_id(const struct wire_id *a, const struct wire_id *b)
{
    assert_memory_equal(a->b, b->b, WIRE_ID_BYTES);
}

static void assert_version(struct version a, struct version b)
{
    assert_true(a.hlc == b.hlc);
    assert_true(a.actor == b.actor);
}

static void assert_key(const struct key *a, const struct key *b)
{
    assert_int_equal(a->bucket, b->bucket);
    assert_slice(a->partition, b->partition);
    assert_slice(a->sort, b->sort);
}

static void assert_state(const struct state *a, const struct state *b)
{
    assert_int_equal(a->kind, b->kind);
    assert_int_equal(a->deleted, b->deleted);
    assert_int_equal(a->hollow, b->hollow);
    assert_int_equal(a->intent, b->intent);
    assert_int_equal(a->type, b->type);
    assert_int_equal(a->expires_ms, b->expires_ms);
    assert_version(a->version, b->version);
    assert_slice(a->value, b->value);
    assert_version(a->origin, b->origin);
    assert_true(a->request_id == b->request_id);
}

static void assert_update(const struct wire_update *a, const struct wire_update *b)
{
    assert_true(a->kind == b->kind && a->condition == b->condition && a->amount == b->amount);
    assert_true(a->gives_old == b->gives_old && a->keeps_life == b->keeps_life);
    assert_true(a->at_least == b->at_least && a->waits == b->waits);
    assert_true(a->type == b->type && a->any_type == b->any_type);
    assert_version(a->if_version, b->if_version);
    assert_slice(a->if_value, b->if_value);
    assert_true(a->life.ttl_ms == b->life.ttl_ms && a->life.expires_ms == b->life.expires_ms);
    assert_int_equal(a->life.forever, b->life.forever);
}

static void assert_update_result(const struct wire_update_result *a,
                                 const struct wire_update_result *b)
{
    assert_true(a->done == b->done && a->existed == b->existed && a->replicas == b->replicas);
    assert_version(a->version, b->version);
    assert_slice(a->value, b->value);
    assert_true(a->expires_ms == b->expires_ms && a->ttl_ms == b->ttl_ms);
    assert_version(a->intent, b->intent);
    assert_true(a->time_ms == b->time_ms && a->type == b->type);
    assert_int_equal(a->stored_bytes, b->stored_bytes);
}

static void assert_txn_request(const struct wire_txn_request *a, const struct wire_txn_request *b)
{
    assert_memory_equal(&a->id, &b->id, sizeof(a->id));
    assert_true(a->reservation == b->reservation && a->reserve_ms == b->reserve_ms);
    assert_int_equal(a->n_items, b->n_items);
    for (size_t i = 0; i < a->n_items; i++) {
        assert_key(&a->items[i].key, &b->items[i].key);
        assert_slice(a->items[i].value, b->items[i].value);
        assert_update(&a->items[i].update, &b->items[i].update);
    }
}

static void assert_txn_result(const struct wire_txn_result *a, const struct wire_txn_result *b)
{
    assert_true(a->outcome == b->outcome && a->refused == b->refused);
    assert_int_equal(a->n_results, b->n_results);
    for (size_t i = 0; i < a->n_results; i++)
        assert_update_result(&a->results[i], &b->results[i]);
}

static void assert_lead(const struct wire_lead *a, const struct wire_lead *b)
{
    assert_key(&a->key, &b->key);
    assert_slice(a->value, b->value);
    assert_update(&a->update, &b->update);
    assert_memory_equal(&a->attempt, &b->attempt, sizeof(a->attempt));
    assert_true(a->until == b->until && a->level == b->level);
}

static void assert_lead_reply(const struct wire_lead_reply *a, const struct wire_lead_reply *b)
{
    assert_true(a->error.code == b->error.code && a->error.retryable == b->error.retryable);
    assert_true(a->error.limit == b->error.limit && a->error.actual == b->error.actual);
    assert_slice(a->error.text, b->error.text);
    assert_update_result(&a->result, &b->result);
}

static void assert_floor(struct purge_floor a, struct purge_floor b)
{
    assert_int_equal(a.hlc, b.hlc);
    assert_int_equal(a.expiry_ms, b.expiry_ms);
}

static void assert_buckets(const struct bucket *a, const struct bucket *b, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        assert_true(a[i].id == b[i].id && a[i].kind == b[i].kind && a[i].ttl_ms == b[i].ttl_ms);
        assert_slice(a[i].name, b[i].name);
        assert_slice(a[i].extra, b[i].extra);
    }
}

static void assert_records(const struct wire_record *a, size_t n_a, const struct wire_record *b,
                           size_t n_b)
{
    assert_int_equal(n_a, n_b);
    for (size_t i = 0; i < n_a; i++) {
        assert_key(&a[i].key, &b[i].key);
        assert_state(&a[i].state, &b[i].state);
    }
}

static void assert_member(const struct wire_member *a, const struct wire_member *b)
{
    assert_id(&a->id, &b->id);
    assert_slice(a->name, b->name);
    assert_slice(a->client_address, b->client_address);
    assert_slice(a->peer_address, b->peer_address);
    assert_slice(a->zone, b->zone);
    assert_int_equal(a->weight, b->weight);
    assert_slice(a->extra, b->extra);
}

static void assert_array(const void *a, const void *b, size_t bytes)
{
    assert_int_equal(a != NULL, b != NULL);
    if (a && bytes)
        assert_memory_equal(a, b, bytes);
}

static void assert_jobs(const struct wire_job *a, size_t n, const struct wire_job *b, size_t n_b)
{
    assert_int_equal(n, n_b);
    for (size_t i = 0; i < n; i++) {
        assert_int_equal(a[i].number, b[i].number);
        assert_int_equal(a[i].state, b[i].state);
        assert_slice(a[i].text, b[i].text);
        assert_true(a[i].begun_ms == b[i].begun_ms && a[i].ended_ms == b[i].ended_ms);
        assert_int_equal(a[i].n_steps, b[i].n_steps);
        assert_true(a[i].n_bytes == b[i].n_bytes);
        assert_memory_equal(&a[i].bounds, &b[i].bounds, sizeof(a[i].bounds));
        assert_true(a[i].epoch == b[i].epoch && a[i].replaced_by == b[i].replaced_by);
        assert_slice(a[i].by, b[i].by);
        assert_slice(a[i].weights, b[i].weights);
    }
}

static void assert_steps(const struct wire_ring *a, const struct wire_ring *b)
{
    assert_int_equal(a->n_steps, b->n_steps);
    for (size_t i = 0; i < a->n_steps; i++) {
        assert_int_equal(a->steps[i].kind, b->steps[i].kind);
        assert_int_equal(a->steps[i].partition, b->steps[i].partition);
        assert_int_equal(a->steps[i].slot, b->steps[i].slot);
        assert_int_equal(a->steps[i].member, b->steps[i].member);
        assert_true(a->steps[i].incarnation == b->steps[i].incarnation);
    }
}

static void assert_ring(const struct wire_ring *a, const struct wire_ring *b)
{
    assert_true(a->epoch == b->epoch);
    assert_id(&a->cluster_id, &b->cluster_id);
    assert_int_equal(a->space.seed, b->space.seed);
    assert_memory_equal(a->space.secret, b->space.secret, TOKEN_SECRET_BYTES);
    assert_int_equal(a->n_partitions, b->n_partitions);
    assert_int_equal(a->n_replicas, b->n_replicas);
    assert_int_equal(a->n_slots, b->n_slots);
    assert_true(a->next_incarnation == b->next_incarnation);
    assert_int_equal(a->n_members, b->n_members);
    for (size_t i = 0; i < a->n_members; i++)
        assert_member(&a->members[i], &b->members[i]);
    assert_int_equal(a->n_voters, b->n_voters);
    assert_array(a->voters, b->voters, a->n_voters * sizeof(uint32_t));
    assert_int_equal(a->n_buckets, b->n_buckets);
    assert_array(a->buckets, b->buckets, a->n_buckets * sizeof(uint32_t));
    size_t n = (size_t)a->n_partitions * a->n_slots;
    assert_array(a->fence, b->fence, a->n_partitions * sizeof(uint32_t));
    assert_array(a->primary, b->primary, a->n_partitions * sizeof(uint32_t));
    assert_array(a->slot_member, b->slot_member, n * sizeof(uint32_t));
    assert_array(a->slot_incarnation, b->slot_incarnation, n * sizeof(uint64_t));
    assert_array(a->slot_state, b->slot_state, n * sizeof(uint32_t));
    assert_steps(a, b);
    assert_jobs(a->jobs, a->n_jobs, b->jobs, b->n_jobs);
    assert_int_equal(a->level, b->level);
    assert_int_equal(a->definitions != NULL, b->definitions != NULL);
    if (a->definitions && b->definitions)
        assert_buckets(a->definitions, b->definitions, a->n_buckets);
    assert_int_equal(a->next_bucket, b->next_bucket);
    assert_int_equal(a->dropped.n, b->dropped.n);
    assert_array(a->dropped.ranges, b->dropped.ranges, 2 * a->dropped.n * sizeof(uint32_t));
    assert_slice(a->extra, b->extra);
}

static void assert_range(const struct range *a, const struct range *b)
{
    assert_slice(a->key, b->key);
    assert_slice(a->prefix, b->prefix);
    assert_slice(a->from, b->from);
    assert_slice(a->to, b->to);
    assert_int_equal(a->reverse, b->reverse);
}

static void assert_scan_request(const struct wire_scan_request *a,
                                const struct wire_scan_request *b)
{
    assert_int_equal(a->select != NULL, b->select != NULL);
    if (a->select && b->select) {
        assert_slice(a->select->key_start, b->select->key_start);
        assert_slice(a->select->key_end, b->select->key_end);
        assert_slice(a->select->low, b->select->low);
        assert_slice(a->select->high, b->select->high);
        assert_int_equal(a->select->probes, b->select->probes);
    }
    assert_int_equal(a->partition, b->partition);
    assert_int_equal(a->n_partitions, b->n_partitions);
    assert_slice(a->cursor, b->cursor);
    assert_int_equal(a->page_bytes, b->page_bytes);
    assert_int_equal(a->is_range, b->is_range);
    assert_int_equal(a->every_replica, b->every_replica);
    assert_int_equal(a->gives, b->gives);
    assert_int_equal(a->limit, b->limit);
    assert_range(&a->range, &b->range);
    assert_slice(a->after_key, b->after_key);
    assert_slice(a->after_sort, b->after_sort);
}

static void assert_request(const struct wire_request *a, const struct wire_request *b)
{
    assert_true(a->id == b->id);
    assert_int_equal(a->deadline_ms, b->deadline_ms);
    assert_true(a->ring_epoch == b->ring_epoch);
    assert_true(a->hlc == b->hlc);
    assert_true(a->until == b->until);
    assert_int_equal(a->op, b->op);
    assert_int_equal(a->level, b->level);
    assert_slice(a->value, b->value);
    assert_memory_equal(&a->attempt, &b->attempt, sizeof(a->attempt));
    if (op_has_key(a->op))
        assert_key(&a->key, &b->key);
    if (a->op == OP_UPDATE)
        assert_update(&a->u.update, &b->u.update);
    if (a->op == OP_TXN)
        assert_txn_request(&a->u.txn, &b->u.txn);
    if (a->op == OP_HELLO) {
        assert_int_equal(a->u.hello.protocol, b->u.hello.protocol);
        assert_slice(a->u.hello.client, b->u.hello.client);
        assert_int_equal(a->u.hello.is_optional, b->u.hello.is_optional);
        assert_int_equal(a->u.hello.worker, b->u.hello.worker);
        assert_slice(a->u.hello.zone, b->u.hello.zone);
    }
    if (a->op == OP_PING)
        assert_slice(a->u.ping.zone, b->u.ping.zone);
    if (a->op == OP_PLAN) {
        assert_true(a->u.plan.commit_epoch == b->u.plan.commit_epoch);
        assert_slice(a->u.plan.by, b->u.plan.by);
        assert_int_equal(a->u.plan.n_changes, b->u.plan.n_changes);
        for (size_t i = 0; i < a->u.plan.n_changes; i++) {
            assert_int_equal(a->u.plan.changes[i].kind, b->u.plan.changes[i].kind);
            assert_slice(a->u.plan.changes[i].node, b->u.plan.changes[i].node);
            assert_slice(a->u.plan.changes[i].by, b->u.plan.changes[i].by);
            assert_int_equal(a->u.plan.changes[i].weight, b->u.plan.changes[i].weight);
        }
    }
    if (a->op == OP_JOB) {
        assert_int_equal(a->u.job.order, b->u.job.order);
        assert_int_equal(a->u.job.number, b->u.job.number);
        assert_int_equal(a->u.job.value, b->u.job.value);
    }
    if (a->op == OP_UPGRADE)
        assert_int_equal(a->u.upgrade_level, b->u.upgrade_level);
    if (a->op == OP_STATUS)
        assert_int_equal(a->u.status.ring, b->u.status.ring);
    if (a->op == OP_PUT) {
        assert_int_equal(a->u.life.ttl_ms, b->u.life.ttl_ms);
        assert_int_equal(a->u.life.expires_ms, b->u.life.expires_ms);
        assert_int_equal(a->u.life.forever, b->u.life.forever);
    }
    if (a->op == OP_BUCKET) {
        assert_int_equal(a->u.bucket->order, b->u.bucket->order);
        assert_buckets(&a->u.bucket->bucket, &b->u.bucket->bucket, 1);
    }
    if (a->op == OP_SCAN) {
        assert_int_equal(a->key.bucket, b->key.bucket);
        assert_scan_request(&a->u.scan, &b->u.scan);
    }
    if (a->op == OP_DELETE)
        assert_true(a->u.stamp == b->u.stamp);
    assert_access_request(a, b);
}

static void assert_load(const struct wire_load *a, const struct wire_load *b)
{
    assert_int_equal(a->number, b->number);
    assert_true(a->n_keys == b->n_keys && a->n_bytes == b->n_bytes);
    assert_true(a->ops_per_s == b->ops_per_s && a->p99_us == b->p99_us);
    assert_int_equal(a->disk_percent, b->disk_percent);
    assert_int_equal(a->flags, b->flags);
    assert_true(a->disk_bytes == b->disk_bytes && a->disk_used_bytes == b->disk_used_bytes);
    assert_true(a->disk_missing_bytes == b->disk_missing_bytes);
    assert_true(a->disk_left_ms == b->disk_left_ms);
    assert_int_equal(a->certificate_left_s, b->certificate_left_s);
    assert_int_equal(a->plain_left_s, b->plain_left_s);
    assert_int_equal(a->n_plain, b->n_plain);
    assert_int_equal(a->user_left_s, b->user_left_s);
    assert_string_equal(a->user, b->user);
    assert_true(a->pause_us == b->pause_us && a->n_behind == b->n_behind);
    assert_memory_equal(&a->strong, &b->strong, sizeof(a->strong));
    assert_int_equal(a->n_damaged, b->n_damaged);
    assert_memory_equal(a->damaged, b->damaged, sizeof(a->damaged));
    assert_slice(slice_of(a->extra, a->n_extra), slice_of(b->extra, b->n_extra));
}

static void assert_member_statuses(const struct wire_member_status *a,
                                   const struct wire_member_status *b, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct wire_member_status *m = &a[i], *n = &b[i];

        assert_member(&m->member, &n->member);
        assert_int_equal(m->state, n->state);
        assert_true(m->state_ms == n->state_ms && m->heard_ms == n->heard_ms);
        assert_int_equal(m->voter, n->voter);
        assert_int_equal(m->n_slots, n->n_slots);
        assert_int_equal(m->n_joining, n->n_joining);
        assert_true(m->boot == n->boot);
        assert_slice(m->software, n->software);
        assert_load(&m->load, &n->load);
    }
}

static void assert_status(const struct wire_status_result *a, const struct wire_status_result *b)
{
    assert_int_equal(a->verdict, b->verdict);
    assert_slice(a->text, b->text);
    assert_id(&a->node_id, &b->node_id);
    assert_id(&a->cluster_id, &b->cluster_id);
    assert_true(a->epoch == b->epoch);
    assert_int_equal(a->n_partitions, b->n_partitions);
    assert_int_equal(a->n_replicas, b->n_replicas);
    assert_int_equal(a->n_up, b->n_up);
    assert_memory_equal(a->n_by_live, b->n_by_live, sizeof(a->n_by_live));
    assert_int_equal(a->n_no_quorum, b->n_no_quorum);
    assert_int_equal(a->n_no_write, b->n_no_write);
    assert_int_equal(a->n_members, b->n_members);
    assert_member_statuses(a->members, b->members, a->n_members);
    assert_int_equal(a->n_candidates, b->n_candidates);
    assert_member_statuses(a->candidates, b->candidates, a->n_candidates);
    assert_int_equal(a->n_problems, b->n_problems);
    for (size_t i = 0; i < a->n_problems; i++) {
        assert_int_equal(a->problems[i].kind, b->problems[i].kind);
        assert_int_equal(a->problems[i].member, b->problems[i].member);
        assert_slice(a->problems[i].text, b->problems[i].text);
        assert_slice(a->problems[i].advice, b->problems[i].advice);
    }
    assert_int_equal(a->ring != NULL, b->ring != NULL);
    if (a->ring)
        assert_ring(a->ring, b->ring);
    assert_int_equal(a->n_counted, b->n_counted);
    assert_int_equal(a->n_buckets, b->n_buckets);
    for (size_t i = 0; i < a->n_buckets; i++) {
        assert_buckets(&a->buckets[i].bucket, &b->buckets[i].bucket, 1);
        assert_int_equal(a->buckets[i].n_records, b->buckets[i].n_records);
        assert_int_equal(a->buckets[i].n_bytes, b->buckets[i].n_bytes);
    }
    assert_int_equal(a->vnode_records != NULL, b->vnode_records != NULL);
    for (uint32_t p = 0; a->vnode_records && p < a->ring->n_partitions; p++) {
        assert_true(a->vnode_records[p] == b->vnode_records[p]);
        assert_true(a->vnode_tombstones[p] == b->vnode_tombstones[p]);
        assert_true(a->vnode_digests[p] == b->vnode_digests[p]);
    }
}

static void assert_plan(const struct wire_plan_result *a, const struct wire_plan_result *b)
{
    assert_true(a->epoch == b->epoch && a->n_bytes == b->n_bytes && a->rate == b->rate);
    assert_int_equal(a->lower_bound, b->lower_bound);
    assert_int_equal(a->n_replicas_before, b->n_replicas_before);
    assert_int_equal(a->n_replicas_after, b->n_replicas_after);
    assert_int_equal(a->zone_member, b->zone_member);
    assert_int_equal(a->zone_permille, b->zone_permille);
    assert_int_equal(a->job, b->job);
    assert_jobs(a->replaces, a->replaces != NULL, b->replaces, b->replaces != NULL);
    assert_true(a->replaces_moved == b->replaces_moved && a->left_moves == b->left_moves);
    assert_int_equal(a->n_refusals, b->n_refusals);
    for (size_t i = 0; i < a->n_refusals; i++)
        assert_slice(a->refusals[i], b->refusals[i]);
    assert_int_equal(a->n_steps, b->n_steps);
    assert_array(a->steps, b->steps, a->n_steps * sizeof(*a->steps));
    assert_int_equal(a->n_shares, b->n_shares);
    for (size_t i = 0; i < a->n_shares; i++) {
        const struct wire_plan_share *m = &a->shares[i], *n = &b->shares[i];

        assert_member(&m->member, &n->member);
        assert_true(m->joins == n->joins && m->up == n->up && m->leaving == n->leaving);
        assert_int_equal(m->slots_before, n->slots_before);
        assert_int_equal(m->slots_after, n->slots_after);
        assert_true(m->n_in == n->n_in && m->n_out == n->n_out);
        assert_true(m->bytes_before == n->bytes_before && m->bytes_after == n->bytes_after);
        assert_true(m->disk_bytes == n->disk_bytes && m->disk_used_bytes == n->disk_used_bytes);
        assert_true(m->disk_peak_bytes == n->disk_peak_bytes);
    }
}

static void assert_upgrade(const struct wire_upgrade_result *a, const struct wire_upgrade_result *b)
{
    assert_int_equal(a->level, b->level);
    assert_int_equal(a->possible, b->possible);
    assert_int_equal(a->n_nodes, b->n_nodes);
    for (size_t i = 0; i < a->n_nodes; i++) {
        assert_id(&a->nodes[i].id, &b->nodes[i].id);
        assert_slice(a->nodes[i].name, b->nodes[i].name);
        assert_slice(a->nodes[i].software, b->nodes[i].software);
        assert_int_equal(a->nodes[i].least, b->nodes[i].least);
        assert_int_equal(a->nodes[i].most, b->nodes[i].most);
    }
}

static void assert_job(const struct wire_job_result *a, const struct wire_job_result *b)
{
    assert_true(a->epoch == b->epoch && a->pause_us == b->pause_us);
    assert_int_equal(a->n_left, b->n_left);
    assert_int_equal(a->n_begun, b->n_begun);
    assert_int_equal(a->n_left_most, b->n_left_most);
    assert_slice(a->why, b->why);
    assert_jobs(a->jobs, a->n_jobs, b->jobs, b->n_jobs);
    assert_int_equal(a->n_steps, b->n_steps);
    for (size_t i = 0; i < a->n_steps; i++) {
        assert_int_equal(a->steps[i].kind, b->steps[i].kind);
        assert_int_equal(a->steps[i].partition, b->steps[i].partition);
        assert_int_equal(a->steps[i].slot, b->steps[i].slot);
        assert_int_equal(a->steps[i].begun, b->steps[i].begun);
        assert_slice(a->steps[i].from, b->steps[i].from);
        assert_slice(a->steps[i].to, b->steps[i].to);
        assert_slice(a->steps[i].why, b->steps[i].why);
    }
}

static void assert_result(const struct wire_response *a, const struct wire_response *b)
{
    switch (a->type) {
    case RESULT_NONE:
        break;
    case RESULT_HELLO:
        assert_int_equal(a->u.hello.protocol, b->u.hello.protocol);
        assert_id(&a->u.hello.node_id, &b->u.hello.node_id);
        assert_id(&a->u.hello.cluster_id, &b->u.hello.cluster_id);
        assert_slice(a->u.hello.software, b->u.hello.software);
        assert_int_equal(a->u.hello.n_workers, b->u.hello.n_workers);
        assert_int_equal(a->u.hello.takes_optional, b->u.hello.takes_optional);
        assert_int_equal(a->u.hello.worker, b->u.hello.worker);
        break;
    case RESULT_PING:
        assert_id(&a->u.ping.node_id, &b->u.ping.node_id);
        assert_slice(a->u.ping.name, b->u.ping.name);
        assert_slice(a->u.ping.software, b->u.ping.software);
        assert_int_equal(a->u.ping.serving, b->u.ping.serving);
        break;
    case RESULT_GET:
        assert_int_equal(a->u.get.found, b->u.get.found);
        assert_slice(a->u.get.value, b->u.get.value);
        assert_version(a->u.get.version, b->u.get.version);
        assert_int_equal(a->u.get.replicas, b->u.get.replicas);
        assert_int_equal(a->u.get.expires_ms, b->u.get.expires_ms);
        assert_int_equal(a->u.get.ttl_ms, b->u.get.ttl_ms);
        assert_int_equal(a->u.get.type, b->u.get.type);
        break;
    case RESULT_WRITE:
        assert_version(a->u.write.version, b->u.write.version);
        assert_int_equal(a->u.write.replicas, b->u.write.replicas);
        assert_int_equal(a->u.write.expires_ms, b->u.write.expires_ms);
        assert_int_equal(a->u.write.existed, b->u.write.existed);
        break;
    case RESULT_CHANGES: /* test_wire_feed.c */
        break;
    case RESULT_TXN:
        assert_txn_result(&a->u.txn, &b->u.txn);
        break;
    case RESULT_UPDATE:
        assert_update_result(&a->u.update, &b->u.update);
        break;
    case RESULT_SCAN:
        assert_records(a->u.scan.records, a->u.scan.n_records, b->u.scan.records,
                       b->u.scan.n_records);
        assert_int_equal(a->u.scan.count, b->u.scan.count);
        assert_slice(a->u.scan.unheard, b->u.scan.unheard);
        assert_slice(a->u.scan.cursor, b->u.scan.cursor);
        break;
    case RESULT_RING:
        assert_ring(a->u.ring, b->u.ring);
        break;
    case RESULT_STATUS:
        assert_status(a->u.status, b->u.status);
        break;
    case RESULT_PLAN:
        assert_plan(a->u.plan, b->u.plan);
        break;
    case RESULT_JOB:
        assert_job(a->u.job, b->u.job);
        break;
    case RESULT_UPGRADE:
        assert_upgrade(a->u.upgrade, b->u.upgrade);
        break;
    case RESULT_BUCKET:
        assert_int_equal(a->u.bucket.epoch, b->u.bucket.epoch);
        assert_int_equal(a->u.bucket.n_buckets, b->u.bucket.n_buckets);
        assert_buckets(a->u.bucket.buckets, b->u.bucket.buckets, a->u.bucket.n_buckets);
        break;
    case RESULT_LOGIN:
    case RESULT_ACCESS:
    case RESULT_JOIN:
        assert_access_result(a, b);
        break;
    case RESULT_MAP: /* test_wire_map.c */
    case RESULT_ACTIVITY:
    case RESULT_INDEX:
    case RESULT_LIMITS:
    case RESULT_BARRIER:
    case RESULT_TRASH:
    case RESULT_FENCE:
    case RESULT_STANDBY:
    case RESULT_COMPACT: /* only generated code */
    case RESULT_HEAL:    /* test_wire_heal.c */
        break;
    }
}

static void assert_response(const struct wire_response *a, const struct wire_response *b)
{
    assert_true(a->id == b->id);
    assert_true(a->ring_epoch == b->ring_epoch);
    assert_true(a->hlc == b->hlc);
    assert_true(a->now == b->now);
    assert_int_equal(a->error.code, b->error.code);
    assert_slice(a->error.text, b->error.text);
    assert_int_equal(a->error.retryable, b->error.retryable);
    assert_true(a->error.limit == b->error.limit);
    assert_true(a->error.actual == b->error.actual);
    assert_int_equal(a->error.item, b->error.item);
    assert_int_equal(a->type, b->type);
    assert_result(a, b);
}

static void assert_hello(const struct wire_hello *a, const struct wire_hello *b)
{
    assert_int_equal(a->protocol, b->protocol);
    assert_int_equal(a->link, b->link);
    assert_int_equal(a->worker_from, b->worker_from);
    assert_int_equal(a->worker_to, b->worker_to);
    assert_id(&a->node_id, &b->node_id);
    assert_id(&a->cluster_id, &b->cluster_id);
    assert_true(a->boot == b->boot);
    assert_true(a->start == b->start);
    assert_int_equal(a->candidate, b->candidate);
    assert_slice(a->name, b->name);
    assert_slice(a->software, b->software);
    assert_int_equal(a->n_workers, b->n_workers);
    assert_true(a->ring_epoch == b->ring_epoch);
    assert_int_equal(a->level_least, b->level_least);
    assert_int_equal(a->level_most, b->level_most);
    assert_int_equal(a->ring_level, b->ring_level);
    assert_slice(a->starts, b->starts);
    assert_memory_equal(&a->seen, &b->seen, sizeof(a->seen));
}

static void assert_form(const struct wire_form *a, const struct wire_form *b)
{
    assert_int_equal(a->phase, b->phase);
    assert_true(a->list_hash == b->list_hash);
    assert_int_equal(a->replicas, b->replicas);
    assert_int_equal(a->level, b->level);
    assert_member(&a->self, &b->self);
    assert_int_equal(a->ring != NULL, b->ring != NULL);
    if (a->ring)
        assert_ring(a->ring, b->ring);
}

static void assert_rumour(const struct wire_rumour *a, const struct wire_rumour *b)
{
    assert_true(wire_id_equal(&a->id, &b->id) && wire_id_equal(&a->by, &b->by));
    assert_true(a->boot == b->boot);
    assert_int_equal(a->refutation, b->refutation);
    assert_int_equal(a->state, b->state);
    assert_load(&a->load, &b->load);
    assert_int_equal(a->profile != NULL, b->profile != NULL);
    if (!a->profile || !b->profile)
        return;
    assert_int_equal(a->profile->number, b->profile->number);
    assert_member(&a->profile->member, &b->profile->member);
    assert_slice(a->profile->software, b->profile->software);
    assert_int_equal(a->profile->candidate, b->profile->candidate);
}

static void assert_gossip(const struct wire_gossip *a, const struct wire_gossip *b)
{
    assert_int_equal(a->kind, b->kind);
    assert_true(a->number == b->number && a->digest == b->digest && a->wall_ms == b->wall_ms);
    assert_true(wire_id_equal(&a->target, &b->target));
    assert_load(&a->load, &b->load);
    assert_int_equal(a->n_rumours, b->n_rumours);
    for (size_t i = 0; i < a->n_rumours; i++)
        assert_rumour(&a->rumours[i], &b->rumours[i]);
}

static void assert_numbers(const uint32_t *a, size_t n, const uint32_t *b, size_t n_b)
{
    assert_int_equal(n, n_b);
    for (size_t i = 0; i < n; i++)
        assert_int_equal(a[i], b[i]);
}

static void assert_sums(const struct wire_peer *a, const struct wire_peer *b)
{
    assert_int_equal(a->u.compare_reply.n_sums, b->u.compare_reply.n_sums);
    for (size_t i = 0; i < a->u.compare_reply.n_sums; i++) {
        assert_slice(a->u.compare_reply.sums[i].low, b->u.compare_reply.sums[i].low);
        assert_true(a->u.compare_reply.sums[i].digest == b->u.compare_reply.sums[i].digest);
    }
}

static void assert_pull(const struct wire_peer *a, const struct wire_peer *b)
{
    assert_int_equal(a->u.pull.slot, b->u.pull.slot);
    assert_int_equal(a->u.pull.quiet_ms, b->u.pull.quiet_ms);
    assert_numbers(a->u.pull.leaves, a->u.pull.n_leaves, b->u.pull.leaves, b->u.pull.n_leaves);
    assert_slice(a->u.pull.after, b->u.pull.after);
    assert_slice(a->u.pull.until, b->u.pull.until);
    assert_slice(a->u.pull.low, b->u.pull.low);
    assert_slice(a->u.pull.high, b->u.pull.high);
    assert_int_equal(a->u.pull.n_known, b->u.pull.n_known);
    assert_true(a->u.pull.filling == b->u.pull.filling);
    assert_int_equal(a->u.pull.bytes_max, b->u.pull.bytes_max);
    for (size_t i = 0; i < a->u.pull.n_known; i++) {
        assert_true(a->u.pull.known[i].key_hash == b->u.pull.known[i].key_hash);
        assert_version(a->u.pull.known[i].version, b->u.pull.known[i].version);
    }
}

static void assert_ballot(const struct wire_ballot *a, const struct wire_ballot *b)
{
    assert_true(a->counter == b->counter && a->attempt == b->attempt);
    assert_id(&a->node, &b->node);
}

static void assert_register(const struct wire_register *a, const struct wire_register *b)
{
    assert_ballot(&a->ballot, &b->ballot);
    assert_ballot(&a->known, &b->known);
    assert_ballot(&a->promised, &b->promised);
    assert_ballot(&a->accepted, &b->accepted);
    assert_slice(a->ring, b->ring);
    assert_int_equal(a->n_before, b->n_before);
    for (size_t i = 0; i < a->n_before; i++)
        assert_id(&a->before[i], &b->before[i]);
}

static void assert_fill(const struct wire_peer *a, const struct wire_peer *b)
{
    if (a->type == PEER_FILL) {
        assert_int_equal(a->u.fill.step, b->u.fill.step);
        assert_true(a->u.fill.incarnation == b->u.fill.incarnation);
    } else if (a->type == PEER_FILL_REPLY) {
        assert_floor(a->u.fill_reply.opened, b->u.fill_reply.opened);
        assert_floor(a->u.fill_reply.closed, b->u.fill_reply.closed);
        assert_int_equal(a->u.fill_reply.sealed, b->u.fill_reply.sealed);
    } else if (a->type == PEER_REPORT_REPLY) {
        assert_int_equal(a->u.report_reply_seal_ms, b->u.report_reply_seal_ms);
    } else {
        assert_int_equal(a->u.report.n_fillings, b->u.report.n_fillings);
        for (size_t i = 0; i < a->u.report.n_fillings; i++) {
            const struct wire_filling *m = &a->u.report.fillings[i];
            const struct wire_filling *n = &b->u.report.fillings[i];

            assert_true(m->incarnation == n->incarnation && m->phase == n->phase);
        }
    }
}

static void assert_peer_body(const struct wire_peer *a, const struct wire_peer *b)
{
    switch (a->type) {
    case PEER_NONE:
        break;
    case PEER_HELLO:
    case PEER_HELLO_REPLY:
        assert_hello(&a->u.hello, &b->u.hello);
        break;
    case PEER_GET:
        assert_key(&a->u.get.key, &b->u.get.key);
        assert_int_equal(a->u.get.brief, b->u.get.brief);
        assert_int_equal(a->u.get.cleans, b->u.get.cleans);
        break;
    case PEER_GET_REPLY:
        assert_int_equal(a->u.get_reply.found, b->u.get_reply.found);
        assert_state(&a->u.get_reply.state, &b->u.get_reply.state);
        assert_floor(a->u.get_reply.floor, b->u.get_reply.floor);
        break;
    case PEER_PUT:
        assert_key(&a->u.put.key, &b->u.put.key);
        assert_state(&a->u.put.state, &b->u.put.state);
        assert_int_equal(a->u.put.first_hand, b->u.put.first_hand);
        assert_int_equal(a->u.put.source, b->u.put.source);
        assert_int_equal(a->u.put.needed, b->u.put.needed);
        break;
    case PEER_PUT_REPLY:
        assert_int_equal(a->u.put_reply.outcome, b->u.put_reply.outcome);
        assert_version(a->u.put_reply.version, b->u.put_reply.version);
        assert_true(a->u.put_reply.missing_bytes == b->u.put_reply.missing_bytes);
        break;
    case PEER_SCAN:
        assert_slice(a->u.scan.cursor, b->u.scan.cursor);
        assert_int_equal(a->u.scan.page_bytes, b->u.scan.page_bytes);
        assert_int_equal(a->u.scan.bucket, b->u.scan.bucket);
        assert_int_equal(a->u.scan.is_range, b->u.scan.is_range);
        assert_slice(a->u.scan.low, b->u.scan.low);
        assert_slice(a->u.scan.high, b->u.scan.high);
        assert_int_equal(a->u.scan.brief, b->u.scan.brief);
        assert_int_equal(a->u.scan.limit, b->u.scan.limit);
        assert_range(&a->u.scan.range, &b->u.scan.range);
        break;
    case PEER_SCAN_REPLY:
        assert_records(a->u.scan_reply.records, a->u.scan_reply.n_records, b->u.scan_reply.records,
                       b->u.scan_reply.n_records);
        assert_int_equal(a->u.scan_reply.is_range, b->u.scan_reply.is_range);
        assert_slice(a->u.scan_reply.cursor, b->u.scan_reply.cursor);
        assert_floor(a->u.scan_reply.floor, b->u.scan_reply.floor);
        break;
    case PEER_FORM:
        assert_form(a->u.form, b->u.form);
        break;
    case PEER_GOSSIP:
        assert_gossip(a->u.gossip, b->u.gossip);
        break;
    case PEER_COMPARE:
        assert_int_equal(a->u.compare.slot, b->u.compare.slot);
        assert_true(a->u.compare.digest == b->u.compare.digest);
        assert_int_equal(a->u.compare.bits, b->u.compare.bits);
        assert_true(a->u.compare.salt == b->u.compare.salt);
        assert_floor(a->u.compare.closed, b->u.compare.closed);
        assert_true(a->u.compare.filling == b->u.compare.filling);
        assert_slice(a->u.compare.low, b->u.compare.low);
        assert_slice(a->u.compare.high, b->u.compare.high);
        assert_numbers(a->u.compare.arcs, a->u.compare.n_arcs, b->u.compare.arcs,
                       b->u.compare.n_arcs);
        break;
    case PEER_COMPARE_REPLY:
        assert_true(a->u.compare_reply.digest == b->u.compare_reply.digest);
        assert_int_equal(a->u.compare_reply.later, b->u.compare_reply.later);
        assert_sums(a, b);
        assert_floor(a->u.compare_reply.closed, b->u.compare_reply.closed);
        assert_true(a->u.compare_reply.promise.term == b->u.compare_reply.promise.term);
        assert_true(a->u.compare_reply.promise.high == b->u.compare_reply.promise.high);
        assert_numbers(a->u.compare_reply.parts, a->u.compare_reply.n_parts,
                       b->u.compare_reply.parts, b->u.compare_reply.n_parts);
        break;
    case PEER_PULL:
        assert_pull(a, b);
        break;
    case PEER_PURGE:
        assert_int_equal(a->u.purge.step, b->u.purge.step);
        assert_floor(a->u.purge.floor, b->u.purge.floor);
        assert_slice(a->u.purge.low, b->u.purge.low);
        assert_slice(a->u.purge.high, b->u.purge.high);
        assert_int_equal(a->u.purge.round, b->u.purge.round);
        assert_int_equal(a->u.purge.by_majority, b->u.purge.by_majority);
        assert_int_equal(a->u.purge.timeline, b->u.purge.timeline);
        assert_int_equal(a->u.purge.entered, b->u.purge.entered);
        assert_numbers(a->u.purge.leaves, a->u.purge.n_leaves, b->u.purge.leaves,
                       b->u.purge.n_leaves);
        break;
    case PEER_PURGE_REPLY:
        assert_true(a->u.purge_reply.entered == b->u.purge_reply.entered);
        assert_int_equal(a->u.purge_reply.has_joined, b->u.purge_reply.has_joined);
        assert_int_equal(a->u.purge_reply.timeline, b->u.purge_reply.timeline);
        assert_int_equal(a->u.purge_reply.n_digests, b->u.purge_reply.n_digests);
        for (size_t i = 0; i < a->u.purge_reply.n_digests; i++)
            assert_true(a->u.purge_reply.digests[i] == b->u.purge_reply.digests[i]);
        break;
    case PEER_PULL_REPLY:
        assert_records(a->u.pull_reply.records, a->u.pull_reply.n_records, b->u.pull_reply.records,
                       b->u.pull_reply.n_records);
        assert_slice(a->u.pull_reply.cursor, b->u.pull_reply.cursor);
        assert_int_equal(a->u.pull_reply.young, b->u.pull_reply.young);
        assert_int_equal(a->u.pull_reply.damaged, b->u.pull_reply.damaged);
        assert_int_equal(a->u.pull_reply.client_ms, b->u.pull_reply.client_ms);
        break;
    case PEER_CENSUS: /* these two: e2e/cluster/test_quota.py */
    case PEER_USES:
    case PEER_OVERDUE: /* test_wire_heal.c */
    case PEER_MISSED:
    case PEER_BARRIER: /* only generated code */
    case PEER_BARRIER_RESULT:
    case PEER_JOURNAL: /* these two: test_wire_feed.c */
    case PEER_JOURNAL_REPLY:
    case PEER_PASS: /* core/test_row_fill.c */
        break;
    case PEER_RING_ASK:
        assert_true(a->u.ring_ask_hash == b->u.ring_ask_hash);
        break;
    case PEER_RING_PATCH:
        assert_int_equal(a->u.ring_patch.from, b->u.ring_patch.from);
        assert_true(a->u.ring_patch.from_hash == b->u.ring_patch.from_hash);
        assert_slice(a->u.ring_patch.bytes, b->u.ring_patch.bytes);
        break;
    case PEER_RING_REPLY:
        assert_int_equal(a->u.ring_reply != NULL, b->u.ring_reply != NULL);
        if (a->u.ring_reply)
            assert_ring(a->u.ring_reply, b->u.ring_reply);
        break;
    case PEER_REGISTER_PREPARE:
    case PEER_REGISTER_PREPARE_REPLY:
    case PEER_REGISTER_ACCEPT:
    case PEER_REGISTER_ACCEPT_REPLY:
        assert_register(a->u.reg, b->u.reg);
        break;
    case PEER_FILL:
    case PEER_FILL_REPLY:
    case PEER_REPORT:
    case PEER_REPORT_REPLY:
        assert_fill(a, b);
        break;
    case PEER_MARK:
    case PEER_MARK_REPLY:
        assert_int_equal(a->u.mark_level, b->u.mark_level);
        break;
    case PEER_EPOCH_QUERY:
    case PEER_EPOCH_REPORT:
    case PEER_DEMAND: /* test_wire_map.c */
        break;
    case PEER_POSITION:
        assert_memory_equal(&a->u.position, &b->u.position, sizeof(a->u.position));
        break;
    case PEER_RATES: /* these two: test_rate.c */
    case PEER_RATES_REPLY:
    case PEER_PROMISE:
    case PEER_REACH: /* these four: test_wire_map.c */
    case PEER_REACH_REPLY:
    case PEER_SIZES:
    case PEER_SIZES_REPLY:
    case PEER_ACTIVITY:
    case PEER_ACTIVITY_REPLY:
        break;
    case PEER_PROMISE_REPLY:
        assert_true(a->u.promise_reply_high == b->u.promise_reply_high);
        break;
    case PEER_LEAD:
        assert_lead(&a->u.lead, &b->u.lead);
        break;
    case PEER_LEAD_REPLY:
        assert_lead_reply(&a->u.lead_reply, &b->u.lead_reply);
        break;
    }
}

static void assert_peer(const struct wire_peer *a, const struct wire_peer *b)
{
    assert_int_equal(a->type, b->type);
    assert_true(a->term == b->term);
    assert_true(a->id == b->id);
    assert_int_equal(a->deadline_ms, b->deadline_ms);
    assert_true(a->hlc == b->hlc);
    assert_true(a->ring_epoch == b->ring_epoch);
    assert_int_equal(a->replica.partition, b->replica.partition);
    assert_int_equal(a->replica.slot, b->replica.slot);
    assert_true(a->replica.incarnation == b->replica.incarnation);
    assert_int_equal(a->replica.fence, b->replica.fence);
    assert_int_equal(a->error, b->error);
    assert_peer_body(a, b);
}

/* ---- round trips ------------------------------------------------------------------------- */

struct fixture {
    struct buf out;
    struct arena arena;
};

static void fixture_init(struct fixture *f)
{
    buf_init(&f->out);
    arena_init(&f->arena, 0);
}

static void fixture_deinit(struct fixture *f)
{
    buf_deinit(&f->out);
    arena_deinit(&f->arena);
}

/* The body of the single frame in out; the arena is made ready for it. */
static struct slice body_of(struct fixture *f)
{
    struct slice body;
    size_t used, want;

    assert_int_equal(frame_next(buf_slice(&f->out), &body, &used, &want), 1);
    assert_int_equal(used, f->out.len);
    arena_reset(&f->arena, WIRE_ARENA_BUDGET(body.len));
    f->out.len = 0; /* the bytes stay where they are until the next pack */
    return body;
}

static void requests_come_back(void **state)
{
    struct wire_request samples[SAMPLE_REQUESTS], back;
    struct fixture f;

    sample_requests(samples);
    fixture_init(&f);
    for (size_t i = 0; i < SAMPLE_REQUESTS; i++) {
        assert_int_equal(wire_request_pack(&samples[i], &f.out), 0);
        assert_int_equal(wire_request_unpack(body_of(&f), &f.arena, &back), 0);
        assert_request(&samples[i], &back);
    }
    fixture_deinit(&f);
}

static void responses_come_back(void **state)
{
    struct wire_response samples[SAMPLE_RESPONSES], back;
    struct fixture f;

    sample_responses(samples);
    fixture_init(&f);
    for (size_t i = 0; i < SAMPLE_RESPONSES; i++) {
        assert_int_equal(wire_response_pack(&samples[i], &f.out), 0);
        assert_int_equal(wire_response_unpack(body_of(&f), &f.arena, &back), 0);
        assert_response(&samples[i], &back);
    }
    fixture_deinit(&f);
}

static void peer_messages_come_back(void **state)
{
    struct wire_peer samples[SAMPLE_PEERS], back;
    struct fixture f;

    sample_peers(samples);
    fixture_init(&f);
    for (size_t i = 0; i < SAMPLE_PEERS; i++) {
        assert_int_equal(wire_peer_pack(&samples[i], &f.out), 0);
        assert_int_equal(wire_peer_unpack(body_of(&f), &f.arena, &back), 0);
        assert_peer(&samples[i], &back);
    }
    fixture_deinit(&f);
}

static void frames_are_appended(void **state)
{
    struct wire_request samples[SAMPLE_REQUESTS], back;
    struct fixture f;
    size_t at = 0;

    sample_requests(samples);
    fixture_init(&f);
    for (size_t i = 0; i < SAMPLE_REQUESTS; i++)
        assert_int_equal(wire_request_pack(&samples[i], &f.out), 0);
    for (size_t i = 0; i < SAMPLE_REQUESTS; i++) {
        struct slice body;
        size_t used, want;
        struct slice rest = slice_of(f.out.data + at, f.out.len - at);
        assert_int_equal(frame_next(rest, &body, &used, &want), 1);
        arena_reset(&f.arena, WIRE_ARENA_BUDGET(body.len));
        assert_int_equal(wire_request_unpack(body, &f.arena, &back), 0);
        assert_request(&samples[i], &back);
        at += used;
    }
    assert_int_equal(at, f.out.len);
    fixture_deinit(&f);
}

static void rings_of_all_sizes_come_back(void **state)
{
    static const uint32_t sizes[][3] = {{LIMIT_PARTITIONS_MIN, 1, 1},
                                        {1024, 3, 3},
                                        {LIMIT_PARTITIONS_MAX, LIMIT_SLOTS_MAX, LIMIT_MEMBERS_MAX}};
    struct fixture f;

    fixture_init(&f);
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        struct wire_ring *ring = sample_ring(sizes[i][0], sizes[i][1], sizes[i][2]), back;
        assert_int_equal(wire_ring_pack(ring, &f.out), 0);
        arena_reset(&f.arena, WIRE_ARENA_BUDGET_RING);
        assert_int_equal(wire_ring_unpack(buf_slice(&f.out), &f.arena, &back), 0);
        assert_ring(ring, &back);
        f.out.len = 0;

        struct wire_response res = {.id = 1, .type = RESULT_RING, .u.ring = ring}, got;
        assert_int_equal(wire_response_pack(&res, &f.out), 0);
        assert_int_equal(wire_response_unpack(body_of(&f), &f.arena, &got), 0);
        assert_response(&res, &got);
        f.out.len = 0;

        struct wire_peer reply = {.type = PEER_RING_REPLY, .u.ring_reply = ring}, peer;
        assert_int_equal(wire_peer_pack(&reply, &f.out), 0);
        assert_int_equal(wire_peer_unpack(body_of(&f), &f.arena, &peer), 0);
        assert_peer(&reply, &peer);
        f.out.len = 0;
        sample_ring_free(ring);
    }
    fixture_deinit(&f);
}

static void the_ring_of_the_largest_job_fits_the_budget_of_its_frame(void **state)
{
    struct wire_ring *ring = sample_ring(LIMIT_PARTITIONS_MAX, LIMIT_SLOTS_MAX, 9), moving = *ring;
    struct wire_step *steps = calloc((size_t)LIMIT_STEPS_MAX, sizeof(*steps));
    struct wire_peer reply = {.type = PEER_RING_REPLY, .u.ring_reply = &moving}, back;
    struct fixture f;

    assert_non_null(steps);
    for (size_t i = 0; i < (size_t)LIMIT_STEPS_MAX; i++)
        steps[i].kind = STEP_MOVE;
    moving.steps = steps;
    moving.n_steps = (size_t)LIMIT_STEPS_MAX;
    fixture_init(&f);
    assert_int_equal(wire_peer_pack(&reply, &f.out), 0);
    struct slice body = body_of(&f);
    assert_int_equal(wire_peer_unpack(body, &f.arena, &back), -ERR_NO_MEMORY);
    arena_reset(&f.arena, WIRE_ARENA_BUDGET_ANY(body.len));
    assert_int_equal(wire_peer_unpack(body, &f.arena, &back), 0);
    assert_int_equal(back.u.ring_reply->n_steps, moving.n_steps);
    fixture_deinit(&f);
    free(steps);
    sample_ring_free(ring);
}

/* So rings of before they were known are read, and packed to the same bytes. */
static void bounds_of_a_job_are_in_a_ring_only_once_they_are_set(void **state)
{
    static const struct wire_job_bounds bounds[] = {{0}, {50, 0, 0}, {50, 5, 0}, {50, 5, 4}};
    struct wire_ring *ring = sample_ring(LIMIT_PARTITIONS_MIN, 1, 1), back;
    struct wire_job job = {.number = 1, .state = JOB_RUNNING};
    struct fixture f;
    size_t without = 0;

    fixture_init(&f);
    ring->jobs = &job;
    ring->n_jobs = 1;
    for (size_t i = 0; i < ARRAY_LEN(bounds); i++) {
        f.out.len = 0;
        job.bounds = bounds[i];
        assert_int_equal(wire_ring_pack(ring, &f.out), 0);
        without = i ? without : f.out.len;
        assert_int_equal(f.out.len, without + 2 * i); /* a tag and a number each */
        arena_reset(&f.arena, WIRE_ARENA_BUDGET_RING);
        assert_int_equal(wire_ring_unpack(buf_slice(&f.out), &f.arena, &back), 0);
        assert_ring(ring, &back);
    }
    sample_ring_free(ring);
    fixture_deinit(&f);
}

/* The budget of an ordinary frame is enough for the fullest page that is allowed. */
/* Two fields of a later version: a text with the number 1000, a number with 1001. */
#define ADDED                                                                                      \
    "\xc2\x3e\x05"                                                                                 \
    "later"                                                                                        \
    "\xc8\x3e\x07"

static void what_a_later_version_adds_to_a_ring_is_carried_on(void **state)
{
    const struct slice added = slice_of(ADDED, sizeof(ADDED) - 1);
    struct wire_ring *ring = sample_ring(LIMIT_PARTITIONS_MIN, 2, 3), back;
    const struct wire_member *sampled = ring->members;
    struct wire_member members[3];
    struct wire_job job = {.number = 1, .state = JOB_RUNNING, .extra = added};
    struct fixture f;
    struct buf again;

    fixture_init(&f);
    buf_init(&again);
    for (size_t i = 0; i < 3; i++)
        members[i] = ring->members[i];
    members[1].extra = ring->extra = added;
    ring->members = members;
    ring->jobs = &job;
    ring->n_jobs = 1;
    assert_int_equal(wire_ring_pack(ring, &f.out), 0);
    arena_reset(&f.arena, WIRE_ARENA_BUDGET_RING);
    assert_int_equal(wire_ring_unpack(buf_slice(&f.out), &f.arena, &back), 0);
    assert_ring(ring, &back);
    assert_slice(back.jobs[0].extra, added);
    assert_int_equal(wire_ring_pack(&back, &again), 0);
    assert_slice(buf_slice(&again), buf_slice(&f.out));
    ring->members = sampled;
    sample_ring_free(ring);
    buf_deinit(&again);
    fixture_deinit(&f);
}

static void what_a_later_version_adds_to_gossip_is_told_on(void **state)
{
    const struct slice added = slice_of(ADDED, sizeof(ADDED) - 1);
    struct wire_peer samples[SAMPLE_PEERS], back;
    struct wire_gossip gossip;
    struct wire_rumour rumour;
    struct wire_profile profile;
    struct fixture f;

    sample_peers(samples);
    fixture_init(&f);
    for (size_t i = 0; i < SAMPLE_PEERS; i++) {
        if (samples[i].type != PEER_GOSSIP || samples[i].u.gossip->n_rumours == 0 ||
            !samples[i].u.gossip->rumours[0].profile)
            continue;
        gossip = *samples[i].u.gossip;
        rumour = gossip.rumours[0];
        profile = *rumour.profile;
        profile.extra = profile.member.extra = added;
        rumour.profile = &profile;
        rumour.load.number = 1;
        rumour.load.n_extra = added.len;
        memcpy(rumour.load.extra, added.data, added.len);
        gossip.rumours = &rumour;
        gossip.n_rumours = 1;
        samples[i].u.gossip = &gossip;
        assert_int_equal(wire_peer_pack(&samples[i], &f.out), 0);
        assert_int_equal(wire_peer_unpack(body_of(&f), &f.arena, &back), 0);
        assert_peer(&samples[i], &back);
        assert_slice(back.u.gossip->rumours[0].profile->extra, added);
        fixture_deinit(&f);
        return;
    }
    fail_msg("no sample of a profile");
}

static void a_ring_that_makes_no_sense_may_be_of_a_later_level(void **state)
{
    struct wire_ring *ring = sample_ring(LIMIT_PARTITIONS_MIN, 1, 1), back;
    struct wire_job job = {.number = 1, .state = JOB_CANCELLING + 1};
    struct fixture f;

    fixture_init(&f);
    ring->jobs = &job;
    ring->n_jobs = 1;
    for (uint32_t later = 0; later < 2; later++) {
        ring->level = level_max() + later;
        f.out.len = 0;
        assert_int_equal(wire_ring_pack(ring, &f.out), 0);
        arena_reset(&f.arena, WIRE_ARENA_BUDGET_RING);
        assert_int_equal(wire_ring_unpack(buf_slice(&f.out), &f.arena, &back),
                         later ? -ERR_LEVEL : -ERR_BAD_REQUEST);
    }
    sample_ring_free(ring);
    fixture_deinit(&f);
}

static void full_pages_fit_the_budget(void **state)
{
    static struct wire_record records[LIMIT_SCAN_PAGE_RECORDS];
    struct fixture f;

    for (size_t i = 0; i < LIMIT_SCAN_PAGE_RECORDS; i++)
        records[i] = (struct wire_record){
            .key = {.bucket = 1, .partition = slice_str("k")},
            .state = {.kind = STATE_LWW, .version = {i, 1}, .value = slice_str("v")}};
    fixture_init(&f);
    struct wire_response res = {.type = RESULT_SCAN, .u.scan = {records, ARRAY_LEN(records), {0}}};
    struct wire_response got;
    assert_int_equal(wire_response_pack(&res, &f.out), 0);
    assert_int_equal(wire_response_unpack(body_of(&f), &f.arena, &got), 0);
    assert_response(&res, &got);

    struct wire_peer msg = {.type = PEER_SCAN_REPLY}, back;
    msg.u.scan_reply.records = records;
    msg.u.scan_reply.n_records = ARRAY_LEN(records);
    assert_int_equal(wire_peer_pack(&msg, &f.out), 0);
    assert_int_equal(wire_peer_unpack(body_of(&f), &f.arena, &back), 0);
    assert_peer(&msg, &back);
    fixture_deinit(&f);
}

static void largest_values_fit_frame_and_budget(void **state)
{
    uint8_t *value = calloc(1, LIMIT_VALUE_BYTES);
    uint8_t key[LIMIT_KEY_BYTES];
    struct fixture f;

    assert_non_null(value);
    memset(key, 0xff, sizeof(key));
    value[LIMIT_VALUE_BYTES - 1] = 1;
    fixture_init(&f);
    struct wire_request req = {.id = UINT64_MAX,
                               .deadline_ms = UINT32_MAX,
                               .ring_epoch = UINT64_MAX,
                               .hlc = UINT64_MAX,
                               .op = OP_PUT,
                               .level = LEVEL_ALL,
                               .key = {UINT32_MAX, slice_of(key, sizeof(key)), {0}},
                               .value = slice_of(value, LIMIT_VALUE_BYTES)};
    struct wire_request back;
    assert_int_equal(wire_request_pack(&req, &f.out), 0);
    assert_int_equal(wire_request_unpack(body_of(&f), &f.arena, &back), 0);
    assert_request(&req, &back);

    struct wire_response res = {
        .id = 1,
        .type = RESULT_GET,
        .u.get = {true, slice_of(value, LIMIT_VALUE_BYTES), {1, 1}, 1, 0, 0}};
    struct wire_response got;
    assert_int_equal(wire_response_pack(&res, &f.out), 0);
    assert_int_equal(wire_response_unpack(body_of(&f), &f.arena, &got), 0);
    assert_response(&res, &got);
    fixture_deinit(&f);
    free(value);
}

static void what_exceeds_a_frame_is_not_packed(void **state)
{
    uint8_t *value = calloc(1, LIMIT_FRAME_BYTES);
    struct buf out;

    assert_non_null(value);
    buf_init(&out);
    assert_int_equal(buf_append(&out, "before", 6), 0);
    struct wire_request req = {
        .op = OP_PUT, .key = {1, slice_str("k"), {0}}, .value = slice_of(value, LIMIT_FRAME_BYTES)};
    assert_int_equal(wire_request_pack(&req, &out), -ERR_FRAME_TOO_LARGE);
    struct wire_response res = {
        .type = RESULT_GET, .u.get = {true, slice_of(value, LIMIT_FRAME_BYTES), {1, 1}, 1, 0, 0}};
    assert_int_equal(wire_response_pack(&res, &out), -ERR_FRAME_TOO_LARGE);
    struct wire_peer msg = {.type = PEER_PUT};
    msg.u.put.key = req.key;
    msg.u.put.state = (struct state){.kind = STATE_LWW, .value = req.value};
    assert_int_equal(wire_peer_pack(&msg, &out), -ERR_FRAME_TOO_LARGE);
    assert_int_equal(out.len, 6);
    assert_memory_equal(out.data, "before", 6);
    buf_deinit(&out);
    free(value);
}

static void messages_with_nothing_in_them_are_not_packed(void **state)
{
    struct buf out;

    buf_init(&out);
    assert_int_equal(wire_request_pack(&(struct wire_request){.id = 1}, &out), -ERR_BAD_REQUEST);
    assert_int_equal(wire_response_pack(&(struct wire_response){0}, &out), -ERR_BAD_REQUEST);
    assert_int_equal(wire_peer_pack(&(struct wire_peer){.id = 1}, &out), -ERR_BAD_REQUEST);
    assert_int_equal(wire_peer_pack(&(struct wire_peer){.type = PEER_RING_REPLY}, &out),
                     -ERR_BAD_REQUEST);
    assert_int_equal(out.len, 0);
    buf_deinit(&out);
}

static void bucket_0_reads_as_the_default(void **state)
{
    struct wire_request req = {.op = OP_GET, .key = {0, slice_str("k"), {0}}}, back;
    struct fixture f;

    fixture_init(&f);
    assert_int_equal(wire_request_pack(&req, &f.out), 0);
    assert_int_equal(wire_request_unpack(body_of(&f), &f.arena, &back), 0);
    assert_int_equal(back.key.bucket, BUCKET_DEFAULT);
    fixture_deinit(&f);
}

static void error_text_that_could_upset_a_terminal_is_replaced(void **state)
{
    static const char *bad[] = {"\x1b[2J", "line\nbreak", "\x7f", "caf\xc3\xa9", ""};
    struct wire_response res = {.id = 1, .error = {.code = ERR_NO_SPACE}}, back;
    struct fixture f;

    fixture_init(&f);
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        res.error.text = slice_str(bad[i]);
        assert_int_equal(wire_response_pack(&res, &f.out), 0);
        assert_int_equal(wire_response_unpack(body_of(&f), &f.arena, &back), 0);
        assert_slice(back.error.text, slice_str(err_text(ERR_NO_SPACE)));
    }
    fixture_deinit(&f);
}

static void an_error_carries_no_result(void **state)
{
    struct wire_response res = {.id = 1, .error = {.code = ERR_IO}, .type = RESULT_WRITE}, back;
    struct fixture f;

    fixture_init(&f);
    res.u.write.replicas = 3;
    assert_int_equal(wire_response_pack(&res, &f.out), 0);
    assert_int_equal(wire_response_unpack(body_of(&f), &f.arena, &back), 0);
    assert_int_equal(back.error.code, ERR_IO);
    assert_int_equal(back.type, RESULT_NONE);
    fixture_deinit(&f);
}

/* ---- the example of proto/README.md ------------------------------------------------------- */

static void readme_example_is_what_we_send(void **state)
{
    const uint64_t hlc = 0x019b76daa8000001u;
    struct wire_request req = {.id = 1,
                               .deadline_ms = 1000,
                               .op = OP_PUT,
                               .key = {1, slice_str("greeting"), {0}},
                               .value = slice_str("hello")};
    struct wire_response res = {
        .id = 1,
        .ring_epoch = 1,
        .hlc = hlc,
        .now = hlc + 1,
        .type = RESULT_WRITE,
        .u.write = {.version = {hlc, 0x0102030405060000u}, .replicas = 1, .existed = 0}};
    struct buf b = {0};

    assert_int_equal(wire_request_pack(&req, &b), 0);
    assert_in_readme("proto/README.md", b.data, b.len);
    b.len = 0;
    assert_int_equal(wire_response_pack(&res, &b), 0);
    assert_in_readme("proto/README.md", b.data, b.len);
    buf_deinit(&b);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_come_back),
        cmocka_unit_test(responses_come_back),
        cmocka_unit_test(peer_messages_come_back),
        cmocka_unit_test(frames_are_appended),
        cmocka_unit_test(rings_of_all_sizes_come_back),
        cmocka_unit_test(the_ring_of_the_largest_job_fits_the_budget_of_its_frame),
        cmocka_unit_test(bounds_of_a_job_are_in_a_ring_only_once_they_are_set),
        cmocka_unit_test(what_a_later_version_adds_to_a_ring_is_carried_on),
        cmocka_unit_test(what_a_later_version_adds_to_gossip_is_told_on),
        cmocka_unit_test(a_ring_that_makes_no_sense_may_be_of_a_later_level),
        cmocka_unit_test(full_pages_fit_the_budget),
        cmocka_unit_test(largest_values_fit_frame_and_budget),
        cmocka_unit_test(what_exceeds_a_frame_is_not_packed),
        cmocka_unit_test(messages_with_nothing_in_them_are_not_packed),
        cmocka_unit_test(bucket_0_reads_as_the_default),
        cmocka_unit_test(error_text_that_could_upset_a_terminal_is_replaced),
        cmocka_unit_test(an_error_carries_no_result),
        cmocka_unit_test(readme_example_is_what_we_send),
    };
    return cmocka_run_group_tests_name("wire", tests, NULL, NULL);
}
