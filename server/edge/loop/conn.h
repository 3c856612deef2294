/* conn: one framed connection, of a client or of a peer. See conn.c. */
#ifndef QUOIT_EDGE_CONN_H
#define QUOIT_EDGE_CONN_H

#include "proto/tls/tls_session.h"
#include "proto/wire/wire_zero_copy.h"
#include "server/edge/loop/loop.h"

/* A frame larger than this is received straight into a buffer of its final size; smaller ones are
 * parsed where they were read. A copy of 64 KiB costs some 10 us, less than a second read call. */
#define CONN_LARGE_BYTES (64u << 10)

/* A value of this size or more is written at once, from where it lies. A smaller one is cheaper to
 * copy, because it then shares a write with other frames. */
#define CONN_ZERO_COPY_BYTES (64u << 10)

/* Size limit of one read while the loop's connections buffer more than LOOP_KEPT_BYTES_MAX. */
#define CONN_READ_SCARCE_BYTES 4096u

/* Limits on the unsent bytes of one connection. Above PAUSE it is not read until they fall to
 * RESUME: a client that reads no replies cannot send more requests. Replies to earlier requests are
 * still appended; above REFUSE, OVERLOADED replaces those with a payload. REFUSE is larger than
 * CONN_OWED_BYTES_MAX, so a connection with replies of steady size is never refused. */
#define CONN_OUT_PAUSE_BYTES (1u << 20)
#define CONN_OUT_RESUME_BYTES (256u << 10)
#define CONN_OUT_REFUSE_BYTES (32u << 20)
/* PAUSE and REFUSE are higher by this much for clients that write all their requests before they
 * read: on hold, both sides would wait for the other. It holds a million short replies. It is given
 * while the loop has used less than half of its room for unsent bytes. */
#define CONN_OUT_UNREAD_BYTES (32u << 20)
/* Replies up to this size are always appended: a refusal would hardly be smaller. */
#define CONN_ANSWER_SMALL_BYTES 4096u
/* An empty out-buffer larger than this is freed. */
#define CONN_OUT_KEEP_BYTES (64u << 10)

/* Requests in flight on one connection. At MAX it is not read until they fall to RESUME, so that
 * one client cannot use up the node's 8192. */
#define CONN_ANSWERS_MAX 1024u
#define CONN_ANSWERS_RESUME 512u
/* Limit on the estimated bytes of owed replies: their number times conn.answer_size. Above it the
 * connection is not read until the estimate has fallen to half the limit. */
#define CONN_OWED_BYTES_MAX (16u << 20)

/* Time that one connection may use in one wake-up before the others get their turn: a few hundred
 * gets, or one scan. */
#define CONN_TURN_NS 1000000u
/* Quick frames between two looks at the clock. One look costs a twentieth of a get. */
#define CONN_QUICK_FRAMES 16u

/* Time that the other side gets to read a final message (an error, "shutting down"). */
#define CONN_LINGER_MS 1000u
/* A frame's time limit grows with its size: a slow line may take a second per MiB. */
#define CONN_FRAME_MS_PER_MIB 1000u
/* Grace period of the pace check; longer than a line needs to get up to speed. While others wait
 * for frame room, a connection is closed if its large frame lags this far behind the pace that
 * would meet its time limit. Reason: room is reserved for the announced length, and announcing
 * costs nothing. Outgoing replies get the same check while the loop has too many unsent bytes. */
#define CONN_PACE_GRACE_MS 1000u
/* Detection of peers that vanish silently. A link is dead when data stays unacknowledged for
 * USER_TIMEOUT_MS. The same limit ends an idle link: the kernel sends a keep-alive probe after
 * KEEPALIVE_S and then every AGAIN_S, so three probes in a row must go unanswered. */
#define CONN_USER_TIMEOUT_MS 5000u
#define CONN_KEEPALIVE_S 2
#define CONN_KEEPALIVE_AGAIN_S 1

enum conn_state {
    CONN_CONNECTING = 1, /* dialled; not yet connected, or in the TLS handshake */
    CONN_OPEN,
    CONN_FINISHING, /* the last bytes are being sent; input is discarded */
    CONN_CLOSING    /* uv_close called; freed in its callback */
};

/* Reasons why a connection is not being read; a bit set. */
enum conn_hold {
    HOLD_OUT = 1,        /* CONN_OUT_PAUSE_BYTES */
    HOLD_ANSWERS = 2,    /* CONN_ANSWERS_MAX, CONN_OWED_BYTES_MAX */
    HOLD_LARGE = 4,      /* struct frame_budget */
    HOLD_TURN = 8,       /* CONN_TURN_NS; until the next flush */
    HOLD_LOGIN = 16,     /* a password is being checked */
    HOLD_HANDSHAKE = 32, /* the handshake thread computes a step of the TLS handshake */
    HOLD_QUEUE = 64,     /* the queue of requests of its owner is full */
    HOLD_END = 128       /* the owner will finish it when its requests are answered */
};

enum conn_verdict {
    CONN_NEXT = 0,  /* the frame is handled */
    CONN_QUICK = 1, /* as CONN_NEXT, for a frame that is about a single record */
    CONN_AGAIN = 2, /* the owner has put c on hold, and gets this frame again. Not with find_end */
    /* Moves are not allowed while c->large is set: the connection is closed instead. */
    CONN_MOVE = 3,     /* on_move takes the socket, and the bytes after this frame */
    CONN_MOVE_WITH = 4 /* as CONN_MOVE, including this frame */
};

/* Whether a connection must be encrypted. */
struct conn_policy {
    struct tls_files *tls;   /* NULL: plain text only, and the other fields are not read */
    bool needs_node;         /* accepting: TLS needs the certificate of a node of our cluster */
    uint64_t plain_until_ms; /* since 1970: plain text is allowed too, and ended at this time */
};

struct conn_write;
struct conn_tls;

struct conn_handler {
    /* A dialled connection is established, its handshake included. If dialling fails, only
     * on_closed is called. */
    void (*on_open)(struct conn *c);
    /* For a protocol whose frames do not begin with their length; no callback: frame.h. True:
     * `in` begins with a whole frame of *ret_len bytes, and on_frame gets them all. False: the
     * frame has at least *ret_len >= in.len bytes, and the next call gets it again from its start.
     * If on_large or on_crowded refuse it, these bytes (c->want) are discarded. on_large is asked
     * whenever the frame needs more memory, and must refuse at LIMIT_FRAME_BYTES. */
    bool (*find_end)(struct conn *c, struct slice in, size_t *ret_len);
    /* Optional: handles several whole frames at the front of `in` together, and returns their
     * bytes. 0: the first goes to on_frame, unless the connection is on hold now. */
    size_t (*on_frames)(struct conn *c, struct slice in);
    /* One frame; body is borrowed for the call. */
    enum conn_verdict (*on_frame)(struct conn *c, struct slice body);
    void (*on_move)(struct conn *c, struct slice unread);
    /* The stream is malformed or has timed out. Report the error to the other side if the protocol
     * allows; conn_finish follows. ERR_TLS: one side has TLS and the other has not; conn_why has
     * the sentence, and what is appended now goes out as plain text. */
    void (*on_broken)(struct conn *c, int error, uint64_t limit, uint64_t actual);
    /* A large frame begins with `head`. Return false after telling the client that it is refused:
     * its bytes are then discarded. No callback: every large frame is taken. */
    bool (*on_large)(struct conn *c, struct slice head);
    /* A large frame, which begins with `head`, has waited waited_ms for room. Return true after
     * telling the client that it is refused. False, or no callback: the frame keeps waiting. */
    bool (*on_crowded)(struct conn *c, struct slice head, uint64_t waited_ms);
    /* The last call: frees what embeds c. c->error and conn_why tell why. A failed handshake
     * comes only here, as -ERR_TLS. So may our certificate's refusal, even after on_open. */
    void (*on_closed)(struct conn *c);
    /* Of a client's connection: every response goes through it. */
    response_encoder *encode;
    /* The same bytes, with a gap for a large value. No callback: `encode` copies the value. */
    int (*encode_gap)(const struct wire_response *res, struct buf *out, struct wire_gap *ret);
    /* Takes the responses in place of these two, also while c is closing. A response is borrowed,
     * and may come inside a step of the core. Id 0: an error that ends the connection. */
    void (*on_response)(struct conn *c, const struct wire_response *res);
    /* A reset counts as the end of the input: what has arrived is still handled, and what is sent
     * is discarded. For clients that leave without waiting for their replies. */
    bool outlives;
    bool idle_closes; /* idle_ms applies */
    bool pauses;      /* HOLD_OUT applies; not to dialled links, whose replies must be read */
    bool peer;        /* keep-alive and user time-out */
    bool trusted;     /* needs no frame_budget: another node has admitted the data */
};

struct conn {
    union {
        uv_handle_t handle;
        uv_stream_t stream;
        uv_tcp_t tcp;
    };
    union {
        uv_connect_t connect;
        uv_shutdown_t shutdown;
    };
    struct loop *loop;
    const struct conn_handler *handler;
    uint64_t id;
    /* With TLS, once the handshake is complete: who the other side is. NULL: plain text. */
    const struct identity *other;
    struct conn_tls *tls; /* NULL: plain text. Also set until the first byte has told which it is */
    enum conn_state state;
    int error;    /* why it was closed: 0 by the other side, or a negative err */
    int os_error; /* libuv's error code, or 0 */
    uint8_t holds;
    bool reading, eof, shut;
    bool has_left_bbr;          /* congestion.h */
    bool reads_late;            /* set by the owner: CONN_OUT_UNREAD_BYTES applies */
    bool is_busy;               /* set by the owner: it owes replies beyond those in n_answers */
    struct conn_write *writing; /* the pending write, or NULL; freed by its callback */
    struct list all, dirty, resume, room; /* room: in the queue of a frame_budget */

    struct buf in;      /* unparsed bytes: a partial small frame, or all input while on hold */
    struct blob *large; /* the large frame being received, or NULL */
    size_t large_len;
    size_t want;      /* bytes that the large or waiting frame has at least, with its header */
    size_t skip;      /* bytes of a refused frame that are still to be discarded */
    uint64_t room_ms; /* when it entered the queue of a frame_budget */

    struct buf out;     /* packed, not yet given to the kernel */
    size_t unsent;      /* bytes of memory that it adds to loop.unsent_bytes */
    uint32_t n_answers; /* requests read and not yet answered */
    uint32_t n_idle;    /* those of them that wait for news: no bytes are estimated for them */
    uint32_t n_awaited; /* those that other workers answer at once: `out` waits for them */
    size_t answer_size; /* size of recent replies: a decaying maximum */

    _Atomic uint64_t *sent_bytes; /* set by the owner: counts what is written; NULL: nothing does */

    uint64_t turn_ms;     /* loop time of its last turn */
    uint64_t turn_ns;     /* start of that turn, by uv_hrtime */
    uint32_t n_quick;     /* quick frames since the last look at the clock */
    uint64_t active_ms;   /* when bytes last arrived */
    uint64_t backlog_ms;  /* likewise, but of several full reads in a row the first counts */
    bool was_read_full;   /* the last read may have left bytes in the socket */
    uint64_t waited_ms;   /* during on_frame: minimum time that the frame has been buffered */
    uint64_t queued_ms;   /* the same, with its time in the socket, as far as that is known */
    uint64_t socket_ms;   /* that time in the socket, of the last read */
    uint64_t frame_ms;    /* when the incomplete frame began; 0 = none */
    uint64_t progress_ms; /* when the other side last took bytes */
    size_t progress_left; /* bytes left to write at progress_ms */
    uint64_t must_ms;     /* deadline for connect, hello or linger: closed then; 0 = none */

    uint64_t plain_until_ms; /* of the policy, if this is plain text on a node with TLS; else 0 */
    const char *why;         /* a sentence about TLS for conn_why, or NULL */
    struct sockaddr_storage remote; /* the other side's address; family 0: not known */
};

/* Makes a connection of a connected socket. c must be zeroed. unread (may be empty): bytes already
 * read from the socket. On a negative return fd is closed and no callback follows; otherwise
 * on_closed is the last callback. */
int conn_open(struct conn *c, struct loop *l, const struct conn_handler *handler, int fd,
              struct slice unread);
/* As conn_open, for a socket that was just accepted. The first byte tells TLS from plain text. No
 * frame is handled, and nothing appended is sent, before the policy is satisfied. */
int conn_accept(struct conn *c, struct loop *l, const struct conn_handler *handler, int fd,
                const struct conn_policy *policy);
/* Starts to dial; c and the result as for conn_open. Copies policy and expect. The connection is
 * closed at must_ms, which a TLS handshake extends by limits.frame_ms, unless the handler clears
 * c->must_ms before. If the other side turns out to have no TLS while plain text is allowed, it is
 * dialled again in plain text: c->other is NULL. */
int conn_dial_node(struct conn *c, struct loop *l, const struct conn_handler *handler,
                   const struct sockaddr *to, uint64_t must_ms, const struct conn_policy *policy,
                   const struct tls_expect *expect);

/* In on_move: closes c and returns a LETTER_SOCKET with its socket, its TLS state and all bytes
 * that are not handled yet. NULL: memory or descriptors have run out, and c is as before. */
struct letter *conn_move_out(struct conn *c, struct slice unread);
/* As conn_open, with what the letter carries. The caller frees the letter. */
int conn_move_in(struct conn *c, struct loop *l, const struct conn_handler *handler,
                 struct letter *letter);

/* Add or remove a reason not to read c; owners use HOLD_LOGIN, HOLD_QUEUE and HOLD_END. After a
 * hold in on_frame no further frame is handled. With no reason left, the next flush goes on. */
void conn_hold(struct conn *c, enum conn_hold why);
void conn_release(struct conn *c, enum conn_hold why);
/* Does that part of the flush now. Not inside a callback of a connection. */
void conn_resume(struct conn *c);

/* The buffer to append frames to, or NULL if nothing may be sent. Call conn_sent after
 * appending. */
struct buf *conn_out(struct conn *c);
void conn_sent(struct conn *c);
/* True if the frame that is appended next may have a gap: no write is pending, few bytes wait. */
bool conn_takes_gap(const struct conn *c);
/* As conn_sent, after a frame with a gap. The bytes of the gap are borrowed for the call. It may
 * close c. */
void conn_sent_gap(struct conn *c, struct wire_gap gap);
/* Encodes a response to a client and appends it. size: as for conn_takes_answer. 0, -ERR_CLOSED,
 * -ERR_OVERLOADED, or the error of the encoder; nothing is appended then. */
int conn_respond(struct conn *c, const struct wire_response *res, size_t size);
/* The usual case of conn_respond, but conn_sent is left to the caller, who may append more first.
 * False: nothing is appended. */
static inline bool conn_appends_small(struct conn *c, const struct wire_response *res, size_t size)
{
    return size <= CONN_ANSWER_SMALL_BYTES && c->state == CONN_OPEN && !c->handler->on_response &&
           c->handler->encode(res, &c->out) == 0;
}
/* Clears n_awaited, so that the next flush writes what has waited. */
void conn_uncork(struct conn *c);
/* Bytes not yet taken by the kernel. */
size_t conn_unsent(const struct conn *c);

static inline bool conn_owes(const struct conn *c)
{
    return c->n_answers > 0 || c->is_busy;
}

static inline size_t conn_owed_bytes(const struct conn *c)
{
    return (c->n_answers - c->n_idle) * c->answer_size;
}

/* Counts a request as read. */
static inline void conn_owe_answer(struct conn *c)
{
    c->n_answers++;
    if (c->n_answers >= CONN_ANSWERS_MAX || conn_owed_bytes(c) > CONN_OWED_BYTES_MAX)
        conn_hold(c, HOLD_ANSWERS);
}

/* Counts it as answered. size: bytes of the reply, even if it was refused. */
static inline void conn_answered(struct conn *c, size_t size)
{
    size_t faded = c->answer_size - c->answer_size / 8;

    c->answer_size = size > faded ? size : faded;
    if (c->n_answers > 0)
        c->n_answers--;
    if (c->holds & HOLD_ANSWERS && c->n_answers <= CONN_ANSWERS_RESUME &&
        conn_owed_bytes(c) <= CONN_OWED_BYTES_MAX / 2)
        conn_release(c, HOLD_ANSWERS);
}

/* Whether a reply of `size` bytes may be appended; if not, send OVERLOADED. */
bool conn_takes_answer(const struct conn *c, size_t size);

/* True if nothing has arrived for for_ms, no frame or write is under way, and no reply is owed. */
bool conn_is_idle(const struct conn *c, uint64_t now_ms, uint64_t for_ms);

/* Writes what is left, then closes politely within CONN_LINGER_MS. With reads_late that time
 * begins when all is written. */
void conn_finish(struct conn *c);
void conn_close(struct conn *c, int error);
/* Printable ASCII; valid until on_closed returns. */
const char *conn_why(const struct conn *c);

/* Of a connection whose other side has shown a certificate: see tls_session_is_trusted. */
bool conn_is_trusted(const struct conn *c, struct tls_files *files);

/* Of a LETTER_SOCKET. Accepts NULL. */
void conn_tls_free(struct conn_tls *t);

/* Called by the loop. */
void conn_handshake_collect(struct loop *l);
void conn_flush(struct conn *c);
void conn_sweep(struct conn *c, uint64_t now_ms);
/* Whether other connections wait for the room that c's large frame occupies. */
bool conn_is_waited_for(const struct conn *c);
/* Call while conn_is_waited_for. Ends c if its large frame arrives too slowly or, under HOLD_OUT,
 * if it reads its replies too slowly. polled_ms: time of the last poll. Pace is judged at that
 * time, because this thread may have been busy since. */
void conn_sweep_large(struct conn *c, uint64_t polled_ms);
/* Call while the loop has too many unsent bytes. Closes c if it is a client that reads too
 * slowly. */
void conn_sweep_unsent(struct conn *c, uint64_t polled_ms);

#endif
