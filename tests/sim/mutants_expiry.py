"""The planted mistakes of expiry and buckets, for mutants.py: (name, folder, text, replacement).

The rules that they break are in server/core/request/expiry.h and server/core/upkeep/floor.h.
"""

BEFORE_LIFE = ("    op->stamp = req->op == OP_DELETE ? req->u.stamp : 0;\n"
               "    if ((w->has_strong || req->is_handed) && "
               "ring_bucket_is_strong(w->ring, req->key.bucket))\n"
               "        take_update(op, req);\n")

# Caught by `sim --expiry`.
EXPIRY_MUTANTS = [
    # the record carries its moment
    ("a put loses its moment on the way to a slot", "proto",
     "return msg->u.put.state.expires_ms;", "return 0;"),
    ("repair loses the moment", "proto",
     "pb_read_state_fields(pb, r, ret);",
     "pb_read_state_fields(pb, r, ret), ret->expires_ms = 0, ret->hollow = false;"),
    ("a put without a time keeps that of an earlier one", "server/core",
     "    op->ttl_ms = 0;\n" + BEFORE_LIFE + "    else if (req->op == OP_PUT)\n",
     "    op->ttl_ms *= req->op == OP_PUT;\n" + BEFORE_LIFE +
     "    else if (req->op == OP_PUT && (wire_life_is_set(&req->u.life) || !op->ttl_ms))\n"),
    ("the time to live of a bucket is ignored", "server/core",
     "return at < 0 ? 0 : ring->wire.definitions[at].ttl_ms;", "return 0;"),
    # only the coordinator judges
    ("a slot says absent by its own clock", "server/core",
     "    if (state->kind == STATE_NONE) {\n        reply->u.get_reply.found",
     "    if (state->kind == STATE_NONE || (state->expires_ms && state->expires_ms < w->wall_ms))"
     " {\n        reply->u.get_reply.found"),
    ("an expired record is not written back", "server/core",
     "    else if (view.agree || op->is_strong)\n",
     "    else if (view.agree || (state->expires_ms && state->expires_ms < w->wall_ms))\n"),
    ("a get shows an expired value", "server/core",
     "get->found = get->ttl_ms > 0;", "get->found = !state->hollow;"),
    ("a scan shows an expired value", "server/core", "    return left_ms > 0;", "    return true;"),
    ("a scan shows other buckets", "server/core",
     "newest->key.bucket != m->op->key.bucket ||", ""),
    # by which clock
    ("expiry goes by a clock that is ahead", "server/core",
     "*ret_ms = now_ms + (uint64_t)c->agreed_ms;", "*ret_ms = c->wall_ms + c->behind_ms;"),
    ("expiry is not corrected by the lag of the clock", "server/core",
     "c->agreed_ms = c->judged_ms + (int64_t)c->behind_ms;", "c->agreed_ms = c->judged_ms;"),
    ("a clock that was never right judges", "server/core",
     "c->trust == CLOCK_UNWATCHED || (alone && clock_ran_for(c, now_ms, CLOCK_ALONE_MS))", "true"),
    ("a node that is alone confirms its own clock", "server/core",
     "if (right && witnesses != CLOCK_BY_NOBODY) {", "if (right) {"),
    # the floor alone says what is forgotten
    ("the moment of a floor lies above its clock", "server/core",
     ".expiry_ms = expires ? ms : 0}", ".expiry_ms = expires ? w->wall_ms : 0}"),
    ("a purge forgets by the floor's clock, whatever the moment", "storage",
     "if (purge_floor_forgets(closed, state) ||",
     "if ((state->version.hlc <= what->closed.hlc && (state->deleted || state->expires_ms)) ||"),
    ("a purge forgets by the moment, whatever the version", "storage",
     "if (purge_floor_forgets(closed, state) ||",
     "if (purge_floor_forgets(closed, state) ||\n"
     "        (state->expires_ms && state->expires_ms <= what->closed.expiry_ms) ||"),
    ("a purge removes only deletions", "storage",
     "if (purge_floor_forgets(closed, state) ||",
     "if ((state->deleted && purge_floor_forgets(closed, state)) ||"),
    # the moment of a floor needs a steady clock
    ("the moment of a floor rises as early as its clock", "server/core",
     "clock_is_steady(&w->clock, w->now_ms, w->purge->trust_ms);", "true;"),
    ("a jump of the clock does not end its trust", "server/core",
     "return clock_ran_for(c, now_ms, ms) &&", "return clock_is_trusted(c) &&"),
    ("a clock that nobody confirms is steady", "server/core",
     "(c->is_by_most && now_ms - c->by_most_ms >= ms)", "true"),
    # closing needs all slots, opening does not
    ("a floor is closed while a slot is away", "server/core",
     "if (r->error || r->opens_only || !purge_round_holds(w, r)) {",
     "if (r->error || !purge_round_holds(w, r)) {"),
    ("no floor is opened while a slot is away", "server/core",
     "if (r->opens_only && !purge_next_floor(w, r->partition).expiry_ms)", "if (r->opens_only)"),
    ("the opened floor removes the header too", "storage",
     "        return PURGE_RULE_HOLLOW;", "        return PURGE_RULE_REMOVED;"),
    ("the opened floor leaves the value", "storage",
     "        return PURGE_RULE_HOLLOW;", "        return PURGE_RULE_STAYS;"),
    ("a full store refuses hollow records", "storage",
     "m->full && !state_is_gone(state)", "m->full && !state->deleted"),
    # rounds
    ("expired records begin no round", "server/core",
     "if (info->n_expiring == 0 || info->first_end_ms > expiry_ms)", "if (true)"),
    # dropped buckets
    ("the records of a dropped bucket stay", "server/core",
     "if (!f || f->purge || w->floors->n_dropped == 0)", "if (true)"),
]

# Caught by one test program each, where a story finds them better than a seed.
EXPIRY_STORY_MUTANTS = {
    "unit/test_merge": [
        ("a record without a moment has another digest than before", "storage",
         "return state->expires_ms ? digest_with_moment(key, state) : digest_of(key, state);",
         "return digest_with_moment(key, state);"),
        ("a hollow record has another digest", "storage",
         "    if (state->hollow)\n        memcpy(bytes + 8,",
         "    if (false)\n        memcpy(bytes + 8,"),
    ],
    "unit/test_record": [
        ("a record without a moment has other bytes than before", "storage",
         "? RECORD_FORMAT_FIELDS : RECORD_FORMAT_PLAIN;",
         "? RECORD_FORMAT_FIELDS : RECORD_FORMAT_FIELDS;"),
        ("a hollow record is damaged", "storage",
         "if (h[2] != flags_of(&state) ||", "if (h[2] != flags_of(&state) || state.hollow ||"),
    ],
    "unit/test_record_counts": [
        ("a summary does not lower its first moment", "storage",
         "(info->n_expiring++ == 0 || state->expires_ms < info->first_end_ms)",
         "info->n_expiring++ == 0"),
    ],
    "model/test_store_expiry": [
        ("a purge does not set the first moment anew", "storage",
         "        purge_expiries_tell(&at->walk.ends, &run->zone->info);\n", ""),
    ],
    "unit/test_coordinator_expiry": [
        ("a get asks its clock before the floor", "server/core",
         "bool is_gone = quorum_is_gone(newest, view->floor);",
         "bool is_gone = newest->deleted || newest->hollow;"),
        ("a quorum takes only deletions for forgotten", "server/core",
         "    return purge_floor_forgets(floor, &header);",
         "    return a->deleted && purge_floor_forgets(floor, &header);"),
        ("a hollow record is judged by the clock", "server/core",
         "get_is_gone(op, state) || expiry_left_ms(", "expiry_left_ms("),
    ],
    "unit/test_purge_expiry": [
        ("a scan asks its clock before the floor", "server/core",
         "if (state->hollow || purge_floor_forgets(floor, state))", "if (state->hollow)"),
        ("a write-back takes only deletions for forgotten", "server/core",
         "if (purge_floor_forgets(floor_closed(w, p->replica.partition), &p->header)) {",
         "if (p->header.deleted &&\n"
         "        purge_floor_forgets(floor_closed(w, p->replica.partition), &p->header)) {"),
        ("a pull takes only deletions for forgotten", "server/core",
         "wanted = !floor_has_removed(w, job->partition, job->closed, r) &&",
         "wanted = (r->state.expires_ms || "
         "!floor_has_removed(w, job->partition, job->closed, r)) &&"),
        ("the list of a round takes only deletions for forgotten", "server/core",
         "&& !floor_hides(w, ask->closed, r))",
         "&& (r->state.expires_ms || !floor_hides(w, ask->closed, r)))"),
        ("healing takes only deletions for forgotten", "server/core",
         "!purge_floor_forgets(h->floor, &h->state)) {", "!h->state.deleted) {"),
        ("the time of trust has passed when a node starts", "server/core",
         "clock_is_steady(&w->clock, w->now_ms, w->purge->trust_ms);",
         "clock_is_steady(&w->clock, w->now_ms, age_ms);"),
        ("deletions wait for the time of trust too", "server/core",
         "{.hlc = version_hlc_from_ms(ms),", "{.hlc = version_hlc_from_ms(expires ? ms : 0),"),
        ("a full slot is not sent hollow records", "server/core",
         "(state_is_gone(&r->state) || !job->deletions)", "(r->state.deleted || !job->deletions)"),
    ],
    "unit/test_purge_dropped": [
        ("the first partitions are always purged first", "server/core",
         "fl->next = partition + 1;", ""),
        ("a slot answers for a dropped bucket from what is left", "server/core",
         "return bucket != BUCKET_DEFAULT && buckets_has_dropped(&ring->wire, bucket);",
         "return false;"),
    ],
}
