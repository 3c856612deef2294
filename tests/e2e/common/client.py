"""A small client of quoit in Python, written from proto/README.md and the schemas alone.

Shows that any language with protobuf can speak the protocol: one blocking connection, framing,
ids, deadlines, the clock echo, the ring, the token. It does not follow the ring, reconnect or pool;
it is what the tests need and what a reader can take apart.

    pb = load_schemas(directory of the .proto files, a scratch directory)
    with Client(pb, ("127.0.0.1", 7400)) as c:
        c.put(b"greeting", b"hello")
        print(c.get(b"greeting").value)
"""

import importlib
import secrets
import socket
import struct
import subprocess
import sys
import time

import murmur3

FRAME_BYTES_MAX = 9 << 20
TERM = 41  # the error that asks for a higher mark


class QuoitError(Exception):
    """An Error of the node."""

    def __init__(self, request_id, error):
        super().__init__(f"{error.code}: {error.text.decode()}")
        self.request_id = request_id
        self.code = error.code
        self.text = error.text.decode()
        self.retryable = error.retryable
        self.limit = error.limit
        self.actual = error.actual
        self.item = error.item
        self.retry_after_ms = error.retry_after_ms


def load_schemas(schemas, scratch):
    """Generates and imports the Python code of quoit.proto; returns the module."""
    subprocess.run(["protoc", f"--proto_path={schemas}", f"--python_out={scratch}",
                    "ring.proto", "quoit.proto"], check=True)
    sys.path.insert(0, str(scratch))
    return importlib.import_module("quoit_pb2")


def frame(body):
    return struct.pack(">I", len(body)) + body


class Client:
    def __init__(self, pb, address, timeout_s=60.0, tls=None, source=None, deadline_ms=0):
        """tls: an ssl.SSLContext. source: the address of this machine to connect from.
        deadline_ms: of calls that name none; 0 leaves it to the node."""
        self.pb, self.deadline_ms = pb, deadline_ms
        self.socket = socket.create_connection(address, timeout_s, source and (source, 0))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname=address[0])
        self.next_id = 1
        self.hlc = 0
        self.last_mark = 0
        self.ring_epoch = 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.socket.close()

    # ---- frames

    def send_bytes(self, data):
        self.socket.sendall(data)

    def _receive(self, n):
        parts = []
        while n:
            part = self.socket.recv(min(n, 1 << 20))
            if not part:
                raise ConnectionError("closed by the node")
            parts.append(part)
            n -= len(part)
        return b"".join(parts)

    def receive(self):
        """The next Response, whichever request it answers."""
        (length,) = struct.unpack(">I", self._receive(4))
        if not 1 <= length <= FRAME_BYTES_MAX:
            raise ConnectionError(f"frame of {length} bytes")
        response = self.pb.Response.FromString(self._receive(length))
        self.hlc = max(self.hlc, response.hlc)
        return response

    # ---- requests

    def request(self, **op):
        """A Request with the next id, ready to be changed and sent."""
        request = self.pb.Request(id=self.next_id, ring_epoch=self.ring_epoch, hlc=self.hlc, **op)
        self.next_id += 1
        return request

    def send(self, request):
        self.send_bytes(frame(request.SerializeToString()))
        return request.id

    def call(self, deadline_ms=0, **op):
        """One request, its result; raises QuoitError."""
        request = self.request(**op)
        request.deadline_ms = deadline_ms or self.deadline_ms
        self.send(request)
        response = self.receive()
        while response.id not in (request.id, 0):
            response = self.receive()
        if response.HasField("error"):
            raise QuoitError(response.id, response.error)
        return getattr(response, response.WhichOneof("result"))

    def key(self, partition_key, sort_key=b"", bucket=0):
        return self.pb.Key(bucket=bucket, partition_key=partition_key, sort_key=sort_key)

    def hello(self, worker=0):
        return self.call(hello=self.pb.HelloRequest(
            protocol=1, client=b"quoit-python 1", worker=worker))

    def ping(self):
        return self.call(ping=self.pb.PingRequest())

    def login(self, user=b"", password=b""):
        """Without a name it only asks who is logged in."""
        return self.call(login={"user": user, "password": password})

    def access(self, order, deadline_ms=0, **fields):
        """order: "USER_ADD" and so on. fields: of an AccessRequest, as dictionaries."""
        return self.call(deadline_ms, access={"order": "ACCESS_" + order, **fields})

    def get(self, partition_key, sort_key=b"", level=0, bucket=0, **options):
        return self.call(get=self.pb.GetRequest(
            key=self.key(partition_key, sort_key, bucket), level=level), **options)

    def put(self, partition_key, value, sort_key=b"", level=0, bucket=0, **options):
        return self.call(put=self.pb.PutRequest(
            key=self.key(partition_key, sort_key, bucket), level=level, value=value), **options)

    def timed_put(self, partition_key, value, level=0, bucket=0, **life):
        """life: one of ttl_ms, expires_ms and forever."""
        return self.call(timed_put=self.pb.TimedPutRequest(
            key=self.key(partition_key, bucket=bucket), level=level, value=value, **life))

    def delete(self, partition_key, sort_key=b"", level=0, **options):
        # "del" is a word of Python, so it goes in as a dictionary.
        return self.call(**{"del": self.pb.DeleteRequest(
            key=self.key(partition_key, sort_key), level=level)}, **options)

    def update(self, partition_key, bucket, attempt=None, **fields):
        """fields: of an UpdateRequest. attempt: a dictionary of an Attempt, or None."""
        return self.call(update=self.pb.UpdateRequest(
            key=self.key(partition_key, bucket=bucket), **fields), attempt=attempt)

    def mark(self):
        """For an attempt: not below the time, and above all that the nodes have told."""
        return max(time.time_ns() // 1_000_000 << 16, self.hlc + 1)

    def txn(self, *items, txn_id=None, doubts=(0, 0), reservation=0, **options):
        """items: dictionaries of a TxnItem. doubts: the marks of the first and the last attempt
        whose outcome is not known. Leaves the mark of its own last attempt in last_mark."""
        txn = {"id": txn_id or secrets.token_bytes(16), "items": items}
        if reservation:
            txn.update(reservation=reservation, reserve_ms=1000)
        self.last_mark = self.mark()
        while True:
            try:
                return self.call(txn=txn, **options, attempt={
                    "id": 1, "mark": self.last_mark, "doubt_first": doubts[0],
                    "doubt_last": doubts[1]})
            except QuoitError as error:
                if error.code != TERM:
                    raise
                self.last_mark = error.limit

    def bucket(self, order, name=b"", **definition):
        """Returns {name: id} of all buckets after the order. Later requests name that epoch."""
        told = self.call(bucket=self.pb.BucketRequest(
            order=self.pb.BucketOrder.Value("BUCKET_" + order),
            bucket={"name": name, **definition}))
        self.ring_epoch = told.epoch
        return {b.name: b.id for b in told.buckets}

    def ring(self):
        ring = self.call(ring=self.pb.RingRequest()).ring
        self.ring_epoch = ring.epoch
        return ring

    def plan(self, *changes, commit_epoch=0, **options):
        """changes: (kind, node), or with more: dictionaries of a Change."""
        made = [self.pb.Change(**c) if isinstance(c, dict) else
                self.pb.Change(kind=self.pb.ChangeKind.Value("CHANGE_" + c[0].upper()),
                               node=c[1].encode()) for c in changes]
        return self.call(plan=self.pb.PlanRequest(changes=made, commit_epoch=commit_epoch),
                         **options)

    def job(self, order="LOOK", value=0, number=0, **options):
        return self.call(job=self.pb.JobRequest(order=self.pb.JobOrder.Value("JOB_" + order),
                                                value=value, number=number), **options)

    def digests(self):
        """The root of the hash tree of each replica that the node holds, by partition."""
        told = self.call(status=self.pb.StatusRequest(ring=True))
        return {p: told.vnode_digests[p] for p, n in enumerate(told.vnode_records) if n > 0}

    def scan_page(self, partition, n_partitions, cursor=b"", page_bytes=0, **options):
        return self.call(scan=self.pb.ScanRequest(
            partition=partition, n_partitions=n_partitions, cursor=cursor,
            page_bytes=page_bytes), **options)

    def scan(self, partition, n_partitions, page_bytes=0):
        """All records of a partition; asks for page after page until the cursor is empty."""
        cursor = b""
        while True:
            page = self.scan_page(partition, n_partitions, cursor, page_bytes)
            yield from page.records
            cursor = page.cursor
            if not cursor:
                return


def token_of(ring, partition_key, bucket=1):
    return murmur3.token(ring.token_seed, ring.token_secret, bucket, partition_key)


def partition_of(ring, partition_key, bucket=1):
    return token_of(ring, partition_key, bucket) >> (64 - (ring.n_partitions.bit_length() - 1))


def worker_of(ring, partition_key, n_workers, bucket=1):
    """The worker that serves the key on a node that holds it, from 0."""
    return (token_of(ring, partition_key, bucket) >> 58) % n_workers


def owners_of(ring, partition):
    """Members that hold the partition, the one to prefer first."""
    base = partition * ring.n_slots
    slots = [s for s in range(ring.n_slots) if ring.slot_state[base + s] == 1]
    slots.sort(key=lambda s: s != ring.primary[partition])
    return [ring.members[ring.slot_member[base + s]] for s in slots]
