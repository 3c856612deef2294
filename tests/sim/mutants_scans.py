"""Planted mistakes of scans and range deletes, for mutants.py: (name, folder, text, replacement).

The rules that they break are in scans_check.c and scans_delete.c.
"""

SIFT = "    reply.u.scan_reply.n_records = sift(p, page->items, page->n);\n"


def hiding(condition):
    """Replaces SIFT by a filter that also drops the records for which the condition holds."""
    return ("    size_t n = 0;\n    for (size_t i = 0; i < page->n; i++)\n"
            f"        if (!({condition}))\n            page->items[n++] = page->items[i];\n"
            + SIFT.replace("page->n)", "n)"))


# Caught by `sim --scans`.
SCAN_MUTANTS = [
    # a slot's page
    ("a slot hides its deletions from a scan", "server/core",
     SIFT, hiding("page->items[i].state.deleted")),
    ("a slot hides expired records from a scan", "server/core",
     SIFT, hiding("page->items[i].state.expires_ms - 1 < w->wall_ms")),
    ("a slot takes an empty page for the end", "server/core",
     "    if (page->more)\n        reply.u.scan_reply.cursor",
     "    if (page->more && reply.u.scan_reply.n_records)\n        reply.u.scan_reply.cursor"),
    ("a slot sends values for a scan of keys", "server/core",
     "if (wish->brief && !records[i].state.hollow)", "if (false)"),
    ("a count fetches the values", "server/core",
     ".brief = op->scan.gives != GIVES_VALUES,", ".brief = op->scan.gives == GIVES_KEYS,"),
    ("a slot sends other buckets for a range", "server/core",
     "records[i].key.bucket != p->bucket || !range_has", "!range_has"),
    # the range
    ("the end of a range of one key is inclusive", "server/core",
     "    if (wish->range.to.len == 0)\n        what->high",
     "    if (wish->range.to.len > 0)\n        wish->high[what->high.len++] = 0;\n"
     "    else\n        what->high"),
    ("the end of a range of a partition is inclusive", "proto",
     "slice_compare(key->sort, range->to) < 0", "slice_compare(key->sort, range->to) <= 0"),
    ("the start of a range is exclusive", "proto",
     "slice_compare(key->sort, range->from) < 0", "slice_compare(key->sort, range->from) <= 0"),
    ("the end of a prefix forgets the carry", "proto",
     "while (len > 0 && prefix.data[len - 1] == UINT8_MAX)", "while (false)"),
    ("a prefix of keys is ignored", "proto", ": !slice_begins(key->partition, range->prefix))",
     ": false)"),
    # the merge
    ("the merge takes a slot's empty page for its end", "server/core",
     "    if (answer->cursor.len == 0)\n", "    if (answer->cursor.len == 0 || answer->n == 0)\n"),
    ("the coordinator takes an empty page for the end", "server/core",
     "if (end->key)\n        page->cursor_len",
     "if (end->key && page->n)\n        page->cursor_len"),
    ("the merge goes past the horizon", "server/core",
     "if (first && m->horizon.key && place_compare(m, &first->place, &m->horizon) > 0)",
     "if (false)"),
    ("the horizon is the farthest cursor", "server/core",
     "place_compare(m, &looked, &m->horizon) < 0", "place_compare(m, &looked, &m->horizon) > 0"),
    ("a reverse scan merges in forward order", "server/core",
     "place_compare(m, &m->heads[i].place, &first->place) < 0",
     "place_order(&m->heads[i].place, &first->place) < 0"),
    ("the limit applies before the merge", "server/core",
     "m->heads[slot].end = answer->records + answer->n;",
     "m->heads[slot].end =\n"
     "        answer->records + (answer->n < m->op->scan.limit ? answer->n : m->op->scan.limit);"),
    ("the limit does not bound the merged page", "server/core",
     "m->page->n >= m->op->scan.limit || ", ""),
    # the cursor
    ("the cursor of a full page skips a record", "server/core",
     "first->place.key))\n            return &m->last;",
     "first->place.key))\n            return &first->place;"),
    ("the cursor of a full page repeats a record", "server/core",
     "        if (!page_is_full(m))\n            m->last = first->place;",
     "        if (page_is_full(m) && m->page->n > 1) {\n"
     "            m->last.key = &m->page->records[m->page->n - 2].key;\n"
     "            m->last.token = ring_token(m->w->ring, m->last.key);\n        }\n"
     "        if (!page_is_full(m))\n            m->last = first->place;"),
    ("a scan begins anew instead of after a record", "server/core",
     "    if (after.partition.len > 0)\n        return slice_of(to,",
     "    if (false)\n        return slice_of(to,"),
    # every replica
    ("every replica is content with a quorum", "server/core",
     "uint32_t unheard = w->now_ms < op->all_until_ms ? slots_unheard(op) : 0;",
     "uint32_t unheard = 0;"),
    ("every replica keeps quiet about unheard nodes", "server/core",
     "op->all_until_ms ? unheard : 0, room->unheard", "0, room->unheard"),
    ("every replica takes the newest version", "server/core",
     "    if (m->op->all_until_ms)\n        return choose_oldest(m, &copies);\n", ""),
    ("every replica takes the newest value", "server/core",
     "version_compare(r->state.version, oldest->state.version) < 0",
     "version_compare(r->state.version, oldest->state.version) > 0"),
    # a delete with a stamp
    ("a delete ignores its stamp", "server/core",
     "op->stamp = req->op == OP_DELETE ? req->u.stamp : 0;", "op->stamp = 0;"),
    ("a delete with a stamp is stamped anew like another", "server/core",
     "    if (op->stamp)\n        op->state.version = put_above_floors(op);\n    else if",
     "    if"),
    ("a delete with a stamp rises over a newer record", "server/core",
     " && !put_would_overreach(op);", ";"),
    ("a delete with a stamp rises without a majority", "server/core",
     "if (op->stamp && !put_is_clear_to_rise(op, &t))", "if (false)"),
]

# Found by the simulator, in one of some hundred seeds. Caught by the test that they name.
SCAN_STORY_MUTANTS = {
    "unit/test_stamped_delete": [
        ("the delete of an entry rises above the floor of a minority", "server/core",
         "if (n > n_others && ", "if (n > 0 && "),
        ("the delete of an entry waits for floors that are the same", "server/core",
         "n += put_floor_of(op, k) >= put_floor_of(op, i);",
         "n += put_floor_of(op, k) == put_floor_of(op, i);"),
        ("a slot with a record above the floor lets a delete rise", "server/core",
         "version_compare(s->answer.version, risen) <= 0;", "true;"),
        ("a slot takes a delete with a stamp for one that it has held", "server/core",
         "if (version.actor != VERSION_ACTOR_STAMPED)", "if (true)"),
    ],
}
