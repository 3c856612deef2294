"""Sessions that a logout really ends.

    python3 sessions.py [ENDPOINTS [TLS_FOLDER]] [--rounds N]

A request that reads a session and puts it back can undo a logout between the two. Here only a login
creates a session: every other write has a condition, and needs the session to be there.

Each round logs a user out while requests of hers are running, and checks that the session is gone.
"""

import argparse
import os
import secrets
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from typing import Any, TypeVar

import quoit

IDLE = timedelta(minutes=30)  # a session ends when it has had no request for this long
TRIES = 5
T = TypeVar("T")


def persist(call: Callable[[], T]) -> T:
    """Repeats a call, also after an unknown outcome: only for calls that do no harm twice."""
    for attempt in range(1, TRIES):
        try:
            return call()
        except (quoit.Unavailable, quoit.OutcomeUnknown):
            time.sleep(0.2 * attempt)
    return call()


class Sessions:
    def __init__(self, db: quoit.Client) -> None:
        self.bucket = db.bucket("example-sessions", codec="json")
        persist(lambda: db.create_bucket(self.bucket.name, kind="strong"))

    def login(self, user: str) -> str:
        def create() -> str:
            # A new token for each try: a write with an unknown outcome may be done late, even after
            # the logout. It then makes a session whose token nobody has, and which expires.
            token = secrets.token_urlsafe(32)
            self.bucket.put(token, {"user": user}, ttl=IDLE)
            return token
        return persist(create)

    def resume(self, token: str) -> Any:
        """Renews the session and returns its data, or None if it has ended."""
        if not persist(lambda: self.bucket.expire(token, IDLE)):
            return None
        return persist(lambda: self.bucket.get(token))

    def save(self, token: str, data: Any) -> None:
        """Replaces the data, unless the session has ended."""
        try:
            persist(lambda: self.bucket.put(token, data, ttl=IDLE, if_present=True))
        except quoit.Conflict:
            pass

    def logout(self, token: str) -> None:
        """The user is logged out when this returns. If it raises, do not tell her so."""
        persist(lambda: self.bucket.delete(token))


def play(sessions: Sessions, threads: ThreadPoolExecutor) -> None:
    token = sessions.login("ada")
    data = sessions.resume(token)
    if data != {"user": "ada"}:
        sys.exit(f"wrong: the new session has {data!r}")
    requests = [threads.submit(sessions.save, token, {**data, "theme": "dark"}),
                threads.submit(sessions.resume, token)]
    sessions.logout(token)
    sessions.save(token, data)  # a slow request, which has read the session before the logout
    for request in requests:
        request.result()
    if sessions.resume(token) is not None:
        sys.exit("wrong: the session has outlived its logout")


def main() -> None:
    parser = argparse.ArgumentParser(description="Sessions that a logout really ends.")
    parser.add_argument("endpoints", nargs="?", default=os.getenv("QUOIT_ENDPOINTS"))
    parser.add_argument("tls", nargs="?", default=os.getenv("QUOIT_TLS"))
    parser.add_argument("--rounds", type=int, default=20)
    args = parser.parse_args()
    with (quoit.connect(args.endpoints or "127.0.0.1:7400", tls=args.tls or None) as db,
          ThreadPoolExecutor() as threads):
        sessions = Sessions(db)
        for number in range(1, args.rounds + 1):
            play(sessions, threads)
            print(f"round {number}: the logout has ended the session", flush=True)


if __name__ == "__main__":
    main()
