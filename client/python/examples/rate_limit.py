"""A counter with a rate limit.

    python3 rate_limit.py [ENDPOINTS [TLS_FOLDER]] [--rounds N]

Each call of a user adds 1 to her counter, and is allowed if the sum is within the limit. The first
call starts the counter's time to live, in the same step, so no crash leaves a counter that never
ends. Windows are fixed: around the end of one, a user can make twice the limit in quick succession.

Each round makes too many calls for a new user, from several threads, and checks how many pass.
"""

import argparse
import os
import secrets
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from typing import TypeVar

import quoit

LIMIT, WINDOW = 10, timedelta(hours=1)
CALLS = 16  # of each round
TRIES = 5
T = TypeVar("T")


def persist(call: Callable[[], T], also: type[quoit.Error] = quoit.Unavailable) -> T:
    """Repeats a call after Unavailable, which has certainly written nothing, and after `also`."""
    for attempt in range(1, TRIES):
        try:
            return call()
        except (quoit.Unavailable, also):
            time.sleep(0.2 * attempt)
    return call()


class Limiter:
    def __init__(self, db: quoit.Client) -> None:
        self.bucket = persist(lambda: db.create_bucket("example-limits", kind="strong"),
                              also=quoit.OutcomeUnknown)

    def admit(self, user: str) -> str:
        """Counts a call. Returns "allowed", "over the limit" or "unknown"."""
        try:
            n = persist(lambda: self.bucket.add(user, 1, ttl=WINDOW, keep_ttl=True))
        except quoit.OutcomeUnknown:
            # The call may be counted or not, and a second add could count it twice. Turning it away
            # keeps the limit; letting it through would favour the user.
            return "unknown"
        return "allowed" if n <= LIMIT else "over the limit"

    def used(self, user: str) -> int:
        return int(persist(lambda: self.bucket.get(user)) or 0)


def play(limiter: Limiter, threads: ThreadPoolExecutor) -> str:
    user = f"user:{secrets.token_hex(8)}"
    verdicts = list(threads.map(limiter.admit, [user] * CALLS))
    allowed, unknown = verdicts.count("allowed"), verdicts.count("unknown")
    used = limiter.used(user)
    told = f"{allowed} of {CALLS} calls allowed, {unknown} unknown, {used} counted"
    if not (LIMIT - unknown <= allowed <= LIMIT and CALLS - unknown <= used <= CALLS):
        sys.exit(f"wrong: {told}")
    return told


def main() -> None:
    parser = argparse.ArgumentParser(description="A counter with a rate limit.")
    parser.add_argument("endpoints", nargs="?", default=os.getenv("QUOIT_ENDPOINTS"))
    parser.add_argument("tls", nargs="?", default=os.getenv("QUOIT_TLS"))
    parser.add_argument("--rounds", type=int, default=20)
    args = parser.parse_args()
    with (quoit.connect(args.endpoints or "127.0.0.1:7400", tls=args.tls or None) as db,
          ThreadPoolExecutor(4) as threads):
        limiter = Limiter(db)
        for number in range(1, args.rounds + 1):
            print(f"round {number}: {play(limiter, threads)}", flush=True)


if __name__ == "__main__":
    main()
