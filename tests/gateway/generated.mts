// The guide's program on a client that is generated from the OpenAPI file, and then other routes.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import createClient from "openapi-fetch";
import type { paths } from "./quoit.js";

async function retrying(request: Request): Promise<Response> {
  for (let attempt = 0; attempt < 10; attempt++) {
    const response = await fetch(request.clone())
      .then(async (head) => new Response(await head.arrayBuffer(), head))
      .catch(() => undefined);
    if (response && ![429, 502, 503, 504].includes(response.status)) return response;
    await sleep(1000 * Number(response?.headers.get("Retry-After") ?? 1));
  }
  throw new Error("the outcome is unknown");
}

function ok<T>({ data, error }: { data?: T; error?: { code: string } }): T {
  assert(data !== undefined, error?.code);
  return data;
}

const client = createClient<paths>({ baseUrl: process.env.GATEWAY, fetch: retrying });
const once = () => ({ "Idempotency-Key": randomUUID() });
const KEY = "/v1/buckets/{bucket}/keys/{key}";

for (const key of process.argv.slice(2)) {
  ok(await client.PATCH(KEY, {
    params: { path: { bucket: "site", key }, header: once() },
    body: { increment: { views: 1 }, upsert: true },
  }));
}

const bucket = "other", path = { bucket, key: randomUUID() }, value = { tags: ["a", null] };
const reserve = () => client.POST("/v1/transactions", {
  params: { header: once() },
  body: { items: [{ op: "put", ...path, value, if_absent: true }] },
});
assert.equal(ok(await reserve()).outcome, "done");
assert.equal((await reserve()).error?.item, 0);
assert.deepEqual(ok(await client.GET(KEY, { params: { path } })), value);
ok(await client.PUT(KEY, { params: { path, header: once(), query: { ttl: "1h" } }, body: 40 }));
ok(await client.POST(`${KEY}/increment`, { params: { path, header: once() }, body: { by: 2 } }));
const page = ok(await client.GET("/v1/buckets/{bucket}/keys", {
  params: { path: { bucket }, query: { prefix: path.key, limit: 5, keys_only: false } },
}));
assert.deepEqual(page.records.map((record) => record.value), [42]);
ok(await client.DELETE(KEY, { params: { path, header: once() } }));
const batch = ok(await client.POST("/v1/batch", { body: { items: [{ op: "get", ...path }] } }));
assert.equal(batch.items[0].status, 404);

// @ts-expect-error: the types know the operations of a batch
assert((await client.POST("/v1/batch", { body: { items: [{ op: "pop", ...path }] } })).error);

const result = ok(await client.POST("/v1/query", {
  body: { sql: "SELECT sum(views) AS total FROM site WHERE views > ?", params: [0] },
}));
assert(typeof result !== "string"); // the type of NDJSON
console.log(JSON.stringify({ rows: result.rows }));
