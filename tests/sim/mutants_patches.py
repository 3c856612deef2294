"""Mistakes in patches and conditions on fields, for mutants.py."""

# By the command that catches them: (name, folder, text, replacement, seed).
PATCH_MUTANTS = {
    "sim --patches": [
        ("a retried patch is applied again", "server/core/strong",
         "    } else if (is_earlier_attempt) {",
         "    } else if (is_earlier_attempt && s->update.kind == UPDATE_PATCH) {\n"
         "        return false;\n    } else if (is_earlier_attempt) {", 1),
        ("a condition on fields holds for any value", "server/core/record",
         "program_matches(&program, in->key, document_of(in), NULL);", "true;", 1),
    ],
    "sim --patches --txn": [
        ("the coordinator judges fields without the document", "server/core/record",
         "gives_value(&item) || update_reads_fields(u) ||", "gives_value(&item) ||", 3),
    ],
}
