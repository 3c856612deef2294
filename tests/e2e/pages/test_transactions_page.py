#!/usr/bin/python3
"""The examples of docs/develop/transactions.md work, and print what the page says.

    test_transactions_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import sys
import tempfile
from pathlib import Path

import rig
from harness import equal, run_all
from pages import blocks
from test_docs import PACKAGE, SOURCE, Reader

PAGE = "docs/develop/transactions.md"


def the_tour_makes_three_nodes(reader):
    reader.follow("README.md", "First commands")
    reader.follow("README.md", "Tour")


def a_bank_moves_money_whole_or_not_at_all(reader):
    reader.follow(PAGE, "A bank")


def a_name_is_given_once(reader):
    reader.follow(PAGE, "A unique name")


def an_outbox_is_filled_and_emptied(reader):
    reader.follow(PAGE, "An outbox")


def a_step_of_a_saga_runs_once(reader):
    reader.follow(PAGE, "A saga")


def c_pays_what_the_account_has(reader):
    function, = blocks(SOURCE / PAGE, "c")["Read, decide, write"]
    (reader.root / "pay.c").write_text(function + reader.localized("""
int main(void)
{
    struct quoit_config config;
    struct quoit_txn told;
    struct quoit *q;
    uint32_t bank;

    quoit_config_init(&config);
    config.endpoints = "127.0.0.1:7400";
    return quoit_new(&config, &q) || quoit_bucket_id(q, "bank", &bank, NULL, NULL) ||
           pay(q, bank, 10, &told) || pay(q, bank, 41, &told) != QUOIT_CONFLICT;
}
"""))
    reader.output("cc -Wall -Wextra -Werror -Iclient pay.c -Lbuild/client -lquoit "
                  "-Wl,-rpath,build/client -o pay && ./pay")
    equal(reader.output("quoit get -b bank acct:ann acct:bob"), "acct:ann\t40\nacct:bob\t110\n")


def python_closes_an_account(reader):
    program, = blocks(SOURCE / PAGE, "python")["Read, decide, write"]
    (reader.root / "close.py").write_text(reader.localized(program))
    (reader.root / "site").symlink_to(PACKAGE)
    equal(reader.output("PYTHONPATH=site /usr/bin/python3 -B close.py").strip(),
          program.rpartition("# ")[2].strip())


def no_example_was_left_out(reader):
    equal({heading for page, heading in reader.followed if page == PAGE},
          set(blocks(SOURCE / PAGE, "console")), "sections with examples")


def main():
    tests = [the_tour_makes_three_nodes, a_bank_moves_money_whole_or_not_at_all,
             a_name_is_given_once, an_outbox_is_filled_and_emptied, a_step_of_a_saga_runs_once,
             c_pays_what_the_account_has, python_closes_an_account, no_example_was_left_out]
    if not (PACKAGE / "quoit").exists():
        tests.remove(python_closes_an_account)
    with tempfile.TemporaryDirectory(dir=rig.scratch()) as scratch:
        reader = Reader(Path(scratch))
        try:
            return run_all(tests, reader)
        finally:
            reader.close()


if __name__ == "__main__":
    sys.exit(main())
