import { randomInt } from "node:crypto";

import { type Bucket, readEntry } from "./bucket.js";
import { ConditionFailedError, refusal, RefusedError, ResultLostError } from "./errors.js";
import { parse } from "./json.js";
import { addressOf, type Entry, type Key, type Op, type OpOptions, Ops, type RecordOptions, writes } from "./ops.js";
import { type Limit, pause, type Transport } from "./transport.js";
import type { Writer } from "./writer.js";

const freeRuns = 2; // without a reservation: one conflict is no sign of starvation
const firstLease = 50; // what a program that dies costs the others, in milliseconds
const maxLease = 1000;

/** One run of the body of `Client.transact`. Its writes are sent when the body has returned. */
export interface Transaction {
  /** Reads a key once in a run, and sees the run's own puts and deletes. Undefined if it is missing. */
  get<T>(bucket: Bucket<T>, key: Key, options?: RecordOptions): Promise<T | undefined>;
  put<T>(bucket: Bucket<T>, key: Key, value: T, options?: OpOptions): void;
  delete<T>(bucket: Bucket<T>, key: Key, options?: OpOptions): void;
  /** Adds any operations. If the condition of one fails, so does the transaction. */
  do(...ops: Op[]): void;
}

function decode(base64: string): unknown {
  const bytes = Buffer.from(base64, "base64");
  try {
    return parse(bytes.toString());
  } catch {
    return bytes;
  }
}

class Run implements Transaction {
  private readonly reads = new Map<string, { op: Op; entry: Promise<Entry | undefined> }>();
  private readonly ops: Op[] = [];

  constructor(private readonly transport: Transport, private readonly limit: Limit) {}

  async get<T>(bucket: Bucket<T>, key: Key, options: RecordOptions = {}): Promise<T | undefined> {
    const op = bucket.op.get(key, { sortKey: options.sortKey });
    const address = addressOf(op);
    const own = this.ops.filter((o) => addressOf(o) === address && writes(o) && o.item.op !== "expire").at(-1)?.item;
    if (own?.op === "delete") return undefined;
    if (own?.value_b64 !== undefined) return decode(own.value_b64) as T;
    if (own) throw new TypeError("a transaction cannot read a key after its own increment or patch of it");

    const read = this.reads.get(address) ?? { op, entry: readEntry(this.transport, op, "quorum", this.limit) };
    this.reads.set(address, read);
    return structuredClone((await read.entry)?.value) as T | undefined;
  }

  put<T>(bucket: Bucket<T>, key: Key, value: T, options?: OpOptions): void {
    this.do(bucket.op.put(key, value, options));
  }

  delete<T>(bucket: Bucket<T>, key: Key, options?: OpOptions): void {
    this.do(bucket.op.delete(key, options));
  }

  do(...ops: Op[]): void {
    this.ops.push(...ops);
  }

  /** A check of each key that the run has used. */
  keys(): Op[] {
    const used = new Map([...[...this.reads.values()].map(({ op }) => op), ...this.ops].map((op) => [addressOf(op), op]));
    return [...used.values()].map((op) => new Ops(op.bucket).check(op.key, { sortKey: op.options.sortKey, ifPresent: true }));
  }

  /** Commits the run, or only checks its reads. False if one of them is out of date. */
  async finish(writer: Writer, commits: boolean, reservation?: number): Promise<boolean> {
    const checks: Op[] = [];
    for (const { op, entry } of this.reads.values()) {
      const found = await entry;
      const unchanged = found ? { ifVersion: found.version } : { ifAbsent: true };
      checks.push(new Ops(op.bucket).check(op.key, { sortKey: op.options.sortKey, ...unchanged }));
    }
    const all = commits ? [...checks, ...this.ops] : checks;
    if (all.length === checks.length && all.length < 2) return true;
    try {
      await writer.commit(all, { reservation: all.some(writes) ? reservation : undefined }, this.limit);
    } catch (error) {
      if (error instanceof RefusedError && error.item !== undefined) {
        if (error.item < checks.length && error instanceof ConditionFailedError) return false;
        error.item = error.item < checks.length ? undefined : error.item - checks.length;
      }
      if (!(error instanceof ResultLostError)) throw error;
    }
    return true;
  }
}

export async function transact<R>(transport: Transport, writer: Writer, body: (tx: Transaction) => Promise<R> | R, limit: Limit): Promise<R> {
  let keys: Op[] = [];
  for (let n = 0; ; n++) {
    const run = new Run(transport, limit);
    const reservation = n < freeRuns ? undefined : randomInt(1, 2 ** 48 - 1);
    // A reservation only delays other writers, so it may fail.
    const setLease = async (lease_ms: number): Promise<void> => {
      const request = { path: "/transactions", params: { reservation, lease_ms }, body: { items: keys.map((op) => op.item) } };
      if (reservation) await transport.tryOnce(request, limit);
    };
    await setLease(Math.min(firstLease * 2 ** (n - freeRuns), maxLease));
    try {
      const result = (async () => body(run))();
      const hasReturned = await result.then(() => true, () => false);
      if (await run.finish(writer, hasReturned, reservation)) return await result;
    } finally {
      await setLease(0);
    }
    keys = run.keys();
    if (!(await pause(limit, 0))) {
      throw refusal({ status: 503, code: "DEADLINE", detail: "other writers kept changing the keys" }, limit.signal?.reason);
    }
  }
}
