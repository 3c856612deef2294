"""bank_load: the clients of a bank. They call the real library, and record each call.

Half of the accounts and journal keys lie in a range bucket, half in a hashed one. Accounts form
*branches*. The first branch gets most transfers, so that they meet and take the careful pass, while
sums of the others mostly need none. Each client is a thread, and does one of these:

    teller     transfers, and waits long enough for the answer
    hasty      transfers, with a time-out of about the time that a transfer takes. So it gets
               tickets, both of transfers that commit and of those that do not
    asker      asks about each ticket a little later, before it can expire
    auditor    sums a branch in a read-only transaction
    reader     gets an account, at quorum or at `one`
    scanner    scans the accounts of a bucket, at quorum or at `one`
"""

import collections
import itertools
import random
import time

from bank_checks import DONE, NOT_DONE, OPENING, BankHistory
from load import Failed
from strong_history import CONFLICT, FAIL, INFO, OK, Call
from strong_load import IF_ABSENT, READERS, ROUTED, Lane, StrongLoad, text_of

KINDS = ("range", "hash")  # the first word of a key names its bucket
BRANCHES, BRANCH_ACCOUNTS = 3, 6
HOT_SHARE = 0.5  # of the transfers go to the first branch, besides its share of the rest
# Role -> (clients, the length of their pauses beside a teller's).
ROLES = {"teller": (5, 1), "hasty": (3, 1), "asker": (1, 4), "auditor": (2, 2), "reader": (2, 1),
         "scanner": (1, 20)}
PAUSE_S_MAX = 10  # of a client's mean pause: checks wait only HEALED_S for each client's answer
LAST_MS = 30_000  # time-out of a call after the storm
ANSWERS = {"OK": None, "NOT_FOUND": None, "DONE_BEFORE": None, "NOT_DONE": NOT_DONE}


class Clerk:
    """Has a method per role, which does one turn of it. True: it has got an answer."""

    def __init__(self, load, rng, timeouts_ms):
        self.load, self.rng, self.timeouts_ms = load, rng, timeouts_ms
        self.process = next(load.processes)

    def _call(self, verb, text, f, key, value=None, timeout_ms=None):
        """(the call, its value, the further words of a transaction)"""
        load = self.load
        handle, via = load.handle(self.rng)
        call = load.history.begin(Call(self.process, f, key, value, via=via), load.now_ns())
        code, call.version, _, call.attempts, found, *more = load.libquoit.call(
            handle, verb, text, timeout_ms or self.rng.choice(self.timeouts_ms))
        call.ended_ns = load.now_ns()
        if code in ANSWERS:
            call.outcome, call.found = OK, ANSWERS[code]
        else:
            call.outcome, call.error = INFO if code == "UNKNOWN_OUTCOME" else FAIL, code
        if call.outcome == INFO:  # the call goes on, and a process has only one at a time
            self.process = next(load.processes)
        return call, found or None, more

    def _txn(self, items, *what):
        """items: {key: the amount to add; None is a get}. Returns the call and its ticket."""
        text = ",".join(self.load.placed(key) + ("" if amount is None else f"={amount}")
                        for key, amount in items.items())
        call, _, more = self._call("txn", text, *what)
        item, ticket, *results = more or ("", "")
        keys = [list(items)[int(item)]] if call.error == CONFLICT else items
        if results:
            shown = (result.split(":") for result in results)
            call.found = {key: [int(hlc), text_of(value) or None]
                          for key, (hlc, value) in zip(keys, shown, strict=True)
                          if key != call.key or call.error}
        return call, ticket

    def _transfer(self, timeout_ms=None):
        load, rng = self.load, self.rng
        branch = load.branches[0] if rng.random() < HOT_SHARE else rng.choice(load.branches)
        (payer, payee), amount = rng.sample(branch, 2), rng.randint(1, OPENING // 2)
        journal = load.key(rng.choice(KINDS), f"j{next(load.values)}")
        items = dict(rng.sample([(payer, -amount), (payee, amount), (journal, 1)], 3))
        call, ticket = self._txn(items, "transfer", journal, [payer, payee, amount], timeout_ms)
        if call.outcome == INFO:
            load.history.tickets[journal] = ticket
        if call.outcome == INFO and ticket:
            load.to_ask.append(journal)
            if rng.random() < 0.5:  # at once: the question races with the commit
                self.ask(journal)
        return call

    def teller(self):
        call = self._transfer()
        if call.outcome == OK:
            self.load.transfer_ms = (call.ended_ns - call.began_ns) / 1e6
        return call.outcome == OK

    def hasty(self):
        self._transfer(1 + int(self.rng.uniform(0.2, 1.2) * self.load.transfer_ms))
        return True

    def ask(self, journal):
        ticket = self.load.history.tickets[journal]
        call, *_ = self._call("outcome", ticket, "outcome", journal, ticket)
        if call.outcome == OK:
            call.found = call.found or DONE
        return call

    def asker(self):
        for _ in range(len(self.load.to_ask)):
            if not self.load.ending.is_set():
                self.ask(self.load.to_ask.popleft())
        return True

    def auditor(self):
        number = self.rng.randrange(BRANCHES)
        accounts = self.rng.sample(self.load.branches[number], BRANCH_ACCOUNTS)
        return self._txn(dict.fromkeys(accounts), "sum", f"branch/{number}")[0].outcome == OK

    def reader(self):
        account, verb = self.rng.choice(self.load.accounts), self.rng.choice(["get", "peek"])
        call, found, _ = self._call(verb, self.load.placed(account), verb, account)
        if call.outcome == OK:
            call.found = {account: [call.version, found]}
        return call.outcome == OK

    def scanner(self):
        load, kind, f = self.load, self.rng.choice(KINDS), self.rng.choice(["scan", "skim"])
        prefix = load.key(kind, "a")
        call = load.history.begin(Call(self.process, f, prefix, via="command"), load.now_ns())
        found = load.scan(kind, prefix, "quorum" if f == "scan" else "one")
        call.ended_ns, call.outcome = load.now_ns(), FAIL if found is None else OK
        if found is not None:
            due = [account for account in load.accounts if account.startswith(prefix)]
            call.found = {account: [0, found.get(account)] for account in {*due, *found}}
        return found is not None

    def use_all(self):
        """One transaction writes all accounts. It has to get rid of each intent that is left."""
        call, _ = self._txn(dict.fromkeys(self.load.accounts, 0), "sum", "branch/all")
        if call.outcome != OK:
            raise Failed(f"after the storm the accounts cannot be used: {call}")

    def read_journal(self, journal):
        call, found, _ = self._call("get", self.load.placed(journal), "journal", journal)
        call.found = found
        return call

    def read_last(self, _=None):
        return self._txn(dict.fromkeys(self.load.accounts), "last", "branch/all")[0]


class BankLoad(StrongLoad):
    """buckets: kind -> id. scan(kind, prefix, consistency) gives {key: value}, or None."""

    def __init__(self, *arguments, buckets, scan):
        self.buckets, self.scan = buckets, scan
        self.to_ask = collections.deque()  # journal keys of new tickets
        self.transfer_ms = 10.0  # what the last one of a teller took
        super().__init__(*arguments)

    def key(self, kind, rest):
        return f"{kind}/{self.name}/{rest}"

    def placed(self, key):
        return f"{self.buckets[key.partition('/')[0]]}@{key}"

    def _open_lanes(self, name, seed, rate):
        self.history, self.name = BankHistory(), name
        self.branches = [[self.key(KINDS[i % 2], f"a{i}{branch}") for i in range(BRANCH_ACCOUNTS)]
                         for branch in range(BRANCHES)]
        self.accounts = list(itertools.chain(*self.branches))
        for account in self.accounts:
            code, *_ = self.libquoit.call(ROUTED, "set", self.placed(account), LAST_MS, IF_ABSENT,
                                          value=OPENING)
            if code != "OK":
                raise Failed(f"{account} cannot be opened: {code}")
        pause_s = sum(n_clients / pauses for n_clients, pauses in ROLES.values()) / rate
        for role, (n_clients, pauses) in ROLES.items():
            for i in range(n_clients):
                self.lanes.append(lane := Lane(f"{role} {i}"))
                clerk = Clerk(self, random.Random(f"{seed}/{name}/{lane.name}"), self.timeouts_ms)
                self._spawn(self._serve, lane, clerk.rng, getattr(clerk, role),
                            min(pause_s * pauses, PAUSE_S_MAX))

    def _serve(self, lane, rng, turn, pause_s):
        while not self.ending.wait(rng.uniform(0, 2 * pause_s)):
            self.n_written[lane.name] += turn()

    def _insist(self, act, keys, until):
        clerk = Clerk(self, random.Random(0), (LAST_MS,))
        for key in keys:
            while (call := act(clerk, key)).outcome == FAIL:
                if time.monotonic() > until:
                    raise Failed(f"after the storm {key} gets no answer: {call}")

    def end(self, patience_s):
        """Stops the clients. A question bars its transfer, so after the tickets nothing changes."""
        self.ending.set()
        self._join()
        Clerk(self, random.Random(0), (LAST_MS,)).use_all()
        tickets = [journal for journal, ticket in self.history.tickets.items() if ticket]
        journals = [call.key for call in self.history.of("transfer")]
        for act, keys in ((Clerk.ask, tickets), (Clerk.read_journal, journals),
                          (Clerk.read_last, ["branch/all"])):
            for i in range(READERS):
                self._spawn(self._insist, act, keys[i::READERS], time.monotonic() + patience_s)
            self._join()
