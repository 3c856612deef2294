/* TLS sessions: who is accepted, the sentence of each refusal on both sides, and records. */
#include "tests/unit/test.h"

#include "proto/base/err.h"
#include "proto/tls/tls_impl.h"
#include "tests/unit/proto/tls_rig.h"

#define ANN_URI "URI:quoit://user/ann"
#define N2_URI "URI:quoit://node/" RIG_CLUSTER "/n2"

static const struct tls_expect any_node;
static const struct rig_cert *ca;
static struct tls_files *n1, *ann;

/* Opened as a client's, so that a node may show what its own start would refuse. */
static struct tls_files *files_of(const struct rig_cert *holder)
{
    return rig_open(rig_folder(holder, ca), TLS_OF_CLIENT);
}

static int begin(void **state)
{
    ca = rig_authority();
    n1 = rig_open(rig_folder(rig_node(ca, "n1"), ca), TLS_OF_NODE);
    ann = files_of(rig_user(ca, "ann"));
    return 0;
}

static void assert_says(const struct rig_side *side, const char *part)
{
    assert_int_equal(side->rc, -ERR_TLS);
    if (!strstr(tls_session_why(side->session), part))
        fail_msg("`%s` lacks `%s`", tls_session_why(side->session), part);
}

static void assert_connects(struct rig_talk *t)
{
    rig_shake(t);
    assert_string_equal(tls_session_why(t->acceptor.session), "");
    assert_string_equal(tls_session_why(t->dialler.session), "");
    assert_true(t->dialler.rc == 1 && t->acceptor.rc == 1);
}

struct refusal {
    struct tls_files *dials, *accepts;
    struct tls_expect expect;
    bool needs_node;
    const char *dialler_says, *acceptor_says;
};

static void assert_refusals(const struct refusal *cases, size_t n)
{
    static const int versions[] = {TLS1_3_VERSION, TLS1_2_VERSION};
    struct rig_talk t;

    for (const struct refusal *r = cases; r < cases + n; r++) {
        for (size_t v = 0; v < ARRAY_LEN(versions); v++) {
            rig_talk_init(&t, r->dials, &r->expect, r->accepts, r->needs_node);
            SSL_set_max_proto_version(t.dialler.session->ssl, versions[v]);
            rig_shake(&t);
            assert_says(&t.dialler, r->dialler_says);
            assert_says(&t.acceptor, r->acceptor_says);
            assert_int_equal(tls_session_other(t.acceptor.session)->kind, IDENTITY_NONE);
            rig_talk_deinit(&t);
        }
    }
}

static void each_side_learns_who_the_other_is(void **state)
{
    struct rig_talk t;

    rig_talk_init(&t, ann, &any_node, n1, false);
    assert_connects(&t);
    assert_int_equal(tls_session_other(t.dialler.session)->kind, IDENTITY_NODE);
    assert_string_equal(tls_session_other(t.dialler.session)->name, "n1");
    assert_int_equal(tls_session_other(t.acceptor.session)->kind, IDENTITY_USER);
    assert_string_equal(tls_session_other(t.acceptor.session)->name, "ann");
    assert_string_equal(SSL_get_cipher(t.dialler.session->ssl), "TLS_AES_128_GCM_SHA256");
    assert_false(SSL_SESSION_is_resumable(SSL_get_session(t.dialler.session->ssl)));
    rig_talk_deinit(&t);

    rig_talk_init(&t, files_of(NULL), &any_node, n1, false);
    SSL_set_max_proto_version(t.dialler.session->ssl, TLS1_2_VERSION);
    assert_connects(&t);
    assert_int_equal(tls_session_other(t.acceptor.session)->kind, IDENTITY_NONE);
    assert_string_equal(SSL_get_cipher(t.dialler.session->ssl), "ECDHE-ECDSA-AES128-GCM-SHA256");
    assert_false(SSL_SESSION_is_resumable(SSL_get_session(t.dialler.session->ssl)));
    rig_talk_deinit(&t);
}

static void a_host_is_found_however_it_is_typed(void **state)
{
    static const char *const hosts[] = {"db.example", "DB.Example.", "127.0.0.1",
                                        "::1",        "[::1]",       "0::1%lo"};
    struct rig_talk t;

    for (size_t i = 0; i < ARRAY_LEN(hosts); i++) {
        rig_talk_init(&t, n1, &(struct tls_expect){.host = hosts[i], .name = "n1"}, n1, true);
        assert_connects(&t);
        rig_talk_deinit(&t);
    }
}

static void both_sides_say_why_a_dialler_is_refused(void **state)
{
    const struct rig_cert *bob = rig_user(ca, "bob");
    const struct rig_spec stranger = {"URI:quoit://node/" RIG_OTHER_CLUSTER "/n2"};
    const char *strict = rig_folder(rig_node(ca, "n1"), ca);

    rig_write(strict, TLS_FILE_REVOKED, rig_crl_pem(ca, bob));
    const struct refusal cases[] = {
        {files_of(rig_user(rig_authority(), "eve")), n1, any_node, false, "in that side's ca.crt",
         "of user eve is not signed by a CA in ca.crt"},
        {files_of(rig_cert(ca, (struct rig_spec){ANN_URI, NULL, -9, -5})), n1, any_node, false,
         "certificate: it expired at 20", "of user ann expired at 20"},
        {files_of(rig_cert(ca, (struct rig_spec){ANN_URI, NULL, 600, 900})), n1, any_node, false,
         "certificate: it is not valid before 20", "of user ann is not valid before 20"},
        {files_of(bob), rig_open(strict, TLS_OF_NODE), any_node, false, "it is revoked",
         "of user bob is revoked in ca.crl"},
        {ann, n1, any_node, true, "it is not a node's", "of user ann is a user's"},
        {files_of(rig_cert(ca, (struct rig_spec){"DNS:n2"})), n1, any_node, true,
         "it is not a node's", "does not identify a quoit node"},
        {files_of(NULL), n1, any_node, true, "demands a certificate", "showed no certificate"},
        {files_of(rig_cert(ca, stranger)), n1, any_node, true, "a node of another cluster",
         "is for cluster " RIG_OTHER_CLUSTER ", not for cluster " RIG_CLUSTER}};
    assert_refusals(cases, ARRAY_LEN(cases));
}

static void both_sides_say_why_an_acceptor_is_refused(void **state)
{
    const struct refusal cases[] = {
        {ann, files_of(rig_node(rig_authority(), "n2")), any_node, false,
         "of node n2 is not signed by a CA", "in that side's ca.crt"},
        {ann, files_of(rig_cert(ca, (struct rig_spec){N2_URI, NULL, -9, -5})), any_node, false,
         "of node n2 expired at", "it expired at"},
        {ann, files_of(rig_cert(ca, (struct rig_spec){N2_URI, NULL, 600, 900})), any_node, false,
         "of node n2 is not valid before", "it is not valid before"},
        {ann, ann, any_node, false, "of user ann is a user's", "it is not a node's"},
        {ann,
         n1,
         {.name = "n2"},
         false,
         "of node n1 was shown at the address of node n2",
         "a node of another name"},
        {ann, n1, {.name = ""}, false, "was shown at the address of", "another name"},
        {ann, n1, {.host = "127.0.0.2"}, false, "does not name the host 127.0.0.2", "the host"},
        {ann, n1, {.host = "root"}, false, "does not name the host root", "the host"},
        {ann, n1, {.host = ".example"}, false, "does not name the host", "the host"},
        {ann, n1, {.host = ""}, false, "does not name the host", "the host"},
        {ann, n1, {.host = "a\033[2J"}, false, "the host a?[2J:", "the host"},
        {ann, n1, {.cluster.b[0] = 1}, false, "not for cluster 0100", "another cluster"}};

    assert_refusals(cases, ARRAY_LEN(cases));
}

static void old_versions_and_weak_ciphers_are_refused(void **state)
{
    struct rig_talk t = {0};

    for (int is_acceptor = 0; is_acceptor < 2; is_acceptor++) {
        struct rig_side *old = is_acceptor ? &t.acceptor : &t.dialler;

        rig_talk_init(&t, ann, &any_node, n1, false);
        SSL_set_security_level(old->session->ssl, 0);
        SSL_set_cipher_list(old->session->ssl, "ALL");
        SSL_set_min_proto_version(old->session->ssl, TLS1_VERSION);
        SSL_set_max_proto_version(old->session->ssl, TLS1_1_VERSION);
        rig_shake(&t);
        assert_int_equal(old->rc, -ERR_TLS);
        assert_says(is_acceptor ? &t.dialler : &t.acceptor, "older than 1.2");
        rig_talk_deinit(&t);
    }
    rig_talk_init(&t, ann, &any_node, n1, false);
    SSL_set_max_proto_version(t.dialler.session->ssl, TLS1_2_VERSION);
    SSL_set_cipher_list(t.dialler.session->ssl, "ECDHE-ECDSA-AES128-SHA256");
    rig_shake(&t);
    assert_says(&t.acceptor, "offers no cipher");
    rig_talk_deinit(&t);
}

static void a_costly_key_exchange_is_not_taken(void **state)
{
    struct rig_talk t;

    rig_talk_init(&t, ann, &any_node, n1, false);
    SSL_set1_groups_list(t.dialler.session->ssl, "P-384:X25519");
    assert_connects(&t);
    assert_int_equal(SSL_get_negotiated_group(t.acceptor.session->ssl), NID_X25519);
    rig_talk_deinit(&t);
    rig_talk_init(&t, ann, &any_node, n1, false);
    SSL_set1_groups_list(t.dialler.session->ssl, "P-384");
    rig_shake(&t);
    assert_says(&t.acceptor, "allow X25519 or P-256");
    rig_talk_deinit(&t);
}

static void the_library_s_best_key_exchange_is_taken(void **state)
{
    struct rig_talk t;
    SSL *ssl;

    rig_talk_init(&t, ann, &any_node, n1, false);
    assert_connects(&t);
    ssl = t.acceptor.session->ssl;
    assert_string_equal(
        SSL_group_to_name(ssl, (int)SSL_get_negotiated_group(ssl)),
        OPENSSL_version_major() > 3 || OPENSSL_version_minor() >= 5 ? "X25519MLKEM768" : "x25519");
    rig_talk_deinit(&t);
}

static void an_answer_in_plain_text_is_recognised(void **state)
{
    const struct slice answers[] = {slice_of("\0\0\0\1x", 5), slice_str("HTTP/1.1 400")};
    struct rig_talk t;

    for (size_t i = 0; i < ARRAY_LEN(answers); i++) {
        rig_talk_init(&t, ann, &any_node, n1, false);
        rig_step(&t.dialler, &t.acceptor);
        assert_int_equal(buf_append_slice(&t.dialler.heard, answers[i]), 0);
        rig_step(&t.dialler, &t.acceptor);
        assert_says(&t.dialler, i == 0 ? "it has no TLS" : "is not a quoit node");
        assert_true(tls_session_met_plain(t.dialler.session));
        rig_talk_deinit(&t);
    }
}

static void an_own_authority_with_rsa_and_an_intermediate_works(void **state)
{
    const struct rig_cert *root = rig_cert(NULL, (struct rig_spec){.rsa_bits = 2048});
    const struct rig_cert *middle = rig_cert(root, (struct rig_spec){0});
    const struct rig_cert *node = rig_cert(middle, (struct rig_spec){N2_URI, .rsa_bits = 2048});
    const char *dir = rig_folder(rig_user(middle, "ann"), root);
    struct tls_files *dials = rig_open(dir, TLS_OF_CLIENT);
    struct tls_files *accepts = rig_open(rig_folder(node, middle), TLS_OF_NODE);
    char why[TLS_WHY_BYTES];
    struct rig_talk t;

    rig_talk_init(&t, dials, &any_node, accepts, false);
    assert_connects(&t);
    rig_talk_deinit(&t);
    rig_write(dir, TLS_FILE_REVOKED, rig_crl_pem(root, middle));
    assert_int_equal(tls_files_look(dials, why), TLS_LOOK_TAKEN);
    assert_refusals(&(struct refusal){dials, accepts, any_node, false,
                                      "\"intermediate\" of the certificate of node n2 is revoked",
                                      "it is revoked"},
                    1);
}

static void a_fingerprint_is_trust_enough(void **state)
{
    const struct rig_cert *other = rig_authority(), *n2 = rig_node(other, "n2");
    const char *forged = rig_folder(n2, other);
    struct tls_files *pinned;
    struct fingerprint key;
    struct rig_talk t;

    assert_int_equal(tls_x509_fingerprint(ca->cert, &key), 0);
    assert_int_equal(tls_files_pin(&key, &pinned), 0);
    rig_talk_init(&t, pinned, &any_node, n1, false);
    assert_connects(&t);
    assert_true(fingerprint_equal(&tls_session_other(t.dialler.session)->authority, &key));
    rig_talk_deinit(&t);
    /* showing the authority's certificate is not being signed by it */
    rig_write(forged, TLS_FILE_CERTIFICATE, rig_text("%s%s", rig_pem(n2), rig_pem(ca)));
    assert_refusals(&(struct refusal){pinned, rig_open(forged, TLS_OF_NODE), any_node, false,
                                      "the CA that the join token names", "not signed"},
                    1);
    tls_files_close(pinned);
}

static void nothing_is_written_or_read_before_the_handshake(void **state)
{
    struct slice in = {0};
    struct buf out = {0};
    struct rig_talk t;
    uint8_t byte;
    size_t n;

    rig_talk_init(&t, ann, &any_node, n1, false);
    assert_int_equal(tls_session_write(t.dialler.session, slice_str("x"), &out), -ERR_TLS);
    assert_int_equal(tls_session_read(t.acceptor.session, &in, &byte, 1, &n, &out), -ERR_TLS);
    assert_int_equal(out.len, 0);
    rig_talk_deinit(&t);
}

static void records_arrive_in_any_pieces_across_a_new_key(void **state)
{
    static uint8_t sent[40000], got[sizeof(sent) + 50];
    struct test_random random = {1};
    size_t n_got = 0, at = 0, n;
    struct buf *wire;
    struct rig_talk t;
    int rc = 0;

    for (size_t i = 0; i < sizeof(sent); i++)
        sent[i] = (uint8_t)test_random_u64(&random);
    rig_talk_init(&t, ann, &any_node, n1, false);
    assert_connects(&t);
    wire = &t.acceptor.heard;
    assert_int_equal(tls_session_write(t.dialler.session, slice_of(sent, 9), wire), 0);
    t.dialler.session->n_records = UINT32_MAX / 2;
    assert_int_equal(
        tls_session_write(t.dialler.session, slice_of(sent + 9, sizeof(sent) - 9), wire), 0);
    assert_int_equal(t.dialler.session->n_records, 0);
    tls_session_end(t.dialler.session, wire);
    while (rc == 0) {
        size_t room = 1 + test_random_below(&random, 50);
        struct slice in = slice_of(wire->data + at, at < wire->len);

        rc = tls_session_read(t.acceptor.session, &in, got + n_got, room, &n, &t.dialler.heard);
        assert_true(n == room || in.len == 0);
        at = (size_t)(in.data - wire->data);
        n_got += n;
        if (n_got < 9)
            assert_true(tls_session_has_unread(t.acceptor.session));
        else if (n_got == 9 && n > 0) /* the first record is complete */
            assert_false(tls_session_has_unread(t.acceptor.session));
    }
    assert_int_equal(rc, -ERR_CLOSED);
    assert_false(tls_session_has_unread(t.acceptor.session));
    assert_true(slice_equal(slice_of(got, n_got), slice_of(sent, sizeof(sent))));
    rig_talk_deinit(&t);
}

/* Sends that many new keys in one piece; returns what the reader makes of them. */
static int read_new_keys(struct rig_talk *t, unsigned n_keys)
{
    struct tls_session *s = t->dialler.session;

    s->out = &t->acceptor.heard;
    for (unsigned i = 0; i < n_keys; i++)
        assert_true(SSL_key_update(s->ssl, SSL_KEY_UPDATE_NOT_REQUESTED) == 1 &&
                    SSL_do_handshake(s->ssl) == 1);
    s->out = NULL;
    rig_step(&t->acceptor, &t->dialler);
    return t->acceptor.rc;
}

static void a_flood_of_new_keys_ends_the_session(void **state)
{
    struct rig_talk t;

    rig_talk_init(&t, files_of(NULL), &any_node, n1, false);
    assert_connects(&t);
    for (int i = 0; i < 100; i++)
        assert_int_equal(read_new_keys(&t, 2), 1);
    read_new_keys(&t, 100);
    assert_says(&t.acceptor, "too many");
    rig_talk_deinit(&t);
}

static void a_changed_record_ends_both_sides(void **state)
{
    struct rig_talk t;

    rig_talk_init(&t, ann, &any_node, n1, false);
    assert_connects(&t);
    assert_int_equal(tls_session_write(t.dialler.session, slice_str("x"), &t.acceptor.heard), 0);
    t.acceptor.heard.data[TLS_HEADER_BYTES] ^= 1;
    rig_shake(&t);
    assert_says(&t.acceptor, "changed on the way");
    assert_says(&t.dialler, "bad record mac");
    rig_talk_deinit(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_side_learns_who_the_other_is),
        cmocka_unit_test(a_host_is_found_however_it_is_typed),
        cmocka_unit_test(both_sides_say_why_a_dialler_is_refused),
        cmocka_unit_test(both_sides_say_why_an_acceptor_is_refused),
        cmocka_unit_test(old_versions_and_weak_ciphers_are_refused),
        cmocka_unit_test(a_costly_key_exchange_is_not_taken),
        cmocka_unit_test(the_library_s_best_key_exchange_is_taken),
        cmocka_unit_test(an_answer_in_plain_text_is_recognised),
        cmocka_unit_test(an_own_authority_with_rsa_and_an_intermediate_works),
        cmocka_unit_test(a_fingerprint_is_trust_enough),
        cmocka_unit_test(nothing_is_written_or_read_before_the_handshake),
        cmocka_unit_test(records_arrive_in_any_pieces_across_a_new_key),
        cmocka_unit_test(a_flood_of_new_keys_ends_the_session),
        cmocka_unit_test(a_changed_record_ends_both_sides),
    };
    return cmocka_run_group_tests(tests, begin, rig_end);
}
