/* mailbox: messages (letters) between loops. Many writers, one reader.
 *
 * A list under a mutex. A writer collects the letters of one wake-up and posts them under one lock;
 * the reader takes the whole list under one lock and is woken once (loop_wake coalesces). So the
 * lock is held for a few pointer moves, and its cost is shared by the letters of a wake-up.
 *
 * A letter is a single allocation with the message's bytes behind it: the sender's bytes are gone
 * after its step. Large values that lie in a blob are shared by reference instead of copied.
 *
 * Only requests can be refused (MAILBOX_REQUESTS_MAX). Replies always fit: each answers a request
 * that the reader has in flight, and refusing one would turn a full queue into a lost reply. The
 * writer limits their total size by sending a small refusal in place of a value
 * (MAILBOX_PAYLOAD_MAX), unless the reply tells what became of a write.
 */
#include "server/edge/loop/mailbox.h"
#include "proto/wire/wire_copy.h"
#include "server/core/ring/ring.h"
#include "server/edge/loop/conn.h"
#include <assert.h>
#include <stdlib.h>
#include <unistd.h>

struct letter *letters_pop(struct list *letters)
{
    struct letter *l = list_entry(letters->next, struct letter, link);
    list_remove(&l->link);
    assert(letters->next != &l->link);
    return l;
}

void letters_free(struct list *letters)
{
    while (!list_empty(letters))
        letter_free(letters_pop(letters));
}

void mailbox_init(struct mailbox *m)
{
    pthread_mutex_init(&m->lock, NULL);
    list_init(&m->letters);
    m->n_requests = 0;
}

void mailbox_deinit(struct mailbox *m)
{
    letters_free(&m->letters);
    pthread_mutex_destroy(&m->lock);
}

static bool letter_is_request(const struct letter *l)
{
    return l->type == LETTER_PEER && peer_asks_slot(l->u.peer.msg.type);
}

/* Leaves the requests that do not fit in the batch. */
static __attribute__((noinline)) void post_some(struct mailbox *m, struct list *batch)
{
    struct list refused;

    list_init(&refused);
    while (!list_empty(batch)) {
        struct letter *l = letters_pop(batch);
        bool request = letter_is_request(l);
        if (request && m->n_requests >= MAILBOX_REQUESTS_MAX) {
            list_append(&refused, &l->link);
            continue;
        }
        m->n_requests += request;
        list_append(&m->letters, &l->link);
    }
    list_splice(batch, &refused);
}

bool mailbox_post(struct mailbox *m, struct list *batch)
{
    uint32_t n_requests = 0;

    if (list_empty(batch))
        return false;
    for (const struct list *at = batch->next; at != batch; at = at->next)
        n_requests += letter_is_request(list_entry(at, struct letter, link));
    pthread_mutex_lock(&m->lock);
    bool was_empty = list_empty(&m->letters);
    if (m->n_requests + n_requests <= MAILBOX_REQUESTS_MAX) {
        m->n_requests += n_requests;
        list_splice(&m->letters, batch);
    } else {
        post_some(m, batch);
    }
    pthread_mutex_unlock(&m->lock);
    return was_empty;
}

void mailbox_take(struct mailbox *m, struct list *out)
{
    pthread_mutex_lock(&m->lock);
    list_splice(out, &m->letters);
    m->n_requests = 0;
    pthread_mutex_unlock(&m->lock);
}

void mailbox_recall(struct mailbox *m, uint32_t from, uint64_t latest_ms, struct list *out)
{
    pthread_mutex_lock(&m->lock);
    for (struct list *at = m->letters.next, *next; at != &m->letters; at = next) {
        const struct letter *l = list_entry(at, struct letter, link);

        next = at->next;
        if (l->type != LETTER_FORWARD || l->from != from)
            continue;
        if (list_empty(out) && l->u.forward.sent_ms > latest_ms)
            break;
        list_remove(at);
        list_append(out, at);
    }
    pthread_mutex_unlock(&m->lock);
}

struct letter *letter_new(enum letter_type type, uint32_t from)
{
    struct letter *l = calloc(1, sizeof(*l));
    if (!l)
        return NULL;
    list_init(&l->link);
    l->type = type;
    l->from = from;
    return l;
}

void letter_free(struct letter *l)
{
    if (!l)
        return;
    if (l->type == LETTER_PEER) {
        blob_unref(l->u.peer.owner);
    } else if (l->type == LETTER_FORWARD) {
        blob_unref(l->u.forward.owner);
    } else if (l->type == LETTER_SOCKET) {
        if (l->u.socket.fd >= 0)
            close(l->u.socket.fd);
        blob_unref(l->u.socket.unread);
        conn_tls_free(l->u.socket.tls);
    } else if (l->type == LETTER_EVENT) {
        blob_unref(l->u.event.owner);
    } else if (l->type == LETTER_CLIENTS) {
        blob_unref(l->u.clients.list);
    } else if (l->type == LETTER_SAMPLE) {
        blob_unref(l->u.sample.taken);
    } else if (l->type == LETTER_USAGE) {
        blob_unref(l->u.usage);
    } else if (l->type == LETTER_CENSUS) {
        blob_unref(l->u.census.figures);
    } else if (l->type == LETTER_SHEET) {
        blob_unref(l->u.sheet);
    } else if (l->type == LETTER_RING) {
        ring_unref(l->u.ring.ring);
    } else if (l->type == LETTER_QUESTION || l->type == LETTER_ANSWER) {
        blob_unref(l->u.question.request);
        blob_unref(l->u.question.counts);
        blob_unref(l->u.question.frame);
    }
    free(l);
}

struct letter *letter_peer(uint32_t from, const struct wire_peer *msg, struct blob *owner)
{
    struct deep_copy c = {.owner = owner};

    wire_peer_copy(&c, (struct wire_peer *)(uintptr_t)msg); /* measuring writes nothing */
    size_t head = (sizeof(struct letter) + 15) & ~(size_t)15;
    struct letter *l = malloc(head + c.len);
    if (!l)
        return NULL;
    list_init(&l->link);
    l->type = LETTER_PEER;
    l->from = from;
    l->u.peer.msg = *msg;
    l->u.peer.owner = blob_ref(owner);
    l->u.peer.sent_ms = 0;
    l->u.peer.payload = 0;
    c.at = (uint8_t *)l + head;
    c.len = 0;
    wire_peer_copy(&c, &l->u.peer.msg);
    return l;
}
