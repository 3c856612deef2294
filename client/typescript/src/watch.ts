import type { Range } from "./bucket.js";
import { isTemporary, type Problem, refusal } from "./errors.js";
import { parse, stringify } from "./json.js";
import { type CallOptions, type Entry, entryOf, type Item, type Key } from "./ops.js";
import { type Limit, type Opened, pause, type Request, type Transport, unreachable } from "./transport.js";

/** Three of the gateway's heartbeats, in milliseconds. */
const maxSilence = 45_000;

/** By default a watch begins now. `timeout` limits only its start, and `signal` ends it. */
export interface WatchOptions extends Range, CallOptions {
  /** Begin with all existing records, unless there is a token. */
  initial?: boolean;
  /** That of an earlier watcher with the same range. */
  token?: string;
}

/**
 * The present state of a key that has changed. States in between may be skipped, and an event may
 * be repeated. `ready` says that the watch has caught up, and comes again after each reconnection.
 */
export type WatchEvent<T = unknown> =
  | ({ type: "put" } & Entry<T>)
  | ({ type: "delete" } & Omit<Entry, "value" | "version" | "expires">)
  | { type: "drop"; /** True for each key that is gone. */ drops(key: Key): boolean }
  | { type: "ready" };

type Block = Partial<Record<string, string>>;

/** The blocks of a stream of server-sent events. It ends after a silence. */
async function* blocksOf({ response }: Opened): AsyncGenerator<Block, void> {
  const decoder = new TextDecoder();
  const watchSilence = (): NodeJS.Timeout => setTimeout(() => { response.destroy(); }, maxSilence);
  let timer = watchSilence();
  let rest = "";
  try {
    for await (const chunk of response) {
      clearTimeout(timer); // the time that the caller takes is no silence
      const text = decoder.decode(chunk, { stream: true });
      const texts = text.includes("\n") ? (rest + text).split("\n\n") : [rest + text];
      rest = texts.pop() ?? "";
      for (const block of texts) {
        yield Object.fromEntries(block.split("\n").map((line) => [line.slice(0, line.indexOf(":")), line.slice(line.indexOf(":") + 2)]));
      }
      timer = watchSilence();
    }
  } finally {
    clearTimeout(timer);
  }
}

function dropOf(data: { start?: string; start_b64?: string; end?: string; end_b64?: string; by_first_part: boolean }): WatchEvent<never> {
  const bytes = (text = "", base64 = ""): Buffer => Buffer.concat([Buffer.from(text), Buffer.from(base64, "base64")]);
  const [start, end] = [bytes(data.start, data.start_b64), bytes(data.end, data.end_b64)];
  const drops = (key: Key): boolean => {
    const whole = Buffer.from(key);
    const part = data.by_first_part && whole.includes(":") ? whole.subarray(0, whole.indexOf(":")) : whole;
    return part.compare(start) >= 0 && (end.length === 0 || part.compare(end) < 0);
  };
  return { type: "drop", drops };
}

function eventOf<T>({ event: type, data = "null" }: Block): WatchEvent<T> | undefined {
  const fields = parse(data);
  if (type === "error" && !isTemporary(fields as Problem)) throw refusal(fields as Problem);
  if (type === "put" || type === "delete") return { type, ...entryOf<T>(fields as Item) };
  if (type === "drop") return dropOf(fields as Parameters<typeof dropOf>[0]);
  return type === "ready" ? { type } : undefined;
}

/**
 * Follows a bucket's changes. It resumes by itself after a lost connection, at any gateway, and
 * misses no key's last state. Leaving the loop, `close` and the signal all end it without an error.
 * If it cannot resume, it throws a `RefusedError` with the code `TOO_OLD`.
 */
export class Watcher<T = unknown> implements AsyncIterable<WatchEvent<T>> {
  /** Resumes after the last event that was returned. Store it once you have handled an event. */
  token: string;
  private readonly closing = new AbortController();
  private blocks?: AsyncGenerator<Block, void>;

  private constructor(private readonly transport: Transport, private readonly request: Request, private readonly options: WatchOptions) {
    this.token = options.token ?? "";
    if (options.signal?.aborted) this.close();
    options.signal?.addEventListener("abort", this.close);
  }

  /** @internal */
  static async open<T>(transport: Transport, request: Request, options: WatchOptions): Promise<Watcher<T>> {
    const watcher = new Watcher<T>(transport, request, options);
    try {
      await watcher.connect({ ...transport.limit(options), signal: watcher.closing.signal });
    } catch (error) {
      watcher.close();
      throw error;
    }
    return watcher;
  }

  readonly close = (): void => {
    this.options.signal?.removeEventListener("abort", this.close);
    this.closing.abort(this.options.signal?.reason);
    void this.blocks?.return();
  };

  /** The gateway's first block has a token, and no event. */
  private async connect(limit: Limit): Promise<void> {
    await this.transport.retry(this.request, limit, async (gateway) => {
      const timeout = Math.min(this.transport.attemptTimeout, limit.deadline - performance.now());
      const opened = await this.transport.open(gateway, this.request, stringify({ token: this.token }), limit.signal, timeout);
      this.blocks = blocksOf(opened);
      const first = await this.nextBlock().finally(opened.cancel);
      if (!first) throw unreachable(new Error("the stream has ended at once"), true);
    });
  }

  private async nextBlock(): Promise<Block | undefined> {
    const block = (await this.blocks?.next().catch(() => undefined))?.value ?? undefined;
    if (this.closing.signal.aborted) return undefined;
    this.token = block?.id ?? this.token;
    return block;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<WatchEvent<T>, void> {
    const forever = { signal: this.closing.signal, deadline: Infinity };
    try {
      for (;;) {
        const block = await this.nextBlock();
        const event = block && eventOf<T>(block);
        if (event) yield event;
        if (!block && !(await pause(forever, 4))) return;
        if (!block) await this.connect(forever);
      }
    } catch (error) {
      if (!this.closing.signal.aborted) throw error;
    } finally {
      this.close();
    }
  }
}
