"""A live chat with history, in asyncio.

    python3 chat.py [ENDPOINTS [TLS_FOLDER]] [--rounds N]

A room is one key, and each message is a record of it. The sort key is the time and a random id, so
that messages of the same instant do not replace each other. A page token leads to older messages.
A watch of the room brings new ones, in whatever order their writes arrive.

In each round four people write in the same instants while one listens, and a reader pages back
through all of it.
"""

import argparse
import asyncio
import os
import secrets
import sys
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import aclosing
from datetime import datetime, timedelta, timezone
from typing import Any, TypeVar

import quoit.aio

KEPT = timedelta(days=30)
FEED = timedelta(hours=1)  # a listener that is cut off for longer reads the room anew
PAGE_MESSAGES = 5
TRIES = 5
T = TypeVar("T")


async def persist(call: Callable[[], Awaitable[T]]) -> T:
    """Repeats a call, also after an unknown outcome: only for calls that do no harm twice."""
    for attempt in range(1, TRIES):
        try:
            return await call()
        except (quoit.Unavailable, quoit.OutcomeUnknown, quoit.Incomplete):
            await asyncio.sleep(0.2 * attempt)
    return await call()


class Room:
    def __init__(self, db: quoit.aio.Client, name: str) -> None:
        self.bucket, self.name = db.bucket("example-chat", codec="json"), name

    async def post(self, message: Any, at: datetime) -> None:
        # The sort key is chosen before the first try. A repeat then writes the same record again,
        # and the message shows once.
        sort = f"{at.astimezone(timezone.utc):%Y-%m-%dT%H:%M:%S.%f}/{secrets.token_hex(8)}"
        await persist(lambda: self.bucket.put(self.name, message, sort=sort))

    async def history(self, page: str | None = None) -> tuple[list[Any], str | None]:
        """Returns messages, the newest first, and the token for older ones or None. The token
        works in any process, so a web page can carry it."""
        async def read() -> tuple[list[Any], str | None]:
            scan = self.bucket.scan(self.name, reverse=True, limit=PAGE_MESSAGES, page=page)
            return [record.value async for record in scan], scan.page
        return await persist(read)

    async def listen(self) -> AsyncGenerator[Any, None]:
        """Gives each message of the room once: those that are there, and then the new ones."""
        seen: set[bytes] = set()  # events may repeat
        token = None
        while True:
            try:
                async with self.bucket.watch(self.name, token=token, initial=True) as watch:
                    async for event in watch:
                        if isinstance(event, quoit.Put) and event.sort not in seen:
                            seen.add(event.sort)
                            yield event.value
                        token = watch.token
            except quoit.TooOld:
                token = None
            except quoit.Unavailable:
                await asyncio.sleep(0.2)


async def hear(room: Room, n_messages: int) -> list[Any]:
    async with aclosing(room.listen()) as messages:
        return [await anext(messages) for _ in range(n_messages)]


async def play(room: Room) -> None:
    now = datetime.now(timezone.utc)
    sent = [(person, second) for second in range(3) for person in ("ada", "bob", "eve", "joe")]
    listener = asyncio.create_task(hear(room, len(sent)))
    await asyncio.gather(*(room.post({"from": person, "second": second},
                                     now + timedelta(seconds=second)) for person, second in sent))
    messages, page = await room.history()
    while page is not None:
        older, page = await room.history(page)
        messages += older
    for got in messages, await listener:
        if sorted((message["from"], message["second"]) for message in got) != sorted(sent):
            sys.exit(f"wrong: messages are missing or doubled: {got}")
    if [message["second"] for message in messages] != [second for _, second in reversed(sent)]:
        sys.exit(f"wrong: the newest message is not the first: {messages}")


async def main() -> None:
    parser = argparse.ArgumentParser(description="A live chat with history.")
    parser.add_argument("endpoints", nargs="?", default=os.getenv("QUOIT_ENDPOINTS"))
    parser.add_argument("tls", nargs="?", default=os.getenv("QUOIT_TLS"))
    parser.add_argument("--rounds", type=int, default=20)
    args = parser.parse_args()
    async with quoit.aio.connect(args.endpoints or "127.0.0.1:7400", tls=args.tls or None) as db:
        await persist(lambda: db.create_bucket("example-chat", ttl=KEPT, feed=FEED))
        for number in range(1, args.rounds + 1):
            await play(Room(db, f"room:{secrets.token_hex(8)}"))
            print(f"round {number}: each message is there once, in order", flush=True)


if __name__ == "__main__":
    asyncio.run(main())
