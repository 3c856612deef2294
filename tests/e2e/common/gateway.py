"""gateway: runs `quoit gateway` for a cluster of the rig, and sends it requests. Every response is
checked against the OpenAPI file.

    with rig.cluster(3) as c, Gateway(c, idempotency_bucket="once") as g:
        g.put(key_path("default", "a/b"), b"1", query={"ttl": "1h"}, expect=200)
        rows = g.post("/v1/query", json={"sql": "SELECT * FROM default"}, expect=200).json["rows"]
        with g.get("/v1/buckets/orders/watch", expect=200) as watch:
            watch.until("ready")
"""

import base64
import collections
import contextlib
import functools
import http.client
import re
import signal
import time
from json import dumps, loads
from urllib.parse import quote, urlencode

import openapi
import rig
from harness import START_S, check, equal, free_port, wait_until

HOST = "127.0.0.1"
Event = collections.namedtuple("Event", "name data id")


def key_path(bucket, key):
    return f"/v1/buckets/{bucket}/keys/{quote(key, safe='')}"


def authorization(auth):
    """auth: (user, password), or a bearer token."""
    if isinstance(auth, str):
        return "Bearer " + auth
    return "Basic " + base64.b64encode(":".join(auth).encode()).decode()


class Response:
    """A stream has no `body`: read its lines(), events() or `raw`, and close it."""

    def __init__(self, method, target, raw, stream, expect):
        self.raw, self.status, self.headers = raw, raw.status, raw.headers
        self.type = openapi.media_type(raw.headers)
        is_stream = self.type == openapi.EVENTS or stream and self.type == openapi.NDJSON
        self.body = None if is_stream else raw.read()
        self.last_id = None  # the latest resume token
        try:
            equal(self.status, expect or self.status, "status")
            self.content = openapi.check_head(method, target, self.status, self.headers)
            if not is_stream:
                openapi.check_body(self.content, self.status, self.headers, self.body)
        except Exception as error:
            raise AssertionError(f"{method} {target:.200} gave {self!r}: {error}") from None

    def __repr__(self):
        return f"{self.status} {self.body!r:.500}"

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.raw.close()

    @functools.cached_property
    def json(self):
        return loads(self.body)

    def lines(self):
        """The objects of NDJSON."""
        for line in map(loads, self.raw if self.body is None else self.body.splitlines()):
            openapi.validate(line, self.content["x-lines"])
            yield line

    def events(self, heartbeats=False):
        """heartbeats: also yield blocks without data, as events whose name is None."""
        fields = {}
        for line in self.raw:
            if line != b"\n":
                name, _, value = line.decode().rstrip("\n").partition(":")
                value = value.removeprefix(" ")
                fields[name] = f"{fields[name]}\n{value}" if name in fields else value
                continue
            self.last_id = fields.get("id", self.last_id)
            if "data" in fields:
                event = Event(fields["event"], loads(fields["data"]), fields.get("id"))
                openapi.validate(event.data, self.content["x-events"][event.name])
                yield event
            elif heartbeats:
                yield Event(None, None, fields.get("id"))
            fields = {}

    def until(self, name):
        """The events up to and including the next one of this name."""
        seen, deadline = [], time.monotonic() + START_S
        for event in self.events(heartbeats=True):
            seen += [event] if event.name else []
            if event.name == name:
                return seen
            if time.monotonic() > deadline:
                break
        raise AssertionError(f"no event {name!r} came after {seen[-10:]}")


class Http:
    """A client of a gateway, or of a proxy before it. Threads may share it."""

    def __init__(self, port, context=None, auth=None):
        self.port, self.context, self.auth = port, context, auth
        self.address = f"{HOST}:{port}"
        self.url = f"{'https' if context else 'http'}://{self.address}"

    def connect(self, **options):
        if self.context:
            return http.client.HTTPSConnection(HOST, self.port, timeout=START_S,
                                               context=self.context, **options)
        return http.client.HTTPConnection(HOST, self.port, timeout=START_S, **options)

    def request(self, method, target, body=None, *, json=None, query=None, headers=None, auth=None,
                expect=None, stream=False, connection=None):
        """expect: the status. auth: replaces self.auth; False for none. stream: leave NDJSON
        unread. connection: one of connect(); otherwise each request has its own."""
        headers, auth = dict(headers or {}), self.auth if auth is None else auth
        if json is not None:
            body = dumps(json)
        if json is not None or method == "POST":
            headers.setdefault("Content-Type", openapi.JSON)
        if auth:
            headers.setdefault("Authorization", authorization(auth))
        if query:
            target += "?" + urlencode(query, quote_via=quote)
        used = connection or self.connect()
        try:
            # A refusal may come, and close the connection, before the whole body is sent.
            with contextlib.suppress(BrokenPipeError):
                used.request(method, target, body.encode() if isinstance(body, str) else body,
                             headers)
            return Response(method, target, used.getresponse(), stream, expect)
        finally:
            if not connection and used.sock:
                used.sock.close()  # a stream keeps the descriptor open

    get = functools.partialmethod(request, "GET")
    head = functools.partialmethod(request, "HEAD")
    put = functools.partialmethod(request, "PUT")
    post = functools.partialmethod(request, "POST")
    patch = functools.partialmethod(request, "PATCH")
    delete = functools.partialmethod(request, "DELETE")


class Gateway(Http):
    def __init__(self, cluster, *more, https=False, certificate=None, token=None, auth=None,
                 endpoints=None, env=None, **settings):
        """https: needs a cluster with TLS. certificate: the user whose certificate it has.
        token: for --token-file, and the default of `auth`, which requests send.
        more, settings: its options; allow_host="a" means --allow-host a."""
        super().__init__(free_port(), cluster.context_of(None) if https else None, auth or token)
        self.cluster, self.process, self.env = cluster, None, {**rig.ENV, **(env or {})}
        self.log_file = cluster.root / f"gateway-{self.port}.log"
        settings.setdefault("listen", self.address)
        if cluster.authority:
            settings.setdefault("tls", cluster.folder_of(certificate))
        if https:
            settings["https"] = cluster.authority.issue([], [HOST, "localhost"], "serverAuth")
        if token:
            settings["token_file"] = self.log_file.with_suffix(".token")
            settings["token_file"].touch(0o600)
            settings["token_file"].write_text(token + "\n")
        self.settings = settings
        self.command = [cluster.command, "gateway", "-e", endpoints or cluster.endpoints, *more,
                        *(f"--{k.replace('_', '-')}={v}" for k, v in settings.items())]

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, kind, *_):
        if kind or self.process.poll() is not None:
            self.kill()
        else:
            self.stop()

    def log(self):
        return self.log_file.read_text(errors="replace") if self.log_file.exists() else ""

    def start(self):
        """Also after stop() or kill(), on the same port."""
        def listens():
            check(self.process.poll() is None, f"the gateway has ended: {self.log()}")
            return "listening on" in self.log()[before:]
        before = len(self.log())
        self.process = rig.Process(self.command, self.log_file, self.env)
        wait_until("the gateway listens", listens)

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        equal(self.process.wait(), 0, f"after {self.log()[-4000:]}\nthe gateway's exit code")
        # Reports about a child process do not change the exit code.
        check(not re.search("Sanitizer|runtime error", self.log()), self.log())

    def kill(self):
        self.process.end()

    def total(self, series):
        """The value of a metric; without labels, the sum of all its series."""
        page = self.get("/v1/metrics", expect=200).body.decode()
        return sum(map(float, re.findall(f"^{re.escape(series)}(?:{{.*}})? (.*)", page, re.M)))
