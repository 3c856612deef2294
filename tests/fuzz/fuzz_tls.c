/* fuzz_tls: handshakes, records, certificates and their URIs.
 *
 * Random bytes never get past the first message of TLS, so most ways let two real sessions talk,
 * and take the input as edits to what they say. The first byte chooses the way. An edit has four
 * bytes: the flight that it changes, a position in two, and a mask (0: the flight is cut there).
 */
#include "proto/base/err.h"
#include "proto/tls/tls_x509_parse.h"
#include "tests/fuzz/fuzz_check.h"
#include "tests/unit/proto/tls_rig.h"

#define EDIT_BYTES 4u
#define FLIGHTS 4u

static const struct tls_expect expect = {.host = "db.example"};
static struct tls_files *node, *user;
static struct buf user_der;
static struct fingerprint user_key;

static void end(void)
{
    buf_deinit(&user_der);
    rig_end(NULL);
}

static void begin(void)
{
    const struct rig_cert *ca = rig_authority(), *ann = rig_user(ca, "ann");
    unsigned char *der = NULL;
    int len = i2d_X509(ann->cert, &der);

    node = rig_open(rig_folder(rig_node(ca, "n1"), ca), TLS_OF_NODE);
    user = rig_open(rig_folder(ann, ca), TLS_OF_CLIENT);
    FUZZ_CHECK(buf_append(&user_der, der, (size_t)len) == 0);
    FUZZ_CHECK(tls_x509_fingerprint(ann->cert, &user_key) == 0);
    OPENSSL_free(der);
    atexit(end);
}

static void edit(struct buf *bytes, struct slice edits, unsigned flight)
{
    for (size_t i = 0; i + EDIT_BYTES <= edits.len && bytes->len > 0; i += EDIT_BYTES) {
        const uint8_t *e = edits.data + i;
        size_t at = ((size_t)e[1] << 8 | e[2]) % bytes->len;

        if (e[0] % FLIGHTS != flight)
            continue;
        if (e[3])
            bytes->data[at] ^= e[3];
        else
            bytes->len = at;
    }
}

static void check_sentence(const char *why)
{
    FUZZ_CHECK(why[0]);
    for (; *why; why++)
        FUZZ_CHECK(*why >= ' ' && *why <= '~');
}

/* name: of the only holder that can be at the other end. */
static void check_side(const struct rig_side *side, const char *name)
{
    const struct identity *other = tls_session_other(side->session);

    if (side->rc == -ERR_TLS)
        check_sentence(tls_session_why(side->session));
    if (side->rc == 1)
        FUZZ_CHECK(strcmp(other->name, name) == 0);
    if (side->rc == 0)
        FUZZ_CHECK(other->kind == IDENTITY_NONE);
}

static void hear_raw(struct slice bytes)
{
    struct rig_talk t;

    rig_talk_init(&t, user, &expect, node, false);
    rig_step(&t.dialler, &t.acceptor);
    t.acceptor.heard.len = 0;
    FUZZ_CHECK(buf_append_slice(&t.acceptor.heard, bytes) == 0);
    rig_step(&t.acceptor, &t.dialler);
    t.dialler.heard.len = 0;
    FUZZ_CHECK(buf_append_slice(&t.dialler.heard, bytes) == 0);
    rig_step(&t.dialler, &t.acceptor);
    FUZZ_CHECK(t.acceptor.rc <= 0 && t.dialler.rc <= 0);
    check_side(&t.acceptor, "");
    check_side(&t.dialler, "");
    rig_talk_deinit(&t);
}

static void edit_handshake(struct slice edits)
{
    bool needs_node = edits.len % EDIT_BYTES == 1;
    struct rig_talk t;

    rig_talk_init(&t, user, &expect, node, needs_node);
    for (unsigned flight = 0; flight < FLIGHTS; flight += 2) {
        rig_step(&t.dialler, &t.acceptor);
        edit(&t.acceptor.heard, edits, flight);
        rig_step(&t.acceptor, &t.dialler);
        edit(&t.dialler.heard, edits, flight + 1);
    }
    rig_shake(&t);
    FUZZ_CHECK(!needs_node || t.acceptor.rc != 1);
    check_side(&t.acceptor, "ann");
    check_side(&t.dialler, "n1");
    rig_talk_deinit(&t);
}

/* The input is also the text. What is read must be the beginning of what was written. */
static void edit_records(struct slice text)
{
    size_t step = 1 + text.len % 61, n_got = 0, at = 0;
    struct rig_talk t;
    struct buf *wire = &t.acceptor.heard;
    uint8_t got[64];
    int rc = 0;

    rig_talk_init(&t, user, &expect, node, false);
    rig_shake(&t);
    FUZZ_CHECK(tls_session_write(t.dialler.session, text, wire) == 0);
    tls_session_end(t.dialler.session, wire);
    edit(wire, text, 0);
    while (rc == 0 && at < wire->len) {
        struct slice in = slice_of(wire->data + at, wire->len - at < step ? wire->len - at : step);
        size_t n;

        rc = tls_session_read(t.acceptor.session, &in, got, sizeof(got), &n, &t.dialler.heard);
        FUZZ_CHECK(n <= text.len - n_got && (n == 0 || memcmp(got, text.data + n_got, n) == 0));
        FUZZ_CHECK(rc < 0 || n == sizeof(got) || in.len == 0);
        n_got += n;
        at = (size_t)(in.data - wire->data);
    }
    FUZZ_CHECK(rc != -ERR_CLOSED || n_got == text.len);
    if (rc == -ERR_TLS)
        check_sentence(tls_session_why(t.acceptor.session));
    rig_talk_deinit(&t);
}

static void edit_certificate(struct slice edits)
{
    char why[TLS_WHY_BYTES];
    struct buf der = {0};
    struct identity who;
    struct slice chain;

    FUZZ_CHECK(buf_append_slice(&der, buf_slice(&user_der)) == 0);
    edit(&der, edits, 1);
    chain = buf_slice(&der);
    if (tls_files_verify(node, &chain, 1, &who, why) == 0)
        FUZZ_CHECK(strcmp(who.name, "ann") == 0 && fingerprint_equal(&who.key, &user_key));
    else
        check_sentence(why);
    buf_deinit(&der);
}

static void read_uri(struct slice text)
{
    char uri[IDENTITY_URI_BYTES];
    struct identity who, again;

    if (!identity_from_uri(text, &who))
        return;
    FUZZ_CHECK(identity_name_is_valid(slice_str(who.name)));
    identity_uri(&who, uri);
    FUZZ_CHECK(identity_from_uri(slice_str(uri), &again) && again.kind == who.kind &&
               strcmp(again.name, who.name) == 0 && wire_id_equal(&again.cluster, &who.cluster));
}

static void tidy_pem(struct slice text)
{
    struct buf tidy = {0};

    FUZZ_CHECK(tls_x509_tidy_pem(text, &tidy) == 0 && tidy.len <= tidy.cap);
    FUZZ_CHECK(!memchr(tidy.data, '\r', tidy.len));
    buf_deinit(&tidy);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const ways[])(struct slice) = {hear_raw,         edit_handshake, edit_records,
                                                 edit_certificate, read_uri,       tidy_pem};

    if (!node)
        begin();
    if (size > 0)
        ways[data[0] % (sizeof(ways) / sizeof(ways[0]))](slice_of(data + 1, size - 1));
    return 0;
}
