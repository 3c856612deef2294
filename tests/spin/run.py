#!/usr/bin/python3
"""Checks the models of the protocols with Spin: what is right holds in every order of steps, and
each mistake that a model knows is caught.

    run.py [NAME ...]           prints TAP; NAME: a model, a part of a line's name, or MODEL: NAME
    run.py --list               a line of JSON for each run, for scripts/check
    run.py --large [NAME ...]   instead, strong buckets, transactions and feeds with larger bounds

A model that is searched to its end without an error holds, within its bounds; one that is not
searched to its end within CPU_S has failed as well. A mistake must end in a failed assertion of the
model.
"""

import json
import resource
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
CPU_S = 280  # of a processor: others may be at work as well
DEPTH = 1_000_000
SMALL = ["ONEROUND", "READS=1"]
FOUR = ["NB=4"]
TWO = ["START=3", "ONE=7", "TWO=11"]
MOVE = ["MOVE", "PUTS=1"]
REPLACE = ["REPLACE", "PUTS=1"]
GROW = ["GROW", "PUTS=1"]
THREE_TERMS = ["TERMS=3", "WRITES=1"]
OLD_FENCE = ["REPLACE=0", "ADDS=1"]  # both terms belong to the fence before the replacement
NEW_FENCE = ["REPLACE=2", "ADDS=1"]  # the second term belongs to the fence after it
CROSSED = ["REPLACE=1"]  # the first one does
PURGED = ["PURGE=1", "WRITES=3", "ADDS=1"]
HEALED = ["HEAL", "ADDS=1"]
ONE_TERM = ["TERMS=1"]
TWICE = ["TIME=4"]
THRICE = ["TIME=4", "ATTEMPTS=3"]
BATCH = TWICE + ["BATCH"]
TURN_ON = ["TURN_ON", "V=2"]
SWEPT = ["SWEEP", "QUICK"]

# (what it says, model, switches, whether it holds)
RUNS = [
    ("floors hold, and frozen slots may thaw by themselves", "purge",
     SMALL + ["THAW", "CLOSE_DROPS"], True),
    ("mistake: a round of a majority", "purge", SMALL + ["BUG_MAJORITY"], False),
    ("mistake: a round without a slot that is down", "purge", SMALL + ["BUG_DOWN"], False),
    ("mistake: a floor that is not synced", "purge", SMALL + ["BUG_NOSYNC"], False),
    ("mistake: repair that pushes", "purge", SMALL + ["BUG_PUSH"], False),
    ("mistake: lists that count although something has entered", "purge",
     SMALL + ["BUG_NO_VOID"], False),
    ("mistake: absent answers without the floor", "purge", SMALL + ["BUG_NO_READ_FLOOR"], False),
    ("mistake: no freeze, and stale answers are taken", "purge",
     SMALL + ["BUG_NO_FREEZE", "BUG_PULL_STALE"], False),
    ("voters are added and removed one at a time", "voters", FOUR, True),
    ("voters are added to two, with rivals, in five attempts", "voters", ["NB=5"] + TWO, True),
    ("whoever has decided a ring puts the next one without asking for promises", "voters",
     FOUR + ["LEAD"], True),
    ("mistake: without asking for promises, and others have tried since", "voters",
     FOUR + ["LEAD", "BUG_LEAD"], False),
    ("no mistake: only a majority of the old voters decides", "voters",
     FOUR + ["BUG_OLD_ONLY"], True),
    ("mistake: two voters change at once", "voters", FOUR + ["BUG_SWAP"], False),
    ("mistake: two voters change at once, majorities of both", "voters",
     FOUR + ["BUG_SWAP_JOINT"], False),
    ("mistake: a ring is written whoever was asked", "voters", FOUR + ["BUG_STALE"], False),
    ("mistake: a ring is computed from what was not read", "voters", FOUR + ["BUG_CACHE"], False),
    ("mistake: a majority of the new voters", "voters", FOUR + ["BUG_NEW_ONLY"], False),
    ("mistake: who finishes a change of voters forgets the old ones", "voters",
     FOUR + ["BUG_REWRITE"], False),
    ("mistake: a ring follows one that is not decided", "voters", FOUR + ["BUG_UNDECIDED"], False),
    ("mistake: a promise is forgotten, or not kept", "voters", FOUR + ["BUG_LOWER"], False),
    ("mistake: what was accepted first is read", "voters", FOUR + ["BUG_FIRST"], False),
    ("no value returns after it was overwritten", "stamps", [], True),
    ("mistake: stamped anew although a majority may have it", "stamps", ["BUG_EARLY"], False),
    ("mistake: a slot forgets what it has had", "stamps", ["BUG_FORGET"], False),
    ("mistake: a get answers what its write-back did not leave", "stamps", ["BUG_HIDDEN"], False),
    ("a slot is moved, and moves are given up", "owners", MOVE, True),
    ("a slot is moved under two puts, by wrong clocks", "owners",
     ["MOVE", "PUTS=2", "GETS=0"], True),
    ("a lost replica is replaced", "owners", REPLACE, True),
    ("a lost replica is replaced under two puts, by wrong clocks", "owners",
     ["REPLACE", "PUTS=2", "GETS=0"], True),
    ("one replica becomes three", "owners", GROW, True),
    ("mistake: moved without what its source had last", "owners", MOVE + ["BUG_NO_FINAL"], False),
    ("mistake: moved from a source that serves", "owners", MOVE + ["BUG_NO_SEAL"], False),
    ("mistake: sealed before that is on disk, and puts are answered all the same", "owners",
     MOVE + ["BUG_SEAL_EARLY", "BUG_NO_RECHECK"], False),
    ("mistake: a seal is lost in a restart, or by a time-out", "owners",
     MOVE + ["BUG_SEAL_LOST"], False),
    ("mistake: answers are counted by node", "owners", MOVE + ["BUG_NODES"], False),
    ("mistake: what was filled for a move that was given up counts", "owners",
     MOVE + ["BUG_ANEW"], False),
    ("mistake: replaced without a new fence", "owners", REPLACE + ["BUG_NO_FENCE"], False),
    ("mistake: replaced by copies from before the fence", "owners",
     REPLACE + ["BUG_COPY_EARLY"], False),
    ("mistake: replaced by a copy of one slot", "owners", REPLACE + ["BUG_COPY_ONE"], False),
    ("mistake: a slot counts while it is filled", "owners", REPLACE + ["BUG_COUNTED"], False),
    ("mistake: a slot takes puts before its range is wiped", "owners",
     REPLACE + ["BUG_PUTS_EARLY"], False),
    ("mistake: answers under two fences are counted together", "owners",
     REPLACE + ["BUG_MIX"], False),
    ("mistake: what was stored in a slot before it was filled is an ack", "owners",
     ["REPLACE", "PUTS=2", "GETS=0", "BUG_OLD_ACKS"], False),
    ("a slot answers for what it had since it counts", "owners",
     ["REPLACE", "PUTS=2", "GETS=0", "KEPT"], True),
    ("mistake: a slot answers for what it had before it was filled", "owners",
     ["REPLACE", "PUTS=2", "GETS=0", "KEPT", "BUG_OLD_KEPT"], False),
    ("mistake: gets are answered under any fence", "owners", REPLACE + ["BUG_GET_ANY"], False),
    ("mistake: a ring is served before it is on disk", "owners",
     REPLACE + ["BUG_RING_VOLATILE"], False),
    ("mistake: a put is answered after the fence has changed", "owners",
     REPLACE + ["BUG_NO_RECHECK"], False),
    ("mistake: grown without a new fence", "owners", GROW + ["BUG_NO_FENCE"], False),
    ("mistake: the fence stays as it is when growing ends", "owners",
     ["GROW", "PUTS=2", "GETS=0", "BUG_NO_FENCE_END"], False),
    ("mistake: two slots join at a time", "owners", GROW + ["BUG_TWO"], False),
    ("a strong key is linearizable, in two terms of two writes", "strong", [], True),
    ("a strong key is linearizable, in three terms of one write", "strong", THREE_TERMS, True),
    ("mistake: a promise of a term is lost in a restart", "strong", ["BUG_VOLATILE"], False),
    ("mistake: a write is taken below the promise", "strong", ["BUG_ACCEPT_BELOW"], False),
    ("mistake: a question does not raise the promise", "strong", ["BUG_ASK_NO_PROMISE"], False),
    ("mistake: a read answers the newest of slots that differ", "strong",
     ["BUG_READ_NEWEST"], False),
    ("mistake: a leader answers from memory", "strong", ["BUG_MEMORY"], False),
    ("mistake: answers to an earlier question are counted", "strong", ["BUG_OLD_ANSWER"], False),
    ("mistake: a key is settled by value", "strong", ["BUG_BY_VALUE"], False),
    ("mistake: the newest record is sent as it is", "strong",
     THREE_TERMS + ["BUG_AS_IT_IS"], False),
    ("mistake: knowledge is kept over a new term", "strong", THREE_TERMS + ["BUG_KEEP"], False),
    ("mistake: a leader goes on after an unknown outcome without settling", "strong",
     ["BUG_GO_ON"], False),
    ("mistake: a leader goes on after an unknown outcome in the same term", "strong",
     ["BUG_SAME_TERM"], False),
    ("mistake: an unknown outcome is reported as refused", "strong",
     ["PUTS=0", "BUG_REFUSED"], False),
    ("mistake: a leader counts nodes instead of slots", "strong",
     ["ADDS=1", "BUG_NODES"], False),
    ("mistake: repair copies a record that no leader has confirmed", "strong",
     ["BUG_UNCONFIRMED"], False),
    ("a strong slot is replaced after two terms", "strong", OLD_FENCE, True),
    ("a strong slot is replaced between two terms", "strong", NEW_FENCE, True),
    ("a strong slot is replaced, and the lower term has the new fence", "strong", CROSSED, True),
    ("mistake: knowledge is kept over a new fence", "strong",
     OLD_FENCE + ["WRITES=1", "BUG_KEEP_TERM"], False),
    ("mistake: an open write is sent again under a new fence", "strong",
     OLD_FENCE + ["WRITES=1", "BUG_RESEND"], False),
    ("mistake: a strong read counts answers under two fences", "strong",
     NEW_FENCE + ["BUG_MIX"], False),
    ("mistake: a strong slot is replaced without a fence", "strong",
     NEW_FENCE + ["BUG_NO_FENCE"], False),
    ("mistake: a new slot has no promise, and acks what is superseded", "strong",
     CROSSED + ["BUG_NO_PROMISE", "BUG_SUPERSEDED"], False),
    ("mistake: a strong slot is replaced by a copy of one slot", "strong",
     NEW_FENCE + ["BUG_COPY_ONE"], False),
    ("mistake: a strong slot counts while it is filled", "strong",
     NEW_FENCE + ["BUG_COUNTED"], False),
    ("a strong tombstone is purged", "strong", PURGED, True),
    ("mistake: an opened floor refuses no term", "strong", PURGED + ["BUG_NO_FLOOR"], False),
    ("mistake: a strong tombstone is purged by a majority", "strong",
     PURGED + ["BUG_MAJORITY"], False),
    ("mistake: a confirmed record from before the closing enters", "strong",
     PURGED + ["BUG_PULL_STALE"], False),
    ("a damaged strong record is healed", "strong", HEALED, True),
    ("mistake: healed from the newest of slots that differ", "strong",
     HEALED + ["BUG_HEAL_NEWEST"], False),
    ("mistake: healed while earlier answers still count", "strong",
     HEALED + ["BUG_HEAL_EARLY"], False),
    ("mistake: a leader's write replaces a damaged record", "strong",
     HEALED + ["BUG_HEAL_BY_WRITE"], False),
    ("mistake: a confirmed record replaces a damaged one", "strong",
     HEALED + ["BUG_HEAL_BY_PULL"], False),
    ("a term is led once, with restarts and stale replies", "terms", [], True),
    ("mistake: a term is promised twice", "terms", ONE_TERM + ["BUG_EQUAL"], False),
    ("mistake: a term is promised again to the same node", "terms",
     ONE_TERM + ["BUG_SAME_ASKER"], False),
    ("mistake: a term is promised again after a restart or a move", "terms",
     ONE_TERM + ["BUG_VOLATILE"], False),
    ("mistake: a node leads without its own slot", "terms", ONE_TERM + ["BUG_ANY_MAJORITY"], False),
    ("mistake: the own slot's reply to an earlier try is counted", "terms",
     ONE_TERM + ["BUG_OWN_STALE"], False),
    ("mistake: the own slot's promise is counted before it is synced", "terms",
     ONE_TERM + ["BUG_OWN_UNSYNCED"], False),
    ("mistake: a new slot takes over no promise", "terms", ONE_TERM + ["BUG_NO_PROMISE"], False),
    ("mistake: a new slot takes over promises from before the fence", "terms",
     ONE_TERM + ["BUG_COPY_EARLY"], False),
    ("mistake: a new slot takes over the promise of one slot", "terms",
     ONE_TERM + ["BUG_COPY_ONE"], False),
    ("an add that is attempted three times is done once at most", "repeats", THRICE, True),
    ("mistake: a repeat takes no term above the marks in doubt", "repeats",
     TWICE + ["BUG_OLD_TERM"], False),
    ("mistake: an attempt is done under a term above its mark", "repeats",
     TWICE + ["BUG_ABOVE_MARK"], False),
    ("mistake: an attempt is stamped at or below its mark", "repeats",
     TWICE + ["BUG_LOW_STAMP"], False),
    ("mistake: only writes after the last mark in doubt count", "repeats",
     THRICE + ["BUG_LAST_MARK"], False),
    ("mistake: a new leader ignores the slots' highest stamps", "repeats",
     TWICE + ["BUG_NO_HIGH"], False),
    ("mistake: a slot's highest stamp is lost in a restart", "repeats",
     TWICE + ["BUG_HIGH_VOLATILE"], False),
    ("mistake: a leader stamps below a record that it was shown", "repeats",
     TWICE + ["ONLY_ONCE", "BUG_HIGH_ONLY"], False),
    ("mistake: a repeat's condition fails without a write in the new term", "repeats",
     TWICE + ["BUG_FAILED_EARLY"], False),
    ("mistake: an open write counts as not done without a write in the new term", "repeats",
     TWICE + ["BUG_NOT_DONE_EARLY"], False),
    ("mistake: an open write is done again without the checks", "repeats",
     TWICE + ["BUG_AGAIN_BLINDLY"], False),
    ("mistake: an expired value's tombstone has neither origin nor id", "repeats",
     TWICE + ["BUG_NO_ORIGIN"], False),
    ("an add is repeated while slots are replaced", "repeats", TWICE + ["REPLACE"], True),
    ("mistake: a new slot does not take over the highest stamp", "repeats",
     TWICE + ["REPLACE", "BUG_HIGH_NOT_COPIED"], False),
    ("an add is repeated after a purge", "repeats", TWICE + ["PURGE"], True),
    ("mistake: a tombstone is forgotten by its term", "repeats",
     TWICE + ["PURGE", "BUG_FORGET_BY_TERM"], False),
    ("mistake: a purge compares records by their stamps", "repeats",
     TWICE + ["PURGE", "BUG_AGREE_BY_STAMP"], False),
    ("mistake: a purged key counts as never written", "repeats",
     TWICE + ["PURGE", "BUG_ABSENT_IS_OLD"], False),
    ("an add in a batch is done once at most", "repeats", BATCH, True),
    ("mistake: an attempt joins a batch under a term above its mark", "repeats",
     BATCH + ["BUG_JOINS_ABOVE"], False),
    ("mistake: an attempt in a batch is stamped at or below its mark", "repeats",
     BATCH + ["BUG_JOINS_LOW"], False),
    ("mistake: a batch's record has the version of its first write", "repeats",
     BATCH + ["ONLY_ONCE", "BUG_FIRST_VERSION"], False),
    ("mistake: a repeat joins a batch", "repeats", BATCH + ["BUG_REPEAT_JOINS"], False),
    ("each request of a batch gets a true answer", "batches", [], True),
    ("mistake: all of a batch is judged on the value before it", "batches",
     ["BUG_SAME_BASE"], False),
    ("mistake: the writes of a batch share a stamp", "batches", ["BUG_SAME_STAMP"], False),
    ("mistake: a look is answered before its batch is chosen", "batches",
     ["BUG_LOOK_EARLY"], False),
    ("mistake: a look keeps its answer from a batch that is not chosen", "batches",
     ["BUG_LOOK_KEPT"], False),
    ("mistake: only the first write of a batch is open", "batches", ["BUG_FIRST_OPEN"], False),
    ("mistake: a write in a batch is refused at its deadline", "batches",
     ["BUG_LATE_REFUSED"], False),
    ("mistake: a look frees the writes of a batch that is hidden", "batches",
     ["BUG_LOOK_FREES"], False),
    ("mistake: a write at all joins a batch", "batches", ["BUG_ALL_JOINS"], False),
    ("mistake: a transaction's TAKE joins a batch", "batches", ["BUG_TAKE_JOINS"], False),
    ("an interval is dropped, tidied and opened again", "reopen", [], True),
    ("mistake: opened in the old area", "reopen", ["BUG_SAME_AREA"], False),
    ("mistake: opened without a wait", "reopen", ["BUG_NO_WAIT"], False),
    ("mistake: opened when all have the drop", "reopen", ["BUG_WAIT_FOR_DROP"], False),
    ("mistake: opened when the ring is on all disks", "reopen", ["BUG_ON_DISK"], False),
    ("mistake: opened when the new holders know", "reopen", ["BUG_HOLDERS_ONLY"], False),
    ("mistake: a write follows its key into a new area", "reopen", ["BUG_FOLLOWS"], False),
    ("mistake: a wipe by an earlier ring", "reopen", ["BUG_TIDY_STALE"], False),
    ("a strong write is repeated across drop and open", "reopen", ["STRONG"], True),
    ("mistake: repeated in rows that do not wait", "reopen", ["STRONG", "BUG_NO_WAIT"], False),
    ("mistake: a repeat ignores when its row was born", "reopen",
     ["STRONG", "BUG_NO_BORN"], False),
    ("mistake: a row is born above the clocks, and below a stamp", "reopen",
     ["STRONG", "BUG_CLOCK_ONLY"], False),
    ("mistake: the stamps of an ended slot are lost in a restart", "reopen",
     ["STRONG", "BUG_HIGH_VOLATILE"], False),
    ("no read misses a write after a cutover", "cutover", [], True),
    ("mistake: a cutover resumes without a wait", "cutover", ["BUG_NO_WAIT"], False),
    ("mistake: it waits for members, and not for replicas", "cutover", ["BUG_MEMBERS"], False),
    ("mistake: a retired replica answers an older ring", "cutover", ["BUG_NO_FENCE"], False),
    ("mistake: a retired leader serves an older ring", "cutover", ["BUG_LEADS"], False),
    ("mistake: a read goes on after the cutover", "cutover", ["BUG_GOES_ON"], False),
    ("mistake: its leader goes on after the cutover", "cutover", ["BUG_LEADS_ON"], False),
    ("no read of a closed key misses a write after a cutover", "cutover", ["CLOSED"], True),
    ("mistake: a majority resumes a bucket with closed keys", "cutover",
     ["CLOSED", "BUG_MAJORITY"], False),
    ("a partition is split and merged under purge rounds", "split", [], True),
    ("mistake: a born slot has no opened floor", "split", ["BUG_NO_OPENED"], False),
    ("mistake: a floor is inherited in memory only", "split", ["BUG_MEMORY"], False),
    ("mistake: no floor is inherited over a skipped ring", "split", ["BUG_PARENT_ONLY"], False),
    ("mistake: the legacy gets a floor after the answer", "split", ["BUG_LATE_LEGACY"], False),
    ("mistake: an ended slot's floor is cleared under a put", "split", ["BUG_ROW_ZERO"], False),
    ("mistake: a born slot serves before its first fact", "split", ["BUG_NO_FIRST_FACT"], False),
    ("mistake: the pull of an ended slot is taken", "split", ["BUG_OLD_PULL"], False),
    ("a partition is split and merged under slow reads", "split", ["READS"], True),
    ("mistake: a merge takes the higher closed floor", "split", ["READS", "BUG_MERGE_MAX"], False),
    ("mistake: a half's CLOSE is taken after the merge", "split",
     ["READS", "BUG_OLD_CLOSE"], False),
    ("mistake: replies from before and after a split count together", "split",
     ["READS", "BUG_MIX"], False),
    ("mistake: halves on different nodes are merged", "split", ["READS", "BUG_UNALIGNED"], False),
    ("mistake: a born slot judges a repeat by its closed floor", "split",
     ["READS", "BUG_REPEAT_CLOSED"], False),
    ("a strong partition is split and merged under three leaders", "split_strong", [], True),
    ("mistake: a born slot has no promise", "split_strong", ["BUG_NO_PROMISE"], False),
    ("mistake: a merge keeps the left half's promise", "split_strong", ["BUG_LEFT_ONLY"], False),
    ("mistake: the legacy gets a promise after the answer", "split_strong",
     ["BUG_LATE_LEGACY"], False),
    ("mistake: no promise is inherited over a skipped ring", "split_strong",
     ["BUG_PARENT_ONLY"], False),
    ("mistake: an ended slot takes strong writes", "split_strong", ["BUG_BOTH_SERVE"], False),
    ("a half leaves a node, is wiped, and comes back", "halves", [], True),
    ("mistake: a wipe by the parent's bounds", "halves", ["BUG_PARENT"], False),
    ("mistake: a wipe of the whole area", "halves", ["BUG_AREA"], False),
    ("mistake: a half is wiped by an earlier ring", "halves", ["BUG_TIDY_STALE"], False),
    ("mistake: only rows that were seen to leave are wiped", "halves", ["BUG_ROWS_ONLY"], False),
    ("mistake: a wipe waits only for its own row's records", "halves", ["BUG_OWN_ROW"], False),
    ("mistake: a fill's first fact precedes its wipe", "halves", ["BUG_FACT_FIRST"], False),
    ("rows move between the bands of two workers", "bands", [], True),
    ("rows move between two bands of one worker", "bands", ["ONE_WORKER"], True),
    ("mistake: a row takes its fact to another band", "bands", ["BUG_ONE_FACT"], False),
    ("mistake: a start skips the first fact of a row", "bands", ["BUG_NO_FIRST"], False),
    ("mistake: a start skips the facts that no row has", "bands", ["BUG_NO_NUMBERED"], False),
    ("mistake: a band forgets a row that leaves", "bands", ["BUG_FORGET"], False),
    ("mistake: a promise counts as durable in another band", "bands",
     ["ONE_WORKER", "BUG_KEPT"], False),
    ("two transactions write the same keys", "txn", ["CASE=1", "QUICK"], True),
    ("two transactions read what the other writes", "txn", ["CASE=2"], True),
    ("a transaction reads what another writes", "txn", ["CASE=3"], True),
    ("a transaction reads keys that come, go and are purged", "txn", ["CASE=6"], True),
    ("a transaction writes beside plain requests", "txn", ["CASE=8", "PLAIN=2"], True),
    ("a transaction reads and writes beside plain requests", "txn", ["CASE=9", "PLAIN=2"], True),
    ("a transaction's steps come late, in both passes", "txn", ["CASE=9", "PLAIN=1", "LATE=1"],
     True),
    ("two transactions end without a resolver", "txn", ["CASE=1", "LIVE"], True),
    ("two transactions on three keys end without a resolver", "txn", ["CASE=7", "LIVE"], True),
    ("two transactions on three keys", "txn", ["CASE=7", "QUICK"], True),
    ("a transaction is repeated while decisions expire", "txn", ["CASE=4"] + SWEPT, True),
    ("a transaction with a condition is repeated", "txn", ["CASE=5"] + SWEPT, True),
    ("a write skew beside a plain request", "txn", ["CASE=2", "PLAIN=1", "QUICK"], True),
    ("a transaction reads beside another and a plain request", "txn",
     ["CASE=3", "PLAIN=1", "QUICK"], True),
    ("a transaction is repeated, and a step comes late", "txn",
     ["CASE=4", "LATE=1", "QUICK"], True),
    ("a step comes late, beside the sweeper and a plain request", "txn",
     ["CASE=8", "LATE=1", "PLAIN=1"] + SWEPT, True),
    ("two steps come late, beside the sweeper and two resolvers", "txn",
     ["CASE=8", "LATE=2", "RESOLVERS=2"] + SWEPT, True),
    ("two transactions amend what the other reads", "txn", ["CASE=2", "AMEND"], True),
    ("two transactions amend the same keys, and end", "txn", ["CASE=1", "AMEND", "LIVE"], True),
    ("a transaction amends beside plain requests and late steps", "txn",
     ["CASE=9", "AMEND", "PLAIN=1", "LATE=1"], True),
    ("a transaction that amends is repeated", "txn", ["CASE=4", "AMEND"] + SWEPT, True),
    ("mistake: any intent of the pass is amended", "txn",
     ["CASE=9", "AMEND", "PLAIN=1", "LATE=1", "BUG_AMEND_ANY"], False),
    ("mistake: a key that nobody holds is amended", "txn",
     ["CASE=9", "AMEND", "PLAIN=1", "BUG_AMEND_FREE"], False),
    ("mistake: written keys are not looked at again", "txn",
     ["CASE=8", "PLAIN=2", "BUG_NO_CHECK_WRITTEN"], False),
    ("mistake: read keys are not looked at again", "txn",
     ["CASE=2", "QUICK", "BUG_NO_CHECK_READ"], False),
    ("mistake: a key is looked at again before all are taken", "txn",
     ["CASE=9", "PLAIN=2", "BUG_CHECK_EARLY"], False),
    ("mistake: the second round compares values", "txn", ["CASE=6", "BUG_CHECK_VALUE"], False),
    ("mistake: absent twice counts as unchanged", "txn", ["CASE=6", "BUG_CHECK_ABSENT"], False),
    ("mistake: the second round ignores an intent", "txn",
     ["CASE=2", "QUICK", "BUG_CHECK_PAST"], False),
    ("mistake: a get shows the value before an undecided intent", "txn",
     ["CASE=9", "PLAIN=2", "BUG_READ_PAST"], False),
    ("mistake: a get shows an intent's new value", "txn",
     ["CASE=8", "PLAIN=1", "BUG_READ_NEW"], False),
    ("mistake: an intent is judged by its id", "txn", ["CASE=8", "LATE=1", "BUG_BY_ID"], False),
    ("mistake: any intent is finished", "txn", ["CASE=1", "BUG_FINISH_ANY"], False),
    ("mistake: a TAKE adopts an intent of the earlier pass", "txn",
     ["CASE=8", "PLAIN=1", "BUG_ADOPT_EARLIER"], False),
    ("mistake: an UNDO names the transaction, not the pass", "txn",
     ["CASE=8", "PLAIN=1", "BUG_UNDO_BY_ID"], False),
    ("mistake: a resolver does not bar", "txn", ["CASE=8", "BUG_NO_BAR"], False),
    ("mistake: intents are undone after a lost answer", "txn",
     ["CASE=8", "BUG_UNDO_IN_DOUBT"], False),
    ("mistake: a commit ignores the floor", "txn", ["CASE=8", "SWEEP", "BUG_NO_FLOOR"], False),
    ("mistake: a floor counts as a bar", "txn", ["CASE=8", "SWEEP", "BUG_FLOOR_BARS"], False),
    ("mistake: a decision is closed before its intents are applied", "txn",
     ["CASE=8", "BUG_CLOSE_EARLY"], False),
    ("mistake: a committed decision expires", "txn",
     ["CASE=8", "SWEEP", "BUG_COMMITTED_EXPIRES"], False),
    ("mistake: a transaction is answered before its commit", "txn",
     ["CASE=8", "BUG_ANSWER_EARLY"], False),
    ("mistake: a transaction is repeated without a bar", "txn",
     ["CASE=5", "QUICK", "BUG_REPEAT_NO_BAR"], False),
    ("mistake: a forgotten outcome is told as not done", "txn",
     ["CASE=8", "SWEEP", "BUG_FORGOTTEN_IS_NO"], False),
    ("mistake: the careful pass keeps no order", "txn", ["CASE=1", "LIVE", "BUG_ANY_ORDER"], False),
    ("a reader of a feed loses no change", "feed", [], True),
    ("a feed is turned on, and slots learn of it one by one", "feed", TURN_ON, True),
    ("reached: a token above a purged delete", "feed", ["REACH"], False),
    ("mistake: a token rises to the opened floor", "feed", ["BUG_TOKEN_OPENED"], False),
    ("mistake: a restart settles at the opened floor", "feed", ["BUG_RESTART_OPENED"], False),
    ("mistake: a token rises before the keys are read", "feed", ["BUG_TOKEN_EARLY"], False),
    ("mistake: the position is taken after the catch-up", "feed", ["BUG_PLACE_LATE"], False),
    ("mistake: a catch-up without the followed slot", "feed", ["BUG_PAGE_OTHERS"], False),
    ("mistake: a catch-up from the followed slot alone", "feed", ["BUG_PAGE_ALONE"], False),
    ("mistake: a key is read without the followed slot", "feed", ["BUG_GET_OTHERS"], False),
    ("mistake: a key is read from the followed slot alone", "feed", ["BUG_NO_GET"], False),
    ("mistake: repairs are not in the journal", "feed", ["BUG_NO_REPAIR_NOTE"], False),
    ("mistake: a reader goes on in a lost journal", "feed", ["BUG_NO_BREAK"], False),
    ("mistake: a token below the kept floor is served", "feed", ["BUG_NO_HORIZON"], False),
    ("mistake: a driver closes behind a slot's ring", "feed", TURN_ON + ["BUG_OLD_DRIVER"], False),
    ("mistake: a slot closes behind the driver's ring", "feed", TURN_ON + ["BUG_OLD_SLOT"], False),
    ("a token that advances with a majority loses no change", "feed_quorum", [], True),
    ("the same with purges and a replaced slot", "feed_quorum", ["V=2", "PURGE", "REPLACE"], True),
    ("reached: a token above a write, without a round of all", "feed_quorum",
     ["V=2", "REACH"], False),
    ("mistake: a majority raises the settled floor", "feed_quorum",
     ["V=2", "BUG_MAJORITY_SETTLES"], False),
    ("mistake: an old write breaks no timeline", "feed_quorum", ["V=2", "BUG_NO_BREAK"], False),
    ("mistake: one slot continues a timeline", "feed_quorum", ["V=2", "BUG_ONE_CONTINUES"], False),
    ("mistake: a new timeline has the old id", "feed_quorum", ["V=2", "BUG_SAME_ID"], False),
    ("mistake: a slot serves a token above its watermark", "feed_quorum",
     ["V=2", "BUG_NO_HEIGHT"], False),
    ("mistake: two majorities agree on one floor", "feed_quorum", ["BUG_SAME_FLOOR"], False),
    ("mistake: only the followed slot's timeline is checked", "feed_quorum",
     ["V=2", "BUG_FOLLOWED_ONLY"], False),
    ("mistake: only the other slot's timeline is checked", "feed_quorum",
     ["V=2", "BUG_OTHER_ONLY"], False),
    ("mistake: a majority does not compare", "feed_quorum", ["V=2", "BUG_NO_AGREE"], False),
    ("mistake: a token takes a watermark before its keys are read", "feed_quorum",
     ["V=2", "BUG_MARK_EARLY"], False),
    ("mistake: a rebuilt slot inherits a timeline", "feed_quorum",
     ["V=2", "REPLACE", "BUG_FILL_INHERITS"], False),
    ("mistake: a watermark below the kept floor is served", "feed_quorum",
     ["V=2", "PURGE", "BUG_NO_HORIZON"], False),
    ("settling rounds side by side keep a timeline true", "feed_rounds", ["RESTART"], True),
    ("the same when the first has all slots", "feed_rounds", ["FIRST=7"], True),
    ("the same when the second has all slots", "feed_rounds", ["SECOND=7"], True),
    ("reached: two majorities continue one timeline", "feed_rounds", ["REACH"], False),
    ("mistake: a slot never leaves its timeline", "feed_rounds", ["BUG_NO_BREAK"], False),
    ("mistake: a slot guards only the watermark that it has", "feed_rounds",
     ["BUG_GUARDS_WATERMARK"], False),
    ("mistake: a round continues what one slot brings", "feed_rounds",
     ["BUG_ONE_CONTINUES"], False),
    ("mistake: a slot joins two rounds with one floor", "feed_rounds", ["BUG_SAME_FLOOR"], False),
    ("mistake: a slot goes on with a round that was overtaken", "feed_rounds",
     ["BUG_OVERTAKEN"], False),
    ("mistake: a slot takes a result after an old write", "feed_rounds", ["BUG_ENTERED"], False),
    ("cleaning a global index leaves each valid entry", "feed_index", [], True),
    ("mistake: a stale entry gets a plain delete", "feed_index", ["BUG_PLAIN_DELETE"], False),
    ("mistake: a record is read before its entry", "feed_index", ["BUG_RECORD_FIRST"], False),
    ("mistake: an entry is deleted at a minority's version", "feed_index", ["BUG_MINORITY"], False),
    ("mistake: the delete of an entry covers its whole time", "feed_index",
     ["BUG_WHOLE_TIME"], False),
]

LARGE_RUNS = [
    ("a token advances with a majority, with purges and a replaced slot", "feed_quorum",
     ["PURGE", "REPLACE"], True),
    ("three terms of two writes, with two adds", "strong", ["TERMS=3", "PUTS=0"], True),
    ("two terms of three writes", "strong", ["WRITES=3"], True),
    ("replaced after two terms, with two adds", "strong", ["REPLACE=0"], True),
    ("replaced between two terms, with two adds", "strong", ["REPLACE=2"], True),
    ("purged, with two adds", "strong", ["PURGE=1", "WRITES=3"], True),
    ("healed, with two adds", "strong", ["HEAL"], True),
    ("a term is led once, with the new slot on a fourth node", "terms", ["FOURTH"], True),
    ("two attempts within five times", "repeats", ["TIME=5"], True),
    ("two attempts, with a purge and replaced slots", "repeats",
     TWICE + ["PURGE", "REPLACE"], True),
    ("three attempts, the first in a batch", "repeats", THRICE + ["BATCH"], True),
    ("a batch before a purge", "repeats", BATCH + ["PURGE"], True),
    ("batches of four requests", "batches", ["REQUESTS=4", "STAMPS=9"], True),
    ("two transactions write the same keys, in both passes", "txn", ["CASE=1"], True),
    ("two transactions are swept", "txn", ["CASE=1"] + SWEPT, True),
]


def limit_time():
    resource.setrlimit(resource.RLIMIT_CPU, (CPU_S, CPU_S + 10))


def effort(model, holds, is_large):
    """(options for gcc, for the search). For a short search the compiler's time counts most."""
    if is_large or model in ("purge", "voters", "stamps", "owners"):
        return ["-O2", "-DCOLLAPSE"], ["-w24"]
    if model.startswith("split") or model in ("feed", "feed_quorum"):  # millions of states
        return ["-O2" if holds else "-O1", "-DNOREDUCE"], ["-w24"]
    return ["-O1" if holds else "-O0", "-DNOREDUCE"], ["-w22"]


def search(model, switches, gcc_options, pan_options):
    """(errors found, or None if the search came to no verdict; what it said)"""
    with tempfile.TemporaryDirectory(prefix="spin-") as work:
        flags = [f"-D{s}" for s in switches]
        subprocess.run(["spin", "-a", *flags, HERE / f"{model}.pml"], cwd=work, check=True,
                       stdout=subprocess.DEVNULL)
        subprocess.run(["gcc", *gcc_options, "-w", "-DSAFETY", "-DMEMLIM=6000",
                        "-DVECTORSZ=2048", "-o", "pan", "pan.c"], cwd=work, check=True)
        run = subprocess.run(["./pan", "-E", f"-m{DEPTH}", *pan_options], cwd=work, text=True,
                             stdout=subprocess.PIPE, preexec_fn=limit_time, check=False)
        if run.returncode == -signal.SIGXCPU:
            return None, f"no end within {CPU_S} s of CPU"
        out = run.stdout
    told = [line.strip() for line in out.splitlines() if "errors: " in line or "stored" in line]
    ended = "max search depth too small" not in out and "out of memory" not in out
    errors = [int(line.split("errors: ")[1]) for line in told if "errors: " in line]
    if not errors or (not ended and errors[0] == 0):
        return None, "; ".join(told)
    if errors[0] and ("assertion violated" not in out or "invalid array index" in out):
        return None, "the model itself is broken: " + out.splitlines()[0]
    return errors[0], "; ".join(told)


def main():
    if sys.argv[1:] == ["--list"]:
        print("\n".join(json.dumps({"name": r[0], "model": r[1]}) for r in RUNS))
        return 0
    is_large = "--large" in sys.argv
    names = [n for n in sys.argv[1:] if n != "--large"]
    runs = [r for r in (LARGE_RUNS if is_large else RUNS)
            if not names or any(n in (r[1], f"{r[1]}: {r[0]}") or n in r[0] for n in names)]
    failed = 0
    print(f"1..{len(runs)}", flush=True)
    for number, (name, model, switches, holds) in enumerate(runs, 1):
        errors, told = search(model, switches, *effort(model, holds, is_large))
        good = errors is not None and (errors == 0) == holds
        failed += not good
        print(f"{'ok' if good else 'not ok'} {number} - {name}\n# {model} {' '.join(switches)}: "
              f"{told}", flush=True)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
