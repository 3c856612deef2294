/* Stories of jobs: they are committed, driven, paused and cancelled, nodes die on the way, and the
 * register does not always say what one would like to hear. */
#include "job_rig.h"

#include "proto/level.h"
#include "server/core/placement/move_time.h"
#include "server/core/register/register_recover.h"

static struct rig rig;

static void plan_one(struct plan_change change, struct plan *ret)
{
    make_plan(&rig, &change, 1, ret);
    assert_int_equal(ret->n_refusals, 0);
}

static void commit_change(uint32_t at, struct plan_change change)
{
    struct plan plan;

    plan_one(change, &plan);
    commit(&rig, at, &plan);
    ASSERT_DONE(at, 0);
}

static const struct wire_step *first_begun(void)
{
    const struct wire_ring *w = ring_wire(rig.ring);

    for (size_t i = 0; i < w->n_steps; i++)
        if (w->steps[i].incarnation)
            return &w->steps[i];
    fail_msg("nothing has begun");
    return NULL;
}

static const char *why_of(uint32_t at, const struct wire_step *step, const struct wire_load *target)
{
    static char text[256];
    const char *s = rebalancer_why(rig.nodes[at].r, step, target, text, sizeof(text));

    return s ? s : "";
}

static const char *why(uint32_t at, const struct wire_step *step)
{
    return why_of(at, step, NULL);
}

static void assert_roles_are_shared(uint32_t n_nodes)
{
    const struct wire_ring *w = ring_wire(rig.ring);
    uint32_t n[N + 1] = {0};

    for (uint32_t p = 0; p < Q; p++)
        n[w->members[w->slot_member[p * w->n_slots + w->primary[p]]].id.b[0]]++;
    for (uint32_t i = 1; i <= N; i++)
        if (member_of(&rig, i) >= 0)
            assert_in_range(n[i], Q / n_nodes, (Q + n_nodes - 1) / n_nodes);
}

/* ---- what operators ask for -------------------------------------------------------------- */

static void a_node_that_is_added_gets_its_share(void **state)
{
    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(2, add(&rig, 4));
    assert_int_equal(rig.nodes[2].job, 1);
    assert_int_equal(last_job(&rig)->state, JOB_RUNNING);
    assert_int_equal(n_begun(&rig), 32);
    finish_job(&rig);
    assert_int_equal(last_job(&rig)->state, JOB_DONE);
    assert_true(last_job(&rig)->ended_ms > last_job(&rig)->begun_ms);
    assert_int_equal(n_slots_of(&rig, 4), Q * 3 / 4);
    assert_roles_are_shared(4);
    rig_deinit(&rig);
}

/* One voter more in each ring, or it would not be decided. */
static void one_node_becomes_three_and_all_vote(void **state)
{
    struct plan_change changes[2];
    struct plan plan;

    (void)state;
    rig_init(&rig, 1, 3);
    changes[0] = add(&rig, 2);
    changes[1] = add(&rig, 3);
    make_plan(&rig, changes, 2, &plan);
    commit(&rig, 1, &plan);
    ASSERT_DONE(1, 0);
    assert_int_equal(ring_wire(rig.ring)->n_voters, 1); /* they have nothing yet */
    finish_job(&rig);
    for (uint32_t n = 1; n <= 3; n++)
        assert_int_equal(n_slots_of(&rig, n), Q);
    assert_int_equal(ring_wire(rig.ring)->n_voters, 3);
    assert_roles_are_shared(3);
    rig_deinit(&rig);
}

/* Node n alone votes, and a job is to add the others. */
static void recover(uint32_t n)
{
    struct register_recovery recovery;
    struct wire_ring next;
    struct buf packed;

    buf_init(&packed);
    assert_int_equal(wire_ring_pack(ring_wire(rig.ring), &packed), 0);
    assert_int_equal(register_recover(&rig.members[n].id, 1, 99, buf_slice(&packed),
                                      (struct slice){0}, 0, &rig.arena, &recovery),
                     0);
    assert_int_equal(wire_ring_unpack(blob_slice(recovery.ring), &rig.arena, &next), 0);
    ring_unref(rig.ring);
    assert_int_equal(ring_new(&next, NULL, NULL, &rig.ring), 0);
    blob_unref(recovery.ring);
    blob_unref(recovery.accepted);
    buf_deinit(&packed);
}

/* The ring that node `at` has put to the register lets node n vote. */
static bool wants_vote_of(uint32_t at, uint32_t n)
{
    struct wire_ring ring;

    assert_int_equal(wire_ring_unpack(buf_slice(&rig.nodes[at].wanted), &rig.arena, &ring), 0);
    for (size_t i = 0; i < ring.n_voters; i++)
        if (wire_id_equal(&ring.members[ring.voters[i]].id, &rig.members[n].id))
            return true;
    return false;
}

/* Nodes 2 and 3 gossip, but their disks hang. */
static void who_does_not_answer_keeps_nobody_from_voting(void **state)
{
    uint32_t n_tries = 0;

    (void)state;
    rig_init(&rig, 5, 3);
    recover(1);
    rig.slow = true;
    for (uint32_t k = 0; k < 6 && ring_wire(rig.ring)->n_voters < 3; k++) {
        bool hangs;

        pass(&rig, 10000);
        hangs = wants_vote_of(1, 2) || wants_vote_of(1, 3);
        answer(&rig, 1, hangs ? REGISTER_UNKNOWN : REGISTER_DECIDED, !hangs);
    }
    assert_int_equal(ring_wire(rig.ring)->n_voters, 3);
    pass(&rig, 10000); /* they may have come to life */
    assert_true(wants_vote_of(1, 2) || wants_vote_of(1, 3));
    for (uint32_t k = 0; k < 60; k++) {
        if (rig.nodes[1].asked) {
            answer(&rig, 1, REGISTER_UNKNOWN, false);
            n_tries++;
        }
        pass(&rig, 10000);
    }
    assert_in_range(n_tries, 3, 20); /* each costs all others five seconds */
    rig_deinit(&rig);
}

static void a_node_that_is_drained_leaves_the_ring(void **state)
{
    (void)state;
    rig_init(&rig, 4, 3);
    commit_change(4, about(PLAN_CHANGE_DRAIN, 1)); /* which drives, and votes */
    finish_job(&rig);
    assert_int_equal(last_job(&rig)->state, JOB_DONE);
    assert_int_equal(member_of(&rig, 1), -1);
    assert_int_equal(ring_wire(rig.ring)->n_members, 3);
    assert_int_equal(ring_wire(rig.ring)->n_voters, 3);
    for (uint32_t n = 2; n <= 4; n++)
        assert_int_equal(n_slots_of(&rig, n), Q);
    rig_deinit(&rig);
}

static void a_lost_node_is_replaced(void **state)
{
    struct plan_change change;

    (void)state;
    rig_init(&rig, 3, 3);
    set_up(&rig, 1, false);
    change = about(PLAN_CHANGE_REPLACE, 1);
    change.member = &rig.members[5];
    commit_change(2, change);
    assert_int_equal(n_begun(&rig), 32);
    assert_int_equal(first_begun()->kind, STEP_REPLACE);
    finish_job(&rig);
    assert_int_equal(n_slots_of(&rig, 5), Q);
    assert_int_equal(member_of(&rig, 1), -1);
    assert_roles_are_shared(3);
    rig_deinit(&rig);
}

/* ---- reports ----------------------------------------------------------------------------- */

static void what_is_ready_at_a_time_goes_into_one_ring(void **state)
{
    uint64_t n_changes;

    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    n_changes = rig.n_changes;
    assert_int_equal(fill(&rig, 4, FILL_READY), 32);
    settle(&rig);
    assert_int_equal(rig.n_changes, n_changes + 1);
    assert_int_equal(n_slots_of(&rig, 4), 32);
    assert_int_equal(n_begun(&rig), 16); /* the rest has begun in the same ring */
    rig_deinit(&rig);
}

static void a_slot_is_sealed_only_with_a_register_that_answers(void **state)
{
    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    pass(&rig, 3000);
    assert_int_equal(rig.n_reads, 0); /* nobody waits for it */
    rig.slow = true;
    fill(&rig, 4, FILL_CAUGHT_UP);
    settle(&rig);
    assert_int_equal(rig.n_reads, 1);
    assert_true(rig.nodes[4].permit.seal_until_ms <= rig.now_ms);
    answer(&rig, 1, REGISTER_DECIDED, false);
    settle(&rig);
    assert_int_equal(rig.nodes[4].permit.seal_until_ms, rig.now_ms + 1000);
    rig_deinit(&rig);
}

static void a_report_that_was_lost_is_made_again(void **state)
{
    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    fill(&rig, 4, FILL_READY);
    feed(&rig, 4, (struct rebalancer_event){.type = REBALANCER_TICK});
    assert_int_equal(rig.n_mails, 1);
    buf_deinit(&rig.mails[--rig.n_mails].bytes);
    settle(&rig);
    assert_int_equal(n_slots_of(&rig, 4), 0);
    pass(&rig, 1000);
    assert_int_equal(n_slots_of(&rig, 4), 32);
    rig_deinit(&rig);
}

static void what_is_stuck_begins_anew_and_then_rests(void **state)
{
    uint64_t incarnation;
    uint32_t partition;

    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    incarnation = first_begun()->incarnation;
    partition = first_begun()->partition;
    fill(&rig, 4, FILL_STUCK);
    settle(&rig);
    assert_null(ring_move(rig.ring, partition)); /* its source serves */
    pass(&rig, 4000);
    assert_null(ring_move(rig.ring, partition));
    pass(&rig, 2000);
    assert_non_null(ring_move(rig.ring, partition));
    assert_true(ring_move(rig.ring, partition)->incarnation > incarnation);
    finish_job(&rig);
    rig_deinit(&rig);
}

/* ---- nodes that die ---------------------------------------------------------------------- */

static void the_next_voter_drives_when_the_first_is_gone(void **state)
{
    (void)state;
    rig_init(&rig, 3, 2);
    commit_change(3, add(&rig, 4));
    fill(&rig, 4, FILL_READY);
    set_up(&rig, 1, false);
    settle(&rig);
    assert_true(n_slots_of(&rig, 4) > 0);
    pass(&rig, 1000);
    set_up(&rig, 1, true);
    finish_job(&rig);
    assert_int_equal(last_job(&rig)->state, JOB_DONE);
    rig_deinit(&rig);
}

/* It may have sealed and died before it could tell. */
static void a_source_serves_again_also_if_its_target_was_copying_when_last_heard_of(void **state)
{
    uint32_t partition;

    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    partition = first_begun()->partition;
    fill(&rig, 4, FILL_COPYING);
    pass(&rig, 1500);
    set_up(&rig, 4, false);
    pass(&rig, 20000); /* it may come back, and go on where it was */
    assert_non_null(ring_move(rig.ring, partition));
    pass(&rig, 15000);
    assert_null(ring_move(rig.ring, partition));
    set_up(&rig, 4, true);
    finish_job(&rig);
    rig_deinit(&rig);
}

static void a_source_serves_again_when_its_target_stays_away(void **state)
{
    uint32_t partition;

    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    partition = first_begun()->partition;
    fill(&rig, 4, FILL_SEALED);
    pass(&rig, 1000);
    set_up(&rig, 4, false);
    pass(&rig, 4500);
    assert_non_null(ring_move(rig.ring, partition));
    pass(&rig, 2000);
    assert_null(ring_move(rig.ring, partition));
    assert_int_equal(n_begun(&rig), 0);
    assert_string_equal(why(2, &ring_wire(rig.ring)->steps[0]),
                        "n4 is down: start it; if its machine is gone, `quoit admin replace n4 "
                        "NEW`");
    set_up(&rig, 4, true);
    finish_job(&rig);
    rig_deinit(&rig);
}

static void nothing_begins_where_too_few_would_serve(void **state)
{
    const struct wire_ring *w;

    (void)state;
    rig_init(&rig, 4, 3);
    commit_change(1, add(&rig, 5));
    order(&rig, 1, ORDER_PAUSE);
    ASSERT_DONE(1, 0);
    finish_job_steps(&rig);
    set_up(&rig, 3, false);
    order(&rig, 1, ORDER_RESUME);
    ASSERT_DONE(1, 0);
    pass(&rig, 2000);
    w = ring_wire(rig.ring);
    for (size_t i = 0; i < w->n_steps; i++) {
        struct ring_entry e;
        bool needs_it;

        ring_lookup(rig.ring, w->steps[i].partition, &e);
        needs_it = ring_entry_slot(&e, (uint32_t)member_of(&rig, 3)) >= 0;
        assert_int_equal(needs_it, w->steps[i].incarnation == 0);
        if (needs_it)
            assert_true(strncmp(why(2, &w->steps[i]), "n3 is down", 10) == 0);
    }
    set_up(&rig, 3, true);
    finish_job(&rig);
    rig_deinit(&rig);
}

static void assert_begins(const char *text, const char *wanted)
{
    if (strncmp(text, wanted, strlen(wanted)) != 0)
        fail_msg("\"%s\" does not begin with \"%s\"", text, wanted);
}

/* By gossip all are up. */
static void cut_off(uint32_t n, uint32_t other, bool cut)
{
    feed(&rig, n,
         (struct rebalancer_event){.type = REBALANCER_SEEN,
                                   .u.seen = {rig.members[other].id, true, cut}});
    feed(&rig, other,
         (struct rebalancer_event){.type = REBALANCER_SEEN,
                                   .u.seen = {rig.members[n].id, true, cut}});
}

/* A ring that its voters cannot decide would hold up all others. */
static void who_does_not_reach_most_voters_lets_none_go(void **state)
{
    const struct wire_ring *w;
    uint32_t n_cut = 0;

    (void)state;
    rig_init(&rig, 5, 3);
    assert_int_equal(ring_wire(rig.ring)->n_voters, 5);
    cut_off(1, 3, true);
    cut_off(1, 4, true);
    commit_change(1, about(PLAN_CHANGE_DRAIN, 1));
    finish_job_steps(&rig);
    pass(&rig, 2000);
    w = ring_wire(rig.ring);
    assert_int_equal(w->n_voters, 5);
    assert_true(w->n_steps > 0);
    for (size_t i = 0; i < w->n_steps; i++)
        if (w->steps[i].member == (uint32_t)member_of(&rig, 3)) {
            assert_begins(why(1, &w->steps[i]), "n1 cannot reach n3");
            n_cut++;
        }
    assert_true(n_cut > 0);
    cut_off(1, 3, false);
    cut_off(1, 4, false);
    finish_job(&rig);
    assert_int_equal(member_of(&rig, 1), -1);
    rig_deinit(&rig);
}

static void who_does_not_reach_its_source_says_so(void **state)
{
    const struct wire_ring *w;
    uint32_t n_cut = 0;

    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    cut_off(4, 2, true);
    w = ring_wire(rig.ring);
    for (size_t i = 0; i < w->n_steps; i++) {
        const struct wire_step *step = &w->steps[i];
        size_t at = (size_t)step->partition * w->n_slots + step->slot;
        bool is_cut = step->incarnation != 0 && w->slot_member[at] == (uint32_t)member_of(&rig, 2);

        if (is_cut)
            assert_begins(why(4, step), "n4 cannot reach n2, and the slot is copied from it: ");
        else
            assert_null(strstr(why(4, step), "cannot reach"));
        n_cut += is_cut;
    }
    assert_true(n_cut > 0);
    cut_off(4, 2, false);
    finish_job(&rig);
    rig_deinit(&rig);
}

static void that_nothing_is_decided_is_told_by_who_drives(void **state)
{
    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    rig.slow = true;
    fill(&rig, 4, FILL_READY);
    settle(&rig);
    for (int i = 0; i < 2; i++) {
        assert_string_equal(why(1, first_begun()), "");
        answer(&rig, 1, REGISTER_UNKNOWN, false);
        pass(&rig, 1000);
    }
    assert_begins(why(1, first_begun()), "the voters cannot reach a decision: ");
    answer(&rig, 1, REGISTER_DECIDED, true);
    settle(&rig);
    assert_string_equal(why(1, first_begun()), "");
    rig.slow = false;
    finish_job(&rig);
    rig_deinit(&rig);
}

/* Any node can say it, whoever drives. */
static void a_step_that_has_begun_says_why_it_does_not_go_on(void **state)
{
    struct wire_load load = {.number = 1};
    const struct wire_step *step;

    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    step = first_begun();
    assert_string_equal(why_of(3, step, &load), "");
    load.flags = LOAD_NO_SPACE;
    assert_begins(why_of(3, step, &load), "n4 has no space left: make room in its file system");
    load.flags = LOAD_NO_SPACE | LOAD_MAP;
    assert_begins(why_of(3, step, &load), "n4 has no space left: start it with a larger ");
    load.damaged[load.n_damaged++] = step->incarnation + 1;
    assert_begins(why_of(3, step, &load), "n4 has no space left: ");
    load.damaged[load.n_damaged++] = step->incarnation;
    assert_begins(why_of(3, step, &load), "a record is damaged on n");
    assert_non_null(
        strstr(why_of(3, step, &load), "must first be repaired from the other replicas"));
    set_up(&rig, 4, false);
    assert_begins(why(3, first_begun()), "n4 is down: ");
    set_up(&rig, 1, false);
    set_up(&rig, 2, false);
    assert_begins(why(3, first_begun()), "1 of 3 voters is up, too few to decide: ");
    set_up(&rig, 1, true);
    set_up(&rig, 2, true);
    set_up(&rig, 4, true);
    finish_job(&rig);
    rig_deinit(&rig);
}

/* One replica becomes two: nobody else has what is damaged. */
static void a_damaged_record_that_nobody_can_mend_is_told_with_what_to_do(void **state)
{
    struct wire_load load = {.number = 1, .n_damaged = 1};

    (void)state;
    rig_init(&rig, 1, 3);
    commit_change(1, add(&rig, 2));
    load.damaged[0] = first_begun()->incarnation;
    assert_string_equal(why_of(2, first_begun(), &load),
                        "a record is damaged on n1, and no other replica can repair it: put or "
                        "delete the key that the log of that node names");
    finish_job(&rig);
    rig_deinit(&rig);
}

static void a_slot_that_is_made_anew_waits_for_those_that_it_copies(void **state)
{
    struct plan_change change = about(PLAN_CHANGE_REPLACE, 3);

    (void)state;
    rig_init(&rig, 3, 3);
    set_up(&rig, 3, false);
    pass(&rig, 6000);
    change.member = &rig.members[4];
    commit_change(1, change);
    assert_string_equal(why(1, first_begun()), "");
    set_up(&rig, 2, false);
    assert_begins(why(4, first_begun()), "1 of 3 voters is up");
    set_up(&rig, 2, true);
    finish_job(&rig);
    rig_deinit(&rig);
}

/* Slots are where they are to be, and who votes is not. */
static void a_job_without_steps_says_why_it_does_not_end(void **state)
{
    struct wire_job job = {.number = 1, .state = JOB_RUNNING, .begun_ms = 1};
    struct wire_ring next;
    struct ring *ring;

    (void)state;
    rig_init(&rig, 5, 3);
    job.text = slice_str("weight n1 2");
    next = *ring_wire(rig.ring);
    next.epoch++;
    next.jobs = &job;
    next.n_jobs = 1;
    next.n_voters = 3; /* five are wanted */
    assert_int_equal(ring_new(&next, NULL, NULL, &ring), 0);
    feed(&rig, 2, (struct rebalancer_event){.type = REBALANCER_RING, .u.ring = ring});
    assert_string_equal(why(2, NULL), "");
    set_up(&rig, 4, false);
    assert_begins(why(2, NULL),
                  "n4 is down, and must become a voter: start it; "); /* n5 waits with it */
    ring_unref(ring);
    rig_deinit(&rig);
}

/* ---- orders ------------------------------------------------------------------------------ */

static void a_plan_of_yesterday_is_refused(void **state)
{
    struct plan old, plan;

    (void)state;
    rig_init(&rig, 3, 3);
    plan_one(add(&rig, 4), &old);
    plan_one(add(&rig, 5), &plan);
    commit(&rig, 1, &plan);
    ASSERT_DONE(1, 0);
    commit(&rig, 2, &old);
    ASSERT_DONE(2, -ERR_STALE_PLAN);
    finish_job(&rig);
    commit(&rig, 2, &old);
    ASSERT_DONE(2, -ERR_STALE_PLAN);
    assert_int_equal(last_job(&rig)->number, 1);
    rig_deinit(&rig);
}

/* What has begun goes on under its number, the rest is planned anew. */
static void a_plan_takes_the_place_of_the_job_under_way(void **state)
{
    struct plan_change change;
    const struct wire_job *jobs;
    uint64_t incarnation;
    struct plan plan;

    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    incarnation = first_begun()->incarnation;
    change = add(&rig, 5);
    make_plan(&rig, &change, 1, &plan);
    assert_int_equal(plan.n_kept, 32);
    commit(&rig, 3, &plan);
    ASSERT_DONE(3, 0);
    assert_int_equal(rig.nodes[3].job, 2);
    jobs = ring_wire(rig.ring)->jobs;
    assert_int_equal(jobs[0].state, JOB_CANCELLED);
    assert_int_equal(jobs[0].replaced_by, 2);
    assert_true(jobs[0].ended_ms > 0);
    assert_int_equal(jobs[1].n_steps, 32 + plan.n_steps);
    assert_int_equal(jobs[1].epoch, plan.epoch + 1);
    assert_int_equal(first_begun()->incarnation, incarnation);
    order_job(&rig, 3, ORDER_CANCEL, 1); /* the other one goes on: it must not look done */
    ASSERT_DONE(3, -ERR_NO_JOB);
    finish_job(&rig);
    assert_int_equal(last_job(&rig)->state, JOB_DONE);
    for (uint32_t n = 1; n <= 5; n++)
        assert_in_range(n_slots_of(&rig, n), Q * 3 / 5, Q * 3 / 5 + 1);
    rig_deinit(&rig);
}

/* At once, with slots under way from it and to it; it never comes back. */
static void a_node_that_dies_during_a_drain_is_replaced(void **state)
{
    struct plan_change change;
    uint32_t n_lost, n_kept;

    (void)state;
    rig_init(&rig, 5, 3);
    n_lost = n_slots_of(&rig, 3);
    commit_change(2, about(PLAN_CHANGE_DRAIN, 1));
    set_up(&rig, 3, false);
    change = about(PLAN_CHANGE_REPLACE, 3);
    change.member = &rig.members[6];
    commit_change(2, change);
    finish_job(&rig);
    assert_int_equal(last_job(&rig)->state, JOB_DONE);
    assert_int_equal(member_of(&rig, 3), -1);
    assert_int_equal(n_slots_of(&rig, 6), n_lost);
    n_kept = n_slots_of(&rig, 1);
    assert_in_range(n_kept, 1, n_lost); /* half drained, and still to leave */
    assert_int_equal(ring_wire(rig.ring)->members[member_of(&rig, 1)].weight, 0);
    {
        struct plan plan;

        make_plan(&rig, NULL, 0, &plan);
        commit(&rig, 2, &plan);
        ASSERT_DONE(2, 0);
    }
    finish_job(&rig);
    assert_int_equal(member_of(&rig, 1), -1);
    rig_deinit(&rig);
}

/* A slot that moves cannot begin anew where too few others would serve: it waits for the lost
 * replica, and must not be in its way. */
static void a_lost_replica_is_made_anew_before_a_slot_moves_on(void **state)
{
    struct plan_change change;

    (void)state;
    rig_init(&rig, 5, 3);
    commit_change(2, add(&rig, 6));
    fill(&rig, 6, FILL_COPYING);
    pass(&rig, 1000);
    set_up(&rig, 3, false);
    change = about(PLAN_CHANGE_REPLACE, 3);
    change.member = &rig.members[7];
    commit_change(2, change);
    assert_true(n_begun(&rig) > 0);
    set_up(&rig, 6, false);
    pass(&rig, 35000); /* what moves there begins anew */
    set_up(&rig, 6, true);
    finish_job(&rig);
    assert_int_equal(member_of(&rig, 3), -1);
    rig_deinit(&rig);
}

/* It takes in nothing, and could not be got rid of if its slots were waited for. */
static void what_was_begun_towards_a_node_that_is_to_leave_is_given_up(void **state)
{
    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    fill(&rig, 4, FILL_STUCK);
    commit_change(2, about(PLAN_CHANGE_DRAIN, 4));
    assert_int_equal(n_begun(&rig), 0);
    pass(&rig, 1000);
    assert_int_equal(last_job(&rig)->number, 2);
    assert_int_equal(last_job(&rig)->state, JOB_DONE);
    assert_int_equal(member_of(&rig, 4), -1);
    rig_deinit(&rig);
}

/* The operator has said once that it is lost. */
static void who_was_given_up_as_lost_is_lost_for_the_next_plan_as_well(void **state)
{
    struct plan_change change;
    struct plan plan;

    (void)state;
    for (int is_back = 0; is_back < 2; is_back++) {
        rig_init(&rig, 5, 3);
        set_up(&rig, 3, false);
        commit_change(2, about(PLAN_CHANGE_REMOVE, 3));
        set_up(&rig, 3, is_back);
        change = add(&rig, 6);
        make_plan(&rig, &change, 1, &plan);
        assert_int_equal(plan.n_refusals, 0);
        commit(&rig, 2, &plan);
        ASSERT_DONE(2, 0);
        finish_job(&rig);
        assert_int_equal(last_job(&rig)->state, JOB_DONE);
        assert_int_equal(member_of(&rig, 3), -1);
        assert_in_range(n_slots_of(&rig, 6), Q * 3 / 5, Q * 3 / 5 + 1);
        rig_deinit(&rig);
    }
}

/* Both ask the register at once. */
static void of_two_plans_one_becomes_a_job(void **state)
{
    struct plan a, b;

    (void)state;
    rig_init(&rig, 3, 3);
    plan_one(add(&rig, 4), &a);
    plan_one(add(&rig, 5), &b);
    commit(&rig, 1, &a);
    commit(&rig, 2, &b);
    ASSERT_DONE(1, 0);
    ASSERT_DONE(2, -ERR_STALE_PLAN);
    assert_true(member_of(&rig, 4) >= 0 && member_of(&rig, 5) < 0);
    rig_deinit(&rig);
}

/* A job of 48 steps, which takes one at a time. The register answers when the test says so. */
static void start_slow_job(void)
{
    struct rebalancer_event event = {.type = REBALANCER_ORDER};

    rig_init(&rig, 3, 3);
    raise_level(&rig, LEVEL_HEALING);
    commit_change(1, add(&rig, 4));
    event.u.order.order = ORDER_SLOTS;
    event.u.order.value = 1;
    event.u.order.until_ms = rig.now_ms + UNTIL_MS;
    feed(&rig, 1, event);
    ASSERT_DONE(1, 0);
    finish_job_steps(&rig);
    assert_int_equal(n_begun(&rig), 1);
    assert_int_equal(ring_wire(rig.ring)->n_steps, 16);
    rig.slow = true;
}

/* Finishes the begun step, and decides the driver's ring ahead of any other. False if the driver
 * has proposed none. */
static bool driver_wins(void)
{
    finish_job_steps(&rig);
    if (!rig.nodes[1].asked)
        return false;
    answer(&rig, 1, REGISTER_DECIDED, true);
    settle(&rig);
    return true;
}

static void commit_at_2(struct plan_change change)
{
    struct plan plan;

    make_plan(&rig, &change, 1, &plan);
    commit(&rig, 2, &plan);
}

static void a_plan_gets_past_a_driver_that_is_always_faster(void **state)
{
    (void)state;
    for (int is_spare = 0; is_spare < 2; is_spare++) {
        struct plan_change change;
        uint32_t n_lost = 0;

        start_slow_job();
        change = add(&rig, 5);
        change.is_spare = is_spare;
        for (commit_at_2(change); driver_wins(); commit_at_2(change)) {
            answer(&rig, 2, REGISTER_CONFLICT, false);
            ASSERT_DONE(2, -ERR_STALE_PLAN);
            assert_in_range(++n_lost, 1, 2); /* the second time to the step that had begun */
        }
        rig.slow = false;
        ASSERT_DONE(2, 0);
        assert_true(member_of(&rig, 5) >= 0);
        assert_true(n_begun(&rig) > 0); /* the driver goes on at once */
        rig_deinit(&rig);
    }
}

/* The driver's ballots can keep the register of another node from reaching any outcome. */
static void a_pause_gets_past_a_driver_that_is_always_faster(void **state)
{
    (void)state;
    start_slow_job();
    order(&rig, 2, ORDER_PAUSE);
    for (uint32_t n_lost = 1; driver_wins(); n_lost++)
        assert_in_range(n_lost, 1, 3);
    rig.slow = false;
    ASSERT_DONE(2, 0);
    assert_int_equal(last_job(&rig)->state, JOB_PAUSED);
    rig_deinit(&rig);
}

static void the_driver_yields_only_for_a_while(void **state)
{
    (void)state;
    start_slow_job();
    commit_at_2(add(&rig, 5));
    assert_true(driver_wins());
    rig.slow = false;
    ASSERT_DONE(2, -ERR_STALE_PLAN);
    finish_job_steps(&rig);
    pass(&rig, 4000);
    assert_int_equal(n_begun(&rig), 0);
    pass(&rig, 2000);
    assert_int_equal(n_begun(&rig), 1);
    rig_deinit(&rig);
}

static void a_job_that_is_paused_begins_nothing(void **state)
{
    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    order(&rig, 3, ORDER_PAUSE);
    ASSERT_DONE(3, 0);
    assert_int_equal(rig.nodes[3].job, 1);
    assert_int_equal(n_begun(&rig), 32);
    finish_job_steps(&rig);
    assert_int_equal(n_begun(&rig), 0);
    assert_int_equal(ring_wire(rig.ring)->n_steps, 16);
    assert_string_equal(why(2, &ring_wire(rig.ring)->steps[0]),
                        "the job is paused: `quoit admin job resume`");
    order(&rig, 2, ORDER_RESUME);
    ASSERT_DONE(2, 0);
    assert_int_equal(n_begun(&rig), 16);
    finish_job(&rig);
    order(&rig, 2, ORDER_PAUSE);
    ASSERT_DONE(2, -ERR_NO_JOB);
    rig_deinit(&rig);
}

static void a_job_of_which_a_node_has_not_heard_takes_its_orders(void **state)
{
    (void)state;
    rig_init(&rig, 3, 3);
    rig.nodes[2].deaf = true;
    commit_change(1, add(&rig, 4));
    order_job(&rig, 2, ORDER_PAUSE, 1);
    settle(&rig);
    assert_false(rig.nodes[2].done);
    rig.nodes[2].deaf = false;
    ASSERT_DONE(2, 0);
    assert_int_equal(last_job(&rig)->state, JOB_PAUSED);
    order_job(&rig, 2, ORDER_PAUSE, 7);
    ASSERT_DONE(2, -ERR_NO_JOB);
    order(&rig, 2, ORDER_RESUME);
    ASSERT_DONE(2, 0);
    finish_job(&rig);
    rig_deinit(&rig);
}

static void a_job_that_is_cancelled_finishes_what_it_has_begun(void **state)
{
    struct plan plan;

    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    order(&rig, 3, ORDER_CANCEL);
    ASSERT_DONE(3, 0);
    assert_int_equal(last_job(&rig)->state, JOB_CANCELLING);
    assert_int_equal(ring_wire(rig.ring)->n_steps, 32);
    order(&rig, 2, ORDER_RESUME);
    ASSERT_DONE(2, -ERR_REFUSED);
    finish_job(&rig);
    assert_int_equal(last_job(&rig)->state, JOB_CANCELLED);
    assert_int_equal(n_slots_of(&rig, 4), 32);
    make_plan(&rig, NULL, 0, &plan); /* and may be gone on with */
    commit(&rig, 2, &plan);
    ASSERT_DONE(2, 0);
    finish_job(&rig);
    assert_int_equal(last_job(&rig)->number, 2);
    assert_int_equal(n_slots_of(&rig, 4), Q * 3 / 4);
    rig_deinit(&rig);
}

/* Of four nodes three vote, of five all. */
static void after_a_cancelled_drain_those_vote_who_did(void **state)
{
    (void)state;
    rig_init(&rig, 5, 3);
    commit_change(1, about(PLAN_CHANGE_DRAIN, 2));
    pass(&rig, 1000);
    assert_int_equal(ring_wire(rig.ring)->n_voters, 3);
    assert_int_equal(last_job(&rig)->state, JOB_RUNNING);
    order(&rig, 3, ORDER_CANCEL);
    finish_job(&rig);
    assert_int_equal(last_job(&rig)->state, JOB_CANCELLED);
    assert_int_equal(last_job(&rig)->weights.len, 0);
    assert_int_equal(ring_wire(rig.ring)->n_voters, 5);
    rig_deinit(&rig);
}

static void a_cancelled_job_does_not_wait_for_the_dead(void **state)
{
    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    fill(&rig, 4, FILL_COPYING);
    pass(&rig, 1000);
    set_up(&rig, 4, false);
    order(&rig, 3, ORDER_CANCEL);
    ASSERT_DONE(3, 0);
    assert_int_equal(n_begun(&rig), 32);
    pass(&rig, 7000);
    assert_int_equal(last_job(&rig)->state, JOB_CANCELLED);
    assert_int_equal(n_slots_of(&rig, 4), 0);
    rig_deinit(&rig);
}

/* The others see it, so it is not down; but nobody hears how it comes on. */
static void a_cancelled_job_does_not_wait_for_who_is_not_reached(void **state)
{
    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    fill(&rig, 4, FILL_COPYING);
    pass(&rig, 1000);
    cut_off(1, 4, true);
    order(&rig, 3, ORDER_CANCEL);
    ASSERT_DONE(3, 0);
    assert_int_equal(n_begun(&rig), 32);
    pass(&rig, 32000);
    assert_int_equal(last_job(&rig)->state, JOB_CANCELLED);
    assert_int_equal(n_slots_of(&rig, 4), 0);
    rig_deinit(&rig);
}

/* All others are needed for one replica more. */
static void a_cancelled_growth_does_not_wait_for_the_dead(void **state)
{
    (void)state;
    rig_init(&rig, 3, 4);
    commit_change(1, add(&rig, 4));
    assert_int_equal(first_begun()->kind, STEP_GROW);
    set_up(&rig, 3, false);
    order(&rig, 2, ORDER_CANCEL);
    ASSERT_DONE(2, 0);
    pass(&rig, 7000);
    assert_int_equal(last_job(&rig)->state, JOB_CANCELLED);
    assert_int_equal(n_slots_of(&rig, 4), 0);
    rig_deinit(&rig);
}

/* The slots have no copy and no step; the next plan sees to them, also if the node has
 * come back. */
static void what_was_given_up_is_replaced_by_the_next_job(void **state)
{
    (void)state;
    for (uint32_t heir = 4; heir <= 5; heir++) {
        struct plan_change changes[2];
        struct plan plan;

        rig_init(&rig, 3, 3);
        set_up(&rig, 1, false);
        changes[0] = about(PLAN_CHANGE_REPLACE, 1);
        changes[0].member = &rig.members[4];
        commit_change(2, changes[0]);
        set_up(&rig, 4, false);
        order(&rig, 3, ORDER_CANCEL);
        pass(&rig, 7000);
        assert_int_equal(last_job(&rig)->state, JOB_CANCELLED);
        assert_int_equal(n_slots_of(&rig, 4), 0);
        set_up(&rig, 4, heir == 4);
        changes[0] = about(PLAN_CHANGE_REMOVE, 1);
        changes[1] = about(PLAN_CHANGE_REPLACE, 4);
        changes[1].member = &rig.members[5];
        make_plan(&rig, changes, heir == 4 ? 1 : 2, &plan);
        assert_int_equal(plan.n_refusals, 0);
        assert_int_equal(plan.n_steps, Q);
        commit(&rig, 2, &plan);
        ASSERT_DONE(2, 0);
        finish_job(&rig);
        assert_int_equal(last_job(&rig)->state, JOB_DONE);
        assert_int_equal(n_slots_of(&rig, heir), Q);
        assert_int_equal(ring_wire(rig.ring)->n_members, 3);
        rig_deinit(&rig);
    }
}

/* The lost node has left already: there is nobody to be removed or replaced. */
static void what_was_given_up_at_the_end_is_made_anew_by_a_balance(void **state)
{
    struct plan_change change = about(PLAN_CHANGE_REPLACE, 1);
    struct plan plan;

    (void)state;
    rig_init(&rig, 3, 3);
    set_up(&rig, 1, false);
    change.member = &rig.members[4];
    commit_change(2, change);
    finish_job_steps(&rig);
    assert_int_equal(n_begun(&rig), Q - 32);
    set_up(&rig, 4, false);
    order(&rig, 3, ORDER_CANCEL);
    pass(&rig, 7000);
    assert_int_equal(last_job(&rig)->state, JOB_CANCELLED);
    assert_int_equal(n_slots_of(&rig, 4), 32);
    set_up(&rig, 4, true);
    make_plan(&rig, NULL, 0, &plan);
    assert_int_equal(plan.n_refusals, 0);
    commit(&rig, 2, &plan);
    ASSERT_DONE(2, 0);
    finish_job(&rig);
    assert_int_equal(n_slots_of(&rig, 4), Q);
    rig_deinit(&rig);
}

static void set_bound(uint32_t n, enum rebalancer_order order, uint32_t value)
{
    struct rebalancer_event event = {.type = REBALANCER_ORDER};

    event.u.order.order = order;
    event.u.order.value = value;
    event.u.order.until_ms = rig.now_ms + UNTIL_MS;
    rig.nodes[n].done = false;
    feed(&rig, n, event);
}

static void rates_are_told_to_all_workers(void **state)
{
    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    set_bound(2, ORDER_LIMIT, 50);
    ASSERT_DONE(2, 0);
    set_bound(3, ORDER_LEAST, 5);
    ASSERT_DONE(3, 0);
    for (uint32_t n = 1; n <= 4; n++) {
        assert_int_equal(rig.nodes[n].permit.limit_per_s, 50000000);
        assert_int_equal(rig.nodes[n].permit.least_per_s, 5000000);
    }
    finish_job(&rig);
    assert_int_equal(rig.nodes[4].permit.limit_per_s, 0);
    assert_int_equal(rig.nodes[4].permit.least_per_s, 0);
    rig_deinit(&rig);
}

/* The first that has begun. */
static void finish_one(uint32_t n)
{
    struct rebalancer_event event = {.type = REBALANCER_FILLING};

    event.u.filling =
        (struct wire_filling){.incarnation = first_begun()->incarnation, .phase = FILL_READY};
    feed(&rig, n, event);
    settle(&rig);
    event.u.filling.phase = FILL_PHASE_NONE;
    feed(&rig, n, event);
}

/* Those that have begun before are finished. */
static void no_more_slots_are_filled_at_a_time_than_an_operator_wants(void **state)
{
    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    assert_int_equal(n_begun(&rig), 32);
    set_bound(2, ORDER_SLOTS, 4);
    ASSERT_DONE(2, 0);
    for (uint32_t i = 1; i <= 31; i++) {
        finish_one(4);
        assert_int_equal(n_begun(&rig), i < 28 ? 32 - i : 4);
        assert_int_equal(ring_wire(rig.ring)->n_steps, Q * 3 / 4 - i);
    }
    set_bound(2, ORDER_SLOTS, 0);
    ASSERT_DONE(2, 0);
    assert_int_equal(n_begun(&rig), Q * 3 / 4 - 31);
    set_bound(2, ORDER_SLOTS, 33);
    ASSERT_DONE(2, -ERR_REFUSED);
    assert_string_equal(rig.nodes[2].why, "the limit can be at most 32 slots at a time");
    rig_deinit(&rig);
}

static void one_order_at_a_time(void **state)
{
    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    rig.slow = true;
    order(&rig, 3, ORDER_PAUSE);
    order(&rig, 3, ORDER_CANCEL);
    assert_true(rig.nodes[3].done);
    assert_int_equal(rig.nodes[3].error, -ERR_OVERLOADED);
    rig.nodes[3].done = false;
    rig.slow = false;
    ASSERT_DONE(3, 0);
    assert_int_equal(last_job(&rig)->state, JOB_PAUSED);
    rig_deinit(&rig);
}

/* ---- what the register says -------------------------------------------------------------- */

static void a_commit_whose_outcome_is_not_known_is_found_in_the_ring(void **state)
{
    struct plan plan;

    (void)state;
    for (int decided = 0; decided < 2; decided++) {
        rig_init(&rig, 3, 3);
        plan_one(add(&rig, 4), &plan);
        rig.slow = true;
        commit(&rig, 2, &plan);
        rig.nodes[2].deaf = true;
        answer(&rig, 2, REGISTER_UNKNOWN, decided);
        settle(&rig);
        assert_false(rig.nodes[2].done);
        rig.nodes[2].deaf = false;
        rig.slow = false;
        pass(&rig, 1000);
        ASSERT_DONE(2, 0);
        assert_int_equal(rig.nodes[2].job, 1);
        assert_int_equal(last_job(&rig)->number, 1);
        rig_deinit(&rig);
    }
}

/* The register already knows a ring of the driver's that follows ours, and this node does not. */
static void a_conflict_after_an_unknown_outcome_is_not_the_end(void **state)
{
    struct plan plan;

    (void)state;
    rig_init(&rig, 3, 3);
    plan_one(add(&rig, 4), &plan);
    rig.slow = true;
    commit(&rig, 2, &plan);
    rig.nodes[2].deaf = true;
    answer(&rig, 2, REGISTER_UNKNOWN, true);
    pass(&rig, 500);
    answer(&rig, 1, REGISTER_DECIDED, true);
    answer(&rig, 2, REGISTER_CONFLICT, false);
    settle(&rig);
    assert_false(rig.nodes[2].done);
    rig.nodes[2].deaf = false;
    ASSERT_DONE(2, 0);
    rig_deinit(&rig);
}

static void an_order_without_a_quorum_comes_to_nothing_in_time(void **state)
{
    static const struct {
        enum register_outcome outcome;
        int error;
    } cases[] = {{REGISTER_NOTHING, -ERR_NO_QUORUM}, {REGISTER_UNKNOWN, -ERR_UNKNOWN_OUTCOME}};
    struct plan plan;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        uint64_t until_ms;

        rig_init(&rig, 3, 3);
        plan_one(add(&rig, 4), &plan);
        rig.slow = true;
        until_ms = rig.now_ms + UNTIL_MS;
        commit(&rig, 2, &plan);
        while (!rig.nodes[2].done) {
            if (rig.nodes[2].asked)
                answer(&rig, 2, cases[i].outcome, false);
            pass(&rig, 10);
        }
        assert_int_equal(rig.nodes[2].error, cases[i].error);
        assert_in_range(rig.now_ms, until_ms, until_ms + 10);
        rig_deinit(&rig);
    }
}

static struct slice peer_address_of(uint32_t n)
{
    return ring_wire(rig.ring)->members[member_of(&rig, n)].peer_address;
}

static void a_member_that_has_moved_lets_the_ring_say_so(void **state)
{
    (void)state;
    rig_init(&rig, 3, 3);
    rebalancer_set_addresses(rig.nodes[1].r, slice_str("c:1"), slice_str("p:1"));
    rebalancer_set_addresses(rig.nodes[2].r, slice_str("c:1"), slice_str("p:2"));
    rebalancer_set_addresses(rig.nodes[4].r, slice_str("c:1"), slice_str("p:4")); /* no member */
    rig.slow = true;
    pass(&rig, 1);
    assert_true(!rig.nodes[1].asked && rig.nodes[2].asked && !rig.nodes[4].asked);
    answer(&rig, 2, REGISTER_NOTHING, false);
    pass(&rig, 900);
    assert_false(rig.nodes[2].asked); /* others may want the register */
    pass(&rig, 200);
    answer(&rig, 2, REGISTER_DECIDED, true);
    assert_true(slice_equal(peer_address_of(2), slice_str("p:2")));
    assert_true(slice_equal(peer_address_of(1), slice_str("p:1")));
    pass(&rig, 5000);
    assert_false(rig.nodes[2].asked);
    rig_deinit(&rig);
}

static void the_driver_goes_on_after_whatever_it_is_told(void **state)
{
    static const enum register_outcome outcomes[] = {
        REGISTER_CONFLICT, REGISTER_UNKNOWN, REGISTER_NOTHING, REGISTER_REFUSED, REGISTER_BUSY};

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(outcomes); i++) {
        rig_init(&rig, 3, 3);
        commit_change(2, add(&rig, 4));
        rig.slow = true;
        fill(&rig, 4, FILL_READY);
        settle(&rig);
        answer(&rig, 1, outcomes[i], false);
        rig.slow = false;
        settle(&rig);
        assert_int_equal(n_slots_of(&rig, 4), 0);
        pass(&rig, 8000);
        assert_int_equal(n_slots_of(&rig, 4), 32);
        rig_deinit(&rig);
    }
}

/* The ring served, with other bytes: of the same epoch. */
static void serve_other_bytes(uint32_t n)
{
    struct wire_ring wire = *ring_wire(rig.ring);
    struct ring *ring;

    wire.extra = slice_str("\xa0\x06\x07");
    assert_int_equal(ring_new(&wire, NULL, NULL, &ring), 0);
    feed(&rig, n, (struct rebalancer_event){.type = REBALANCER_RING, .u.ring = ring});
    ring_unref(ring);
}

static void what_was_computed_from_other_bytes_is_void(void **state)
{
    struct plan plan;

    (void)state;
    rig_init(&rig, 3, 3);
    commit_change(1, add(&rig, 4));
    rig.slow = true;
    order(&rig, 2, ORDER_PAUSE);
    answer(&rig, 2, REGISTER_CONFLICT, false);
    pass(&rig, 1000);
    assert_false(rig.nodes[2].asked); /* it waits for the ring that has won */
    serve_other_bytes(2);
    settle(&rig);
    assert_true(rig.nodes[2].asked);
    answer(&rig, 2, REGISTER_DECIDED, true);
    ASSERT_DONE(2, 0);
    rig_deinit(&rig);

    rig_init(&rig, 3, 3);
    plan_one(add(&rig, 4), &plan);
    rig.slow = true;
    commit(&rig, 2, &plan);
    answer(&rig, 2, REGISTER_BUSY, false);
    serve_other_bytes(2);
    ASSERT_DONE(2, -ERR_STALE_PLAN);
    rig_deinit(&rig);
}

/* ---- distance ---------------------------------------------------------------------------- */

/* A third node gets new slots, and a fourth gets slots that move. */
static uint32_t n_begun_for_node(uint32_t node, uint32_t rtt_ms)
{
    uint32_t n;

    rig_init(&rig, node - 1, 3);
    rig.rtt_ms = rtt_ms;
    commit_change(1, add(&rig, node));
    n = n_begun(&rig);
    finish_job(&rig);
    rig_deinit(&rig);
    return n;
}

static void more_small_slots_join_at_a_time_over_long_links(void **state)
{
    assert_int_equal(n_begun_for_node(3, 1), MOVE_BEGUN_NEAR);
    assert_int_equal(n_begun_for_node(3, 80), Q);
    assert_int_equal(n_begun_for_node(4, 80), MOVE_BEGUN_NEAR);
    assert_int_equal(move_begun_factor(80, 100u << 20), 1);
}

static uint32_t same_rtt_ms(void *ctx, const struct wire_member *a, const struct wire_member *b)
{
    return rig.rtt_ms;
}

static void a_plan_counts_round_trips_and_bytes_between_zones(void **state)
{
    struct plan plan;
    uint64_t empty_ms;

    rig_init(&rig, 3, 3);
    plan_one(add(&rig, 4), &plan);
    assert_int_equal(move_latency_ms(&plan, same_rtt_ms, NULL), 0);
    rig.rtt_ms = 80;
    empty_ms = move_latency_ms(&plan, same_rtt_ms, NULL);
    assert_in_range(empty_ms, 20 * 80, 40 * 80); /* three batches of seals */
    plan.steps[0].bytes = 100 * (128u << 10);
    assert_in_range(move_latency_ms(&plan, same_rtt_ms, NULL), 100 * 80, 100 * 80 + empty_ms);
    assert_int_equal(move_cross_zone_bytes(&plan), 0);
    plan.members[plan.steps[0].source].zone = slice_str("other");
    assert_int_equal(move_cross_zone_bytes(&plan), plan.steps[0].bytes);
    rig_deinit(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_that_is_added_gets_its_share),
        cmocka_unit_test(one_node_becomes_three_and_all_vote),
        cmocka_unit_test(who_does_not_answer_keeps_nobody_from_voting),
        cmocka_unit_test(a_node_that_is_drained_leaves_the_ring),
        cmocka_unit_test(a_lost_node_is_replaced),
        cmocka_unit_test(what_is_ready_at_a_time_goes_into_one_ring),
        cmocka_unit_test(a_slot_is_sealed_only_with_a_register_that_answers),
        cmocka_unit_test(a_report_that_was_lost_is_made_again),
        cmocka_unit_test(what_is_stuck_begins_anew_and_then_rests),
        cmocka_unit_test(the_next_voter_drives_when_the_first_is_gone),
        cmocka_unit_test(a_source_serves_again_when_its_target_stays_away),
        cmocka_unit_test(a_source_serves_again_also_if_its_target_was_copying_when_last_heard_of),
        cmocka_unit_test(nothing_begins_where_too_few_would_serve),
        cmocka_unit_test(who_does_not_reach_most_voters_lets_none_go),
        cmocka_unit_test(who_does_not_reach_its_source_says_so),
        cmocka_unit_test(that_nothing_is_decided_is_told_by_who_drives),
        cmocka_unit_test(a_step_that_has_begun_says_why_it_does_not_go_on),
        cmocka_unit_test(a_damaged_record_that_nobody_can_mend_is_told_with_what_to_do),
        cmocka_unit_test(a_slot_that_is_made_anew_waits_for_those_that_it_copies),
        cmocka_unit_test(a_job_without_steps_says_why_it_does_not_end),
        cmocka_unit_test(a_plan_of_yesterday_is_refused),
        cmocka_unit_test(a_plan_takes_the_place_of_the_job_under_way),
        cmocka_unit_test(a_node_that_dies_during_a_drain_is_replaced),
        cmocka_unit_test(a_lost_replica_is_made_anew_before_a_slot_moves_on),
        cmocka_unit_test(what_was_begun_towards_a_node_that_is_to_leave_is_given_up),
        cmocka_unit_test(who_was_given_up_as_lost_is_lost_for_the_next_plan_as_well),
        cmocka_unit_test(of_two_plans_one_becomes_a_job),
        cmocka_unit_test(a_plan_gets_past_a_driver_that_is_always_faster),
        cmocka_unit_test(a_pause_gets_past_a_driver_that_is_always_faster),
        cmocka_unit_test(the_driver_yields_only_for_a_while),
        cmocka_unit_test(a_job_that_is_paused_begins_nothing),
        cmocka_unit_test(a_job_of_which_a_node_has_not_heard_takes_its_orders),
        cmocka_unit_test(a_job_that_is_cancelled_finishes_what_it_has_begun),
        cmocka_unit_test(after_a_cancelled_drain_those_vote_who_did),
        cmocka_unit_test(a_cancelled_job_does_not_wait_for_the_dead),
        cmocka_unit_test(a_cancelled_job_does_not_wait_for_who_is_not_reached),
        cmocka_unit_test(a_cancelled_growth_does_not_wait_for_the_dead),
        cmocka_unit_test(what_was_given_up_is_replaced_by_the_next_job),
        cmocka_unit_test(what_was_given_up_at_the_end_is_made_anew_by_a_balance),
        cmocka_unit_test(rates_are_told_to_all_workers),
        cmocka_unit_test(no_more_slots_are_filled_at_a_time_than_an_operator_wants),
        cmocka_unit_test(one_order_at_a_time),
        cmocka_unit_test(a_commit_whose_outcome_is_not_known_is_found_in_the_ring),
        cmocka_unit_test(a_conflict_after_an_unknown_outcome_is_not_the_end),
        cmocka_unit_test(an_order_without_a_quorum_comes_to_nothing_in_time),
        cmocka_unit_test(a_member_that_has_moved_lets_the_ring_say_so),
        cmocka_unit_test(the_driver_goes_on_after_whatever_it_is_told),
        cmocka_unit_test(what_was_computed_from_other_bytes_is_void),
        cmocka_unit_test(more_small_slots_join_at_a_time_over_long_links),
        cmocka_unit_test(a_plan_counts_round_trips_and_bytes_between_zones),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
