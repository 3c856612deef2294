import { Bucket } from "./bucket.js";
import type { Config } from "./config.js";
import { type QuoitError, refusal } from "./errors.js";
import type { CallOptions, CommitOptions, Op, Result } from "./ops.js";
import { transact, type Transaction } from "./transaction.js";
import { Transport } from "./transport.js";
import { Writer } from "./writer.js";

export interface QueryOptions extends CallOptions {
  /** The `next` of an earlier page of the same query, with the same parameters. */
  page?: string;
}

/** The result of a SELECT, up to its LIMIT. */
export interface QueryPage<Row> {
  columns: string[];
  rows: Row[];
  /** The token of the next page. A page may be short even if there is a next one. */
  next?: string;
  /** More rows may follow the LIMIT, but this query has no further pages. */
  truncated: boolean;
  warnings: string[];
}

/** What an UPDATE or DELETE has done. */
export interface Counts {
  matched: number;
  changed: number;
  /** Rows that others have changed meanwhile, so that they no longer match. */
  skipped: number;
}

/**
 * Create one client, and share it. A failed write throws a `RefusedError` if nothing was written,
 * and an `OutcomeUnknownError` if it may have taken effect.
 *
 * A write to a strong bucket is sent with an idempotency key, so that it takes effect once however
 * often it is retried. That needs gateways with `--idempotency-bucket`, and a user who may use that
 * bucket. Otherwise, and in other buckets, a write whose reply is lost is not retried.
 */
export class Client {
  private readonly transport: Transport;
  private readonly writer: Writer;

  /** It does not connect yet. */
  constructor(config: Config = {}) {
    this.transport = new Transport(config);
    this.writer = new Writer(this.transport);
  }

  /** Closes all connections. Idle ones do not keep a program from ending. */
  close(): void {
    this.transport.close();
  }

  /** It does not check that the bucket exists. */
  bucket<T = unknown>(name: string): Bucket<T> {
    return new Bucket(name, this.transport, this.writer);
  }

  /**
   * Runs up to 1,000 gets, plain puts and plain deletes, in any buckets, and throws the first error.
   * The other operations may still have run; `batchSettled` tells which. Operations on the same key
   * run in order. A write whose reply is lost is retried only if it is `repeatable`.
   */
  async batch(ops: Op[], options?: CallOptions): Promise<Result[]> {
    const results = await this.batchSettled(ops, options);
    const error = results.find((result) => result.error)?.error;
    if (error) throw error;
    return results;
  }

  /** Like `batch`, but each result has its own `error`. */
  async batchSettled(ops: Op[], options?: CallOptions): Promise<(Result & { error?: QuoitError })[]> {
    return this.writer.batch(ops, this.transport.limit(options));
  }

  /**
   * Runs operations on keys of strong buckets as one transaction: if all their conditions hold, all
   * take effect at one instant, and otherwise none does.
   */
  async commit(ops: Op[], options: CommitOptions = {}): Promise<Result[]> {
    return this.writer.commit(ops, { idempotencyKey: options.idempotencyKey }, this.transport.limit(options));
  }

  /**
   * Runs `body`, and commits its writes if no key that it has read has changed. Otherwise it runs
   * `body` again, so that should have no other effects. All keys must be in strong buckets.
   *
   * If `body` throws, nothing is written, and the error is passed on once it is checked that the
   * values which `body` has read existed together. After two conflicts the keys are reserved for
   * each run, so that busy keys cannot starve it.
   */
  async transact<R>(body: (tx: Transaction) => Promise<R> | R, options?: CallOptions): Promise<R> {
    return transact(this.transport, this.writer, body, this.transport.limit(options));
  }

  /**
   * Tells whether the write with this idempotency key has taken effect. If not, it never will, and
   * the key cannot be used again. It works for 24 hours after the write, for the same user.
   */
  async resolve(idempotencyKey: string, options?: CallOptions): Promise<boolean> {
    return this.transport.resolve(idempotencyKey, this.transport.limit(options));
  }

  /** Runs a SELECT, with one of `params` for each `?`, and returns one page. Only the last can be empty. */
  async query<Row = Record<string, unknown>>(sql: string, params: unknown[] = [], options: QueryOptions = {}): Promise<QueryPage<Row>> {
    type Reply = { columns: string[]; rows: Row[]; page?: string | null; truncated?: boolean; remarks?: string[] };
    const limit = this.transport.limit(options);
    for (let page = options.page; ; ) {
      const request = { path: "/query", params: { consistency: this.transport.consistency }, body: { sql, params, page }, slow: true };
      const { columns, rows, truncated = false, remarks = [], ...reply } = await this.transport.call<Reply>(request, limit);
      const next = reply.page ?? undefined;
      if (rows.length > 0 || next === undefined || next === page) return { columns, rows, next, truncated, warnings: remarks };
      page = next;
    }
  }

  /**
   * Iterates over the rows of all pages of a SELECT, whose LIMIT is then the size of a page. If the
   * query has no further pages and reaches its LIMIT, the iteration ends with an error.
   */
  async *queryAll<Row = Record<string, unknown>>(sql: string, params: unknown[] = [], options: QueryOptions = {}): AsyncGenerator<Row, void> {
    let page = options.page;
    do {
      const { rows, next, truncated } = await this.query<Row>(sql, params, { ...options, page });
      yield* rows;
      if (truncated) throw refusal({ status: 0, code: "TRUNCATED", detail: "this query cannot be continued after its LIMIT" });
      page = next;
    } while (page !== undefined);
  }

  /**
   * Runs an UPDATE or DELETE. Each row changes atomically, but the statement is no transaction, and
   * is not retried once it may have begun.
   */
  async execute(sql: string, params: unknown[] = [], options?: CallOptions): Promise<Counts> {
    const request = { path: "/execute", params: { consistency: this.transport.consistency }, body: { sql, params }, writes: true };
    const { matched, changed, skipped } = await this.transport.call<Counts>(request, this.transport.limit(options));
    return { matched, changed, skipped };
  }
}
