/* redis_socket: non-blocking socket I/O to a Redis server, in plain text or over TLS.
 *
 * hiredis has no TLS before 1.0, and proto/tls accepts only the certificates of quoit nodes. This
 * module verifies a server as a browser does: by its CA and its host name.
 */
#ifndef QUOIT_CLIENT_REDIS_SOCKET_H
#define QUOIT_CLIENT_REDIS_SOCKET_H

#include "proto/text/text.h"

/* A whole record of TLS, so that nothing stays behind which poll would not report. */
#define REDIS_SOCKET_READ_BYTES (16u << 10)

/* Functions with a bool return false after a failure, and `why` then follows "Redis at HOST". */
struct redis_socket {
    struct bio_st *bio;
    struct ssl_st *ssl; /* NULL: plain */
    struct text why;
};

/* The descriptor stays the caller's. */
bool redis_socket_open(struct redis_socket *s, int fd);
/* dir: has ca.crt, or tls.crt and tls.key, or all three; may be NULL. Without a ca.crt the system's
 * authorities are trusted. */
bool redis_socket_use_tls(struct redis_socket *s, const char *host, const char *dir);
void redis_socket_close(struct redis_socket *s);

/* Writes what the socket takes, and removes that from `out`. */
bool redis_socket_write(struct redis_socket *s, struct buf *out);
/* Reads what has arrived, which may be nothing. */
bool redis_socket_read(struct redis_socket *s, char to[REDIS_SOCKET_READ_BYTES], size_t *ret_len);
/* True if the last call waits for room to write. */
bool redis_socket_is_full(const struct redis_socket *s);

#endif
