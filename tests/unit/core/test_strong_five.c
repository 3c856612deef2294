/* A strong key with five replicas. Unlike with three, the replacement of a lost slot does not read
 * all the others. The rig is built with five nodes for this test. */
#include "tests/unit/core/cluster.h"

#define LOST 4u          /* the slot of partition 0 that is replaced */
#define REPLACED 100000u /* its new incarnation */

struct five {
    struct cluster *c;
    struct ring_entry entry; /* before the replacement */
    struct key key;
    char text[32];
};

static void begin(struct five *f, uint32_t load_bytes)
{
    uint32_t bucket, n = 0;

    f->c = cluster_new(&(struct cluster_options){.replicas = 5, .load_bytes = load_bytes});
    bucket = cluster_create_strong(f->c, "strong", 0);
    cluster_start(f->c);
    ring_lookup(f->c->ring, 0, &f->entry);
    do {
        f->key = cluster_key(n++, f->text);
        f->key.bucket = bucket;
    } while (ring_partition(f->c->ring, ring_token(f->c->ring, &f->key)) != 0);
}

/* Stores a write of a term that began age_ms ago. */
static void hold(struct five *f, uint32_t slot, uint64_t age_ms, const char *value)
{
    uint64_t term = version_hlc_from_ms(f->c->wall_ms - age_ms);

    cluster_write_state(f->c, f->entry.slots[slot].node, f->key,
                        (struct state){.kind = STATE_STRONG,
                                       .version = {term, term + 1},
                                       .origin = {term, term + 1},
                                       .value = slice_str(value)});
}

static void set_up(struct five *f, uint32_t slot, bool up)
{
    uint32_t node = f->entry.slots[slot].node;

    f->c->cut[node] = !up;
    for (uint32_t other = 0; other < CLUSTER_NODES; other++)
        if (other != node && !f->c->cut[other]) {
            cluster_tell_link(f->c, other, node, up);
            cluster_tell_link(f->c, node, other, up);
        }
}

static void replace(struct five *f)
{
    const struct wire_filling *filling = &f->c->filling[f->entry.slots[LOST].node];

    cluster_change_slot(f->c, 0, LOST, SLOT_REPLACING, REPLACED, f->entry.fence + 1);
    cluster_publish_all(f->c);
    for (uint32_t ms = 0; ms < 5000 && filling->phase != FILL_READY; ms += CLUSTER_TICK_MS)
        cluster_pass(f->c, CLUSTER_TICK_MS);
    assert_int_equal(filling->phase, FILL_READY);
    cluster_change_slot(f->c, 0, LOST, SLOT_READY, REPLACED, f->entry.fence + 1);
    cluster_publish_all(f->c);
}

static const char *get(struct five *f)
{
    cluster_request(f->c, f->entry.slots[LOST].node,
                    &(struct wire_request){.op = OP_GET, .key = f->key});
    cluster_await_answer(f->c);
    assert_int_equal(f->c->answer.error, 0);
    return f->c->answer.value;
}

/* Two slots of five took "first". Then the other three elected a leader, whose "second" reached
 * slot 3 alone. Repair runs only where a test lets time pass, and this slot is away by then. */
static void replace_beside_two_open_writes(uint32_t load_bytes)
{
    struct five f;

    begin(&f, load_bytes);
    set_up(&f, 3, false);
    hold(&f, 0, 20000, "first");
    hold(&f, 1, 20000, "first");
    hold(&f, 3, 10000, "second");
    replace(&f);
    set_up(&f, 2, false);
    assert_string_equal(get(&f), "first");
    set_up(&f, 0, false);
    set_up(&f, 1, false);
    set_up(&f, 2, true);
    set_up(&f, 3, true);
    assert_string_equal(get(&f), "first");
    cluster_free(f.c);
}

static void what_was_read_from_a_replacement_stays(void **state)
{
    replace_beside_two_open_writes(0);
}

static void also_if_records_are_loaded_in_one_piece(void **state)
{
    replace_beside_two_open_writes(1);
}

static void a_replacement_gets_a_chosen_record_as_it_is(void **state)
{
    struct five f;
    uint64_t term;

    begin(&f, 0);
    term = version_hlc_from_ms(f.c->wall_ms - 20000);
    for (uint32_t slot = 0; slot < LOST; slot++)
        hold(&f, slot, 20000, "first");
    replace(&f);
    assert_int_equal(cluster_state(f.c, f.entry.slots[LOST].node, f.key).version.hlc, term);
    cluster_free(f.c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_read_from_a_replacement_stays),
        cmocka_unit_test(also_if_records_are_loaded_in_one_piece),
        cmocka_unit_test(a_replacement_gets_a_chosen_record_as_it_is),
    };

    return cmocka_run_group_tests_name("strong_five", tests, NULL, NULL);
}
