/* wire_status: the cluster as one node sees it, for operators; and the loads it is made of.
 *
 * A status is checked like every message: texts are printable and bounded, because they go to a
 * terminal, and a problem names an existing member. Unknown verdicts and states are refused,
 * because acting on them would be a guess. A problem of unknown kind is kept, because its texts
 * explain it.
 */
#include "proto/wire/wire_pb.h"

void wire_load_set_user(struct wire_load *load, struct slice name)
{
    memset(load->user, 0, sizeof(load->user));
    for (size_t i = 0; i < name.len && i < LOAD_USER_BYTES; i++)
        load->user[i] = (char)(name.data[i] > ' ' && name.data[i] <= '~' ? name.data[i] : '?');
}

void pb_write_load(const struct wire_load *from, struct pb_writer *w, Quoit__Load *ret)
{
    pb_write_load_fields(from, w, ret);
    ret->user = pb_bytes(slice_str(from->user));
    pb_write_extra(slice_of(from->extra, from->n_extra), w, &ret->base);
}

/* No load is refused. What does not fit is dropped: further fillings, and unknown fields beyond
 * LIMIT_LOAD_EXTRA_BYTES. */
void pb_read_load(const Quoit__Load *pb, struct pb_reader *r, struct wire_load *ret)
{
    struct pb_reader lenient = {.arena = r->arena};
    struct slice extra = pb_read_extra(&pb->base, &lenient, LIMIT_LOAD_EXTRA_BYTES);

    pb_read_load_fields(pb, r, ret);
    for (size_t i = 0; i < pb->n_damaged && i < LOAD_DAMAGED_MAX; i++)
        ret->damaged[ret->n_damaged++] = pb->damaged[i];
    wire_load_set_user(ret, pb_slice(pb->user));
    if (lenient.error || extra.len == 0)
        return;
    memcpy(ret->extra, extra.data, extra.len);
    ret->n_extra = extra.len;
}

void pb_write_status_result(const struct wire_status_result *from, struct pb_writer *w,
                            Quoit__StatusResult *ret)
{
    pb_write_status_result_fields(from, w, ret);
    ret->n_n_by_live = LIMIT_SLOTS_MAX + 1;
    ret->n_by_live = pb_lend(from->n_by_live);
}

/* As many as the ring has partitions, or none. */
static void read_counts(const Quoit__StatusResult *pb, struct pb_reader *r,
                        struct wire_status_result *ret)
{
    size_t n = pb->n_vnode_records;

    pb_check(r, n == pb->n_vnode_tombstones && n == pb->n_vnode_digests);
    if (n == 0)
        return;
    pb_check(r, ret->ring && n == wire_ring_n_shared(ret->ring));
    ret->vnode_records = pb->vnode_records;
    ret->vnode_tombstones = pb->vnode_tombstones;
    ret->vnode_digests = pb->vnode_digests;
}

void pb_read_status_result(const Quoit__StatusResult *pb, struct pb_reader *r,
                           struct wire_status_result *ret)
{
    pb_read_status_result_fields(pb, r, ret);
    pb_check(r, pb->n_n_by_live <= LIMIT_SLOTS_MAX + 1);
    for (size_t i = 0; !r->error && i < pb->n_n_by_live; i++)
        ret->n_by_live[i] = pb->n_by_live[i];
    for (size_t i = 0; !r->error && i < ret->n_problems; i++)
        pb_check(r, ret->problems[i].member <= ret->n_members);
    pb_check(r, !ret->ring || ret->ring->n_members == ret->n_members);
    read_counts(pb, r, ret);
    if (ret->n_buckets == 0)
        ret->n_counted = 0;
    pb_check(r, ret->n_counted <= ret->n_partitions);
}
