/* Folders of certificates: what is taken, what is refused, and what a change does. */
#include "tests/unit/test.h"

#include "proto/base/err.h"
#include "proto/tls/tls_x509_parse.h"
#include "tests/unit/proto/tls_rig.h"
#include <sys/stat.h>
#include <unistd.h>

#define NODE_URI "URI:quoit://node/" RIG_CLUSTER "/n1"

static void assert_says(const char *sentence, const char *part)
{
    if (!strstr(sentence, part))
        fail_msg("`%s` lacks `%s`", sentence, part);
}

static void assert_refused(const char *dir, enum tls_holder holder, const char *part)
{
    struct tls_files *f = NULL;
    char why[TLS_WHY_BYTES] = "";
    int rc = tls_files_open(dir, holder, &f, why);
    bool is_early = strstr(why, "not valid before") && !strstr(why, "intermediate");

    assert_int_equal(rc, is_early ? -ERR_CLOCK : -ERR_CONFIG);
    assert_null(f);
    assert_says(why, dir);
    assert_says(why, part);
}

static void assert_look(struct tls_files *f, enum tls_look result, const char *part)
{
    char why[TLS_WHY_BYTES] = "";

    assert_int_equal(tls_files_look(f, why), result);
    assert_says(why, part);
}

static struct tls_state state_of(struct tls_files *f)
{
    struct tls_state state;

    tls_files_state(f, &state);
    return state;
}

static bool holds(struct tls_files *f, const struct rig_cert *c)
{
    struct tls_state state = state_of(f);
    struct fingerprint key;

    assert_int_equal(tls_x509_fingerprint(c->cert, &key), 0);
    return fingerprint_equal(&key, &state.self.key);
}

static int verify(struct tls_files *f, const struct rig_cert *c, struct identity *ret)
{
    unsigned char *der = NULL;
    int len = i2d_X509(c->cert, &der), rc;
    struct slice chain = slice_of(der, (size_t)len);
    char why[TLS_WHY_BYTES];

    rc = tls_files_verify(f, &chain, 1, ret, why);
    OPENSSL_free(der);
    return rc;
}

static void a_uri_is_read_as_it_was_written(void **state)
{
    struct identity who = {.kind = IDENTITY_NODE, .name = "a/b%c@d", .cluster.b[15] = 0xab}, back;
    char uri[IDENTITY_URI_BYTES];

    identity_uri(&who, uri);
    assert_string_equal(uri, "quoit://node/000000000000000000000000000000ab/a%2Fb%25c%40d");
    memset(who.name, '/', LIMIT_NAME_BYTES);
    identity_uri(&who, uri);
    assert_int_equal(strlen(uri) + 1, sizeof(uri));
    assert_true(identity_from_uri(slice_str(uri), &back));
    assert_string_equal(back.name, who.name);
    assert_true(back.kind == IDENTITY_NODE && wire_id_equal(&back.cluster, &who.cluster));
}

static void a_malformed_uri_names_nobody(void **state)
{
    const char *uris[] = {"quoit://user/",
                          "quoit://user/a/b",
                          "quoit://user/a?b",
                          "quoit://user/root%00x",
                          "quoit://user/a%20b",
                          "quoit://user/a%0a",
                          "quoit://user/a%4",
                          "quoit://user/a%zz",
                          "quoit://user/\xc3\xa9",
                          "quoit://node/n1",
                          "quoit://node/00000000000000000000000000000000/n1",
                          rig_text("quoit://node/%s0/n1", RIG_CLUSTER),
                          rig_text("quoit://user/%065d", 0),
                          "quoit://admin/root"};
    struct identity who;

    for (size_t i = 0; i < ARRAY_LEN(uris); i++)
        if (identity_from_uri(slice_str(uris[i]), &who))
            fail_msg("took %s", uris[i]);
    assert_false(identity_from_uri(slice_of("quoit://user/root\0x", 19), &who));
}

static void only_one_uri_of_quoit_makes_an_identity(void **state)
{
    static const struct {
        const char *names;
        enum identity_kind kind;
    } cases[] = {{"URI:spiffe://x/y,URI:quoit://user/ann", IDENTITY_USER},
                 {"DNS:root", IDENTITY_OTHER}, /* its common name is root, too */
                 {"URI:quoit://user/ann,URI:quoit://user/root", IDENTITY_OTHER},
                 {"URI:quoit://user/ann,URI:quoit://user/", IDENTITY_OTHER}};
    const struct rig_cert *ca = rig_authority();
    struct tls_files *f = rig_open(rig_folder(rig_node(ca, "n1"), ca), TLS_OF_NODE);
    struct identity who;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(verify(f, rig_cert(ca, (struct rig_spec){cases[i].names}), &who), 0);
        assert_int_equal(who.kind, cases[i].kind);
        assert_string_equal(who.name, who.kind == IDENTITY_USER ? "ann" : "");
    }
}

static void a_node_s_own_certificate_must_pass(void **state)
{
    static const struct {
        struct rig_spec spec;
        const char *says;
    } cases[] = {{{NODE_URI, NULL, -2 * RIG_DAY_S, -RIG_DAY_S}, "certificate expired at 20"},
                 {{NODE_URI, NULL, RIG_DAY_S, 2 * RIG_DAY_S}, "is not valid before 20"},
                 {{NODE_URI, "clientAuth"}, "may not be used for serverAuth"},
                 {{NODE_URI, "serverAuth"}, "may not be used for clientAuth"},
                 {{NODE_URI, .rsa_bits = 1024}, "too weak"},
                 {{"URI:quoit://user/ann", "clientAuth"}, "is a user's"},
                 {{"DNS:db.example"}, "does not identify a quoit node"}};
    const struct rig_cert *ca = rig_authority();
    const struct rig_cert *old = rig_cert(NULL, (struct rig_spec){.begins_s = -9, .ends_s = -5});

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_refused(rig_folder(rig_cert(ca, cases[i].spec), ca), TLS_OF_NODE, cases[i].says);
    assert_refused(rig_folder(rig_node(ca, "n1"), rig_authority()), TLS_OF_NODE,
                   "tls.crt: the certificate is not signed by a CA in ca.crt");
    assert_refused(rig_folder(rig_node(old, "n1"), old), TLS_OF_NODE,
                   "the CA \"authority\" of the certificate expired");
}

static void the_fault_of_an_authority_is_told_as_that(void **state)
{
    static const struct {
        struct rig_spec spec;
        const char *says;
    } cases[] = {
        {{.usage = "serverAuth", .subject = "Web CA"},
         "the CA \"Web CA\" of the certificate may not be used for clientAuth: use another"},
        {{.begins_s = 600, .ends_s = 900}, "\"intermediate\" of the certificate is not valid"},
        {{.rsa_bits = 1024}, "of an intermediate CA in it is too weak"},
        {{"DNS:a", .subject = "host"}, "the CA \"host\" of the certificate cannot be"},
        {{.limits = "permitted;DNS:other.example"}, "the name constraints of a CA"}};
    const struct rig_cert *ca = rig_authority();

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_refused(rig_folder(rig_node(rig_cert(ca, cases[i].spec), "n1"), ca), TLS_OF_NODE,
                       cases[i].says);
}

static void name_constraints_do_not_read_the_common_name(void **state)
{
    const struct rig_cert *ca =
        rig_cert(NULL, (struct rig_spec){.limits = "permitted;DNS:example"});
    const struct rig_spec ann = {"URI:quoit://user/ann", .subject = "ann.smith"};
    struct tls_files *f = rig_open(rig_folder(rig_node(ca, "n1"), ca), TLS_OF_NODE);
    struct identity who;

    assert_int_equal(verify(f, rig_cert(ca, ann), &who), 0);
}

static void each_unusable_file_is_named(void **state)
{
    const struct rig_cert *ca = rig_authority(), *n1 = rig_node(ca, "n1");
    const struct {
        const char *file, *text, *says;
    } cases[] = {
        {"ca.crt", NULL, "ca.crt: there is no such file"},
        {"tls.crt", NULL, "tls.crt: there is no such file"},
        {"tls.key", NULL, "tls.key: there is no such file"},
        {"ca.crt", "", "ca.crt: it holds no certificate"},
        {"ca.crt", rig_pem(n1), "ca.crt: a certificate in it is not a CA certificate"},
        {"ca.crt", rig_text("%s%.200s", rig_pem(ca), rig_pem(ca)), "ca.crt: a certificate in it"},
        {"tls.crt", rig_key_pem(n1, NULL), "tls.crt: it holds no certificate"},
        {"tls.key", rig_pem(n1), "tls.key: it holds no private key"},
        {"tls.key", rig_key_pem(ca, NULL), "tls.key: the key does not match"},
        {"tls.key", rig_key_pem(n1, "secret"), "tls.key: the key is encrypted"},
        {"ca.crl", "0\x82 in DER", "ca.crl: it holds no revocation list"}};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const char *dir = rig_folder(n1, ca);

        rig_write(dir, cases[i].file, cases[i].text);
        assert_refused(dir, TLS_OF_NODE, cases[i].says);
        assert_refused(dir, TLS_OF_CLIENT, cases[i].says);
    }
}

static void what_is_no_file_is_refused_without_waiting(void **state)
{
    const char *dir = rig_folder(NULL, rig_authority());

    assert_int_equal(state_of(rig_open(dir, TLS_OF_CLIENT)).self.kind, IDENTITY_NONE);
    assert_refused(rig_text("%s/ca.crt", dir), TLS_OF_CLIENT, "is not a directory");
    assert_int_equal(mkfifo(rig_text("%s/ca.crl", dir), 0600), 0);
    assert_refused(dir, TLS_OF_CLIENT, "ca.crl: it cannot be read");
}

/* With a byte order mark and CRLF, and without the last newline. */
static const char *as_windows_saves(const char *text)
{
    char saved[4096] = "\xef\xbb\xbf";

    for (; text[1]; text++)
        test_note(saved, sizeof(saved), "%s%c", *text == '\n' ? "\r" : "", *text);
    return rig_text("%s", saved);
}

static void files_saved_on_windows_and_joined_are_read_whole(void **state)
{
    const struct rig_cert *one = rig_authority(), *two = rig_authority(), *n1 = rig_node(two, "n1");
    const char *dir = rig_folder(NULL, NULL);

    rig_write(dir, "ca.crt",
              rig_text("%s%s", as_windows_saves(rig_pem(one)), as_windows_saves(rig_pem(two))));
    rig_write(dir, "tls.crt", as_windows_saves(rig_pem(n1)));
    rig_write(dir, "tls.key", as_windows_saves(rig_key_pem(n1, NULL)));
    rig_write(dir, "ca.crl", "\xef\xbb\xbf\r\n");
    assert_true(holds(rig_open(dir, TLS_OF_NODE), n1));
}

static void a_pair_is_taken_once_both_halves_are_there(void **state)
{
    const struct rig_cert *ca = rig_authority(), *old = rig_node(ca, "n1");
    const struct rig_cert *next = rig_node(ca, "n1");
    const char *dir = rig_folder(old, ca);
    struct tls_files *f = rig_open(dir, TLS_OF_NODE);

    assert_look(f, TLS_LOOK_SAME, "");
    rig_write(dir, "tls.crt", rig_pem(next));
    assert_look(f, TLS_LOOK_KEPT, "does not match");
    assert_look(f, TLS_LOOK_SAME, "");
    assert_true(holds(f, old) && state_of(f).is_stale && tls_files_generation(f) == 1);
    rig_write(dir, "tls.key", rig_key_pem(next, NULL));
    assert_look(f, TLS_LOOK_TAKEN, "");
    assert_true(holds(f, next) && !state_of(f).is_stale && tls_files_generation(f) == 2);
    rig_write(dir, "ca.crt", NULL);
    assert_look(f, TLS_LOOK_KEPT, "no such file");
    rig_write(dir, "ca.crt", rig_pem(ca));
    assert_look(f, TLS_LOOK_SAME, "");
    assert_false(state_of(f).is_stale);
}

static void point(const char *dir, const char *to)
{
    const char *link = rig_text("%s/..data_tmp", dir);

    assert_int_equal(symlink(to, link), 0);
    assert_int_equal(rename(link, rig_text("%s/..data", dir)), 0);
}

static void a_swap_as_kubernetes_makes_it_is_seen(void **state)
{
    static const char *const names[] = {"ca.crt", "tls.crt", "tls.key"};
    const struct rig_cert *ca = rig_authority(), *next = rig_node(ca, "n1");
    const char *dir = rig_folder(NULL, NULL);
    struct tls_files *f;

    point(dir, rig_folder(rig_node(ca, "n1"), ca));
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        assert_int_equal(symlink(rig_text("..data/%s", names[i]), rig_text("%s/%s", dir, names[i])),
                         0);
    f = rig_open(dir, TLS_OF_NODE);
    point(dir, rig_folder(next, ca));
    assert_look(f, TLS_LOOK_TAKEN, "");
    point(dir, rig_folder(rig_node(ca, "n2"), ca));
    assert_look(f, TLS_LOOK_KEPT, "put one for node n1 of cluster " RIG_CLUSTER);
    assert_true(holds(f, next));
}

/* The holder connects to a node with these files. Returns how the node's handshake has ended. */
static int dial(struct rig_talk *t, const struct rig_cert *holder, const struct rig_cert *trusted,
                struct tls_files *f)
{
    rig_talk_init(t, rig_open(rig_folder(holder, trusted), TLS_OF_CLIENT), &(struct tls_expect){0},
                  f, false);
    rig_shake(t);
    return t->acceptor.rc;
}

static bool trusts(struct tls_files *f, const struct rig_talk *t)
{
    return tls_session_is_trusted(t->acceptor.session, f);
}

static void trust_ends_with_the_authority_or_a_revocation(void **state)
{
    const struct rig_cert *one = rig_authority(), *two = rig_authority();
    const struct rig_cert *ann = rig_user(one, "ann"), *bob = rig_user(two, "bob");
    const char *dir = rig_folder(rig_node(one, "n1"), one);
    struct tls_files *f = rig_open(dir, TLS_OF_NODE);
    struct rig_talk of_ann, of_bob;
    struct identity who;

    assert_int_equal(verify(f, bob, &who), -ERR_TLS);
    /* these two have the same name and no key identifiers */
    rig_write(dir, "ca.crt", rig_text("%s%s", rig_pem(one), rig_pem(two)));
    rig_write(dir, "ca.crl", rig_crl_pem(two, ann)); /* not two's to revoke */
    assert_look(f, TLS_LOOK_TAKEN, "");
    assert_int_equal(dial(&of_ann, ann, one, f), 1);
    assert_int_equal(dial(&of_bob, bob, one, f), 1);
    assert_true(trusts(f, &of_ann) && trusts(f, &of_bob));
    rig_write(dir, "ca.crl", rig_crl_pem(one, ann));
    assert_look(f, TLS_LOOK_TAKEN, "");
    assert_true(!trusts(f, &of_ann) && trusts(f, &of_bob));
    assert_int_equal(verify(f, ann, &who), -ERR_TLS);
    rig_write(dir, "ca.crt", rig_pem(one));
    assert_look(f, TLS_LOOK_TAKEN, "");
    assert_false(trusts(f, &of_bob));
    rig_talk_deinit(&of_ann);
    rig_talk_deinit(&of_bob);
}

/* top > upper > lower > root, and the node has an authority of its own. */
static void any_revoked_link_ends_new_and_open_connections_whatever_ca_crt_has(void **state)
{
    const struct rig_cert *own = rig_cert(NULL, (struct rig_spec){.subject = "own"});
    const struct rig_cert *top = rig_authority(), *upper = rig_cert(top, (struct rig_spec){0});
    const struct rig_cert *lower = rig_cert(upper, (struct rig_spec){.subject = "lower"});
    const struct rig_cert *root = rig_user(lower, "root"), *links[] = {root, lower, upper};
    const char *trusted[] = {rig_pem(top), rig_text("%s%s", rig_pem(top), rig_pem(upper)),
                             rig_text("%s%s", rig_pem(top), rig_pem(lower)), rig_pem(upper),
                             rig_pem(lower)}; /* which brings upper along */

    for (size_t i = 0; i < ARRAY_LEN(trusted) * ARRAY_LEN(links); i++) {
        const struct rig_cert *link = links[i % ARRAY_LEN(links)];
        const char *dir = rig_folder(rig_node(own, "n1"), NULL);
        struct rig_talk open, later;
        struct tls_files *f;

        rig_write(dir, "ca.crt", rig_text("%s%s", rig_pem(own), trusted[i / ARRAY_LEN(links)]));
        f = rig_open(dir, TLS_OF_NODE);
        assert_int_equal(dial(&open, root, own, f), 1);
        rig_write(dir, "ca.crl", rig_crl_pem(link->issuer, rig_user(link->issuer, "other")));
        assert_look(f, TLS_LOOK_TAKEN, "");
        assert_true(trusts(f, &open));
        rig_write(dir, "ca.crl", rig_crl_pem(link->issuer, link));
        assert_look(f, TLS_LOOK_TAKEN, "");
        assert_false(trusts(f, &open));
        assert_int_equal(dial(&later, root, own, f), -ERR_TLS);
        assert_says(tls_session_why(later.acceptor.session), "is revoked in ca.crl");
        rig_talk_deinit(&open);
        rig_talk_deinit(&later);
    }
}

static void an_authority_is_revoked_only_by_its_issuer(void **state)
{
    const struct rig_cert *top = rig_authority(), *middle = rig_cert(top, (struct rig_spec){0});
    const char *dir = rig_folder(rig_node(middle, "n1"), NULL);

    rig_write(dir, "ca.crt", rig_text("%s%s", rig_pem(top), rig_pem(middle)));
    /* a namesake's list; and an old authority may have given its own serial number away */
    rig_write(dir, "ca.crl",
              rig_text("%s%s", rig_crl_pem(rig_authority(), middle), rig_crl_pem(top, top)));
    rig_open(dir, TLS_OF_NODE);
    rig_write(dir, "ca.crl", rig_crl_pem(top, middle));
    assert_refused(dir, TLS_OF_NODE, "\"intermediate\" of the certificate is revoked");
}

static void the_chain_expires_with_its_first_link(void **state)
{
    const struct rig_cert *ca = rig_authority();
    const struct rig_cert *middle = rig_cert(ca, (struct rig_spec){.ends_s = RIG_DAY_S});
    const struct rig_cert *n1 = rig_node(middle, "n1");
    struct tls_files *f = rig_open(rig_folder(n1, ca), TLS_OF_NODE);
    struct buf chain = {0}, key = {0}, trusted = {0};

    assert_int_equal(state_of(f).self.expires_ms,
                     tls_x509_time_ms(X509_get0_notAfter(middle->cert)));
    assert_int_equal(state_of(f).authority_expires_ms,
                     tls_x509_time_ms(X509_get0_notAfter(ca->cert)));
    assert_true(state_of(f).ends_with_authority);
    assert_int_equal(tls_files_pem(f, &chain, &key, &trusted), 0);
    assert_true(slice_equal(buf_slice(&chain), slice_str(rig_pem(n1))));
    assert_true(slice_equal(buf_slice(&key), slice_str(rig_key_pem(n1, NULL))));
    assert_true(slice_equal(buf_slice(&trusted), slice_str(rig_pem(ca))));
    buf_deinit(&chain);
    buf_deinit(&key);
    buf_deinit(&trusted);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_uri_is_read_as_it_was_written),
        cmocka_unit_test(a_malformed_uri_names_nobody),
        cmocka_unit_test(only_one_uri_of_quoit_makes_an_identity),
        cmocka_unit_test(a_node_s_own_certificate_must_pass),
        cmocka_unit_test(the_fault_of_an_authority_is_told_as_that),
        cmocka_unit_test(name_constraints_do_not_read_the_common_name),
        cmocka_unit_test(each_unusable_file_is_named),
        cmocka_unit_test(what_is_no_file_is_refused_without_waiting),
        cmocka_unit_test(files_saved_on_windows_and_joined_are_read_whole),
        cmocka_unit_test(a_pair_is_taken_once_both_halves_are_there),
        cmocka_unit_test(a_swap_as_kubernetes_makes_it_is_seen),
        cmocka_unit_test(trust_ends_with_the_authority_or_a_revocation),
        cmocka_unit_test(any_revoked_link_ends_new_and_open_connections_whatever_ca_crt_has),
        cmocka_unit_test(an_authority_is_revoked_only_by_its_issuer),
        cmocka_unit_test(the_chain_expires_with_its_first_link),
    };
    return cmocka_run_group_tests(tests, NULL, rig_end);
}
