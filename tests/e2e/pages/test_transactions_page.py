#!/usr/bin/python3
"""The examples of the guide to transactions print what the page says.

    test_transactions_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import rig  # noqa: F401
from harness import equal
from pages import take
from reader import SOURCE, main, no_example_was_left_out

PAGE = "docs/develop/transactions.md"


def the_cluster_of_the_tour_starts(reader):
    reader.start_tour_cluster()


def a_bank_moves_money_whole_or_not_at_all(reader):
    reader.follow(PAGE, "Transfer between keys")


def a_name_is_given_once(reader):
    reader.follow(PAGE, "Unique constraints")
    equal(reader.output("quoit count -b people"), "0\n")
    reader.output("""quoit put -b people name:ada 1
quoit put -b people user:1 '{"name": "ada"}'""")
    reader.output("""quoit txn -b people <<'END'
put name:lovelace 1 --if-absent
del name:ada --if-value 1
put user:1 {"name": "lovelace"} --if-value {"name": "ada"}
END""")
    equal(reader.output("echo 'get name:ada name:lovelace user:2' | quoit txn -b people"),
          "name:ada\nname:lovelace\t1\nuser:2\n")


def an_outbox_is_filled_and_emptied(reader):
    reader.follow(PAGE, "Transactional outbox")
    equal(reader.output("quoit scan -b bank outbox"), "7f3a\tann paid bob 20\n")
    reader.output("quoit del -b bank outbox --sort 7f3a")
    equal(reader.output("quoit scan -b bank outbox --count"), "0\n")


def a_step_of_a_saga_runs_once(reader):
    reader.follow(PAGE, "Sagas")


def c_pays_what_the_account_has(reader):
    function, = take(SOURCE / PAGE, "c", "Read-modify-write")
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
    program = reader.save(PAGE, "python", "Read-modify-write", "close.py")
    equal(reader.python("close.py"), program.rpartition("# ")[2].strip())


if __name__ == "__main__":
    main([the_cluster_of_the_tour_starts, a_bank_moves_money_whole_or_not_at_all,
          a_name_is_given_once, an_outbox_is_filled_and_emptied, a_step_of_a_saga_runs_once,
          c_pays_what_the_account_has, python_closes_an_account, no_example_was_left_out],
         needing_python=[python_closes_an_account])
