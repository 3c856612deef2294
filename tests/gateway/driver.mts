// The driver of the TypeScript client: see drivers.py. It runs in a copy of the package.
import { createInterface } from "node:readline";

import * as quoit from "./dist/index.js";
import { parse, stringify } from "./dist/json.js";

type Call = Record<string, any>;

let client: quoit.Client;
let watcher: quoit.Watcher | undefined;
let events: AsyncIterator<quoit.WatchEvent>;
let seen: Record<string, unknown>;

const valueOf = (given: any) => (given?.hex === undefined ? given : Buffer.from(given.hex, "hex"));
const shown = (value: unknown) => (value instanceof Uint8Array ? { hex: Buffer.from(value).toString("hex") } : (value ?? null));

function shownError(error: any): Call {
  if (!(error instanceof quoit.QuoitError)) return { error: error.message };
  const out = { code: error.code, text: error.message, aborted: (error.cause as Error)?.name === "AbortError" };
  if (error instanceof quoit.OutcomeUnknownError) return { ...out, error: "unknown", idempotency_key: error.idempotencyKey ?? "" };
  if (!(error instanceof quoit.RefusedError)) return { ...out, error: "lost" };
  const reason = { 401: "denied", 403: "denied", 429: "unavailable", 503: "unavailable" }[error.status];
  return { ...out, error: error instanceof quoit.ConditionFailedError ? "condition" : (reason ?? "refused"), item: error.item };
}

function shownResult(r: Partial<quoit.Entry> & quoit.Result & { error?: unknown }): Call {
  if (r.error) return shownError(r.error);
  const [key, sort, value] = [r.keyBytes ?? r.key, r.sortKeyBytes ?? r.sortKey, r.value].map(shown);
  return { key, sort, value, existed: r.existed, version: r.version, expires_ms: r.expires?.getTime() ?? 0 };
}

function optionsOf(c: Call): quoit.WriteOptions {
  const options = {
    sortKey: valueOf(c.sort), ifAbsent: c.if_absent, ifPresent: c.if_present, ifVersion: c.if_version, ifValue: c.if_value,
    ifAtLeast: c.if_at_least, where: c.where, params: c.params, ttl: c.never ? "never" : c.ttl_ms,
    expires: c.expires_ms && new Date(c.expires_ms), keepTtl: c.keep_ttl, returnOld: c.return_old, returnNew: c.return_new,
    repeatable: c.repeatable, idempotencyKey: c.once,
    signal: c.abort_ms && (c.abort_ms < 0 ? AbortSignal.abort() : abortAfter(c.abort_ms)),
  };
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
}

function abortAfter(ms: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), ms);
  return controller.signal;
}

function opOf(c: Call): quoit.Op {
  const { op } = client.bucket(c.in);
  if (c.do === "put") return op.put(valueOf(c.key), valueOf(c.value), optionsOf(c));
  if (c.do === "increment") return op.increment(c.key, c.by, optionsOf(c));
  return op[c.do as "get" | "check" | "delete"](c.key, optionsOf(c));
}

async function all<T>(values: AsyncIterable<T>): Promise<T[]> {
  const list = [];
  for await (const value of values) list.push(value);
  return list;
}

async function transact(c: Call): Promise<Call> {
  let runs = 0;
  const body = async (tx: quoit.Transaction) => {
    const read = [];
    for (const step of c.body) {
      if (step.do === "get") read.push(shown(await tx.get(client.bucket(step.in), step.key)));
      else if (step.do !== "fail") tx.do(opOf(step));
    }
    if (++runs <= c.times) await client.bucket("s").increment(c.meanwhile);
    if (c.body.at(-1).do === "fail") throw new Error("own");
    return { read };
  };
  return { ...(await client.transact(body).catch(shownError)), runs };
}

async function follow(c: Call): Promise<Call> {
  const hasCome = () => c.until in seen && (seen[c.until] === null) === Boolean(c.gone) && (c.value ?? seen[c.until]) === seen[c.until];
  while (!hasCome()) {
    const event = (await events.next()).value as quoit.WatchEvent;
    if (event.type === "put") seen[event.key] = shown(event.value);
    if (event.type === "delete") seen[event.key] = null;
    if (event.type === "drop") for (const key of Object.keys(seen).filter(event.drops)) seen[key] = null;
  }
  return { keys: seen, token: watcher?.token };
}

/** Makes the i-th call of test_clients_kills.py for each i, and returns the sums that it got. */
async function load(c: Call): Promise<Call> {
  const bank = client.bucket<number>("s");
  const sums = new Array<number>(c.size).fill(0);
  const work = async (_: unknown, first: number) => {
    for (let i = first; i < c.size; i += c.workers) {
      const [from, to] = [`account:${i % 7}`, `account:${7 + (i % 5)}`];
      if (i % 2 === 0) sums[i] = await bank.increment(`counter:${i % 8}`);
      else await client.transact(async (tx) => {
        const [payer = 0, payee = 0] = await Promise.all([tx.get(bank, from), tx.get(bank, to)]);
        tx.put(bank, from, payer - i);
        tx.put(bank, to, payee + i);
      });
    }
  };
  await Promise.all(Array.from({ length: c.workers }, work));
  return { sums };
}

async function run(c: Call): Promise<Call> {
  if (c.do === "connect") {
    const { gateways, user, password, token, ca } = c;
    client = new quoit.Client({ gateways, user, password, token, ca, timeout: c.timeout_ms, attemptTimeout: c.attempt_ms });
  }
  const b = client.bucket(c.in);
  const key = valueOf(c.key);
  const range = { key, prefix: c.prefix, start: c.start, reverse: c.reverse, pageSize: c.size, page: c.page };
  switch (c.do) {
    case "get": return shownResult((await b.get(key, optionsOf(c))) ?? { existed: false });
    case "put": return shownResult(await b.put(key, c.size ? new Uint8Array(c.size) : valueOf(c.value), optionsOf(c)));
    case "delete": return shownResult(await b.delete(key, optionsOf(c)));
    case "patch": return shownResult(await b.patch(key, { merge: c.merge, increment: c.increment, upsert: c.upsert }, optionsOf(c)));
    case "expire": return shownResult(await b.expire(key, optionsOf(c)));
    case "increment": return { value: await b.increment(key, c.by, optionsOf(c)) };
    case "batch": return { results: (await client.batchSettled(c.ops.map(opOf))).map(shownResult) };
    case "commit": return { results: (await client.commit(c.ops.map(opOf))).map(shownResult) };
    case "transact": return transact(c);
    case "resolve": return { done: await client.resolve(c.once) };
    case "scan": return { entries: (await all(b.scan(range))).map(shownResult) };
    case "scan_page": {
      const { entries, next = "" } = await b.scanPage(range);
      return { entries: entries.map(shownResult), next };
    }
    case "query": {
      const { rows, next = "" } = await client.query(c.sql, c.params, { page: c.page });
      return { rows, next };
    }
    case "query_all": return { rows: await all(client.queryAll(c.sql, c.params)) };
    case "execute": return client.execute(c.sql, c.params);
    case "watch":
      watcher?.close();
      watcher = await b.watch({ prefix: c.prefix, initial: c.initial, token: c.token });
      [events, seen] = [watcher[Symbol.asyncIterator](), {}];
      return {};
    case "events": return follow(c);
    case "tenant": {
      const t = b.tenant(c.name);
      const actions = { state: () => t.state(), open: () => t.open(), pin: () => t.pin({ on: c.tag }), limit: () => t.setLimit({ rate: c.rate }) };
      const state = await actions[c.action as keyof typeof actions]();
      return { open: state.open, rate: state.limit.rate ?? 0, tag: state.partitions[0]?.on };
    }
    case "load": return load(c);
  }
  return {};
}

for await (const line of createInterface({ input: process.stdin })) {
  console.log(stringify(await run(parse(line) as Call).catch(shownError)));
}
