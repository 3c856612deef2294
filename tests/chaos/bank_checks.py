"""bank_checks: can the answers in the history of a bank be true?

Pure functions of the calls, each of which yields (key, sentence) per violation. Every account opens
with OPENING, and money stays in its branch. A transfer adds 1 to a *journal* key of its own in the
same transaction, so at the end that key says how often the transfer was done.

    f           key          value               found
    transfer    its journal  [from, to, amount]  {account: [version, balance]}, if that was told
    outcome     the journal  the ticket          DONE or NOT_DONE
    journal     the journal                      its value at the end; None: absent
    sum, last   the branch                       {account: [version, balance]}; last: at the end
    get, peek   the account                      the same; peek reads at `one`
    scan, skim  the prefix                       the same; skim reads at `one`

The rules:

    journal     done: 1. Refused, or failed: absent. Unknown: what each answer to its ticket says
    books       the last balances are what the journal makes of the opening ones
    sums        each read-only transaction finds all the money of its branch
    balances    whatever any read shows is a number, and not negative
    versions    of an account: none falls in real time, and each names one balance
    refusals    only a balance that is too low refuses a transfer
    errors      no error means a bug; only a transfer is ever unknown, and then has a ticket
"""

import collections
import dataclasses

from strong_checks import check_errors, check_versions
from strong_history import CONFLICT, FAIL, INFO, OK, StrongHistory, longest_pause_s

OPENING = 100
DONE, NOT_DONE = "done", "not done"
AT_ONE = ("peek", "skim")  # may be out of date, also so far that an account is not opened yet
LINEARIZABLE = ("transfer", "sum", "last", "get")
WITH_BALANCES = (*LINEARIZABLE, "scan", *AT_ONE)


def is_balance(text):
    return text is not None and text.isascii() and text.isdigit()


class BankHistory(StrongHistory):
    def __init__(self):
        super().__init__()
        self.tickets = {}  # by journal key

    def of(self, *kinds):
        return [call for call in self.calls if call.f in kinds]

    def answered(self, *kinds):
        return [call for call in self.of(*kinds) if call.outcome == OK]

    def told(self):
        """Journal key -> what its ticket has said."""
        return {call.key: call.found for call in self.answered("outcome")}

    def counts(self):
        told = collections.Counter(self.told().values())
        done = self.answered("transfer")
        return {"transfers done": len(done),
                "done at a later attempt": sum(c.attempts > 1 for c in done),
                "refused": sum(c.error == CONFLICT for c in self.of("transfer")),
                "failed": sum(c.outcome == FAIL and c.error != CONFLICT
                              for c in self.of("transfer")),
                "tickets": len(self.tickets), "said done": told[DONE],
                "said not done": told[NOT_DONE], "said nothing": len(self.tickets) - told.total(),
                "sums": len(self.answered("sum")), "gets": len(self.answered("get", "peek")),
                "scans": len(self.answered("scan", "skim"))}

    def figures(self):
        told = [f"{n:,} {name}" for name, n in self.counts().items()]
        return [", ".join(told[:4]), f"{told[4]}: {', '.join(told[5:8])}",
                f"{', '.join(told[8:])}; longest time without a transfer: "
                f"{longest_pause_s(self.of('transfer')):.2f} s"]


def check_journal(history):
    journal = {call.key: call.found for call in history.answered("journal")}
    transfers = {call.key: call for call in history.of("transfer")}
    for key, call in transfers.items():
        if key not in journal:
            yield key, f"the journal of {call} was not read"
        elif journal[key] not in {OK: ["1"], FAIL: [None], INFO: ["1", None]}[call.outcome]:
            yield key, f"the journal has {journal[key]} after {call}"
    for call in history.answered("outcome"):
        if (call.found == DONE) != (journal.get(call.key) is not None):
            yield call.key, f"the journal has {journal.get(call.key)}, but the ticket of " \
                            f"{transfers[call.key]} says {call}"


def check_books(history):
    journal = {call.key for call in history.answered("journal") if call.found is not None}
    books = collections.defaultdict(lambda: OPENING)
    for call in history.of("transfer"):
        if call.key in journal:
            payer, payee, amount = call.value
            books[payer] -= amount
            books[payee] += amount
    last = {account: balance for call in history.answered("last")
            for account, (_, balance) in call.found.items()}
    for account in sorted({*books, *last}):
        if last.get(account) != str(books[account]):
            yield account, f"it ends with {last.get(account)}, the journal gives {books[account]}"


def check_balances(history):
    for call in history.answered(*WITH_BALANCES):
        balances = {account: balance for account, (_, balance) in (call.found or {}).items()
                    if balance is not None or call.f not in AT_ONE}
        if wrong := [account for account in balances if not is_balance(balances[account])]:
            yield wrong[0], f"{balances[wrong[0]]!r} is no balance, in {call}"
        elif call.f == "sum" and (total := sum(map(int, balances.values()))) != \
                OPENING * len(balances):
            yield call.key, f"the sum is {total}, not {OPENING * len(balances)}, in {call}"


def check_accounts(history):
    """What each call has shown of an account is judged like a call of a counter."""
    accounts = collections.defaultdict(list)
    for call in history.answered(*LINEARIZABLE):
        for account, (version, balance) in (call.found or {}).items():
            accounts[account].append(dataclasses.replace(
                call, f="add" if call.f == "transfer" else "read", found=balance, version=version))
    for account, calls in accounts.items():
        yield from ((account, sentence) for sentence in check_versions(calls))
    balances = {(account, c.version): c.found for account in accounts for c in accounts[account]}
    for call in history.of("transfer"):
        if call.error == CONFLICT:
            (payer, _, amount), [(account, (version, _))] = call.value, call.found.items()
            balance = balances.get((account, version))
            if account != payer or (is_balance(balance) and int(balance) >= amount):
                yield account, f"it has {balance}, and is no reason to refuse {call}"


def check_outcomes(history, forgets):
    """forgets: the nodes may have forgotten a decision, so a ticket need not tell anything."""
    told = history.told()
    for call in history.calls:
        yield from ((call.key, sentence) for sentence in check_errors([call]))
        if call.error == "UNKNOWN_OUTCOME" and call.f not in ("transfer", "outcome"):
            yield call.key, f"a read is in doubt: {call}"
        if call.f == "transfer" and call.outcome == INFO and not history.tickets.get(call.key):
            yield call.key, f"there is no ticket for {call}"
        elif call.f == "transfer" and call.outcome == INFO and not forgets and call.key not in told:
            yield call.key, f"the ticket of {call} has never told its outcome"


def violations(history, forgets):
    return [*check_journal(history), *check_books(history), *check_balances(history),
            *check_accounts(history), *check_outcomes(history, forgets)]


def shortfalls(history, n_least):
    """Sentences on what has happened too seldom for the checks to mean anything."""
    counts = history.counts()
    least = {"transfers done": n_least, "sums": n_least, "gets": n_least, "scans": 2, "refused": 1,
             "said done": 1, "said not done": 1}
    return [f"{name}: {counts[name]}, not {n}" for name, n in least.items() if counts[name] < n]
