/* Logins, and nodes that refuse a certificate or password, as stories: see session_story.h. */
#include "tests/unit/client/session_story.h"

#include "client/library/scan/page_retry.h"

#define WRONG "the password is wrong"
#define BAD_CERTIFICATE "the certificate has expired"

static void begin_as_ann(struct story *t, const char *endpoints)
{
    begin(t, endpoints, true, 16);
    login_set(&t->s.login, slice_str("ann"), slice_str("old"));
}

static void greet_on(struct story *t, uint32_t conn, bool is_private)
{
    struct wire_response res = {.id = SESSION_HELLO_ID, .type = RESULT_HELLO, .now = node_hlc(t)};
    struct buf out = {0};

    assert_int_equal(session_hello(&t->s, conn, is_private, &out), 0);
    buf_deinit(&out);
    res.u.hello.protocol = WIRE_PROTOCOL;
    res.u.hello.node_id.b[0] = (uint8_t)letter(t, conn);
    deliver(t, conn, &res);
}

static void greet(struct story *t, char node)
{
    greet_on(t, conn_of(t, node), true);
}

static void answer_login_on(struct story *t, uint32_t conn, int code)
{
    struct wire_response res = {.id = SESSION_LOGIN_ID,
                                .error = {.code = code, .text = slice_str(WRONG)},
                                .type = RESULT_LOGIN,
                                .u.login = {.by = LOGIN_BY_PASSWORD, .user = slice_str("ann")}};

    deliver(t, conn, &res);
}

/* Answers the Hello and the login of a connection that was asked for. */
static void log_in(struct story *t, char node, const char *password, int code)
{
    char expected[32];

    greet(t, node);
    snprintf(expected, sizeof(expected), "login %c %s", node, password);
    EXPECT(t, expected);
    answer_login_on(t, conn_of(t, node), code);
}

/* One node, whose connection has served a request. */
static void ann_is_in(struct story *t)
{
    begin_as_ann(t, "a");
    get(t, "0");
    EXPECT(t, "connect a");
    log_in(t, 'a', "old", 0);
    EXPECT(t, "send a 0");
    answer(t, "0", 0);
    EXPECT(t, "0=OK");
}

static void tls_fails(struct story *t, char node)
{
    session_tls_failed(&t->s, t->now, conn_of(t, node), BAD_CERTIFICATE);
}

/* ---- logging in ---------------------------------------------------------------------------- */

static void test_a_wrong_password_fails_a_write_at_once_and_unsent(void **state)
{
    struct story t;

    begin_as_ann(&t, "ab");
    put(&t, "k");
    EXPECT(&t, "connect b");
    log_in(&t, 'b', "old", ERR_LOGIN);
    EXPECT(&t, "close b; connect a");
    log_in(&t, 'a', "old", ERR_LOGIN);
    EXPECT(&t, "close a; k=LOGIN");
    assert_string_equal(t.text, WRONG);
    assert_int_equal(t.attempts, 0);
    end(&t);
}

static void test_a_node_that_does_not_know_the_user_yet_is_left_for_another(void **state)
{
    struct story t;

    begin_as_ann(&t, "ab");
    put(&t, "k");
    EXPECT(&t, "connect b");
    log_in(&t, 'b', "old", ERR_LOGIN);
    EXPECT(&t, "close b; connect a");
    log_in(&t, 'a', "old", 0);
    EXPECT(&t, "send a k");
    end(&t);
}

static void test_a_wrong_password_is_tried_five_times_in_a_minute(void **state)
{
    struct story t;
    int n_logins = 0;

    begin_as_ann(&t, "a");
    for (uint64_t ms = 1000; ms < 61000; ms += 50) {
        at(&t, ms);
        get(&t, "k");
        run(&t);
        if (!strcmp(t.trace, "connect a")) {
            forget(&t);
            log_in(&t, 'a', "old", ERR_LOGIN);
            n_logins++;
            EXPECT(&t, "close a; k=LOGIN");
        } else {
            EXPECT(&t, "k=LOGIN");
        }
    }
    assert_int_equal(n_logins, 5);
    session_use_password(&t.s, t.now, slice_str("old"));
    get(&t, "same");
    EXPECT(&t, "same=LOGIN");
    session_use_password(&t.s, t.now, slice_str("new"));
    get(&t, "k");
    EXPECT(&t, "connect a");
    log_in(&t, 'a', "new", 0);
    EXPECT(&t, "send a k");
    end(&t);
}

/* Eight connections to a, which have all been greeted. */
static void begin_lanes(struct story *t)
{
    begin_as_ann(t, "");
    t->s.pool.lanes = 8;
    assert_int_equal(session_add_endpoint(&t->s, slice_str("a:1")), 0);
    for (uint32_t lane = 0; lane < 8; lane++) {
        struct session_request req = {.wire.op = OP_PING,
                                      .timeout_ms = 3000,
                                      .lane = lane + 1,
                                      .ctx = (void *)(uintptr_t) "p"};

        assert_int_equal(session_submit(&t->s, t->now, &req), 0);
    }
    run(t);
    forget(t);
    for (uint32_t lane = 0; lane < 8; lane++)
        greet_on(t, lane, true);
    EXPECT(t, "login a old");
}

static void test_many_connections_try_a_wrong_password_once(void **state)
{
    struct story t;

    begin_lanes(&t);
    answer_login_on(&t, 0, ERR_LOGIN);
    run(&t);
    assert_null(strstr(t.trace, "login"));
    assert_null(strstr(t.trace, "connect"));
    assert_int_equal(t.s.n_pending, 0);
    end(&t);
}

static void test_connections_take_turns_to_log_in(void **state)
{
    struct story t;

    begin_lanes(&t);
    session_lost(&t.s, t.now, 0, "reset");
    EXPECT(&t, "login a old");
    answer_login_on(&t, 1, 0);
    EXPECT(&t, "login a old; login a old; login a old; login a old; connect a; send a ");
    end(&t);
}

static void test_a_busy_node_is_waited_for_also_with_fail_fast(void **state)
{
    struct story t;

    begin_as_ann(&t, "a");
    assert_int_equal(submit(&t, OP_PUT, "k", SESSION_FAIL_FAST), 0);
    EXPECT(&t, "connect a");
    log_in(&t, 'a', "old", ERR_OVERLOADED);
    EXPECT(&t, "close a");
    at(&t, t.now + POOL_BACKOFF_FIRST_MS);
    EXPECT(&t, "connect a");
    log_in(&t, 'a', "old", ERR_TOO_MANY_CONNECTIONS);
    EXPECT(&t, "close a");
    at(&t, 4000);
    EXPECT(&t, "k=TOO_MANY_CONNECTIONS");
    end(&t);
}

static void test_a_node_without_users_gets_no_request(void **state)
{
    struct story t;

    begin_as_ann(&t, "a");
    put(&t, "k");
    EXPECT(&t, "connect a");
    log_in(&t, 'a', "old", ERR_UNSUPPORTED);
    EXPECT(&t, "close a; k=LOGIN");
    assert_string_equal(t.text, LOGIN_NO_USERS);
    end(&t);
}

static void test_a_login_as_nobody_is_no_login(void **state)
{
    struct wire_response res = {.id = SESSION_LOGIN_ID, .type = RESULT_LOGIN};
    struct session_done done;
    struct story t;

    begin_as_ann(&t, "a");
    put(&t, "k");
    run(&t);
    greet(&t, 'a');
    EXPECT(&t, "connect a; login a old");
    assert_int_equal(session_answer(&t.s, t.now, 0, &res, &done), -ERR_BAD_REQUEST);
    EXPECT(&t, "");
    end(&t);
}

static void test_no_password_is_sent_in_the_open(void **state)
{
    struct story t;

    begin_as_ann(&t, "a");
    get(&t, "k");
    EXPECT(&t, "connect a");
    greet_on(&t, 0, false);
    EXPECT(&t, "close a; k=TLS");
    assert_string_equal(t.text, LOGIN_NOT_PRIVATE);
    end(&t);
}

/* ---- certificates -------------------------------------------------------------------------- */

static void test_one_bad_certificate_fails_no_request(void **state)
{
    struct story t;

    begin(&t, "ab", true, 16);
    put(&t, "k");
    EXPECT(&t, "connect b");
    tls_fails(&t, 'b');
    EXPECT(&t, "close b; connect a");
    greet(&t, 'a');
    EXPECT(&t, "send a k");
    answer(&t, "k", 0);
    EXPECT(&t, "k=OK");
    put(&t, "l"); /* a restarts: it is waited for */
    down(&t, 'a');
    EXPECT(&t, "connect a");
    down(&t, 'a');
    EXPECT(&t, "");
    end(&t);
}

static void test_a_slow_node_is_waited_for_beside_a_bad_certificate(void **state)
{
    struct buf out = {0};
    struct story t;

    begin(&t, "ab", true, 16);
    put(&t, "k");
    EXPECT(&t, "connect b");
    tls_fails(&t, 'b');
    EXPECT(&t, "close b; connect a");
    assert_int_equal(session_hello(&t.s, conn_of(&t, 'a'), true, &out), 0);
    at(&t, t.now + POOL_CONNECT_MS);
    run(&t);
    assert_non_null(strstr(t.trace, "close a"));
    assert_int_equal(t.s.n_pending, 1);
    buf_deinit(&out);
    end(&t);
}

static void test_a_refused_certificate_fails_at_once_beside_a_dead_endpoint(void **state)
{
    struct story t;

    begin(&t, "ab", true, 16);
    put(&t, "k");
    EXPECT(&t, "connect b");
    tls_fails(&t, 'b');
    EXPECT(&t, "close b; connect a");
    down(&t, 'a');
    EXPECT(&t, "k=TLS");
    assert_string_equal(t.text, BAD_CERTIFICATE);
    end(&t);
}

static void test_plain_text_at_a_port_with_tls_gets_the_nodes_sentence(void **state)
{
    struct wire_response res = {.error = {.code = ERR_TLS, .text = slice_str("use --tls")}};
    struct story t;

    begin(&t, "a", true, 16);
    put(&t, "k");
    EXPECT(&t, "connect a");
    deliver(&t, 0, &res);
    EXPECT(&t, "close a; k=TLS");
    assert_string_equal(t.text, "use --tls");
    end(&t);
}

static void test_tls_that_breaks_later_leaves_a_write_unknown(void **state)
{
    struct story t;

    ann_is_in(&t);
    put(&t, "k");
    EXPECT(&t, "send a k");
    tls_fails(&t, 'a');
    EXPECT(&t, "k=UNKNOWN_OUTCOME");
    end(&t);
}

static void test_endpoints_are_expected_by_host_and_members_by_name(void **state)
{
    struct session_expect whom;
    struct story t;

    begin(&t, "a", false, 16);
    assert_int_equal(submit(&t, OP_RING, "", 0), 0);
    run(&t);
    greet(&t, 'a');
    run(&t);
    t.b_at = 'x';
    give_ring(&t, 1);
    assert_true(session_expect(&t.s, conn_of(&t, 'a'), &whom));
    assert_string_equal(whom.host, "a");
    assert_string_equal(whom.name, "");
    assert_true(session_expect(&t.s, conn_of(&t, 'x'), &whom));
    assert_string_equal(whom.host, "");
    assert_string_equal(whom.name, "b");
    assert_int_equal(whom.cluster.b[0], 1);

    assert_int_equal(submit(&t, OP_RING, "", 0), 0);
    run(&t);
    t.b_at = 'c'; /* two members at one address are tried in turn */
    give_ring(&t, 2);
    assert_false(session_expect(&t.s, conn_of(&t, 'x'), &whom));
    assert_true(session_expect(&t.s, conn_of(&t, 'c'), &whom));
    assert_string_equal(whom.name, "b");
    pool_down(&t.s.pool, conn_of(&t, 'c'), "another name", t.now);
    assert_true(session_expect(&t.s, conn_of(&t, 'c'), &whom));
    assert_string_equal(whom.name, "c");
    end(&t);
}

/* ---- LOGIN on an open connection ----------------------------------------------------------- */

static void test_writes_in_flight_end_before_a_connection_is_renewed(void **state)
{
    struct story t;

    ann_is_in(&t);
    put(&t, "slow");
    put(&t, "k");
    EXPECT(&t, "send a slow; send a k");
    session_use_password(&t.s, t.now, slice_str("new"));
    answer(&t, "k", ERR_LOGIN);
    put(&t, "later");
    EXPECT(&t, "");
    answer(&t, "slow", 0);
    EXPECT(&t, "slow=OK; close a; connect a");
    log_in(&t, 'a', "new", 0);
    EXPECT(&t, "send a k; send a later");
    end(&t);
}

static void test_an_unknown_user_asks_each_node_once_and_may_still_ping(void **state)
{
    struct story t;

    begin(&t, "ab", true, 16);
    put(&t, "k");
    EXPECT(&t, "connect b");
    greet(&t, 'b');
    EXPECT(&t, "send b k");
    answer(&t, "k", ERR_LOGIN);
    EXPECT(&t, "connect a");
    greet(&t, 'a');
    EXPECT(&t, "send a k");
    answer(&t, "k", ERR_LOGIN);
    EXPECT(&t, "k=LOGIN");
    assert_int_equal(submit(&t, OP_PING, "p", 0), 0);
    EXPECT(&t, "send a ");
    at(&t, t.now + 1);
    put(&t, "l"); /* the user may exist by now */
    EXPECT(&t, "send b l");
    end(&t);
}

static void test_a_refused_connection_is_renewed_if_it_is_old_or_the_files_are_new(void **state)
{
    struct story t;

    for (int is_old = 0; is_old < 2; is_old++) {
        begin(&t, "a", true, 16);
        put(&t, "k");
        run(&t);
        greet(&t, 'a');
        EXPECT(&t, "connect a; send a k");
        if (is_old)
            t.now += 1000;
        else
            session_note_files(&t.s);
        answer(&t, "k", ERR_LOGIN);
        EXPECT(&t, "close a; connect a");
        greet(&t, 'a');
        EXPECT(&t, "send a k");
        answer(&t, "k", ERR_LOGIN);
        EXPECT(&t, "k=LOGIN");
        end(&t);
    }
}

static void test_denied_is_final_and_keeps_the_connection(void **state)
{
    struct story t;

    ann_is_in(&t);
    assert_int_equal(submit(&t, OP_PUT, "k", SESSION_REPEAT), 0);
    EXPECT(&t, "send a k");
    answer(&t, "k", ERR_DENIED);
    get(&t, "l");
    EXPECT(&t, "send a l; k=DENIED");
    assert_true(page_retry_is_final(-ERR_DENIED) && page_retry_is_final(-ERR_LOGIN) &&
                page_retry_is_final(-ERR_TLS));
    end(&t);
}

static void test_a_strong_write_in_doubt_stays_unknown_after_a_refusal(void **state)
{
    struct story t;

    ann_is_in(&t);
    assert_int_equal(submit(&t, OP_UPDATE, "k", 0), 0);
    EXPECT(&t, "send a k");
    down(&t, 'a');
    at(&t, t.now + POOL_BACKOFF_FIRST_MS);
    EXPECT(&t, "connect a");
    log_in(&t, 'a', "old", ERR_LOGIN);
    EXPECT(&t, "close a; k=UNKNOWN_OUTCOME");
    assert_non_null(strstr(t.text, "LOGIN"));
    end(&t);
}

/* ---- a handle changes its own password ----------------------------------------------------- */

static void change_password(struct story *t)
{
    struct wire_access_request order = {.order = ACCESS_USER_PASSWORD,
                                        .user.name = slice_str("ann")};
    struct session_request req = {.wire.op = OP_ACCESS,
                                  .wire.u.access = &order,
                                  .timeout_ms = 3000,
                                  .flags = SESSION_SECRET | SESSION_OWN_PASSWORD,
                                  .ctx = (void *)(uintptr_t) "change"};

    assert_true(login_begin_change(&t->s.login, slice_str("new")));
    assert_false(login_begin_change(&t->s.login, slice_str("newer")));
    assert_int_equal(session_submit(&t->s, t->now, &req), 0);
}

static void answer_change(struct story *t, int code)
{
    struct wire_response res = {
        .id = sent_of(t, "")->id, .error.code = code, .type = RESULT_ACCESS};

    deliver(t, sent_of(t, "")->conn, &res);
}

static void test_an_order_is_kept_whole_and_its_secrets_are_wiped(void **state)
{
    char role[] = "writer";
    struct slice roles[] = {slice_str(role)};
    struct wire_access_request order = {
        .order = ACCESS_USER_ADD,
        .user = {.name = slice_str("bob"),
                 .roles = roles,
                 .n_roles = 1,
                 .password = {.cost = ACCESS_PASSWORD_COST, .salt = "salt", .hash = "the hash"}}};
    struct session_request req = {.wire = {.op = OP_ACCESS, .u.access = &order},
                                  .timeout_ms = 3000,
                                  .flags = SESSION_SECRET,
                                  .ctx = (void *)(uintptr_t) "add"};
    struct slice kept;
    struct story t;

    ann_is_in(&t);
    assert_int_equal(session_submit(&t.s, t.now, &req), 0);
    memset(role, 0, sizeof(role));
    memset(roles, 0, sizeof(roles));
    memset(&order, 0, sizeof(order));
    EXPECT(&t, "send a ");
    assert_true(slice_equal(t.request.u.access->user.roles[0], slice_str("writer")));
    assert_string_equal((const char *)t.request.u.access->user.password.hash, "the hash");
    kept = buf_slice(&t.s.slots[(uint32_t)t.request.id].bytes);
    assert_non_null(memmem(kept.data, kept.len, "the hash", 8));
    answer_change(&t, 0);
    EXPECT(&t, "add=OK");
    assert_null(memmem(kept.data, kept.len, "the hash", 8));
    end(&t);
}

static void test_a_node_that_lacks_the_new_password_yet_is_waited_for(void **state)
{
    struct story t;

    ann_is_in(&t);
    change_password(&t);
    get(&t, "k");
    EXPECT(&t, "send a ; send a k");
    answer(&t, "k", ERR_LOGIN);
    answer_change(&t, 0);
    EXPECT(&t, "change=OK; close a; connect a");
    log_in(&t, 'a', "new", ERR_LOGIN);
    EXPECT(&t, "close a");
    at(&t, t.now + 1000);
    EXPECT(&t, "connect a");
    log_in(&t, 'a', "new", 0);
    EXPECT(&t, "send a k");
    end(&t);
}

static void test_a_change_that_was_refused_keeps_the_old_password(void **state)
{
    struct story t;

    ann_is_in(&t);
    change_password(&t);
    EXPECT(&t, "send a ");
    answer_change(&t, ERR_REFUSED);
    EXPECT(&t, "change=REFUSED");
    down(&t, 'a');
    get(&t, "k");
    EXPECT(&t, "connect a");
    log_in(&t, 'a', "old", ERR_LOGIN);
    EXPECT(&t, "close a; k=LOGIN");
    end(&t);
}

static void test_after_a_lost_answer_both_passwords_are_tried(void **state)
{
    struct story t;

    ann_is_in(&t);
    change_password(&t);
    EXPECT(&t, "send a ");
    down(&t, 'a');
    EXPECT(&t, "change=UNKNOWN_OUTCOME");
    at(&t, t.now + POOL_BACKOFF_FIRST_MS);
    get(&t, "k");
    EXPECT(&t, "connect a");
    log_in(&t, 'a', "old", ERR_LOGIN);
    at(&t, t.now + 2 * (uint64_t)POOL_BACKOFF_FIRST_MS);
    EXPECT(&t, "close a; connect a");
    log_in(&t, 'a', "new", 0);
    EXPECT(&t, "send a k");
    end(&t);
}

static void test_no_hash_is_sent_in_the_open(void **state)
{
    struct session_action a;
    struct buf out = {0};
    struct story t;

    begin(&t, "a", true, 16);
    change_password(&t);
    EXPECT(&t, "connect a");
    greet_on(&t, 0, false);
    assert_true(session_next(&t.s, t.now, &a) && a.type == SESSION_SEND);
    assert_int_equal(session_pack(&t.s, t.now, a.slot, &out), -ERR_TLS);
    assert_int_equal(out.len, 0);
    EXPECT(&t, "change=TLS");
    assert_string_equal(t.text, LOGIN_NOT_PRIVATE);
    end(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_wrong_password_fails_a_write_at_once_and_unsent),
        cmocka_unit_test(test_a_node_that_does_not_know_the_user_yet_is_left_for_another),
        cmocka_unit_test(test_a_wrong_password_is_tried_five_times_in_a_minute),
        cmocka_unit_test(test_many_connections_try_a_wrong_password_once),
        cmocka_unit_test(test_connections_take_turns_to_log_in),
        cmocka_unit_test(test_a_busy_node_is_waited_for_also_with_fail_fast),
        cmocka_unit_test(test_a_node_without_users_gets_no_request),
        cmocka_unit_test(test_a_login_as_nobody_is_no_login),
        cmocka_unit_test(test_no_password_is_sent_in_the_open),
        cmocka_unit_test(test_one_bad_certificate_fails_no_request),
        cmocka_unit_test(test_a_slow_node_is_waited_for_beside_a_bad_certificate),
        cmocka_unit_test(test_a_refused_certificate_fails_at_once_beside_a_dead_endpoint),
        cmocka_unit_test(test_plain_text_at_a_port_with_tls_gets_the_nodes_sentence),
        cmocka_unit_test(test_tls_that_breaks_later_leaves_a_write_unknown),
        cmocka_unit_test(test_endpoints_are_expected_by_host_and_members_by_name),
        cmocka_unit_test(test_writes_in_flight_end_before_a_connection_is_renewed),
        cmocka_unit_test(test_an_unknown_user_asks_each_node_once_and_may_still_ping),
        cmocka_unit_test(test_a_refused_connection_is_renewed_if_it_is_old_or_the_files_are_new),
        cmocka_unit_test(test_denied_is_final_and_keeps_the_connection),
        cmocka_unit_test(test_a_strong_write_in_doubt_stays_unknown_after_a_refusal),
        cmocka_unit_test(test_an_order_is_kept_whole_and_its_secrets_are_wiped),
        cmocka_unit_test(test_a_node_that_lacks_the_new_password_yet_is_waited_for),
        cmocka_unit_test(test_a_change_that_was_refused_keeps_the_old_password),
        cmocka_unit_test(test_after_a_lost_answer_both_passwords_are_tried),
        cmocka_unit_test(test_no_hash_is_sent_in_the_open),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
