#!/usr/bin/python3
"""In Chromium, only a page of an allowed origin can use a gateway that demands no login.

    test_chromium.py QUOITD QUOIT [CASE...]        prints TAP

All pages are served on loopback, and the browser resolves *.test to it. The gateway's count of
refusals shows that it, and not the browser, has stopped a request.
"""

import contextlib
import http.server
import json
import re
import sys
import threading
from pathlib import Path

import rig
from gateway import HOST, Gateway, key_path
from harness import chosen, equal, free_port, run_all, wait_until

sys.path.append(str(Path(__file__).resolve().parents[1] / "browser"))
from browser import Browser  # noqa: E402

SECRET, TARGET = key_path("site", "secret"), key_path("site", "target")
SCRIPT = "window.leaked = true"  # the value of SECRET
WATCH = "/v1/buckets/site/watch?initial=true&key=secret"
WRITE = json.dumps({"items": [{"op": "put", "bucket": "site", "key": "target", "value": "="}]})
JSON = {"Content-Type": "application/json"}
PAGE_PORT = free_port()
ALLOWED = f"http://app.test:{PAGE_PORT}"
PAGE = b"""<!doctype html><body><script>
const add = (tag, fields, parent = document.body) =>
    parent.appendChild(Object.assign(document.createElement(tag), fields));
const ways = {
    fetch: (url, options) => fetch(url, options).then(
        async r => ({status: r.status, text: await r.text(), etag: r.headers.get("ETag")}),
        () => "failed"),
    script: src => new Promise(done =>
        add("script", {src, onload: () => done("loaded"), onerror: () => done("failed")})),
    events: url => new Promise(done => {
        const source = new EventSource(url), end = result => { source.close(); done(result); };
        source.addEventListener("put", event => end(JSON.parse(event.data).key));
        source.onerror = () => end("failed");
    }),
    form: (action, name, value) => new Promise(done => {
        add("iframe", {name: "result"}).onload = () => done("sent");
        const form = add("form", {action, method: "POST", enctype: "text/plain", target: "result"});
        add("input", {name, value}, form);
        form.submit();
    }),
};
</script>"""


class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n" + PAGE)

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def serving_the_page(port):
    with http.server.ThreadingHTTPServer((HOST, port), Page) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()


def attempt(b, way, *arguments):
    return b.run(f"return ways.{way}(...arguments)", *arguments)


def refused(b, g, *what):
    def n_refusals():
        return sum(map(int, re.findall(rb'status="403"} (\d+)', g.get("/v1/metrics").body)))
    before, result = n_refusals(), attempt(b, *what)
    wait_until(f"the gateway refuses {what}", lambda: n_refusals() > before)
    return result


def foreign_pages(b, g):
    """Opens pages of another site, of the same site, and of a name that extends the allowed one.
    Yields the gateway's URL. By plain HTTP to a name, browsers send no Sec-Fetch-Site."""
    for host, url in (("foreign.test", g.url), (HOST, g.url), ("app.test.foreign.test", g.url),
                      ("foreign.test", f"http://gateway.test:{g.port}")):
        b.driver.get(f"http://{host}:{PAGE_PORT}/")
        yield url


def a_foreign_page_cannot_read(b, g):
    for url in foreign_pages(b, g):
        equal(refused(b, g, "fetch", url + SECRET), "failed")
        equal(refused(b, g, "events", url + WATCH), "failed")
        script = "script", url + SECRET
        equal(refused(b, g, *script) if url == g.url else attempt(b, *script), "failed")
        equal(b.run("return window.leaked"), None)


def a_foreign_page_cannot_write(b, g):
    for url in foreign_pages(b, g):
        refused(b, g, "fetch", url + TARGET, {"method": "PUT", "body": "1"})
        for how in {}, {"mode": "no-cors"}, {"mode": "no-cors", "referrerPolicy": "no-referrer"}:
            refused(b, g, "fetch", url + "/v1/batch",
                    {"method": "POST", "body": WRITE, "headers": JSON, **how})
        refused(b, g, "form", url + "/v1/batch", *WRITE.split("="))
        g.get(TARGET, expect=404)


def a_rebound_name_can_neither_read_nor_write(b, shared):
    """As after DNS rebinding, the page's own origin leads to a gateway once it has loaded."""
    g = Gateway(shared.cluster)
    with serving_the_page(g.port):
        b.driver.get(f"http://rebound.test:{g.port}/")
    with g:
        wait_until("the browser has used up its connections to the page's server",
                   lambda: "doctype" not in str(attempt(b, "fetch", SECRET)))
        for request in [SECRET], [TARGET, {"method": "PUT", "body": "1"}]:
            equal(json.loads(attempt(b, "fetch", *request)["text"])["code"], "HOST_NOT_ALLOWED")
        equal(refused(b, g, "events", WATCH), "failed")
        g.get(TARGET, expect=404)


def a_stored_value_never_runs(b, g):
    downloads, html = rig.scratch(), f"<script>{SCRIPT}</script>"
    b.tell("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(downloads))
    svg = f"<svg xmlns='http://www.w3.org/2000/svg'>{html}</svg>"
    for key, value, kind in (("a.html", html, "text/html"), ("a.svg", svg, "image/svg+xml"),
                             ("json.html", json.dumps(html), "text/html")):
        g.put(key_path("site", key), value, headers={"Content-Type": kind}, expect=200)
        b.driver.get(g.url + key_path("site", key))
        if key == "json.html":
            equal(b.run("return [document.contentType, origin]"), ["application/json", "null"])
        else:
            wait_until(f"{key} is saved instead of shown", (downloads / key).exists)
        equal(b.run("return window.leaked"), None)


def an_allowed_origin_reads_writes_and_watches(b, g):
    b.driver.get(ALLOWED)
    equal(attempt(b, "fetch", g.url + SECRET)["text"], SCRIPT)
    equal(attempt(b, "events", g.url + WATCH), "secret")
    attempt(b, "fetch", g.url + "/v1/batch", {"method": "POST", "body": WRITE, "headers": JSON})
    etag = attempt(b, "fetch", g.url + TARGET)["etag"]
    equal(etag, g.get(TARGET, expect=200).headers["ETag"])
    for key, status in ("first", 200), ("first", 200), ("second", 412):
        request = {"method": "DELETE", "headers": {"If-Match": etag, "Idempotency-Key": key}}
        equal(attempt(b, "fetch", g.url + TARGET, request)["status"], status)
    equal(attempt(b, "fetch", g.url + SECRET,
                  {"headers": {"Authorization": "Bearer wrong"}})["status"], 401)


TESTS = [a_foreign_page_cannot_read, a_foreign_page_cannot_write,
         a_rebound_name_can_neither_read_nor_write, a_stored_value_never_runs,
         an_allowed_origin_reads_writes_and_watches]

if __name__ == "__main__":
    with rig.cluster(1) as c:
        c.run("admin bucket create site --kind strong --feed 1d")
        c.run("admin bucket create requests --kind strong")
        c.run("put -b site secret", SCRIPT)
        with (Gateway(c, allow_origin=ALLOWED, allow_host="gateway.test",
                      idempotency_bucket="requests") as gateway,
              serving_the_page(PAGE_PORT), Browser() as browser):
            code = run_all(chosen(TESTS, sys.argv[3:]), browser, gateway)
    sys.exit(code)
