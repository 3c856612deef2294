/* The public calls of transactions, against a node that answers from a script and notes what it was
 * asked: "get k", or the items of a transaction in brackets, such as "[version k, put k]". */
#include "tests/unit/client/forked_node.h"

#include "client/library/session/txn_id_text.h"
#include "proto/base/array.h"
#include "proto/base/c_string.h"

#define BUCKET 7u
#define PATIENT_MS 60000u
#define UPDATE(...) (&(struct quoit_update){.size = sizeof(struct quoit_update), __VA_ARGS__})
#define SCRIPT(...) begin(*state, (const struct step[STEPS_MAX]){__VA_ARGS__})
#define STEPS_MAX 4u
#define DONE                                                                                       \
    {                                                                                              \
        .outcome = TXN_DONE                                                                        \
    }
#define REFUSED(index)                                                                             \
    {                                                                                              \
        .outcome = TXN_REFUSED, .item = (index)                                                    \
    }
#define FAILS(error, index)                                                                        \
    {                                                                                              \
        .code = (error), .item = (index)                                                           \
    }

/* The answer to a transaction; all zero: none. The last step is repeated. */
struct step {
    enum wire_txn_outcome outcome;
    int code;
    uint32_t item;
};

/* Shared with the node's process. */
static struct {
    struct step steps[STEPS_MAX];
    unsigned n_txns, n_done;
    bool reserves;        /* false: it takes a reservation for a read, as older nodes do */
    uint64_t reservation; /* the last that was asked for */
    char asked[2048];
    struct txn_id last; /* id and mark of the last transaction; of a question: its doubts */
} * shared;

static struct quoit *q;
static struct quoit_options options;
static struct quoit_result r;
static struct quoit_txn told;
static unsigned n_runs;
static unsigned left = UINT32_MAX; /* allocations until one fails */

void *__real_malloc(size_t n);
void *__real_realloc(void *p, size_t n);
void *__real_calloc(size_t n, size_t size);
void *__wrap_malloc(size_t n);
void *__wrap_realloc(void *p, size_t n);
void *__wrap_calloc(size_t n, size_t size);

void *__wrap_malloc(size_t n)
{
    return left-- == 0 ? NULL : __real_malloc(n);
}

void *__wrap_realloc(void *p, size_t n)
{
    return left-- == 0 ? NULL : __real_realloc(p, n);
}

void *__wrap_calloc(size_t n, size_t size)
{
    return left-- == 0 ? NULL : __real_calloc(n, size);
}

/* ---- the node ------------------------------------------------------------------------------ */

static void note(const char *before, const char *what, struct slice key)
{
    c_string_append(shared->asked, sizeof(shared->asked), "%s%s %.*s", before, what, (int)key.len,
                    (const char *)key.data);
}

static void note_txn(const struct wire_request *req)
{
    static const char *const kinds[] = {"put", "del", "add", "expire", "get"};

    for (size_t i = 0; i < req->u.txn.n_items; i++) {
        const struct wire_txn_item *item = &req->u.txn.items[i];
        const char *check = item->update.condition == IF_ABSENT ? "absent"
                            : item->update.if_version.hlc == 9  ? "version"
                                                                : "check";

        note(i ? ", " : "[", item->update.kind == UPDATE_CHECK ? check : kinds[item->update.kind],
             item->key.partition);
        if (item->update.kind == UPDATE_ADD && item->update.condition != IF_ANY)
            c_string_append(shared->asked, sizeof(shared->asked), " if %s", check);
    }
    c_string_append(shared->asked, sizeof(shared->asked), "] ");
    if (req->u.txn.reserve_ms)
        shared->reservation = req->u.txn.reservation;
    if (req->u.txn.reservation && req->u.txn.reservation == shared->reservation)
        c_string_append(shared->asked, sizeof(shared->asked), "lease %u ", req->u.txn.reserve_ms);
    shared->last = (struct txn_id){req->u.txn.id, req->attempt.mark, req->attempt.mark};
    if (req->u.txn.n_items == 0)
        shared->last =
            (struct txn_id){req->u.txn.id, req->attempt.doubt_first, req->attempt.doubt_last};
}

/* False: no answer. */
static bool answer_txn(const struct wire_request *req, struct wire_response *res)
{
    static struct wire_update_result results[LIMIT_TXN_ITEMS];
    size_t at = shared->n_txns < STEPS_MAX ? shared->n_txns : STEPS_MAX - 1;
    struct step step;

    while (at > 0 && !shared->steps[at].outcome && !shared->steps[at].code)
        at--;
    step = shared->steps[at];
    note_txn(req);
    if (wire_txn_reserves(&req->u.txn)) {
        if (shared->reserves)
            res->u.txn = (struct wire_txn_result){.outcome = TXN_RESERVED};
        else
            res->u.txn = (struct wire_txn_result){TXN_REFUSED, results, 1};
        return true;
    }
    shared->n_txns++;
    shared->n_done += step.outcome == TXN_DONE;
    for (size_t i = 0; i < req->u.txn.n_items; i++)
        results[i] = (struct wire_update_result){
            .existed = i == 0, .value = req->u.txn.items[i].key.partition, .version.hlc = 20 + i};
    res->u.txn = (struct wire_txn_result){.outcome = step.outcome, .results = results};
    res->u.txn.n_results = step.outcome == TXN_DONE ? req->u.txn.n_items : 0;
    if (step.outcome == TXN_REFUSED) {
        res->u.txn.n_results = 1;
        res->u.txn.refused = step.item;
    }
    if (step.code)
        res->error = (struct wire_error){
            .code = step.code, .text = slice_str("no: not so"), .item = step.item + 1};
    return step.outcome || step.code;
}

/* The key "none" is absent, "bad" is corrupt, and every other has the value 5 in version 9. */
static void answer(struct node *node, const struct wire_request *req, struct buf *out)
{
    struct wire_response res = {.id = req->id, .type = op_table[req->op].result, .now = 1000};

    if (req->op == OP_HELLO)
        res.u.hello.protocol = WIRE_PROTOCOL;
    if (req->op == OP_GET) {
        note("", req->level == LEVEL_QUORUM ? "get" : "peek", req->key.partition);
        c_string_append(shared->asked, sizeof(shared->asked), " ");
        if (slice_equal(req->key.partition, slice_str("bad")))
            res.error.code = ERR_CORRUPT;
        else if (!slice_equal(req->key.partition, slice_str("none")))
            res.u.get =
                (struct wire_get_result){.found = true, .value = slice_str("5"), .version.hlc = 9};
    }
    if (req->op != OP_TXN || answer_txn(req, &res))
        wire_response_pack(&res, out);
}

/* The node serves one connection after the other, so it is done with the last handle's requests
 * when it answers the new one. */
static void reconnect(const struct node *node)
{
    struct quoit_config config;

    quoit_free(q);
    quoit_config_init(&config);
    config.endpoints = node->address;
    config.direct = true;
    config.level = QUOIT_ONE;
    config.timeout_ms = PATIENT_MS;
    assert_int_equal(quoit_new(&config, &q), 0);
    assert_int_equal(quoit_ping(q, NULL, NULL), 0);
}

static void begin(const struct node *node, const struct step steps[STEPS_MAX])
{
    reconnect(node);
    memset(shared, 0, sizeof(*shared));
    memcpy(shared->steps, steps, sizeof(shared->steps));
    options = (struct quoit_options){.bucket = BUCKET};
    told = (struct quoit_txn){.size = sizeof(told)};
    n_runs = 0;
}

/* ---- quoit_txn ----------------------------------------------------------------------------- */

static int get_a_put_bb(struct quoit_txn *to)
{
    struct quoit_item items[] = {{.key = "a", .key_len = 1},
                                 {.key = "bb", .key_len = 2, .update = UPDATE(.kind = 0)}};

    return quoit_txn(q, items, 2, to, &options, &r);
}

static void each_answer_has_its_code_results_and_item(void **state)
{
    SCRIPT(DONE, REFUSED(1), {.outcome = TXN_DONE_BEFORE}, FAILS(ERR_NOT_NUMBER, 1));
    assert_int_equal(get_a_put_bb(&told), 0);
    assert_true(told.n_results == 2 && told.item == QUOIT_NO_ITEM);
    assert_true(told.results[1].value_len == 2 && told.results[1].version.hlc == 21);
    assert_memory_equal(told.results[1].value, "bb", 2);
    assert_int_equal(told.results[0].existed, QUOIT_EXISTED_YES);
    assert_int_equal(told.results[1].existed, QUOIT_EXISTED_NOT_KNOWN);
    assert_int_equal(get_a_put_bb(&told), QUOIT_CONFLICT);
    assert_true(told.n_results == 1 && told.item == 1);
    assert_int_equal(get_a_put_bb(&told), QUOIT_DONE_BEFORE);
    assert_true(told.n_results == 0 && told.item == QUOIT_NO_ITEM);
    assert_int_equal(get_a_put_bb(&told), -QUOIT_ERR_NOT_NUMBER);
    assert_int_equal(told.item, 1);
    assert_string_equal(r.text, "item 2: no: not so");
}

static void is_refused(const struct quoit_item *items, size_t n, int code, const char *words)
{
    assert_int_equal(quoit_txn(q, items, n, &told, &options, &r), code);
    if (!strstr(r.text, words))
        fail_msg("\"%s\" lacks \"%s\"", r.text, words);
    assert_string_equal(told.text, r.text);
    assert_int_equal(shared->n_txns + quoit_pending(q), 0);
}

static void a_wrong_transaction_is_refused_with_its_cure_and_not_sent(void **state)
{
    static struct quoit_item items[QUOIT_TXN_LARGE_ITEMS_MAX + 1];

    SCRIPT(DONE);
    for (size_t i = 0; i < ARRAY_LEN(items); i++)
        items[i] = (struct quoit_item){.key = "k", .key_len = 1};
    is_refused(items, 0, -QUOIT_ERR_BAD_REQUEST, "is empty");
    is_refused(NULL, 1, -QUOIT_ERR_BAD_REQUEST, "is empty");
    is_refused(items, ARRAY_LEN(items), -QUOIT_ERR_BAD_REQUEST, "at most 1,000 items");
    items[2].key_len = 0;
    is_refused(items, 3, -QUOIT_ERR_KEY_EMPTY, "item 3: ");
    assert_int_equal(told.item, 2);
    items[2].key_len = QUOIT_KEY_BYTES_MAX + 1;
    is_refused(items, 3, -QUOIT_ERR_KEY_TOO_LARGE, "item 3: ");
    assert_true(r.limit == QUOIT_KEY_BYTES_MAX && r.actual == r.limit + 1);
    items[2] = (struct quoit_item){.bucket = QUOIT_BUCKET_DEFAULT, .key = "k", .key_len = 1};
    is_refused(items, 3, -QUOIT_ERR_NOT_STRONG, "--kind strong");
    items[2] = items[0];
    items[1].update = UPDATE(.kind = QUOIT_UPDATE_CHECK);
    is_refused(items, 3, -QUOIT_ERR_BAD_REQUEST, "CHECK needs a condition");
    items[1].update = UPDATE(.at_least = 1);
    is_refused(items, 3, -QUOIT_ERR_BAD_REQUEST, "no condition");
    items[1].update = items[2].update = UPDATE(.value = "", .value_len = SIZE_MAX / 2 + 1);
    is_refused(items, 3, -QUOIT_ERR_VALUE_TOO_LARGE, "4 MiB");
    items[1].update = items[2].update =
        UPDATE(.value = "", .value_len = QUOIT_TXN_BYTES_MAX / 2 + 1);
    is_refused(items, 3, -QUOIT_ERR_VALUE_TOO_LARGE, "4 MiB");
    assert_true(r.limit == QUOIT_TXN_BYTES_MAX && r.actual == r.limit + 2);
    options.level = QUOIT_ALL;
    is_refused(items, 1, -QUOIT_ERR_BAD_REQUEST, "at quorum");
    assert_int_equal(quoit_txn_outcome(q, "abc", NULL, &r), -QUOIT_ERR_BAD_REQUEST);
    assert_non_null(strstr(r.text, "typo"));
    told.size = 0;
    assert_int_equal(quoit_txn(q, items, 1, &told, NULL, &r), -QUOIT_ERR_BAD_REQUEST);
}

static bool has_arrived(void *ctx)
{
    return shared->n_txns > 0;
}

static void the_ticket_of_a_stopped_call_asks_for_its_attempt(void **state)
{
    struct txn_id sent;

    SCRIPT({0}, {.outcome = TXN_NOT_DONE}, {.outcome = TXN_DONE_BEFORE});
    quoit_stop_when(q, has_arrived, NULL);
    assert_int_equal(get_a_put_bb(&told), -QUOIT_ERR_UNKNOWN_OUTCOME);
    reconnect(*state);
    sent = shared->last;
    assert_int_equal(quoit_txn_outcome(q, told.ticket, NULL, &r), QUOIT_NOT_DONE);
    assert_memory_equal(&shared->last, &sent, sizeof(sent));
    assert_int_equal(quoit_txn_outcome(q, told.ticket, NULL, &r), 0);
}

static void without_a_struct_for_it_the_ticket_ends_the_text(void **state)
{
    struct txn_id ticket;

    SCRIPT(FAILS(ERR_UNKNOWN_OUTCOME, 0));
    assert_int_equal(get_a_put_bb(NULL), -QUOIT_ERR_UNKNOWN_OUTCOME);
    assert_true(txn_id_read(strrchr(r.text, ' ') + 1, &ticket));
}

/* ---- quoit_transact ------------------------------------------------------------------------ */

/* The body is a text: "?k" reads k, "+k" adds 1 to it, "!" aborts. k is a, b, n(one) or x (bad). */
static int body(struct quoit_tx *tx, void *ctx)
{
    n_runs++;
    for (const char *c = *(const char **)ctx; *c; c += 2) {
        const char *key = c[1] == 'n' ? "none" : c[1] == 'x' ? "bad" : c[1] == 'a' ? "a" : "b";

        if (*c == '!')
            return QUOIT_ABORTED;
        if (*c == '?')
            quoit_tx_get(tx, key, strlen(key), NULL, NULL);
        else
            quoit_tx_update(tx, key, strlen(key), UPDATE(.kind = QUOIT_UPDATE_ADD, .amount = 1),
                            NULL);
    }
    return 0;
}

static void transact(const char *text, int code, const char *asked)
{
    assert_int_equal(quoit_transact(q, body, (void *)&text, &told, &options, &r), code);
    if (asked)
        assert_string_equal(shared->asked, asked);
}

static void a_key_is_read_once_and_checked_before_the_updates(void **state)
{
    SCRIPT({.outcome = TXN_DONE_BEFORE});
    transact("+b?a?n?a+a", 0, "get a get none [absent none, add b, add a if version] ");
}

static void a_failed_check_runs_the_body_again(void **state)
{
    SCRIPT(REFUSED(0), DONE);
    transact("?a+a", 0, "get a [add a if version] get a [add a if version] ");
    SCRIPT(REFUSED(0), REFUSED(1), DONE);
    transact("?a?n+n+n", 0, NULL);
    assert_int_equal(n_runs, 3);
}

#define RUN "get a [add b, add a if version] "
#define KEYS "[absent a, absent b] "

static void from_the_third_run_on_the_keys_are_reserved(void **state)
{
    SCRIPT(REFUSED(1), REFUSED(1), REFUSED(1), DONE);
    shared->reserves = true;
    transact("+b?a+a", 0, NULL);
    reconnect(*state); /* a release is not waited for beyond its lease */
    assert_string_equal(shared->asked, RUN RUN KEYS "lease 50 " RUN "lease 0 " KEYS "lease 0 " KEYS
                                                    "lease 1000 " RUN "lease 0 " KEYS "lease 0 ");
}

static void an_older_node_is_asked_for_a_reservation_once(void **state)
{
    SCRIPT(REFUSED(1), REFUSED(1), REFUSED(1), DONE);
    transact("+b?a+a", 0, RUN RUN KEYS "lease 50 " RUN RUN);
}

static void a_body_that_only_reads_is_checked_unless_it_reads_one_key(void **state)
{
    SCRIPT(REFUSED(1), DONE);
    transact("?a?n", 0,
             "get a get none [version a, absent none] get a get none [version a, absent none] ");
    SCRIPT(DONE);
    transact("?a", 0, "get a ");
    SCRIPT(DONE);
    transact("", 0, "");
}

static void an_abort_counts_only_after_its_reads_were_checked(void **state)
{
    SCRIPT(REFUSED(0), DONE);
    transact("?a?b+a!", QUOIT_ABORTED,
             "get a get b [version a, version b] get a get b [version a, version b] ");
    SCRIPT(FAILS(ERR_DENIED, 1));
    transact("?a?b!", -QUOIT_ERR_DENIED, NULL);
    assert_string_equal(r.text, "read 2: no: not so");
    assert_int_equal(told.item, QUOIT_NO_ITEM);
}

static void a_refused_update_counts_only_after_the_reads_were_checked(void **state)
{
    SCRIPT(REFUSED(1), REFUSED(0), REFUSED(1), DONE);
    transact("?a+a+b", QUOIT_CONFLICT,
             "get a [add a if version, add b] [version a] "
             "get a [add a if version, add b] [version a] ");
    assert_int_equal(told.item, 1);
    SCRIPT(FAILS(ERR_OVERFLOW, 1), DONE);
    transact("?a+b", -QUOIT_ERR_OVERFLOW, "get a [version a, add b] [version a] ");
    assert_string_equal(r.text, "update 1: no: not so");
}

static void a_key_that_is_read_and_written_counts_once(void **state)
{
    char text[2 * QUOIT_TXN_LARGE_ITEMS_MAX + 5] = "?a";

    for (size_t i = 0; i < QUOIT_TXN_LARGE_ITEMS_MAX; i++)
        c_string_append(text, sizeof(text), "+a");
    SCRIPT(DONE);
    transact(text, 0, NULL);
    c_string_append(text, sizeof(text), "?b");
    SCRIPT(DONE);
    transact(text, -QUOIT_ERR_BAD_REQUEST, "get a get b [version a, version b] ");
    SCRIPT(FAILS(ERR_OVERFLOW, 0), DONE);
    transact("?a+a", -QUOIT_ERR_OVERFLOW, "get a [add a if version] [version a] ");
    assert_string_equal(r.text, "update 1: no: not so");
}

static void a_failure_that_the_body_ignores_prevents_the_commit(void **state)
{
    char text[2 * QUOIT_TXN_LARGE_ITEMS_MAX + 3] = "";

    SCRIPT(DONE);
    transact("+a?x?b", -QUOIT_ERR_CORRUPT, "get bad ");
    SCRIPT(DONE);
    for (size_t i = 0; i <= QUOIT_TXN_LARGE_ITEMS_MAX; i++)
        c_string_append(text, sizeof(text), "+a");
    transact(text, -QUOIT_ERR_BAD_REQUEST, "");
    assert_non_null(strstr(r.text, "at most 1,000 items"));
}

static void an_unknown_outcome_ends_it_with_the_ticket(void **state)
{
    struct txn_id ticket;

    SCRIPT(FAILS(ERR_UNKNOWN_OUTCOME, 0), DONE);
    transact("?a+a", -QUOIT_ERR_UNKNOWN_OUTCOME, "get a [add a if version] ");
    assert_true(txn_id_read(told.ticket, &ticket));
    assert_memory_equal(&ticket, &shared->last, offsetof(struct txn_id, sender));
}

static bool has_run_twice(void *ctx)
{
    return n_runs >= 2;
}

static void endless_conflicts_end_at_the_timeout_or_a_stop(void **state)
{
    SCRIPT(REFUSED(0));
    options.timeout_ms = 200;
    transact("?a?b", -QUOIT_ERR_DEADLINE, NULL);
    SCRIPT(REFUSED(0));
    quoit_stop_when(q, has_run_twice, NULL);
    transact("?a?b", -QUOIT_ERR_CLOSED, NULL);
}

static void shows(struct quoit_tx *tx, const struct quoit_update *update, int code,
                  const char *value)
{
    struct quoit_result got;

    assert_int_equal(quoit_tx_update(tx, "a", 1, update, NULL), 0);
    assert_int_equal(quoit_tx_get(tx, "a", 1, NULL, &got), code);
    assert_true(slice_equal(slice_of(got.value, got.value_len), slice_str(value)));
    assert_int_equal(got.version.hlc, 0);
}

static int writes_and_reads(struct quoit_tx *tx, void *ctx)
{
    struct quoit_options other = {.sort_key = "s", .sort_key_len = 1};

    assert_int_equal(quoit_tx_update(tx, "a", 1, UPDATE(.kind = QUOIT_UPDATE_DEL), &other), 0);
    shows(tx, UPDATE(.kind = QUOIT_UPDATE_ADD, .amount = -8), 0, "-3");
    shows(tx, UPDATE(.kind = QUOIT_UPDATE_DEL), QUOIT_NOT_FOUND, "");
    shows(tx, UPDATE(.kind = QUOIT_UPDATE_ADD, .amount = 2), 0, "2");
    shows(tx, UPDATE(.value = "x", .value_len = 1), 0, "x");
    shows(tx, UPDATE(.kind = QUOIT_UPDATE_ADD), -QUOIT_ERR_NOT_NUMBER, "");
    return 0;
}

static void a_read_shows_the_runs_own_updates(void **state)
{
    SCRIPT(DONE);
    assert_int_equal(quoit_transact(q, writes_and_reads, NULL, NULL, &options, &r),
                     -QUOIT_ERR_NOT_NUMBER);
    assert_string_equal(shared->asked, "get a ");
}

/* NO_MEMORY says that nothing was written. */
static void what_was_done_is_not_denied_for_lack_of_memory(void **state)
{
    const char *text = "?a+a";
    bool has_lost_results = false;

    for (int with_body = 0; with_body < 2; with_body++) {
        bool has_failed = true;

        for (unsigned n = 0; has_failed; n++) {
            SCRIPT(DONE);
            left = n;
            if (with_body)
                quoit_transact(q, body, (void *)&text, &told, &options, &r);
            else
                get_a_put_bb(&told);
            has_failed = left > n;
            left = UINT32_MAX;
            has_lost_results |= r.code == QUOIT_DONE_BEFORE;
            assert_true(r.code >= 0 || r.code == -QUOIT_ERR_NO_MEMORY);
            reconnect(*state);
            assert_int_equal(shared->n_done > 0, r.code >= 0);
        }
    }
    assert_true(has_lost_results);
}

static void a_patch_survives_each_failed_allocation(void **state)
{
    const struct quoit_increment one = {"n", "1"};
    const struct quoit_update *patch =
        UPDATE(.kind = QUOIT_UPDATE_PATCH, .value = "{\"a\":2}", .value_len = 7, .increments = &one,
               .n_increments = 1, .condition = QUOIT_IF_MATCHES, .where = "n IN (1, 2)");
    void *patched = NULL;
    size_t len = 0;
    unsigned n = 0;
    int code;

    do {
        left = n++;
        code = quoit_patch_apply(patch, "{}", 2, &patched, &len);
        left = UINT32_MAX;
    } while (code == -QUOIT_ERR_NO_MEMORY);
    assert_int_equal(code, 0);
    assert_true(n > 1 && slice_equal(slice_of(patched, len), slice_str("{\"a\":2,\"n\":1}")));
    free(patched);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_answer_has_its_code_results_and_item),
        cmocka_unit_test(a_wrong_transaction_is_refused_with_its_cure_and_not_sent),
        cmocka_unit_test(the_ticket_of_a_stopped_call_asks_for_its_attempt),
        cmocka_unit_test(without_a_struct_for_it_the_ticket_ends_the_text),
        cmocka_unit_test(a_key_is_read_once_and_checked_before_the_updates),
        cmocka_unit_test(a_failed_check_runs_the_body_again),
        cmocka_unit_test(from_the_third_run_on_the_keys_are_reserved),
        cmocka_unit_test(an_older_node_is_asked_for_a_reservation_once),
        cmocka_unit_test(a_body_that_only_reads_is_checked_unless_it_reads_one_key),
        cmocka_unit_test(an_abort_counts_only_after_its_reads_were_checked),
        cmocka_unit_test(a_refused_update_counts_only_after_the_reads_were_checked),
        cmocka_unit_test(a_key_that_is_read_and_written_counts_once),
        cmocka_unit_test(a_failure_that_the_body_ignores_prevents_the_commit),
        cmocka_unit_test(an_unknown_outcome_ends_it_with_the_ticket),
        cmocka_unit_test(endless_conflicts_end_at_the_timeout_or_a_stop),
        cmocka_unit_test(a_read_shows_the_runs_own_updates),
        cmocka_unit_test(what_was_done_is_not_denied_for_lack_of_memory),
        cmocka_unit_test(a_patch_survives_each_failed_allocation),
    };
    int n_failed;

    shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED)
        return 1;
    n_failed = cmocka_run_group_tests_name("client_txn_optimistic", tests, start_node, stop_node);
    quoit_free(q);
    return n_failed;
}
