// Chooses how a write is sent: as a transaction with an idempotency key where that is possible, and
// otherwise without one.
import { randomUUID } from "node:crypto";

import { isTemporary, OutcomeUnknownError, type Problem, QuoitError, refusal, RefusedError, ResultLostError } from "./errors.js";
import { addressOf, isPlain, type Item, type Op, type Result, resultOf, wantsValue, writes } from "./ops.js";
import { type Limit, pause, type Transport } from "./transport.js";

/** How long to remember that a bucket's writes can have no idempotency key. */
const keylessFor = 60_000;

export type BatchResult = Result & { error?: QuoitError };

interface How {
  idempotencyKey?: string;
  named?: boolean;
  reservation?: number;
  /** It is a single write, which needs no transaction if it is plain. */
  isSingle?: boolean;
}

export class Writer {
  private readonly keylessUntil = new Map<string, number>();

  constructor(private readonly transport: Transport) {}

  async commit(ops: Op[], how: How, limit: Limit): Promise<Result[]> {
    const [first] = ops;
    if (!first || how.idempotencyKey !== undefined || !ops.some(writes)) {
      return this.transaction(ops, { ...how, named: ops.some(writes) }, limit);
    }

    const plain = how.isSingle === true && isPlain(first);
    const withoutKey = async (): Promise<Result[]> => {
      const results: BatchResult[] = await (plain ? this.batch(ops, limit) : this.transaction(ops, how, limit));
      if (results[0]?.error) throw results[0].error;
      return results;
    };
    if ((plain && first.options.repeatable) || performance.now() < (this.keylessUntil.get(first.bucket) ?? 0)) {
      return withoutKey();
    }
    try {
      return await this.transaction(ops, { ...how, idempotencyKey: randomUUID() }, limit);
    } catch (error) {
      if (!(error instanceof RefusedError)) throw error;
      const lacksSetup = error.status === 501 || error.status === 403 || (plain && error.code === "NOT_STRONG");
      if (!lacksSetup && !(plain && error.status === 413)) throw error;
      const results = await withoutKey();
      if (lacksSetup) this.keylessUntil.set(first.bucket, performance.now() + keylessFor);
      return results;
    }
  }

  private async transaction(ops: Op[], { idempotencyKey, named, reservation }: How, limit: Limit): Promise<Result[]> {
    const body = { items: ops.map((op) => op.item) };
    const request = { path: "/transactions", params: { reservation }, body, idempotencyKey, named, writes: ops.some(writes) };
    const { items } = await this.transport.call<{ items?: Item[] }>(request, limit);
    if (!items && ops.some(wantsValue)) throw new ResultLostError();
    return ops.map((_, i) => resultOf(items?.[i] ?? {}));
  }

  async batch(ops: Op[], limit: Limit): Promise<BatchResult[]> {
    const all: { op: Op; result: BatchResult }[] = ops.map((op) => ({ op, result: {} }));
    for (let todo = all, n = 0; todo.length > 0 && (n === 0 || (await pause(limit, n))); n++) {
      const results = await this.batchOnce(todo.map(({ op }) => op), limit);
      const last = new Map(todo.map(({ op }) => [addressOf(op), op]));
      todo = todo.filter((entry, i) => {
        const { result, mayRetry } = results[i] as (typeof results)[0];
        if (!result.error || !(entry.result.error instanceof OutcomeUnknownError)) entry.result = result;
        // A later operation on the same key has run, and must not be overtaken.
        return mayRetry && last.get(addressOf(entry.op)) === entry.op;
      });
    }
    return all.map(({ result }) => result);
  }

  private async batchOnce(ops: Op[], limit: Limit): Promise<{ result: BatchResult; mayRetry: boolean }[]> {
    let inDoubt = false;
    const request = {
      onDoubt: () => void (inDoubt = true),
      path: "/batch",
      params: { consistency: this.transport.consistency },
      body: { items: ops.map((op) => op.item) },
      writes: ops.some(writes),
      repeatable: ops.every((op) => op.options.repeatable === true || !writes(op)),
    };
    try {
      const { items } = await this.transport.call<{ items: (Item & Problem)[] }>(request, limit);
      return items.map((item, i) => {
        if (item.status === 200) return { result: resultOf(item), mayRetry: false };
        if (item.code === "NOT_FOUND") return { result: { existed: false }, mayRetry: false };
        const op = ops[i] as Op;
        const error = item.status === 504 || (inDoubt && writes(op)) ? new OutcomeUnknownError(item.detail) : refusal(item);
        return { result: { error }, mayRetry: item.status === 504 ? op.options.repeatable === true : isTemporary(item) };
      });
    } catch (error) {
      if (!(error instanceof QuoitError)) throw error;
      return ops.map(() => ({ result: { error }, mayRetry: false }));
    }
  }
}
