/* dones: outcomes of effects, queued until the whole effect list is carried out.
 *
 * The core's next step overwrites its effect list, so an immediate outcome (a read, a failed
 * submit) cannot be fed back while the list is being carried out. It waits here in a ring buffer.
 * The buffer restarts at index 0 whenever it is empty, so that it stays in pages already touched.
 */
#include "server/edge/worker/dones.h"
#include "proto/base/err.h"
#include "server/edge/loop/mailbox.h"
#include <assert.h>
#include <stdlib.h>

int dones_init(struct dones *d)
{
    *d = (struct dones){.ring = malloc(DONES_MAX * sizeof(*d->ring))};
    return d->ring ? 0 : -ERR_NO_MEMORY;
}

void dones_deinit(struct dones *d)
{
    for (uint32_t i = 0; i < d->n; i++) {
        free(d->ring[(d->head + i) % DONES_MAX].page);
        free(d->ring[(d->head + i) % DONES_MAX].digests);
    }
    free(d->ring);
    free(d->spare);
}

struct done *dones_add(struct dones *d, enum event_type type)
{
    assert(d->n < DONES_MAX);
    if (d->n == 0)
        d->head = 0;
    struct done *done = &d->ring[(d->head + d->n++) % DONES_MAX];
    done->event.type = type;
    done->page = NULL;
    done->digests = NULL;
    return done;
}

size_t records_payload(const struct wire_record *records, size_t n)
{
    size_t size = 0;

    for (size_t i = 0; i < n; i++)
        size += records[i].state.value.len + records[i].key.partition.len + records[i].key.sort.len;
    return size;
}

size_t peer_payload(const struct wire_peer *msg)
{
    if (msg->error)
        return 0;
    if (msg->type == PEER_PUT)
        return msg->u.put.state.value.len;
    if (msg->type == PEER_GET_REPLY)
        return msg->u.get_reply.state.value.len;
    if (msg->type == PEER_SCAN_REPLY)
        return records_payload(msg->u.scan_reply.records, msg->u.scan_reply.n_records);
    if (msg->type == PEER_PULL_REPLY)
        return records_payload(msg->u.pull_reply.records, msg->u.pull_reply.n_records);
    if (msg->type == PEER_PASS)
        return msg->u.pass.record.state.value.len;
    if (msg->type == PEER_LEAD)
        return msg->u.lead.value.len + msg->u.lead.update.if_value.len;
    if (msg->type == PEER_LEAD_REPLY)
        return msg->u.lead_reply.result.value.len;
    return 0;
}

bool peer_reply_is_refusable(const struct wire_peer *msg)
{
    if (msg->type == PEER_LEAD_REPLY)
        return !msg->u.lead_reply.result.done && !msg->u.lead_reply.error.code;
    return msg->type == PEER_GET_REPLY || msg->type == PEER_SCAN_REPLY ||
           msg->type == PEER_PULL_REPLY;
}

void peer_refusal(const struct wire_peer *request, int error, struct wire_peer *ret)
{
    enum wire_peer_type reply = peer_table[request->type].reply;

    *ret = (struct wire_peer){.type = reply != PEER_NONE ? reply : request->type,
                              .id = request->id,
                              .hlc = request->hlc,
                              .ring_epoch = request->ring_epoch,
                              .replica = request->replica,
                              .error = error};
}

void dones_refuse(struct dones *d, const struct addr *from, uint32_t node,
                  const struct wire_peer *request)
{
    struct wire_peer msg;

    if (d->n_refusals >= DONES_REFUSALS_MAX)
        return;
    d->n_refusals++;
    peer_refusal(request, ERR_OVERLOADED, &msg);
    struct done *done = dones_add(d, EVENT_PEER);
    memset(&done->event.u.peer, 0, sizeof(done->event.u.peer));
    done->event.u.peer.from = *from;
    done->event.u.peer.node = node;
    done->refusal = (struct refusal){.type = msg.type,
                                     .id = msg.id,
                                     .hlc = msg.hlc,
                                     .ring_epoch = msg.ring_epoch,
                                     .replica = msg.replica,
                                     .error = msg.error};
}

void refusal_message(const struct refusal *r, struct wire_peer *ret)
{
    *ret = (struct wire_peer){.type = r->type,
                              .id = r->id,
                              .hlc = r->hlc,
                              .ring_epoch = r->ring_epoch,
                              .replica = r->replica,
                              .error = r->error};
}

bool dones_take(struct dones *d, struct done *ret)
{
    if (d->n == 0)
        return false;
    *ret = d->ring[d->head];
    d->head = (d->head + 1) % DONES_MAX;
    d->n--;
    d->n_refusals -= ret->event.type == EVENT_PEER;
    return true;
}

void dones_release(struct dones *d, struct done *done)
{
    if (done->page && !d->spare)
        d->spare = done->page;
    else
        free(done->page);
    free(done->digests);
    done->page = NULL;
    done->digests = NULL;
}

struct scan_page *dones_page(struct dones *d)
{
    struct scan_page *page = d->spare ? d->spare : malloc(sizeof(*page));

    d->spare = NULL;
    if (page)
        page->page = (struct store_page){.items = page->items, .cap = LIMIT_SCAN_PAGE_RECORDS};
    return page;
}
