"""fake_s3: one S3 bucket in memory, on loopback, for rclone. It notes each request, and can behave
like a store with a restricted key, a retention policy or a cold storage class."""

import bisect
import hashlib
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, unquote, urlparse

from rig.object_store import remote

PAGE_ENTRIES = 1000
BEHIND = "\U0010ffff"  # sorts after every key with the same start


class Handler(BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def log_message(self, *_):
        pass

    def serve(self):
        url = urlparse(self.path)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        with self.server.lock:
            reply = self.server.answer(self.command, unquote(url.path)[1:].partition("/")[2],
                                       dict(parse_qsl(url.query)), body)
        if not reply:
            self.close_connection = True
            return
        self.send_response(reply[0])
        self.send_header("Content-Length", len(reply[1]))
        self.send_header("ETag", f'"{hashlib.md5(body or reply[1]).hexdigest()}"')
        self.send_header("Last-Modified", "Thu, 01 Jan 2026 00:00:00 GMT")
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(reply[1])

    do_GET = do_PUT = do_HEAD = do_DELETE = serve


def refusal(status, code):
    return status, f"<Error><Code>{code}</Code><Message>{code}</Message></Error>".encode()


class FakeS3(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.lock, self.objects, self.requests = threading.Lock(), {}, []
        self.has_bucket, self.may_create, self.may_write = True, True, True
        self.is_write_once = False
        self.cold = set()    # keys that cannot be read
        self.loses = None    # the next PUT of a key with this text is stored, and not answered
        self.env = {"AWS_EC2_METADATA_DISABLED": "true", "AWS_CA_BUNDLE": "",
                    **remote("s3", type="s3", provider="Minio", env_auth="false",
                             access_key_id="k", secret_access_key="s", region="us-east-1",
                             endpoint=f"http://127.0.0.1:{self.server_port}")}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_):
        """A client was killed."""

    def page(self, query):
        keys, prefix, rows = sorted(self.objects), query.get("prefix", ""), []
        after = query.get("marker") or query.get("continuation-token") or ""
        start = after + (BEHIND if after.endswith("/") else " ") if after else prefix
        i = bisect.bisect_left(keys, start)
        while i < len(keys) and keys[i].startswith(prefix) and len(rows) < PAGE_ENTRIES:
            cut = keys[i].find("/", len(prefix)) + 1 if query.get("delimiter") else 0
            after = keys[i][:cut] or keys[i]
            rows.append(f"<CommonPrefixes><Prefix>{after}</Prefix></CommonPrefixes>" if cut else
                        f"<Contents><Key>{after}</Key><Size>{len(self.objects[after])}</Size>"
                        "<LastModified>2026-01-01T00:00:00.000Z</LastModified></Contents>")
            i = bisect.bisect_left(keys, after + BEHIND) if cut else i + 1
        goes_on = i < len(keys) and keys[i].startswith(prefix)
        return 200, (f"<ListBucketResult><IsTruncated>{str(goes_on).lower()}</IsTruncated>"
                     f"<NextMarker>{after}</NextMarker><NextContinuationToken>{after}"
                     f"</NextContinuationToken>{''.join(rows)}</ListBucketResult>").encode()

    def answer(self, method, key, query, body):
        op = method if key else {"GET": "LIST", "PUT": "CREATE"}.get(method, "BUCKET")
        self.requests.append((op, key))
        if op == "CREATE":
            self.has_bucket |= self.may_create
            return (200, b"") if self.may_create else refusal(403, "AccessDenied")
        if not self.has_bucket:
            return refusal(404, "NoSuchBucket")
        if not key:
            return self.page(query) if op == "LIST" else (200, b"")
        if op in ("PUT", "DELETE") and (not self.may_write or
                                        self.is_write_once and key in self.objects):
            return refusal(403, "AccessDenied")
        if op == "DELETE":
            self.objects.pop(key, None)
            return 204, b""
        if op == "PUT":
            self.objects[key] = body
            if self.loses and self.loses in key:
                self.loses = None
                return None
            return 200, b""
        if op == "GET" and key in self.cold:
            return refusal(403, "InvalidObjectState")
        return (200, self.objects[key]) if key in self.objects else refusal(404, "NoSuchKey")
