import { stringify } from "./json.js";

/** A key that is not UTF-8 is given as bytes. */
export type Key = string | Uint8Array;

export interface CallOptions {
  /** Ends the call. A write that may have been sent then has an unknown outcome. */
  signal?: AbortSignal;
  /** Replaces the client's timeout, in milliseconds. */
  timeout?: number;
}

export interface RecordOptions {
  /** Selects one of several records under the key. */
  sortKey?: Key;
}

/** An operation takes one condition; for more, commit it with a `check`. All need a strong bucket. */
export interface Conditions {
  ifAbsent?: boolean;
  ifPresent?: boolean;
  /** The key has not changed since it had this version. */
  ifVersion?: string;
  /** The stored bytes are exactly those that a put of this value would store. */
  ifValue?: unknown;
  /** The key's counter is this or more. A missing key counts as 0. */
  ifAtLeast?: number | bigint;
  /** An SQL condition on the stored JSON, such as `stock >= ?`, with one of `params` for each `?`. */
  where?: string;
  params?: unknown[];
}

export interface Expiry {
  /** The time to live in milliseconds, or `"never"` even if the bucket has one. */
  ttl?: number | "never";
  expires?: Date;
}

export interface OpOptions extends RecordOptions, Conditions, Expiry {
  /** An existing key keeps its expiry time, so that `ttl` applies only to a new one. */
  keepTtl?: boolean;
  /** A put or delete returns the value that it has replaced. */
  returnOld?: boolean;
  /** A patch returns the new value. */
  returnNew?: boolean;
  /**
   * A plain put or delete may take effect twice. It is then retried in any bucket, and is cheaper,
   * because it needs no idempotency key. A late copy may overwrite a newer value.
   */
  repeatable?: boolean;
}

export interface CommitOptions extends CallOptions {
  /**
   * Replaces the random key. Derive it from something durable, such as an order number, and the
   * write takes effect once in 24 hours even if the program restarts. A repeat returns the first result.
   */
  idempotencyKey?: string;
}

export type WriteOptions = OpOptions & CommitOptions;

/** Changes fields of a JSON value in one step. */
export interface Patch {
  /** A JSON merge patch (RFC 7396), in which null removes a field. */
  merge?: object;
  /** Numbers to add, by the path of their field, such as `stats.views`. */
  increment?: Record<string, number | bigint>;
  /** A missing key counts as `{}`. */
  upsert?: boolean;
}

export interface Result<T = unknown> {
  /** That of a get, the sum of an increment, or as `returnOld` or `returnNew` ask. */
  value?: T;
  /** Whether the key had a value before, if the operation has found that out. */
  existed?: boolean;
  version?: string;
  expires?: Date;
}

/** A stored record. A value that is not JSON is a Uint8Array. */
export interface Entry<T = unknown> {
  key: string;
  sortKey?: string;
  /** The exact bytes of a key or sort key that is not UTF-8. */
  keyBytes?: Uint8Array;
  sortKeyBytes?: Uint8Array;
  value: T;
  version: string;
  expires?: Date;
}

/** One operation on a key, for `batch`, `commit` and `Transaction.do`. `Bucket.op` makes them. */
export interface Op {
  readonly bucket: string;
  readonly key: Key;
  readonly options: OpOptions;
  /** As the gateway takes it. */
  readonly item: { op: string; value_b64?: string } & Record<string, unknown>;
}

export function base64(bytes: Key, encoding: "base64" | "base64url" = "base64"): string {
  return Buffer.from(bytes).toString(encoding);
}

function encode(value: unknown): string {
  return base64(value instanceof Uint8Array ? value : stringify(value));
}

function bytesField(name: string, bytes?: Key): object {
  return bytes instanceof Uint8Array ? { [`${name}_b64`]: base64(bytes) } : { [name]: bytes };
}

// A misspelled condition must not make a write unconditional.
const optionNames: Record<keyof WriteOptions, true> = {
  sortKey: true, ifAbsent: true, ifPresent: true, ifVersion: true, ifValue: true, ifAtLeast: true,
  where: true, params: true, ttl: true, expires: true, keepTtl: true, returnOld: true, returnNew: true,
  repeatable: true, idempotencyKey: true, signal: true, timeout: true,
};

/** Makes the operations of one bucket. Values are encoded at once. */
export class Ops<T> {
  constructor(private readonly bucket: string) {}

  private make(op: string, key: Key, options: OpOptions = {}, fields: object = {}): Op {
    for (const [name, value] of Object.entries(options)) {
      if (!(name in optionNames)) throw new TypeError(`unknown option ${name}`);
      if (name === "ifVersion" && value === undefined) throw new TypeError("ifVersion is undefined");
    }
    const item = {
      op,
      bucket: this.bucket,
      ...bytesField("key", key),
      ...bytesField("sort_key", options.sortKey),
      ...fields,
      if_absent: options.ifAbsent || undefined,
      if_present: options.ifPresent || undefined,
      if_version: options.ifVersion,
      if_value_b64: "ifValue" in options ? encode(options.ifValue) : undefined,
      if_at_least: options.ifAtLeast,
      where: options.where,
      params: options.params,
      ttl: typeof options.ttl === "number" ? `${Math.ceil(options.ttl)}ms` : options.ttl,
      expires_ms: options.expires?.getTime(),
      keep_ttl: options.keepTtl || undefined,
      return_old: options.returnOld || undefined,
      returning: options.returnNew || undefined,
    };
    return { bucket: this.bucket, key, options, item };
  }

  /** If the key is missing, the result has `existed: false`. */
  get(key: Key, options?: RecordOptions & Conditions): Op {
    return this.make("get", key, options);
  }

  /** Only tests a condition. */
  check(key: Key, options: RecordOptions & Conditions): Op {
    return this.make("check", key, options);
  }

  put(key: Key, value: T, options?: OpOptions): Op {
    return this.make("put", key, options, { value_b64: encode(value) });
  }

  delete(key: Key, options?: OpOptions): Op {
    return this.make("delete", key, options);
  }

  increment(key: Key, by: number | bigint, options?: OpOptions): Op {
    return this.make("increment", key, options, { by });
  }

  patch(key: Key, { merge, increment, upsert, ...others }: Patch, options?: OpOptions): Op {
    for (const name of Object.keys(others)) throw new TypeError(`a patch has no member ${name}`);
    return this.make("patch", key, options, { merge, increment, upsert });
  }

  expire(key: Key, options: RecordOptions & Conditions & Expiry): Op {
    return this.make("expire", key, options);
  }
}

export function writes(op: Op): boolean {
  return op.item.op !== "get" && op.item.op !== "check";
}

export function isConditional(op: Op): boolean {
  return Object.entries(op.item).some(([name, value]) => /^(if_|where)/.test(name) && value !== undefined);
}

/** True for a put or delete that any bucket takes. */
export function isPlain(op: Op): boolean {
  return ["put", "delete"].includes(op.item.op) && !isConditional(op) && !op.item.keep_ttl && !op.item.return_old;
}

export function wantsValue(op: Op): boolean {
  return ["get", "increment"].includes(op.item.op) || Boolean(op.item.return_old ?? op.item.returning);
}

/** Equal for operations on the same record. */
export function addressOf(op: Op): string {
  return [op.bucket, base64(op.key), base64(op.options.sortKey ?? "")].join(" ");
}

/** A record or a result as the gateway sends it. */
export interface Item {
  key?: string;
  key_b64?: string;
  sort_key?: string;
  sort_key_b64?: string;
  value?: unknown;
  value_b64?: string;
  existed?: boolean;
  version?: string;
  expires_ms?: number;
}

export function resultOf<T>(item: Item): Result<T> {
  const result: Result<T> = {};
  if (item.value_b64 !== undefined) result.value = Buffer.from(item.value_b64, "base64") as T;
  if (item.value !== undefined) result.value = item.value as T;
  if (item.existed !== undefined) result.existed = item.existed;
  if (item.version !== undefined) result.version = item.version;
  if (item.expires_ms) result.expires = new Date(item.expires_ms);
  return result;
}

export function entryOf<T>(item: Item): Entry<T> {
  const entry = { key: item.key, ...resultOf<T>(item) } as Entry<T>;
  if (item.sort_key !== undefined) entry.sortKey = item.sort_key;
  if (item.key_b64 !== undefined) entry.key = (entry.keyBytes = Buffer.from(item.key_b64, "base64")).toString();
  if (item.sort_key_b64 !== undefined) {
    entry.sortKey = (entry.sortKeyBytes = Buffer.from(item.sort_key_b64, "base64")).toString();
  }
  return entry;
}
