"""Mistakes of gets that share a question, for mutants.py."""

SHARE_MUTANTS = [
    ("a get joins a question that has been sent", "server/core",
     "return asker->stage == STAGE_NEW ? asker : NULL;\n}",
     "return asker->stage == STAGE_NEW || asker->stage == STAGE_READ ? asker : NULL;\n}"),
    ("a get joins a question of another level", "server/core",
     "return a->level == b->level && a->key.bucket", "return a->key.bucket"),
]

SHARE_STORY_MUTANTS = {
    "unit/test_coalesce": [
        ("a get joins the question for another sort key", "server/core",
         " && slice_equal(a->key.sort, b->key.sort);\n}\n\nstatic void make_asker",
         ";\n}\n\nstatic void make_asker"),
        ("a shared question ends with the deadline of its first get", "server/core",
         "if (op->deadline_ms <= asker->deadline_ms) {", "if (true) {"),
        ("a shared reply is screened by the rights of the asker", "server/core",
         "answer(w, sharer, op, res, out);",
         "sharer->tag = op->tag;\nanswer(w, sharer, op, res, out);"),
    ],
}
