/* txn_scene: see txn_scene.h. */
#include "tests/unit/core/txn_scene.h"

#include "proto/base/c_string.h"
#include "server/core/record/intent.h"
#include "server/core/record/patch_rule.h"
#include "server/core/redis/run.h"
#include "server/core/ring/txn_homes.h"
#include "server/core/upkeep/purge.h"

#define ANSWER_MS 70000u /* longer than any deadline */
#define SHOWN_BYTES 24u  /* a longer value is shown as its length */
#define TERMS_MAX 4u     /* answers TERM in a row that a client follows */
#define COMMAND_WORDS_MAX 8u
#define ID_BESIDE 2u /* as in cluster.c */

static struct txn_scene *scene_of(const struct cluster *c)
{
    const struct strong_scene *strong = c->ctx;

    return strong->ctx;
}

static void note_value(char *text, size_t size, bool is_there, struct slice value)
{
    if (!is_there)
        test_note(text, size, "-");
    else if (value.len > SHOWN_BYTES)
        test_note(text, size, "#%zu", value.len);
    else if (value.len)
        test_note(text, size, "%.*s", (int)value.len, (const char *)value.data);
}

/* ---- keys and items ------------------------------------------------------------------------ */

static uint32_t leader_of(const struct txn_scene *s, const struct key *key)
{
    struct ring_entry entry;

    ring_lookup(s->c->ring, ring_locate(s->c->ring, key).partition, &entry);
    return entry.slots[entry.primary].node;
}

struct key txn_key(const struct txn_scene *s, const char *name)
{
    if (name[0] >= 'o')
        return (struct key){.bucket = name[0] == 'w' ? BUCKET_DEFAULT : s->own,
                            .partition = slice_str(name)};
    assert_in_range(name[0], 'a', 'd');
    return (struct key){name[0] == 'd' ? s->other : s->strong->bucket,
                        slice_str(s->partition_keys[name[0] - 'a']), slice_str(name)};
}

static struct slice value_of(const char *word)
{
    static uint8_t zeros[LIMIT_VALUE_BYTES];

    return word[0] == '#' ? slice_of(zeros, strtoul(word + 1, NULL, 10)) : slice_str(word);
}

static void read_option(const struct txn_scene *s, const char *word, struct wire_update *u)
{
    if (strcmp(word, "absent") == 0 || strcmp(word, "present") == 0) {
        u->condition = word[0] == 'a' ? IF_ABSENT : IF_PRESENT;
    } else if (word[0] == '=') {
        u->condition = IF_VALUE;
        u->if_value = value_of(word + 1);
    } else if (word[0] == '>') {
        u->condition = IF_AT_LEAST;
        u->at_least = strtoll(word + 2, NULL, 10);
    } else if (word[0] == '@') {
        u->condition = IF_VERSION;
        u->if_version = s->version;
    } else if (strcmp(word, "watched") == 0) {
        u->condition = IF_UNCHANGED;
        u->if_version = s->version;
    } else if (strcmp(word, "where") == 0) {
        u->condition = IF_MATCHES;
        u->if_value = s->program;
    } else if (strcmp(word, "old") == 0) {
        u->gives_old = true;
    } else if (strcmp(word, "hash") == 0 || strcmp(word, "set") == 0) {
        u->type = word[0] == 'h' ? TYPE_HASH : TYPE_SET;
    } else if (strcmp(word, "any") == 0) {
        u->any_type = true;
    } else if (strcmp(word, "keep") == 0) {
        u->keeps_life = true;
    } else {
        assert_int_equal(strncmp(word, "ttl=", 4), 0);
        u->life.ttl_ms = strtoull(word + 4, NULL, 10);
    }
}

static const char *const verbs[] = {
    [UPDATE_PUT] = "put",       [UPDATE_DELETE] = "del",  [UPDATE_ADD] = "add",
    [UPDATE_EXPIRE] = "expire", [UPDATE_GET] = "get",     [UPDATE_SETTLE] = "settle",
    [UPDATE_CHECK] = "check",   [UPDATE_LOOK] = "look",   [UPDATE_TAKE] = "take",
    [UPDATE_APPLY] = "apply",   [UPDATE_UNDO] = "undo",   [UPDATE_COMMIT] = "commit",
    [UPDATE_BAR] = "bar",       [UPDATE_CLOSE] = "close", [UPDATE_COMMANDS] = "run",
    [UPDATE_AMEND] = "amend",   [UPDATE_PATCH] = "patch", [UPDATE_TXN] = "txn"};

static const char *next_word(char **rest)
{
    const char *word = strtok_r(NULL, " ", rest);

    return word ? word : "";
}

/* Cuts the text into words. The item borrows from them. */
static struct wire_txn_item read_item(const struct txn_scene *s, char *text)
{
    char *rest = NULL;
    const char *verb = strtok_r(text, " ", &rest);
    struct wire_txn_item item = {.key = txn_key(s, next_word(&rest))};
    struct wire_update *u = &item.update;

    u->life.forever = strcmp(verb, "persist") == 0;
    while (strcmp(verbs[u->kind], u->life.forever ? "expire" : verb) != 0)
        assert_true(++u->kind <= UPDATE_PATCH);
    if (u->kind == UPDATE_PUT)
        item.value = value_of(next_word(&rest));
    else if (u->kind == UPDATE_PATCH)
        item.value = s->patch;
    else if (u->kind == UPDATE_ADD)
        u->amount = strtoll(next_word(&rest), NULL, 10);
    else if (u->kind == UPDATE_EXPIRE && !u->life.forever)
        u->life.ttl_ms = strtoull(next_word(&rest), NULL, 10);
    for (const char *word = next_word(&rest); *word; word = next_word(&rest))
        read_option(s, word, u);
    return item;
}

/* Cuts the text into words. Those that are one of the letters a to c stand for these keys. */
static struct slice write_commands(const struct txn_scene *s, char *text, uint8_t *room)
{
    uint8_t *to = redis_run_write_head(2, 0, room);
    char *commands = NULL, *rest = NULL;

    for (char *c = strtok_r(text, ";", &commands); c; c = strtok_r(NULL, ";", &commands)) {
        struct slice words[COMMAND_WORDS_MAX] = {0};
        struct redis_call call = {.args = words};

        for (const char *word = strtok_r(c, " ", &rest); *word; word = next_word(&rest)) {
            bool is_key = !word[1] && word[0] >= 'a' && word[0] <= 'c';

            assert_true(call.n_args < COMMAND_WORDS_MAX);
            words[call.n_args++] = is_key ? txn_key(s, word).partition : slice_str(word);
        }
        call.command = redis_command_find(words[0]);
        to = redis_run_write_call(&call, to);
    }
    return slice_of(room, (size_t)(to - room));
}

/* ---- requests ------------------------------------------------------------------------------ */

static void keep_result(struct txn_client *t, const struct wire_txn_result *r)
{
    static const char *const words[] = {"none",        "done",     "refused",
                                        "done before", "not done", "reserved"};

    test_note(t->text, sizeof t->text, "%s", words[r->outcome]);
    if (r->outcome == TXN_REFUSED)
        test_note(t->text, sizeof t->text, " %u", r->refused);
    for (size_t i = 0; i + 2 < r->replies.len; i++) /* each line as a word */
        if (r->replies.data[i] != '\r')
            test_note(t->text, sizeof t->text, "%s%c", i == 0 ? " " : "",
                      r->replies.data[i] == '\n' ? ' ' : r->replies.data[i]);
    t->n_results = r->n_results;
    for (size_t i = 0; i < r->n_results; i++) {
        const struct wire_update_result *result = &r->results[i];

        t->results[i] = *result;
        t->results[i].value.data = NULL;
        if (r->outcome != TXN_DONE || !t->shows[i]) {
            assert_int_equal(result->value.len, 0);
            continue;
        }
        test_note(t->text, sizeof t->text, " ");
        note_value(t->text, sizeof t->text, result->existed || result->value.len, result->value);
    }
}

static void on_reply(struct cluster *c, const struct wire_response *res)
{
    struct txn_client *t;

    if (res->id < ID_BESIDE)
        return;
    t = &scene_of(c)->clients[res->id - ID_BESIDE];
    c->scratch.len = 0;
    assert_int_equal(wire_response_pack(res, &c->scratch), 0);
    t->error = res->error;
    t->error.text = (struct slice){0};
    t->text[0] = 0;
    if (res->error.code)
        test_note(t->text, sizeof t->text, "%s", err_name(res->error.code));
    else if (res->type == RESULT_TXN)
        keep_result(t, &res->u.txn);
    if (res->error.item)
        test_note(t->text, sizeof t->text, " item %u", res->error.item);
}

void txn_renew(struct txn_scene *s, uint32_t client)
{
    struct txn_client *t = &s->clients[client];
    uint8_t bytes[DECISION_KEY_BYTES];
    struct key key;

    t->attempt = (struct wire_attempt){.id = 1, .mark = strong_now(s->strong)};
    do {
        for (size_t i = 0; i < WIRE_ID_BYTES; i++)
            t->id.b[i] = (uint8_t)test_random_u64(&s->random);
        key = decision_key(&t->id, s->home, bytes);
    } while (leader_of(s, &key) != s->decider);
}

void txn_send(struct txn_scene *s, uint32_t client, uint32_t node, const char *items)
{
    struct txn_client *t = &s->clients[client];
    struct wire_txn_item *list = calloc(LIMIT_TXN_ITEMS, sizeof *list);
    struct wire_request r = {.op = OP_TXN,
                             .deadline_ms = s->deadline_ms,
                             .attempt = t->attempt,
                             .u.txn = {.id = t->id, .items = list}};
    char *words = strdup(items), *rest = NULL, *bar;
    uint8_t commands[TXN_TEXT_BYTES];

    assert_non_null(list);
    assert_non_null(words);
    r.u.txn.reservation = s->reservation;
    r.u.txn.home = s->home;
    r.u.txn.checks_home = s->checks_home;
    r.u.txn.reserve_ms = s->reserve_ms;
    r.u.txn.stores_results = s->stores_results;
    bar = strchr(words, '|');
    if (bar) {
        *bar = 0;
        r.u.txn.commands = write_commands(s, bar + 1, commands);
    }
    for (char *item = strtok_r(words, ";", &rest); item; item = strtok_r(NULL, ";", &rest)) {
        size_t i = r.u.txn.n_items++;

        assert_true(i < LIMIT_TXN_ITEMS);
        list[i] = read_item(s, item);
        t->shows[i] = !bar && (list[i].update.kind == UPDATE_GET ||
                               list[i].update.kind == UPDATE_ADD || list[i].update.gives_old ||
                               patch_rule_has(&list[i].update, list[i].value, PATCH_GIVES_NEW));
    }
    t->text[0] = 0;
    cluster_request_beside(s->c, node, client, &r);
    free(words); /* a request's bytes are borrowed for one step */
    free(list);
    if (!s->is_by_hand)
        cluster_settle(s->c);
}

void txn_begin(struct txn_scene *s, uint32_t client, uint32_t node, const char *items)
{
    txn_renew(s, client);
    txn_send(s, client, node, items);
}

const char *txn_await(struct txn_scene *s, uint32_t client)
{
    for (uint64_t ms = 0; ms < ANSWER_MS && !s->c->beside[client].done; ms += CLUSTER_TICK_MS)
        cluster_pass(s->c, CLUSTER_TICK_MS);
    assert_true(s->c->beside[client].done);
    return s->clients[client].text;
}

static const char *follow_terms(struct txn_scene *s, uint32_t client, uint32_t node,
                                const char *items)
{
    struct txn_client *t = &s->clients[client];

    for (uint32_t i = 0; i < TERMS_MAX; i++) {
        txn_send(s, client, node, items);
        if (strcmp(txn_await(s, client), "TERM") != 0)
            break;
        t->attempt.mark = t->error.limit;
    }
    return t->text;
}

const char *txn_ask(struct txn_scene *s, uint32_t node, const char *items)
{
    txn_renew(s, 0);
    return follow_terms(s, 0, node, items);
}

const char *txn_repeat(struct txn_scene *s, uint32_t client, uint32_t node, const char *items)
{
    struct wire_attempt *attempt = &s->clients[client].attempt;

    if (!attempt->doubt_first)
        attempt->doubt_first = attempt->mark;
    attempt->doubt_last = attempt->mark;
    if (strong_now(s->strong) > attempt->mark)
        attempt->mark = strong_now(s->strong);
    return follow_terms(s, client, node, items);
}

struct wire_request txn_plain(struct txn_scene *s, const char *item)
{
    struct wire_txn_item read;

    c_string_copy(s->plain, sizeof s->plain, slice_str(item));
    read = read_item(s, s->plain);
    if (read.update.kind == UPDATE_GET)
        return (struct wire_request){.op = OP_GET, .deadline_ms = s->deadline_ms, .key = read.key};
    return (struct wire_request){.op = OP_UPDATE,
                                 .deadline_ms = s->deadline_ms,
                                 .key = read.key,
                                 .value = read.value,
                                 .u.update = read.update};
}

struct cluster_answer txn_do(struct txn_scene *s, uint32_t node, const char *item)
{
    return strong_do(s->strong, node, txn_plain(s, item));
}

const char *txn_read(struct txn_scene *s, uint32_t node, const char *keys)
{
    static char text[TXN_TEXT_BYTES];
    char names[64], *rest = NULL;

    text[0] = 0;
    c_string_copy(names, sizeof names, slice_str(keys));
    for (char *name = strtok_r(names, " ", &rest); name; name = strtok_r(NULL, " ", &rest)) {
        struct wire_request get = {.op = OP_GET, .key = txn_key(s, name)};
        struct cluster_answer answer = strong_do(s->strong, node, get);

        test_note(text, sizeof text, "%s%s", text[0] ? " " : "", answer.found ? answer.value : "-");
    }
    return text;
}

/* ---- faults and costs ---------------------------------------------------------------------- */

/* The step that the message is, or answers; NULL: none. */
static struct txn_step *step_of(struct txn_scene *s, uint32_t from, uint32_t to,
                                const struct wire_peer *msg)
{
    const struct key *key = &msg->u.lead.key;
    struct txn_step *step;

    if (msg->type != PEER_LEAD && msg->type != PEER_LEAD_REPLY)
        return NULL;
    for (step = s->steps + s->n_steps; step-- > s->steps;)
        if (step->id == msg->id && step->from == (msg->type == PEER_LEAD ? from : to))
            return step;
    if (msg->type != PEER_LEAD || s->n_steps == TXN_STEPS_MAX)
        return NULL;
    step = &s->steps[s->n_steps++];
    *step = (struct txn_step){.id = msg->id, .from = from, .kind = msg->u.lead.update.kind};
    if (!bucket_holds_decisions(key->bucket))
        c_string_copy(step->key, sizeof step->key, key->sort.len ? key->sort : key->partition);
    return step;
}

static enum cluster_fate fate(struct cluster *c, uint32_t from, uint32_t to,
                              const struct wire_peer *msg)
{
    struct txn_scene *s = scene_of(c);
    struct txn_step *step = step_of(s, from, to, msg);

    if (step && step->is_held)
        return CLUSTER_LOSE;
    if (s->is_silent && msg->type == PEER_LEAD && msg->u.lead.update.kind == UPDATE_LOOK &&
        msg->u.lead.attempt.id)
        return CLUSTER_LOSE;
    for (const struct txn_fault *f = s->faults; step && f < s->faults + s->n_faults; f++)
        if (f->type == msg->type && f->kind == step->kind &&
            (!f->key || strcmp(f->key, step->key) == 0)) {
            step->is_held = f->fate == CLUSTER_HOLD;
            return f->fate;
        }
    return s->strong_fate(c, from, to, msg);
}

static void add_fault(struct txn_scene *s, struct txn_fault fault)
{
    assert_true(s->n_faults < TXN_FAULTS_MAX);
    s->faults[s->n_faults++] = fault;
}

void txn_lose(struct txn_scene *s, enum wire_peer_type type, uint8_t kind, const char *key)
{
    add_fault(s, (struct txn_fault){CLUSTER_LOSE, type, kind, key});
}

void txn_hold(struct txn_scene *s, enum wire_peer_type type, uint8_t kind, const char *key)
{
    add_fault(s, (struct txn_fault){CLUSTER_HOLD, type, kind, key});
}

void txn_mend(struct txn_scene *s)
{
    s->n_faults = 0;
    s->is_silent = false;
    strong_mend(s->strong);
}

void txn_release(struct txn_scene *s)
{
    for (uint32_t i = 0; i < s->n_steps; i++)
        s->steps[i].is_held = false;
    cluster_release(s->c);
}

void txn_deliver_last(struct txn_scene *s)
{
    assert_true(s->c->n_held > 0 && s->c->n == 0);
    s->c->queue[s->c->n++] = s->c->held[--s->c->n_held];
    cluster_deliver(s->c);
}

void txn_resume(struct txn_scene *s)
{
    txn_mend(s);
    txn_release(s);
}

void txn_stop_at(struct txn_scene *s, uint8_t kind, const char *key, const char *items)
{
    txn_hold(s, PEER_LEAD, kind, key);
    txn_begin(s, 0, C, items);
    assert_true(s->c->n_held > 0);
    s->n_faults--;
}

const char *txn_go_on(struct txn_scene *s)
{
    txn_resume(s);
    return txn_await(s, 0);
}

void txn_silence(struct txn_scene *s)
{
    s->is_silent = true;
}

void txn_double(struct txn_scene *s)
{
    uint32_t n = s->c->n_held;

    for (uint32_t i = 0; i < n; i++)
        blob_ref(s->c->held[i].bytes);
    txn_resume(s);
    s->c->n_held = n;
}

void txn_restart(struct txn_scene *s, uint32_t node)
{
    for (uint32_t i = 0; i < s->n_steps; i++)
        if (s->steps[i].from == node)
            s->steps[i].id = 0; /* the new worker uses the same ids */
    cluster_restart(s->c, node);
    cluster_confirm_clock(s->c, node, CLOCK_BY_MOST);
}

void txn_publish(struct txn_scene *s)
{
    cluster_publish_all(s->c);
    cluster_settle(s->c);
}

void txn_purge(struct txn_scene *s, struct key key)
{
    uint32_t partition = ring_locate(s->c->ring, &key).partition;

    cluster_pass(s->c, s->c->options.purge_age_ms + 100);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++) {
        struct purge *purge = s->c->workers[node]->purge;

        s->c->workers[node]->clock.set_at_ms = s->c->now_ms - WORKER_CLOCK_TRUST_MS;
        purge->turns[partition].due_ms = purge->look_ms = purge->due_ms = s->c->now_ms;
    }
    for (uint64_t ms = 0; ms < ANSWER_MS && txn_record(s, C, key).kind; ms += CLUSTER_TICK_MS)
        cluster_pass(s->c, CLUSTER_TICK_MS);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        assert_int_equal(txn_record(s, node, key).kind, STATE_NONE);
}

void txn_count(struct txn_scene *s)
{
    s->n_steps = 0;
    strong_count(s->strong);
}

const char *txn_steps(const struct txn_scene *s)
{
    static char text[TXN_TEXT_BYTES];

    text[0] = 0;
    for (const struct txn_step *step = s->steps; step < s->steps + s->n_steps; step++)
        test_note(text, sizeof text, "%s%s%s%s", text[0] ? ", " : "", verbs[step->kind],
                  step->key[0] ? " " : "", step->key);
    return text;
}

/* ---- stores -------------------------------------------------------------------------------- */

static void note_record(char *text, size_t size, uint32_t bucket, const struct state *state)
{
    static const char *const kinds[] = {"?", "barred", "committed", "closed"};
    struct intent intent;

    if (state->kind == STATE_NONE || state_is_gone(state)) {
        test_note(text, size, "%s", state->kind == STATE_NONE ? "-" : "x");
    } else if (bucket_holds_decisions(bucket)) {
        test_note(text, size, "%s", kinds[decision_read(state->value).kind]);
    } else if (!state->intent) {
        note_value(text, size, true, state->value);
    } else {
        intent = intent_read(state);
        note_value(text, size, !intent.before.deleted, intent.before.value);
        test_note(text, size, ">");
        if (intent.changes)
            note_value(text, size, !intent.after.deleted, intent.after.value);
    }
}

static const char *held(struct txn_scene *s, struct key key)
{
    static char text[TXN_TEXT_BYTES];
    char words[CLUSTER_NODES][64] = {{0}};

    for (uint32_t node = 0; node < CLUSTER_NODES; node++) {
        struct state state = cluster_state(s->c, node, key);

        note_record(words[node], sizeof words[node], key.bucket, &state);
        s->c->stores[node]->ops->read_end(s->c->stores[node], 0);
    }
    snprintf(text, sizeof text, "%s", words[A]);
    if (strcmp(words[A], words[B]) != 0 || strcmp(words[A], words[C]) != 0)
        test_note(text, sizeof text, " %s %s", words[B], words[C]);
    return text;
}

const char *txn_held(struct txn_scene *s, const char *key)
{
    return held(s, txn_key(s, key));
}

const char *txn_decision(struct txn_scene *s, uint32_t client)
{
    uint8_t bytes[DECISION_KEY_BYTES];

    return held(s, decision_key(&s->clients[client].id, s->home, bytes));
}

struct state txn_record(struct txn_scene *s, uint32_t node, struct key key)
{
    struct state state = cluster_state(s->c, node, key);

    s->c->stores[node]->ops->read_end(s->c->stores[node], 0);
    state.value = (struct slice){0};
    return state;
}

/* ---- life ---------------------------------------------------------------------------------- */

static void name_keys(struct txn_scene *s)
{
    static const uint32_t leaders[] = {A, B, C, B};

    for (size_t i = 0; i < ARRAY_LEN(leaders); i++) {
        const char name[] = {(char)('a' + i), 0};
        struct key key;
        uint32_t n = 0;

        do {
            snprintf(s->partition_keys[i], sizeof s->partition_keys[i], "%s%u", name, n++);
            key = txn_key(s, name);
        } while (leader_of(s, &key) != leaders[i]);
    }
}

struct txn_scene *txn_scene_new(const struct cluster_options *options)
{
    struct txn_scene *s = calloc(1, sizeof(*s));

    assert_non_null(s);
    s->strong = strong_scene_new(options);
    s->strong->ctx = s;
    s->c = s->strong->c;
    s->strong_fate = s->c->fate;
    s->c->fate = fate;
    s->c->on_reply = on_reply;
    s->decider = B;
    s->other = cluster_create_strong(s->c, "other", 0);
    s->own = own_ring_create(&s->c->ring,
                             (struct own_bucket){.name = "own", .kind = BUCKET_STRONG, .at = "p"});
    name_keys(s);
    cluster_publish_all(s->c);
    cluster_pass(s->c, 100);
    txn_count(s);
    return s;
}

static bool is_idle(const struct txn_scene *s)
{
    for (uint32_t node = 0; node < CLUSTER_NODES; node++) {
        struct worker_stats stats = strong_stats_of(s->strong, node);

        if (stats.n_ops || stats.inflight_bytes)
            return false;
    }
    return true;
}

void txn_scene_free(struct txn_scene *s)
{
    bool was_idle;

    txn_resume(s);
    for (uint64_t ms = 0; ms < ANSWER_MS && !is_idle(s); ms += TXN_FREE_MS)
        cluster_pass(s->c, TXN_FREE_MS);
    was_idle = is_idle(s);
    strong_scene_free(s->strong);
    free(s);
    assert_true(was_idle);
}

int txn_scene_setup(void **state)
{
    *state = txn_scene_new(NULL);
    return 0;
}

int txn_scene_teardown(void **state)
{
    txn_scene_free(*state);
    return 0;
}
