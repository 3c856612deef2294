import { ConditionFailedError, refusal, RefusedError, ResultLostError } from "./errors.js";
import { parse } from "./json.js";
import {
  base64, type CallOptions, type CommitOptions, type Conditions, type Entry, entryOf, type Expiry, isConditional,
  type Item, type Key, type Op, Ops, type Patch, type RecordOptions, type Result, type WriteOptions,
} from "./ops.js";
import { Tenant } from "./tenant.js";
import type { Limit, Request, Transport } from "./transport.js";
import { Watcher, type WatchOptions } from "./watch.js";
import type { Writer } from "./writer.js";

/** Selects records of a bucket. */
export interface Range {
  /** The records of one key. `prefix`, `start` and `end` then apply to its sort keys. */
  key?: Key;
  prefix?: Key;
  /** Inclusive. */
  start?: Key;
  /** Exclusive. */
  end?: Key;
  keysOnly?: boolean;
}

export interface ScanOptions extends Range, CallOptions {
  /** Needs a `key` or a range bucket. Only those have an order. */
  reverse?: boolean;
  /** The most records in a page. The default is 100. */
  pageSize?: number;
  /** The `next` of an earlier page. It works in any process, and does not expire. */
  page?: string;
}

export interface Page<T> {
  entries: Entry<T>[];
  /** The token of the next page, if there is one. */
  next?: string;
}

/** Encodes a key so that no proxy changes it. */
function inUrl(key?: Key): string | undefined {
  return key === undefined ? undefined : base64(key, "base64url");
}

export async function readEntry<T>(transport: Transport, op: Op, consistency: string | undefined, limit: Limit): Promise<Entry<T> | undefined> {
  const { sortKey } = op.options;
  const path = `/buckets/${encodeURIComponent(op.bucket)}/keys/${base64(op.key, "base64url")}`;
  try {
    const { headers, body } = await transport.send({ path, params: { encoding: "base64url", sort: inUrl(sortKey), consistency } }, limit);
    const entry = entryOf<T>({
      ...(op.item as Item),
      version: String(headers.etag).replace(/^(W\/)?"|"$/g, ""),
      expires_ms: Number(headers["quoit-expires-ms"]),
    });
    entry.value = (headers["content-type"] === "application/json" ? parse(Buffer.from(body).toString()) : body) as T;
    return entry;
  } catch (error) {
    if (error instanceof RefusedError && error.code === "NOT_FOUND") return undefined;
    throw error;
  }
}

/**
 * A named key space, whose values have the type T. They are stored as JSON, in which a bigint is a
 * number; an integer beyond 2^53 is read as a bigint. A Uint8Array is stored as it is.
 */
export class Bucket<T = unknown> {
  /** Makes operations for `Client.batch`, `Client.commit` and `Transaction.do`. */
  readonly op: Ops<T>;
  private readonly path: string;

  /** @internal */
  constructor(readonly name: string, private readonly transport: Transport, private readonly writer: Writer) {
    this.op = new Ops(name);
    this.path = `/buckets/${encodeURIComponent(name)}`;
  }

  /** Returns undefined if the key does not exist. */
  async get<V = T>(key: Key, options: RecordOptions & CallOptions = {}): Promise<Entry<V> | undefined> {
    const op = this.op.get(key, { sortKey: options.sortKey });
    return readEntry(this.transport, op, this.transport.consistency, this.transport.limit(options));
  }

  async put(key: Key, value: T, options?: WriteOptions): Promise<Result<T>> {
    return this.write(this.op.put(key, value, options), options);
  }

  /** A missing key is no error. */
  async delete(key: Key, options?: WriteOptions): Promise<Result<T>> {
    return this.write(this.op.delete(key, options), options);
  }

  /**
   * Adds to a counter in a strong bucket, and returns the sum. A missing key counts as 0. For a
   * counter that may pass 2^53, add a bigint.
   */
  increment(key: Key, by?: number, options?: WriteOptions): Promise<number>;
  increment(key: Key, by: bigint, options?: WriteOptions): Promise<bigint>;
  async increment(key: Key, by: number | bigint = 1, options?: WriteOptions): Promise<number | bigint> {
    const sum = (await this.write(this.op.increment(key, by, options), options)).value as number | bigint;
    if (typeof by === "bigint") return BigInt(sum);
    if (typeof sum === "bigint") throw new ResultLostError(`its sum ${sum.toString()} is too large for a number: add a bigint`);
    return sum;
  }

  /** Changes fields of a JSON value in a strong bucket. */
  async patch(key: Key, patch: Patch, options?: WriteOptions): Promise<Result<T>> {
    return this.write(this.op.patch(key, patch, options), options);
  }

  /** Changes when a key of a strong bucket expires. */
  async expire(key: Key, options: RecordOptions & Conditions & Expiry & CommitOptions): Promise<Result<T>> {
    return this.write(this.op.expire(key, options), options);
  }

  private async write(op: Op, options: CommitOptions = {}): Promise<Result<T>> {
    try {
      const how = { idempotencyKey: options.idempotencyKey, isSingle: true };
      return (await this.writer.commit([op], how, this.transport.limit(options)))[0] as Result<T>;
    } catch (error) {
      if (!(error instanceof ConditionFailedError) || isConditional(op)) throw error;
      throw refusal({ status: 404, code: "NOT_FOUND", detail: "the key does not exist" });
    }
  }

  private rangeParams(range: Range): Request["params"] {
    const [key, prefix, start, end] = [range.key, range.prefix, range.start, range.end].map(inUrl);
    return { encoding: "base64url", key, prefix, start, end, keys_only: range.keysOnly, consistency: this.transport.consistency };
  }

  /** Returns one page of a scan. */
  async scanPage<V = T>(options: ScanOptions = {}): Promise<Page<V>> {
    const params = { ...this.rangeParams(options), reverse: options.reverse, limit: options.pageSize, page: options.page };
    const request = { path: `${this.path}/keys`, params };
    const reply = await this.transport.call<{ records: Item[]; page: string | null }>(request, this.transport.limit(options));
    return { entries: reply.records.map(entryOf<V>), next: reply.page ?? undefined };
  }

  /** Iterates over all pages. It is no snapshot: a record that changes meanwhile may be missed. */
  async *scan<V = T>(options: ScanOptions = {}): AsyncGenerator<Entry<V>, void> {
    let page = options.page;
    do {
      const { entries, next } = await this.scanPage<V>({ ...options, page });
      yield* entries;
      page = next;
    } while (page !== undefined);
  }

  /** Starts to follow a bucket that has a change feed. The watcher sees all writes that begin afterwards. */
  async watch<V = T>(options: WatchOptions = {}): Promise<Watcher<V>> {
    const request = { path: `${this.path}/watch`, params: { ...this.rangeParams(options), initial: options.initial } };
    return Watcher.open<V>(this.transport, request, options);
  }

  /** The keys of a list bucket that begin with this name and a colon. */
  tenant(name: string): Tenant {
    return new Tenant(this.transport, `${this.path}/tenants/${encodeURIComponent(name)}`);
  }
}
