#!/usr/bin/python3
"""The checks of the bank, checked: histories that are right, and planted wrong ones. TAP."""

import json
import sys
from pathlib import Path

from bank_checks import DONE, NOT_DONE, BankHistory, shortfalls, violations
from strong_history import CONFLICT, FAIL, INFO, OK, Call

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "e2e/common"))
from harness import equal, has, main  # noqa: E402

UNKNOWN = {"outcome": INFO, "error": "UNKNOWN_OUTCOME"}
FAILED = {"outcome": FAIL, "error": "NO_QUORUM"}
BEFORE = {"ann": [1, "100"], "bob": [1, "100"]}
AFTER = {"ann": [2, "70"], "bob": [2, "130"]}


class Story:
    """Calls, one after the other. In the one transfer, ann pays bob 30."""

    def __init__(self):
        self.history = BankHistory()

    def do(self, f, found=None, key="j", value=None, outcome=OK, **more):
        call = Call(0, f, key, value, found=found, outcome=outcome, **more)
        self.history.begin(call, 2 * len(self.history.calls)).ended_ns += 1
        return self

    def pay(self, found=None, amount=30, ticket="t", **more):
        if more.get("outcome") == INFO:
            self.history.tickets["j"] = ticket
        return self.do("transfer", found, value=["ann", "bob", amount], **more)

    def end(self, journal, last, forgets=False):
        """What the checks say."""
        self.do("journal", journal).do("last", last)
        return "\n".join(sentence for _, sentence in violations(self.history, forgets))


def right(said):
    equal(said, "", "a history that is right")


def wrong(said, words):
    has(said, words)


def paid():
    return Story().pay(AFTER)


def each_answer_of_a_transfer_agrees_with_the_journal():
    right(paid().end("1", AFTER))
    right(Story().pay().end("1", AFTER))  # done before
    right(Story().pay(**FAILED).end(None, BEFORE))
    wrong(Story().pay().end(None, BEFORE), "the journal has None")
    wrong(Story().pay(**FAILED).end("1", AFTER), "the journal has 1")
    wrong(paid().end("2", AFTER), "the journal has 2")
    wrong(Story().pay(**UNKNOWN).do("outcome", DONE).end("2", AFTER), "the journal has 2")
    wrong(Story().pay(key="other", **FAILED).end(None, BEFORE), "was not read")


def each_answer_to_a_ticket_agrees_with_the_journal():
    def asked(*answers):
        story = Story().pay(**UNKNOWN)
        for answer in answers:
            story.do("outcome", answer, **({} if answer else UNKNOWN))
        return story
    right(asked(None, DONE, DONE).end("1", AFTER))
    right(asked(NOT_DONE, None).end(None, BEFORE))
    wrong(asked(DONE).end(None, BEFORE), "but the ticket")
    wrong(asked(NOT_DONE).end("1", AFTER), "but the ticket")
    wrong(asked(NOT_DONE, DONE).end("1", AFTER), "but the ticket")


def a_ticket_is_given_and_tells_unless_decisions_are_forgotten():
    right(Story().pay(**UNKNOWN).end("1", AFTER, forgets=True))
    wrong(Story().pay(**UNKNOWN).end("1", AFTER), "never told")
    wrong(Story().pay(ticket="", **UNKNOWN).end("1", AFTER, forgets=True), "no ticket")


def the_last_balances_are_those_of_the_journal():
    wrong(Story().pay().end("1", BEFORE), "it ends with 100, the journal gives 70")
    wrong(Story().pay(**FAILED).end(None, AFTER), "it ends with 130, the journal gives 100")
    wrong(paid().end("1", {"ann": AFTER["ann"]}), "it ends with None")


def a_sum_shows_no_half_of_a_transfer():
    right(Story().do("sum", BEFORE).pay(AFTER).do("sum", AFTER).end("1", AFTER))
    half = {**BEFORE, "ann": AFTER["ann"]}
    wrong(Story().pay().do("sum", half).end("1", AFTER), "the sum is 170, not 200")
    right(Story().pay().do("scan", half).end("1", AFTER))


def no_read_shows_what_is_no_balance():
    for f in ("sum", "get", "peek", "scan", "skim"):
        for shown in ("-1", "\x07\ufffd70", ""):
            wrong(paid().do(f, {"ann": [2, shown]}).end("1", AFTER), "is no balance")
    for f in ("sum", "get", "scan"):
        wrong(paid().do(f, {"ann": [0, None]}).end("1", AFTER), "None is no balance")
    right(paid().do("peek", {"ann": [0, None]}).end("1", AFTER))
    wrong(Story().pay({**AFTER, "ann": [2, "-1"]}).end("1", AFTER), "is no balance")


def only_a_read_at_one_may_be_out_of_date():
    right(paid().do("peek", BEFORE).do("skim", BEFORE).end("1", AFTER))
    wrong(paid().do("sum", BEFORE).end("1", AFTER), "version 1 of")
    wrong(paid().do("get", {"ann": BEFORE["ann"]}).end("1", AFTER), "version 1 of")
    wrong(paid().do("get", {"ann": [2, "71"]}).end("1", AFTER), "version 2 is that of both")


def only_a_low_balance_refuses():
    def refused(found, amount):
        return Story().pay(found, amount, outcome=FAIL, error=CONFLICT).end(None, BEFORE)
    right(refused({"ann": [1, None]}, 101))
    wrong(refused({"ann": [1, None]}, 100), "no reason to refuse")
    wrong(refused({"bob": [1, None]}, 101), "no reason to refuse")


def an_error_that_no_fault_explains_is_found():
    right(paid().do("sum", **FAILED).end("1", AFTER))
    wrong(paid().do("sum", **UNKNOWN).end("1", AFTER), "a read is in doubt")
    wrong(Story().pay(outcome=FAIL, error="NOT_NUMBER").end(None, BEFORE), "no fault explains")


def a_run_without_tickets_has_proved_too_little():
    story = paid().do("sum", AFTER).do("get", AFTER).do("scan", AFTER).do("skim", AFTER)
    story.pay(key="k", outcome=FAIL, error=CONFLICT)
    equal(shortfalls(story.history, 1), ["said done: 0, not 1", "said not done: 0, not 1"], "told")
    story.do("outcome", DONE, "l").do("outcome", NOT_DONE, "m")
    equal(shortfalls(story.history, 1), [], "with tickets")
    equal(len(shortfalls(story.history, 2)), 3, "too few transfers, sums and gets")


def the_report_counts_tickets_and_the_history_has_the_balances():
    story = Story().pay(**UNKNOWN).do("outcome", DONE).do("outcome", DONE)
    history = story.do("sum", AFTER).history
    equal(history.figures()[1], "1 tickets: 1 said done, 0 said not done, 0 said nothing", "line")
    equal(json.loads(list(history.lines())[-1])["found"], AFTER, "the sum")


TESTS = [each_answer_of_a_transfer_agrees_with_the_journal,
         each_answer_to_a_ticket_agrees_with_the_journal,
         a_ticket_is_given_and_tells_unless_decisions_are_forgotten,
         the_last_balances_are_those_of_the_journal, a_sum_shows_no_half_of_a_transfer,
         no_read_shows_what_is_no_balance, only_a_read_at_one_may_be_out_of_date,
         only_a_low_balance_refuses, an_error_that_no_fault_explains_is_found,
         a_run_without_tickets_has_proved_too_little,
         the_report_counts_tickets_and_the_history_has_the_balances]

if __name__ == "__main__":
    main(TESTS, sys.argv[1:])
