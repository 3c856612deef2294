"""The planted mistakes of queries and indexes, for mutants.py. Q1 to Q8 are their rules."""

CORE = "server/core"

PLACE = "    m->page->n_places++;\n    m->place.key = first->key;"
PROPOSES = "if (!is_wanted(s, &records[i].key) || !proposes(s, &records[i]))"
DELETE = "void entry_delete(struct worker *w, const struct key *entry, struct version version)\n{"
VERSION = "(struct version){.hlc = version.hlc, .actor = version.actor | 1};"
TERMS = "stack[top] = op == PROGRAM_AND ? stack[top] | stack[top + 1] : 0;"
READ_AGAIN = """
struct noted {
    struct key key;
    uint8_t bytes[LIMIT_KEY_BYTES];
};

static void delete_at(struct worker *w, const struct key *entry, struct version version);

static void recv_entry(struct worker *w, uint64_t cookie, const struct wire_response *res,
                       struct effects *out)
{
    if (!res->error.code && res->u.get.found)
        delete_at(w, &((struct noted *)cookie)->key, res->u.get.version);
}

""" + DELETE + """
    struct noted *n = __builtin_malloc(sizeof *n);
    uint8_t *at = n->bytes;

    n->key.bucket = entry->bucket;
    n->key.partition = slice_keep(&at, entry->partition);
    n->key.sort = slice_keep(&at, entry->sort);
    internal_request_begin(w,
        &(struct wire_request){.op = OP_GET, .level = LEVEL_QUORUM, .key = *entry},
                 recv_entry, (uint64_t)n, NULL);
}

static void delete_at(struct worker *w, const struct key *entry, struct version version)
{"""

# By the command that catches them: (name, folder, text, replacement, seed). The seed catches the
# mistake. If the code changes the runs, the search goes on from there.
QUERY_MUTANTS = {
    "sim --queries --partitions": [
        # Q1: a key that not all pages have in one version is decided by a get
        ("a match page takes the union of the proposals", CORE, PLACE,
         "    if (op_sieves(m->op))\n        return choose_newest(m, copies);\n" + PLACE, 1),
        ("a match page takes the intersection of the proposals", CORE, PLACE,
         "    if (op_sieves(m->op) && copies->n < m->n_pages)\n        return NULL;\n" + PLACE, 3),
        ("what a get finds is not filtered again", CORE,
         "return found->existed && scan_query_takes(op, &place->key, found->value);",
         "return found->existed && !op->scan.match->gives_nothing;", 1),
        ("the digest of proposals has no versions", CORE,
         "&(struct state){.kind = STATE_LWW, .version = r->state.version});",
         "&(struct state){.kind = STATE_LWW, .version = {1, 1}});", 8),
        # Q4: a scan with `via` gives every record that has an entry in its ranges
        ("the range of an index lacks the strings behind a prefix", "proto/query",
         "        index_prefix_bounds(&first, ret_low, ret_high);\n",
         "        set_bound(ret_low, &first);\n        set_bound(ret_high, &first);\n", 3),
        # Q5: nothing that a user gets depends on a hidden value
        ("a slot counts records before it looks at the rights", CORE, PROPOSES,
         "if (!proposes(s, &records[i]) || !is_wanted(s, &records[i].key))", 5),
        ("a local index serves a screened user", CORE,
         "m->index = scan->reads_part ? 0 : scan->question->index;",
         "m->index = scan->question->index;", 2),
        # Q6: an entry is deleted only at a version that a majority held before its record was read
        ("a stale entry gets a plain delete", CORE,
         "    op->is_entry = true;\n    op->state.version = " + VERSION, "    op->stamp = 0;", 1),
        ("a stale entry gets the delete of a range", CORE,
         "    op->is_entry = true;\n    op->state.version = " + VERSION, "", 1),
        ("the version of a stale entry is read after its record", CORE, DELETE, READ_AGAIN, 2),
        ("a stale entry is deleted at a minority's version", CORE,
         "    if (is_held)\n        m->place.state.version", "    m->place.state.version", 7),
        ("a lookup leaves stale entries", CORE,
         "    if (!version_is_none(entry->state.version))\n        entry_delete(",
         "    if (false)\n        entry_delete(", 1),
        ("a lookup gives a record for its stale entry", CORE,
         "if (found->existed && entry_fits(w, op->scan.match->path, found->value, "
         "entry->key.partition))", "if (found->existed)", 1),
        # Q7: a feeder's token follows its acknowledged puts
        ("a feeder's token is stored before the puts of its pass", CORE,
         "    s->floor = floor_settled(w, s->partition);\n",
         "    s->time = s->floor = floor_settled(w, s->partition);\n    s->is_whole = true;\n", 41),
        ("a feeder's token passes the puts that are in flight", CORE,
         "s->n_before = s->n_keys;", "s->n_before = 0;", 4),
        ("a feeder's token passes a put that has failed", CORE,
         "    if (res->error.code)\n        turn->error = res->error.code;\n", "", 26),
        # Q8: pruning changes no answer
        ("a query is pruned by a test under OR", "proto/query", TERMS,
         "stack[top] = op != PROGRAM_NOT ? stack[top] | stack[top + 1] : 0;", 1),
        ("a query is pruned by a test under NOT", "proto/query", TERMS,
         "stack[top] = op == PROGRAM_AND ? stack[top] | stack[top + 1]\n"
         "                         : op == PROGRAM_NOT ? stack[top] : 0;", 2),
        ("a query reads only the first of its key ranges", "client",
         "has_ranges ? match->n_ranges : 1;", "has_ranges ? match->n_ranges > 0 : 1;", 1),
        ("a list bucket is pruned as if key prefixes sorted like keys", "proto",
         "while (is_list && *at < range.low.len",
         "while (is_list && prefix.len > 0 && *at < range.low.len", 1),
    ],
    "sim --queries --partitions --scans --expiry": [
        # Q2: only the coordinator judges expiry
        ("a slot drops the matches that have expired by its clock", CORE, PROPOSES,
         "if (records[i].state.expires_ms - 1 < w->wall_ms)\n    continue;\n" + PROPOSES, 27),
        ("a page on which the slots agree is taken with its expired matches", CORE,
         "    if (is_chosen && !m->op->is_strong)\n",
         "    if (is_chosen && op_sieves(m->op) && !m->op->is_strong)\n        return first;\n"
         "    if (is_chosen && !m->op->is_strong)\n", 1),
    ],
    "sim --queries --partitions --strong": [
        # Q3: an unsettled strong record is always proposed
        ("a strong slot proposes only matches", CORE,
         "if (!s->is_strong || state_stamp(state) <= s->final)", "if (true)", 6),
        ("a local index hides the unsettled records of a strong slot", CORE,
         "    if (s->is_strong)\n        query_filter_by_stamps(",
         "    if (false)\n        query_filter_by_stamps(", 2),
    ],
    "sim --queries --partitions --txn": [
        ("a slot does not propose an intent", CORE,
         "        s->tally.n_read++;\n        return true;", "        return false;", 2),
    ],
}
