#!/usr/bin/python3
"""Plants mistakes in the core, one at a time, and demands that each is found.

Each mutant is one small change of the text of one source file, most of them mistakes that somebody
made or that the literature reports; those that the simulator itself found are marked. The changed
file is compiled with the flags of the build and linked in front of the libraries, so that
everything else stays as it is. A mutant whose text is not found (because the code has moved on) is
a failure: the list has to follow the code. Where two files guard against the same mistake, text and
replacement are pairs.

    mutants.py SOURCE_ROOT BUILD_ROOT [NAME ...]      prints TAP
    mutants.py --texts SOURCE_ROOT                    only that: builds and runs nothing

A mutant must be caught within SEEDS runs of sim: those of PURGE_MUTANTS with --purge, those of
MOVE_MUTANTS with --moves, those of EXPIRY_MUTANTS with --expiry, those of SCAN_MUTANTS with
--scans, those of STRONG_MUTANTS with --strong, from the seed on that they name, and those of
COPY_MUTANTS with --copies. Those of COMMAND_MUTANTS name their command and their first seed.
Those of UNIT_MUTANTS must be caught by a unit test, and those of STORY_MUTANTS by
the test that they name. Those of membership (GOSSIP_MUTANTS) by `gossip --check`; those of the
register (REGISTER_MUTANTS) within REGISTER_SEEDS runs of registers; those of jobs (JOB_MUTANTS)
within JOB_SEEDS runs of jobs.
"""

import concurrent.futures
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile

from mutants_balance import BALANCE_MUTANTS, BALANCE_STORY_MUTANTS
from mutants_derived import DERIVED_STORY_MUTANTS
from mutants_expiry import EXPIRY_MUTANTS, EXPIRY_STORY_MUTANTS
from mutants_feed import FEED_MUTANTS, FEED_STORY_MUTANTS
from mutants_feeder import FEEDER_STORY_MUTANTS
from mutants_partitions import PARTITION_MUTANTS, PARTITION_STORY_MUTANTS
from mutants_queries import QUERY_MUTANTS
from mutants_scans import SCAN_MUTANTS, SCAN_STORY_MUTANTS
from mutants_share import SHARE_MUTANTS, SHARE_STORY_MUTANTS
from mutants_short import SHORT_STORY_MUTANTS
from mutants_strong import COPY_MUTANTS, STRONG_MUTANTS, STRONG_STORY_MUTANTS
from mutants_txn import TXN_MUTANTS, TXN_STORY_MUTANTS

COMMAND_MUTANTS = {**PARTITION_MUTANTS, **TXN_MUTANTS, **FEED_MUTANTS, **QUERY_MUTANTS,
                   **BALANCE_MUTANTS}
STORY_MUTANTS = {**BALANCE_STORY_MUTANTS, **DERIVED_STORY_MUTANTS,
                 **EXPIRY_STORY_MUTANTS, **SCAN_STORY_MUTANTS, **SHORT_STORY_MUTANTS,
                 **SHARE_STORY_MUTANTS, **STRONG_STORY_MUTANTS, **PARTITION_STORY_MUTANTS,
                 **TXN_STORY_MUTANTS, **FEED_STORY_MUTANTS, **FEEDER_STORY_MUTANTS}

SEEDS = 1500
REGISTER_SEEDS = 2000
JOB_SEEDS = 500
COMMAND_SEEDS = 1000

# (name, folder, text that occurs once in the sources below the folder, replacement)
MUTANTS = [
    ("answers before what it shows is durable", "server/core",
     "if (lsn > w->durable_lsn) {", "if (false) {"),
    ("acknowledges before the sync", "storage",
     "q->dones[q->first].lsn <= m->durable", "true"),
    ("one of three is a quorum", "server/core",
     "return n / 2 + 1;", "return n > 2 ? n / 2 : n / 2 + 1;"),
    ("all means a quorum", "server/core",
     "case LEVEL_ALL:\n        return n;", "case LEVEL_ALL:\n        return n / 2 + 1;"),
    ("superseded counts without a new stamp", "server/core",
     "(!op->first_hand || a->stored >= put_majority(op) ? a->hidden : 0)", "a->hidden"),
    # found by the simulator
    ("a new ring counts as a new stamp", "server/core",
     "(!op->first_hand || a->stored >= put_majority(op) ? a->hidden : 0)",
     "(op->round > 0 || a->stored >= put_majority(op) ? a->hidden : 0)"),
    # the next three let a value return after it was overwritten
    ("stamps anew what a majority may have stored", "server/core",
     "return op->entry.n_counted - a->never < put_majority(op);", "return true;"),
    ("a slot forgets what it had and a newer write has hidden", "server/core",
     "if (done->outcome == OUTCOME_SUPERSEDED &&\n        kept_has(", "if (false && kept_has("),
    ("a get answers what its write-back did not leave", "server/core",
     "op->stage == STAGE_BACK && msg->u.put_reply.outcome == OUTCOME_SUPERSEDED)", "false)"),
    ("stamps a write when its time is over", "server/core",
     "if (op->state.version.hlc > op->until) {", "if (false) {"),
    ("stamps a write anew when its time is over", "server/core",
     "if (op->state.version.hlc > op->until)\n        return ERR_DEADLINE;", ""),
    ("stamps anew, not above what it saw", "server/core",
     "if (s->phase == PHASE_DONE && s->answer.version.hlc > highest)", "if (false)"),
    ("forced stamps repeat themselves", "server/core",
     "version_hlc_from_ms(ms) | (n & 0xffff)", "version_hlc_from_ms(ms) | (n & 0)"),
    # found by the simulator
    ("gives up when one slot has something newer", "server/core",
     "(may_restamp ? t.done : acks) +", "acks +"),
    # found by the simulator
    ("a new ring forgets where a write may be", "server/core",
     "op->slots[0].maybe = op->slots[0].lost = maybe;", "op->slots[0].maybe = maybe;"),
    ("a write past its deadline was not written", "server/core",
     "if (op_writes((enum wire_op)op->kind) && op_tally(op).maybe)", "if (false)"),
    ("never looks at the deadline", "server/core",
     "at_ms < op->deadline_ms ? at_ms : op->deadline_ms", "at_ms + 3600000"),
    ("answers to an earlier operation count", "server/core",
     "(uint64_t)op->generation << 32 | place", "place"),
    ("answers to an earlier round count", "server/core",
     "(uint64_t)op->round << 24 |", "(uint64_t)0 |"),
    ("joining slots are counted", "server/core",
     "if (op->entry.slots[i].state != SLOT_READY)\n            continue;\n"
     "        if (s->phase != PHASE_DONE) {",
     "if (op->entry.slots[i].state == SLOT_NONE)\n            continue;\n"
     "        if (s->phase != PHASE_DONE) {"),
    ("never gives back the bytes of an operation", "server/core",
     "w->inflight_bytes -= op->charged;", ""),
    ("a get answers what it saw on one slot", "server/core",
     "else if (view.agree || op->is_strong)", "else if (true)"),
    ("a get answers with any whole state", "server/core",
     "if (fresh && version_compare(fresh->version, answer->version) == 0)",
     "if (fresh)"),
    ("a get takes who is silent for a holder", "server/core",
     "if (!a->answered)\n        return false;", "if (!a->answered)\n        return true;"),
    ("a read merges to the oldest", "server/core",
     "version_compare(a->version, answers[view.newest].version) > 0",
     "version_compare(a->version, answers[view.newest].version) < 0"),
    ("a scan merges to the oldest", "server/core",
     "int order = version_compare(r->state.version, newest->state.version);",
     "int order = -version_compare(r->state.version, newest->state.version);"),
    ("stamps without a lease", "server/core",
     "if (version_wall_ms(next) > c->bound_ms)", "if (false)"),
    ("follows any clock", "server/core",
     "if (is_too_far(c, wall_ms, hlc))\n        return false;", ""),
    ("a failed renewal of the lease is never asked for again", "server/core",
     "c->asked_ms = 0;\n    if (took_ms", "if (took_ms"),
    ("the store keeps the older state", "storage",
     "return order > 0 ? OUTCOME_STORED", "return order < 0 ? OUTCOME_STORED"),
    ("what was fetched is not stored", "server/core",
     "        emit_merge(w, s, p->n_emitted++, out);", "        p->n_emitted++;"),
    ("sends what the asker has, and not what it lacks", "server/core",
     "    if (!has)\n        return true;\n    order",
     "    if (!has)\n        return false;\n    order"),
    ("sends the older of two", "server/core",
     "known] = true;\n    return order > 0;", "known] = true;\n    return order < 0;"),
    ("a comparison of a leaf skips its neighbours", "server/core",
     "s->next[s->n_next++] = arc * n + i;", "s->next[s->n_next++] = arc * n + (i & ~1u);"),
    ("never heals", "server/core",
     "        if (!is_due(h, w->now_ms) || w->stopping)", "        if (true)"),
    ("a get answers while its write-back is under way", "server/core",
     "if (t.done < op->need) {\n        read_review(w, op, get_back_ask, out);",
     "if (t.done + t.asked < op->need) {\n        read_review(w, op, get_back_ask, out);"),
    ("works on what is past its deadline", "server/core",
     "if (until_ms && until_ms <= w->now_ms) {", "if (false) {"),
    ("a put that is dropped for its deadline is told as refused", "server/core",
     "w->stats.n_dropped++;\n    if (is_relayed(from, msg->id))", "w->stats.n_dropped++;"),
    ("what the edge drops is never forgotten", "server/core",
     "if (done->error == -ERR_DEADLINE) {\n        pending_drop(w, p, out);",
     "if (done->error == -ERR_DEADLINE) {"),
]


# Caught with --purge. What the model (tests/spin) found to bring deleted values back.
PURGE_MUTANTS = [
    ("a write below an opened floor is taken", "server/core",
     "e->u.store.floor = floor ? &floor->opened.hlc : NULL;", "e->u.store.floor = NULL;"),
    ("a purge round is content with a quorum", "server/core",
     "if (!r->slots[i].answered)\n            return false;\n    return true;",
     "if (!r->slots[i].answered && i > 0)\n            return i > r->entry.n_slots / 2;\n"
     "    return true;"),
    ("a lease that was refused is asked for again at once", "server/core",
     "if (c->refused_ms && wall_ms - c->refused_ms < CLOCK_AGAIN_MS)", "if (false)"),
]

# Of the same rules: what the other rules make up for, but for several failures in a row within the
# time that a late message has. The simulator would be looking for them for days; each has a story
# among UNIT_TESTS that fails.
UNIT_MUTANTS = [
    # found by the simulator
    ("a refused seal ends the time limit of an earlier one", "server/core",
     "f->damaged || !f->repeats_seal", "true"),
    # found by the simulator
    ("a slot forgets a write that repair had brought and a get has counted", "server/core",
     " || done->outcome == OUTCOME_DUPLICATE) && p->counts", ") && p->counts"),
    # found by the simulator
    ("a get that begins anew keeps the state that it dropped", "server/core",
     "op->generation == generation && op->round == round &&", "op->generation == generation &&"),
    ("a slot that is read while it joins", "server/core",
     "return use == USE_WRITE && fill_takes_puts(w, partition) ? 0 : ERR_NOT_YET;",
     "return use == USE_FILL ? ERR_NOT_YET : 0;"),
    ("a range is not wiped before it is filled", "server/core",
     "            wipe(w, f, out);\n",
     "            fill_enter(w, f, FILL_STAGE_FLOORS);\n"),
    ("purge floors stay behind when a slot moves", "server/core",
     "    if (news) {\n        floor->opened", "    if (false) {\n        floor->opened"),
    ("what is damaged in a new slot is never replaced", "server/core",
     ".heal = s->filling != 0", ".heal = false"),
    ("a new slot is filled without reading all of the old one", "server/core",
     "s->reads = f->stage == FILL_STAGE_COPY &&", "s->reads = false &&"),
    ("a floor is said to be open before it is on disk", "server/core",
     "if (!floor_open(w, msg->replica.partition, msg->u.purge.floor, pending_cookie(w, p), out))\n"
     "            pending_refuse(w, p, ERR_NO_MEMORY, out);\n        return;",
     "floor_open(w, msg->replica.partition, msg->u.purge.floor, OWNER_NONE, out);\n"
     "        break;"),
    ("floors are forgotten at a restart", "server/core",
     "        inherit(f, fact->opened, fact->promise, fact->promise);\n"
     "    if (!is_ours)\n        return;\n    f->closed = fact->closed;",
     "        inherit(f, f->opened, fact->promise, fact->promise);\n"
     "    if (!is_ours)\n        return;"),
    ("lists of a purge round that differ are taken for equal", "server/core",
     "if (r->n_differ == 0) {", "if (true) {"),
    ("what enters during a purge round is not noticed", "server/core",
     "r->entered_since |= s->entered != msg->u.purge_reply.entered;", ""),
    ("absent answers carry no floor", "server/core",
     "reply->u.get_reply.floor = floor_closed(w, reply->replica.partition);", ""),
    ("a scan brings back what a floor has buried", "server/core",
     "copies.floor = purge_floor_max(copies.floor, m->op->scans[i].floor);", ";"),
    ("a write-back refused by a floor counts as held", "server/core",
     "if (!p->source || !p->bytes)\n        return false;\n",
     "reply->u.put_reply.outcome = OUTCOME_DUPLICATE;\n    return false;\n"),
    ("nothing is fetched that a floor kept out", "server/core",
     "heal_fetch(w, blob_slice(p->bytes), p->source - 1);", ";"),
    ("removed tombstones are not covered by the floor of absent answers", "server/core",
     "return is_forgotten(newest, a->floor);", "return false;"),
    ("a node that missed puts of a coordinator is not told", "server/core",
     "        tell_missed(w, node, out);", "        w->nodes[node].missed = false;"),
    # the simulator meets these too, but may need a thousand seeds and more
    ("a corrupt record is taken for an absent one", "server/core",
     "err = pending_check_read(w, p, in->u.got.error);", "err = pending_check_read(w, p, 0);"),
    ("forgets that a resent write may have arrived", "server/core",
     "s->lost = s->lost || s->phase == PHASE_ASKED;\n            put_ask", "put_ask"),
    ("forgets that a write to a node that went down may have arrived",
     "server/core",
     "s->lost = s->lost || s->phase == PHASE_ASKED; /* it may", "/* it may"),
    ("a get of a full cluster goes by the first who answer", "server/core",
     "n_reached(answers, n, v, true) + n_silent >= need", "false"),
    ("a get at all of a full cluster goes by a majority", "server/core",
     "op->held != HELD_NOT_ASKED || op->level == LEVEL_ALL ||",
     "op->held != HELD_NOT_ASKED ||"),
    ("a scan reads past where a page broke off", "server/core",
     "if (first && m->horizon.key && place_compare(m, &first->place, &m->horizon) > 0)",
     "if (false)"),
    # found by the simulator
    ("a relayed put is never forgotten", "server/core",
     "if (is_relayed(p->from, p->id))\n            pending_refuse",
     "if (false)\n            pending_refuse"),
    # found by the simulator
    ("heals while its ack from before the damage may still be counted", "server/core",
     "!h->source && w->now_ms < h->ask_from_ms", "false"),
    ("counts an ack after the deadline", "server/core",
     "    if (w->now_ms >= op->deadline_ms)\n        return NULL;\n    s =", "    s ="),
    ("heals at once after a slot has moved", "server/core",
     "stage == FILL_STAGE_READY && f->moves", "false"),
    ("a new ring forgets who has had the write", "server/core",
     "op->doubted = UINT8_MAX;", ""),
    ("a slot that was down is believed never to have had the write", "server/core",
     "op->doubted |= (uint8_t)(1u << i);", ""),
    ("a slot that has moved is believed never to have had the write", "server/core",
     "op->doubted |= (uint8_t)(1u << s);", ""),
    ("stamps at once after a start", "server/core",
     ".start_ms = bound_ms", ".start_ms = 0"),
    ("a relayed request that is dropped is never forgotten", "server/core",
     "w->stats.n_dropped++;\n    if (is_relayed(from, msg->id))",
     "w->stats.n_dropped++;\n    if (false)"),
    ("heals with one answer", "server/core",
     "return h->source ? 1 : h->entry.n_counted / 2 + 1;", "return 1;"),
    ("heals with the first answer, not the newest", "server/core",
     "    if (merge_states(&h->state, state) != OUTCOME_STORED)\n        return true;",
     "    if (h->state.kind != STATE_NONE)\n        return true;"),
    # of the register: what costs no safety, or is found by one story better than by many seeds
    ("V4: a new voter is asked together with the others", "server/core",
     "    if (!newcomer) {\n        send_accepts(r);", "    if (true) {\n        send_accepts(r);"),
    ("V5: the new voters are not asked", "server/core",
     "    else if (set_majority(&p->offered->before, &p->answered) &&\n"
     "             set_majority(&p->offered->voters, &p->answered))",
     "    else if (set_majority(&p->offered->before, &p->answered))"),
    ("what waits for the disk is never looked at again", "server/core",
     "    while (!a->is_writing && a->n_waiting > 0) {", "    while (false) {"),
    ("an attempt without a majority never ends", "server/core",
     "    p->due_ms = r->now_ms + REGISTER_ROUND_MS;\n    r->stats.n_rounds++;",
     "    p->due_ms = UINT64_MAX;\n    r->stats.n_rounds++;"),
    ("a ring that was computed from other bytes of its epoch is proposed", "server/core",
     "           value_same(read, p->base);", "           true;"),
    ("whoever leads does not look at the bytes that it serves", "server/core",
     "return p->wanted && !p->is_misled && p->lead.counter > 0 &&",
     "return p->wanted && p->lead.counter > 0 &&"),
    ("other bytes are proposed from until the right ones are served", "server/core",
     "epoch == read->epoch + 1 && !p->is_misled &&", "epoch == read->epoch + 1 &&"),
]

UNIT_TESTS = ["test_coordinator", "test_replica", "test_core_values", "test_purge", "test_floor",
              "test_register", "test_register_voters", "test_fill", "test_antientropy",
              "test_coordinator_ring", "test_fill_faults"]

# Slots that change hands: caught with --moves.
MOVE_MUTANTS = [
    ("takes over without a last comparison", "server/core",
     "        fill_enter(w, f, FILL_STAGE_FINAL);",
     "        fill_enter(w, f, FILL_STAGE_READY);"),
    ("a seal is not durable", "server/core",
     "if (!floor_note(w, partition, pending_cookie(w, p), out))\n"
     "        pending_refuse(w, p, ERR_NO_MEMORY, out);", "answer(w, p, out);"),
    ("a sealed slot still answers", "server/core",
     "if (use == USE_FILL && fill_is_sealed(w, partition))", "if (fill_is_sealed(w, partition))"),
    ("a sealed slot serves again after a while", "server/core",
     "return move && move->incarnation == f->sealed_for;",
     "return move && move->incarnation == f->sealed_for && w->now_ms % 200 < 100;"),
    ("a slot that joins copies from one alone", "server/core",
     "count_whole(f, &e) >= n_sources(f, &e);", "count_whole(f, &e) >= 1;"),
    ("whatever is there is tidied away", "server/core",
     "ring_home(w->ring, partition, w->node).stay == STAY_NONE;", "true;"),
]

# What nobody would notice in a small cluster on a good day.
GOSSIP_MUTANTS = [
    ("anybody may take a suspicion back", "server/core",
     "return r->state > n->state;", "return r->state != n->state;"),
    ("nobody refutes", "server/core",
     "self->refutation = r->refutation + 1;", "self->refutation = r->refutation;"),
    ("suspects are buried at once", "server/core",
     "return n->since_ms + least_ms + more_ms", "return n->since_ms + 0 * more_ms"),
    ("confirmations do not count", "server/core",
     "if (n >= of)\n        return 64;", "if (of == 0)\n        return 64;"),
    ("rumours are told once", "server/core",
     "return MEMBERSHIP_SENDS * digits < SENDS_MAX", "return 1; return SENDS_MAX > digits"),
    ("answers are not heard", "server/core",
     "p->target = NODE_NONE;\n    health_change(m, -1);", "health_change(m, -1);"),
    ("a death is kept to oneself", "server/core",
     "set_state(m, n, MEMBER_DOWN, CAUSE_TIME);\n        tell_news(m, n, false);",
     "set_state(m, n, MEMBER_ALIVE, CAUSE_RUMOUR);"),
]

# Caught by the simulator of the register. What its rules are for, one by one (register.h), and the
# mistakes that its models and the literature tell of.
REGISTER_MUTANTS = [
    ("a promise is said before it is on disk", "server/core",
     "    a->is_writing = true;\n    a->writing = *q;\n    e = register_emit",
     "    a->is_writing = true;\n    a->writing = *q;\n"
     "    if (q->type == PEER_REGISTER_PREPARE)\n        answer(r, q);\n    e = register_emit"),
    ("a ring is said to be accepted before it is on disk", "server/core",
     "    a->is_writing = true;\n    a->writing = *q;\n    e = register_emit",
     "    a->is_writing = true;\n    a->writing = *q;\n"
     "    if (q->type == PEER_REGISTER_ACCEPT)\n        answer(r, q);\n    e = register_emit"),
    ("a failed write is answered", "server/core",
     "    if (error == 0) {\n        if (q.type == PEER_REGISTER_PREPARE) {",
     "    if (error <= 0) {\n        if (q.type == PEER_REGISTER_PREPARE) {"),
    ("promises are forgotten at a restart", "server/core",
     "promise.len ? register_promise_unpack(promise, &a->promise) : 0;",
     "promise.len > 9999 ? register_promise_unpack(promise, &a->promise) : 0;"),
    ("what was accepted is forgotten at a restart", "server/core",
     "if (rc == 0 && accepted.len) {", "if (rc == 0 && accepted.len > 99999) {"),
    ("accepting does not promise", "server/core",
     "return ballot_compare(&a->accepted, &a->promise) > 0 ? &a->accepted : &a->promise;",
     "return &a->promise;"),
    ("lower ballots are accepted", "server/core",
     "    if (order < 0)\n        refuse(r, q);",
     "    if (order < 0 && q->type == PEER_REGISTER_PREPARE)\n        refuse(r, q);"),
    ("a ballot is used again after a restart", "server/core",
     ".node = r->self, .attempt = r->boot << REGISTER_LED_BITS}",
     ".node = r->self, .attempt = 1 << REGISTER_LED_BITS}"),
    ("whoever leads takes a ballot that nobody has promised", "server/core",
     "    p->ballot.attempt++;", "    p->ballot.counter = ++r->counter;"),
    ("whoever leads takes the same ballot again", "server/core",
     "    p->ballot.attempt++;", ""),
    ("what was accepted is taken for decided", "server/core",
     "    } else if (read->epoch > p->base->epoch) {\n",
     "    } else if (read->epoch > p->base->epoch) {\n        settle(r, read);\n        return;\n"),
    ("after a restart what was accepted is taken for decided", "server/core",
     "    register_hear(r, &a->promise);\n    register_hear(r, &a->accepted);",
     "    if (a->value && a->value->epoch > r->decided->epoch) {\n"
     "        value_unref(r->decided);\n        r->decided = value_ref(a->value);\n    }"),
    ("the lowest ballot is read", "server/core",
     "if (ballot_compare(&reg->accepted, &p->best) > 0 && !read_better",
     "if (reg->accepted.counter && (!p->read || ballot_compare(&reg->accepted, &p->best) < 0) &&"
     " !read_better"),
    ("what was read is not looked at", "server/core",
     "    if (!read && p->base->epoch == 1)\n        read = p->base;",
     "    read = p->base;"),
    ("half of the voters are a majority", "server/core",
     "return set->n - n_lacking(set, answered) > set->n / 2;",
     "return set->n - n_lacking(set, answered) >= (set->n + 1) / 2;"),
    ("answers to an earlier attempt promise", "server/core",
     "if (p->phase != PROPOSER_PREPARING || ballot_compare(&reg->ballot, &p->ballot) != 0 ||",
     "if (p->phase != PROPOSER_PREPARING ||"),
    ("answers to an earlier attempt accept", "server/core",
     "PROPOSER_ACCEPTING) ||\n        ballot_compare(&reg->ballot, &p->ballot) != 0 ||",
     "PROPOSER_ACCEPTING) ||"),
    ("V2: what is finished is finished by anybody", "server/core",
     "if (set_equal(&read->voters, &p->asked) || set_equal(&read->before, &p->asked))",
     "if (true)"),
    ("V3: voters are exchanged", "server/core",
     "    if (set_distance(&held->voters, &next->voters) > 1)\n"
     "        return \"it changes more than one voter\";\n", ""),
    ("V4: a change is computed from what was not read", "server/core",
     "return p->wanted && p->wanted->epoch == read->epoch + 1 &&", "return p->wanted &&"),
    ("V5: the old voters are not asked", "server/core",
     "    else if (set_majority(&p->offered->before, &p->answered) &&\n"
     "             set_majority(&p->offered->voters, &p->answered))",
     "    else if (set_majority(&p->offered->voters, &p->answered))"),
    ("V5: whoever finishes a change of voters forgets the old ones", "server/core",
     "    else if (set_majority(&p->offered->before, &p->answered) &&\n",
     "    else if ((p->offered != p->wanted ||\n"
     "              set_majority(&p->offered->before, &p->answered)) &&\n"),
    ("V6: what a voter has accepted it takes for decided", "server/core",
     "            a->accepted = q.ballot;\n",
     "            a->accepted = q.ballot;\n            if (q.value->epoch > r->decided->epoch)\n"
     "                r->decided = value_ref(q.value);\n"),
    ("what cannot be told is told to have failed", "server/core",
     "finish(r, p->sent ? REGISTER_UNKNOWN : REGISTER_CONFLICT, value);",
     "finish(r, REGISTER_CONFLICT, value);"),
    ("what may come is told not to have been proposed", "server/core",
     "finish(r, p->sent ? REGISTER_UNKNOWN : REGISTER_NOTHING, NULL);",
     "finish(r, REGISTER_NOTHING, NULL);"),
    ("any ring of the epoch is taken for one's own", "server/core",
     "value_same(value, p->wanted) ? REGISTER_DECIDED : REGISTER_CONFLICT, value);",
     "REGISTER_DECIDED, value);"),
    ("a refused proposer does not learn how high it has to go", "server/core",
     "    register_hear(r, &reg->ballot);\n    register_hear(r, &reg->promised);\n", ""),
]


JOB_MUTANTS = [
    ("one copy more counts under the old fence", "server/core",
     "e->fence[s->partition] += s->kind == STEP_GROW;", ""),
    ("a slot that is to be filled does not come with a new fence", "server/core",
     "put_slot(e, s, s->kind == STEP_REPLACE ? SLOT_REPLACING : SLOT_JOINING);\n"
     "    e->fence[s->partition]++;\n}\n\nvoid job_finish",
     "put_slot(e, s, s->kind == STEP_REPLACE ? SLOT_REPLACING : SLOT_JOINING);\n"
     "}\n\nvoid job_finish"),
    ("who has caught up has all", "server/core",
     "if (begun->phase == FILL_READY) {", "if (begun->phase >= FILL_CAUGHT_UP) {"),
    ("two slots of a partition change hands at a time", "server/core",
     "d->taken[step->partition] = true; /* those", "/* those"),
    ("what is stuck stays so", "server/core",
     "(begun->phase == FILL_STUCK && r->now_ms", "(false && r->now_ms"),
    ("a report is made once", "server/core",
     "r->n_fillings ? r->now_ms + REBALANCER_REPORT_MS : REBALANCER_NEVER", "REBALANCER_NEVER"),
    ("a plan forgets what the job before it has begun", "server/core",
     "            member[at] = step->member;\n            state[at] = SLOT_READY;\n", ""),
    ("what a job leaves half grown joins for ever", "server/core",
     "else if (!plan->keeps[i])\n            job_give_up(e, i);",
     "else if (!plan->keeps[i])\n            drop(e, i);"),
    ("what goes on is filled by who has its holder's number now", "server/core",
     "        e->steps[n++].member = number[old[i].member];", "        n++;"),
    ("a cancelled job leaves its wish to the next plan", "server/core",
     "            e->members[i].weight = weight;\n", "            (void)weight;\n"),
    ("a job that is replaced takes what was before it along", "server/core",
     "        find_weight(before, &e->members[i].id, &weight);\n", ""),
    ("a job ends before all vote who should", "server/core",
     "n_staying == 0 && voters_next(&e->next, NULL).move == VOTERS_STAY)", "n_staying == 0)"),
    ("the level is raised before all members have marked their directories", "server/core",
     "if (!judge_level(r) && level_is_marked(r) && put_is_free(r))",
     "if (!judge_level(r) && put_is_free(r))"),
    ("a directory is said to be marked before it is", "server/core",
     "            wait_for_mark(&r->mark, from);", "            reply(r, from, level, 0);"),
    ("a directory is said to be marked that the disk has refused", "server/core",
     "        reply(r, &mark->askers[i], level, -error);",
     "        reply(r, &mark->askers[i], level, 0);"),
    ("who became a member meanwhile is not asked about the level", "server/core",
     "        if (old < 0 || before.owed[old])\n            owe(&r->raise, i);",
     "        r->raise.is_marked[i] |= old < 0;"),
    ("a node marks its directory for a level that it does not know", "server/core",
     "    if (level > level_max()) {\n        reply(", "    if (false) {\n        reply("),
    ("a raise that may come is told to have come to nothing", "server/core",
     "if (o->order == ORDER_LEVEL && ring_epoch(r->ring) >= o->epoch)",
     "if (o->order == ORDER_LEVEL)"),
    ("a ring is gone by whose level is not known", "server/core",
     "    if (wire->level > level_max())\n        return -ERR_LEVEL;\n", ""),
    ("fields of a member that are not known are dropped", "server/core",
     "        to[i].extra = slice_keep(text, m->extra);\n",
     "        to[i].extra = (struct slice){0};\n"),
    ("fields of a ring that are not known are dropped", "proto",
     "shared_part(from, w) : from, w, ret);",
     "shared_part(from, w) : from, w, ret), pb_drop_extra(ret);"),
]


def command_of(build, path):
    """The compiler call for a file, without its output and dependency options."""
    with open(os.path.join(build, "compile_commands.json"), encoding="utf-8") as f:
        for entry in json.load(f):
            if entry["file"].endswith(path):
                words = shlex.split(entry["command"])
                words = words[1:] if os.path.basename(words[0]) == "ccache" else words
                break
        else:
            raise KeyError(path)
    keep, skip = [], 0
    if os.path.basename(words[0]) == "ccache":  # it cannot link
        words = words[1:]
    for word in words:
        if skip:
            skip -= 1
        elif word in ("-o", "-MF", "-MQ", "-c"):
            skip = 1
        elif word not in ("-MD",):
            keep.append(word)
    return keep


def libraries():
    """What an executable of the simulator is linked with, besides its own objects."""
    archives = ["server/core/libcore.a", "server/base/libbase.a", "storage/libstorage.a",
                "storage/libstorage_pure.a", "proto/libproto.a", "proto/libquoitpb.a",
                "client/libquoitclient.a", "proto/libtls.a"]
    names = ["libprotobuf-c", "libmurmurhash", "libisal", "libxxhash", "lmdb", "cmocka",
             "libcrypto"]
    flags = subprocess.run(["pkg-config", "--libs"] + names, check=True, stdout=subprocess.PIPE,
                           text=True).stdout.split()
    return archives, flags + ["-lpthread"]


def places_of(source, folder, old):
    """The files in which the text occurs, each as often as it does, with what they contain."""
    found = []
    for where, _, names in sorted(os.walk(os.path.join(source, folder))):
        for path in (os.path.join(where, name) for name in sorted(names) if name.endswith(".c")):
            with open(path, encoding="utf-8") as f:
                text = f.read()
            found += [(os.path.relpath(path, source), text)] * text.count(old)
    return found


def own_links_of(build, program):
    """The rigs that a unit test is linked with, and the functions that it replaces."""
    command = subprocess.run(["ninja", "-C", build, "-t", "commands", "-s", f"tests/{program}"],
                             check=True, stdout=subprocess.PIPE, text=True).stdout
    rigs = sorted(set(re.findall(r"\S*/librig_\w+\.a", command)))
    return ["-Wl,--whole-archive", *rigs, "-Wl,--no-whole-archive",
            *re.findall(r"-Wl,--wrap=\w+", command)]


def as_tuple(texts):
    return texts if isinstance(texts, tuple) else (texts,)


def build_mutant(source, build, work, program, folder, old, new):
    """Compiles and links one mutant; returns the executable, or a reason in a one-element list."""
    mutants = []
    for one_old, one_new in zip(as_tuple(old), as_tuple(new)):
        found = places_of(source, folder, one_old)
        if len(found) != 1:
            return [f"its text occurs {len(found)} times in {folder}"]
        path, text = found[0]
        mutant = os.path.join(work, os.path.basename(path))
        with open(mutant, "w", encoding="utf-8") as f:
            f.write(text.replace(one_old, one_new))
        compiler = command_of(build, path)
        mutants.append(mutant + ".o")
        if os.path.exists(mutant + ".o"):  # one object serves all unit tests
            continue
        done = subprocess.run(compiler + ["-w", "-Wno-error", "-c", mutant, "-o", mutant + ".o"],
                              cwd=build, stderr=subprocess.PIPE, text=True, check=False)
        if done.returncode:
            return ["it does not compile: " + done.stderr.strip().splitlines()[0]]
    archives, flags = libraries()
    objects = os.path.join(build, f"tests/{program}.p")
    objects = [os.path.join(objects, name) for name in sorted(os.listdir(objects))
               if name.endswith(".o")]
    exe = os.path.join(work, os.path.basename(program))
    sanitize = [word for word in compiler if word.startswith("-fsanitize")]
    done = subprocess.run([compiler[0]] + sanitize + ["-o", exe] + objects + mutants +
                          own_links_of(build, program) +
                          ["-Wl,--start-group"] + archives + ["-Wl,--end-group"] + flags,
                          cwd=build, stderr=subprocess.PIPE, text=True, check=False)
    if done.returncode:
        return ["it does not link: " + done.stderr.strip().splitlines()[-1]]
    return exe


ARGUMENTS = {"sim": ["--first", "--quiet", "--seeds", f"1..{SEEDS}"], "gossip": ["--check"],
             "registers": ["--seeds", f"1..{REGISTER_SEEDS}"],
             "jobs": ["--seeds", f"1..{JOB_SEEDS}"]}
SIM_MODES = ("purge", "moves", "expiry", "scans", "strong", "copies")
ARGUMENTS["purge"] = ["--purge"] + ARGUMENTS["sim"]
ARGUMENTS["moves"] = ["--moves"] + ARGUMENTS["sim"]
ARGUMENTS["expiry"] = ["--expiry"] + ARGUMENTS["sim"]
ARGUMENTS["scans"] = ["--scans"] + ARGUMENTS["sim"]
ARGUMENTS["copies"] = ["--copies"] + ARGUMENTS["sim"]


def try_stories(source, build, work, tests, folder, old, new):
    for test in tests:
        exe = build_mutant(source, build, work, test, folder, old, new)
        if isinstance(exe, list):
            return False, exe[0]
        try:
            run = subprocess.run([exe], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                 timeout=120, check=False)
        except subprocess.TimeoutExpired:
            return True, f"{test} does not end"
        failed = re.search(r"^\[  FAILED  \] (\w+)$", run.stdout, re.M)
        if run.returncode:
            return True, f"{test}: {failed.group(1) if failed else 'it crashes'}"
    return False, f"survived {', '.join(tests)}"


def try_mutant(source, build, program, folder, old, new, seed=1):
    """Returns (caught, what happened)."""
    arguments = ARGUMENTS.get(program)
    if program == "strong":
        arguments = ["--strong", "--first", "--quiet", "--seeds", f"{seed}..{seed + SEEDS - 1}"]
    if program in COMMAND_MUTANTS:
        program, *arguments = program.split()
        arguments += ["--first", "--quiet"] if program == "sim" else []
        arguments += ["--seeds", f"{seed}..{seed + COMMAND_SEEDS - 1}"]
    with tempfile.TemporaryDirectory(prefix="mutant-") as work:
        made = "sim/sim" if program in SIM_MODES else f"sim/{program}"
        if program == "unit":
            tests = [f"unit/{test}" for test in UNIT_TESTS]
            return try_stories(source, build, work, tests, folder, old, new)
        if program in STORY_MUTANTS:
            return try_stories(source, build, work, [program], folder, old, new)
        exe = build_mutant(source, build, work, made, folder, old, new)
        if isinstance(exe, list):
            return False, exe[0]
        try:
            run = subprocess.run([exe] + arguments, stdout=subprocess.PIPE,
                                 stderr=subprocess.STDOUT, text=True, timeout=600, check=False)
        except subprocess.TimeoutExpired:
            return False, "no end within ten minutes"
    lines = run.stdout.strip().splitlines()
    for line in lines:
        if " FAILED " in line or line.startswith("FAILED"):
            return True, line
    if run.returncode < 0 or "Assertion" in run.stdout:
        return True, f"it crashes (signal {-run.returncode})"
    return False, f"survived {' '.join(arguments)}"


def check_texts(source):
    """Whether each mutant's text occurs once, and each name."""
    every = MUTANTS + PURGE_MUTANTS + UNIT_MUTANTS + GOSSIP_MUTANTS + REGISTER_MUTANTS
    every += JOB_MUTANTS + MOVE_MUTANTS + EXPIRY_MUTANTS + SCAN_MUTANTS + STRONG_MUTANTS
    every += COPY_MUTANTS + SHARE_MUTANTS
    every += [m for mutants in STORY_MUTANTS.values() for m in mutants]
    every += [m for mutants in COMMAND_MUTANTS.values() for m in mutants]
    names = [m[0] for m in every]
    print(f"1..{len(every)}")
    failed = 0
    for number, (name, folder, old, new, *_) in enumerate(every, 1):
        counts = [len(places_of(source, folder, text)) for text in as_tuple(old)]
        n = next((count for count in counts if count != 1), 1)
        good = n == 1 and new != old and names.count(name) == 1
        failed += not good
        print(f"{'ok' if good else 'not ok'} {number} - {name}")
        if not good:
            print(f"# its text occurs {n} times in {folder}, its name {names.count(name)} times")
    return 1 if failed else 0


def main():
    if sys.argv[1] == "--texts":
        return check_texts(os.path.abspath(sys.argv[2]))
    source, build, names = os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2]), sys.argv[3:]
    every = [("sim",) + m for m in MUTANTS + SHARE_MUTANTS]
    every += [("purge",) + m for m in PURGE_MUTANTS]
    every += [("moves",) + m for m in MOVE_MUTANTS] + [("expiry",) + m for m in EXPIRY_MUTANTS]
    every += [("scans",) + m for m in SCAN_MUTANTS] + [("strong",) + m for m in STRONG_MUTANTS]
    every += [("copies",) + m for m in COPY_MUTANTS] + [("unit",) + m for m in UNIT_MUTANTS]
    every += [(test,) + m for test, mutants in STORY_MUTANTS.items() for m in mutants]
    every += [(command,) + m for command, mutants in COMMAND_MUTANTS.items() for m in mutants]
    every += [("gossip",) + m for m in GOSSIP_MUTANTS]
    every += [("registers",) + m for m in REGISTER_MUTANTS]
    every += [("jobs",) + m for m in JOB_MUTANTS]
    chosen = [m for m in every if not names or m[1] in names]
    print(f"1..{len(chosen)}", flush=True)
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        tries = pool.map(lambda m: try_mutant(source, build, m[0], *m[2:]), chosen)
        for number, (mutant, (caught, what)) in enumerate(zip(chosen, tries), 1):
            failed += not caught
            print(f"{'ok' if caught else 'not ok'} {number} - {mutant[1]}\n# {what}", flush=True)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
