#!/usr/bin/python3
"""The examples of the guide to transactions print what the page says.

    test_transactions_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import rig  # noqa: F401
from harness import equal
from reader import main, no_example_was_left_out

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


def python_closes_an_account(reader):
    program = reader.save(PAGE, "python", "Read-modify-write", "close.py")
    equal(reader.python("close.py"), program.rpartition("# ")[2].strip())


def a_cart_keeps_its_records_under_one_key(reader):
    reader.follow(PAGE, "Keep transactions cheap")


if __name__ == "__main__":
    main([the_cluster_of_the_tour_starts, a_bank_moves_money_whole_or_not_at_all,
          a_name_is_given_once, an_outbox_is_filled_and_emptied, a_step_of_a_saga_runs_once,
          python_closes_an_account, a_cart_keeps_its_records_under_one_key,
          no_example_was_left_out],
         needing_python=[python_closes_an_account])
