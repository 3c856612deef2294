// The retry rules. Once an attempt of a write may have taken effect, the call is in doubt. A later
// refusal then speaks only for its own attempt, so it is passed on only after the idempotency key
// has been cancelled.
//
// It uses node:http, because fetch does not tell whether a request was sent.
import { setMaxListeners } from "node:events";
import * as http from "node:http";
import * as https from "node:https";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

import type { Config } from "./config.js";
import { isTemporary, OutcomeUnknownError, type Problem, refusal, ResultLostError } from "./errors.js";
import { parse, stringify } from "./json.js";
import type { CallOptions } from "./ops.js";

const firstPause = 5;
const maxPause = 1000;
const idleTimeout = 60_000; // the gateway closes a connection after 75 s

export interface Request {
  path: string;
  params?: Record<string, string | number | boolean | undefined>;
  /** With a body it is a POST, and otherwise a GET. */
  body?: object;
  idempotencyKey?: string;
  /** The caller has chosen the key, so an earlier call may have used it. */
  named?: boolean;
  /** Called when an attempt of a write may have taken effect. */
  onDoubt?: () => void;
  writes?: boolean;
  /** A write that may take effect twice. */
  repeatable?: boolean;
  /** attemptTimeout does not apply. */
  slow?: boolean;
}

/** When a call has to end. */
export interface Limit {
  signal?: AbortSignal;
  deadline: number;
}

export interface Reply {
  headers: Record<string, string | string[] | undefined>;
  body: Uint8Array;
}

export interface Opened {
  response: AsyncIterable<Uint8Array> & Pick<Reply, "headers"> & { destroy(): void };
  cancel: () => void;
}

/** The failure of one attempt. */
export class Failure extends Error {
  constructor(
    readonly problem: Problem,
    /** The request may have been carried out. */
    readonly lost = false,
    readonly retryAfter = 0,
    cause?: unknown,
  ) {
    super(problem.detail, { cause });
  }
}

export function unreachable(error: unknown, lost: boolean): Failure {
  const { message, code = "" } = error as Error & { code?: string };
  if (!lost && /CERT|SIGNATURE|ISSUER/.test(code)) return new Failure({ status: 0, code: "TLS", detail: message }, false, 0, error);
  return new Failure({ status: 503, code: "UNREACHABLE", detail: message || code }, lost, 0, error);
}

/** A 5xx has written nothing only if it is the gateway's, and no proxy's. */
function failureOf(response: http.IncomingMessage, body: Buffer): Failure {
  const status = response.statusCode ?? 0;
  const isOurs = response.headers["content-type"] === "application/problem+json";
  const problem = isOurs
    ? (parse(body.toString()) as Problem)
    : { status, code: "HTTP", detail: `unexpected HTTP status ${status}` };
  const lost = status === 504 || (!isOurs && status >= 500);
  const retryAfter = 1000 * (Number(response.headers["retry-after"]) || 0);
  return new Failure(lost ? { ...problem, status: 503, code: "UNAVAILABLE" } : problem, lost, retryAfter);
}

/** Waits before the retry that follows attempt n. False if the call has to end first. */
export async function pause({ signal, deadline }: Limit, n: number, atLeast = 0): Promise<boolean> {
  const wait = atLeast + Math.random() * Math.min(firstPause * 2 ** n, maxPause);
  return performance.now() + wait < deadline && sleep(wait, true, { signal }).catch(() => false);
}

export class Transport {
  readonly consistency: Config["consistency"];
  private readonly gateways: URL[];
  private readonly agents: Record<string, http.Agent>; // by protocol
  private readonly authorization?: string;
  private readonly timeout: number;
  readonly attemptTimeout: number;
  private current = 0;

  constructor(config: Config) {
    const urls = config.gateways?.length ? config.gateways : (process.env.QUOIT_GATEWAY || "http://127.0.0.1:7480").split(",");
    const agent = { keepAlive: true, timeout: idleTimeout };
    this.agents = {
      "http:": new http.Agent(agent),
      "https:": new https.Agent({ ...agent, ca: config.ca === undefined ? undefined : Buffer.from(config.ca) }),
    };
    this.gateways = urls.map((url) => new URL(url));
    if (this.gateways.some((url) => !(url.protocol in this.agents) || url.username)) {
      throw new TypeError("a gateway must be a URL like http://127.0.0.1:7480, without a login");
    }
    if (config.user && config.token) throw new TypeError("give a user or a token, not both");
    if (config.user) this.authorization = `Basic ${Buffer.from(`${config.user}:${config.password ?? ""}`).toString("base64")}`;
    if (config.token) this.authorization = `Bearer ${config.token}`;
    this.consistency = config.consistency;
    this.timeout = config.timeout ?? 30_000;
    this.attemptTimeout = config.attemptTimeout ?? 10_000;
  }

  close(): void {
    for (const agent of Object.values(this.agents)) agent.destroy();
  }

  limit(options: CallOptions = {}): Limit {
    if (options.signal) setMaxListeners(0, options.signal); // many calls at once may share it
    return { signal: options.signal, deadline: performance.now() + (options.timeout ?? this.timeout) };
  }

  /** Sends a request, and returns the JSON of its reply. */
  async call<T>(request: Request, limit: Limit): Promise<T> {
    const { body } = await this.send(request, limit);
    try {
      return parse(Buffer.from(body).toString()) as T;
    } catch (error) {
      const detail = "invalid response from the gateway";
      if (request.writes) throw new OutcomeUnknownError(detail, request.idempotencyKey, error);
      throw refusal({ status: 502, code: "BAD_REPLY", detail }, error);
    }
  }

  async send(request: Request, limit: Limit): Promise<Reply> {
    const body = request.body && stringify(request.body);
    return this.retry(request, limit, (gateway) => this.attempt(gateway, request, body, limit));
  }

  /** One attempt, whose failure is ignored. */
  async tryOnce(request: Request, limit: Limit): Promise<void> {
    await this.attempt(this.current, request, stringify(request.body), limit).catch(() => undefined);
  }

  /** Runs `attempt` until it succeeds, the request may not be sent again, or the call has to end. */
  async retry<T>(request: Request, limit: Limit, attempt: (gateway: number) => Promise<T>): Promise<T> {
    const key = request.idempotencyKey;
    let inDoubt = false;
    let committed = false;
    for (let n = 0; ; n++) {
      const gateway = this.current;
      let failure: Failure;
      try {
        return await attempt(gateway);
      } catch (error) {
        if (!(error instanceof Failure)) throw error;
        failure = error;
      }
      const { problem } = failure;
      inDoubt ||= failure.lost && request.writes === true;
      if (inDoubt) request.onDoubt?.();
      if (problem.status === 503 && !limit.signal?.aborted && this.current === gateway) {
        this.current = (gateway + 1) % this.gateways.length;
      }
      const mayRetry = isTemporary(problem) && (!inDoubt || canRepeat(request));
      if (mayRetry && (await pause(limit, n, failure.retryAfter))) continue;

      const cause: unknown = limit.signal?.aborted ? limit.signal.reason : failure.cause;
      const unknown = new OutcomeUnknownError(problem.detail, key, cause);
      if (committed) throw new ResultLostError();
      if (isTemporary(problem) && (inDoubt || request.named)) throw unknown;
      if (!inDoubt || problem.code === "KEY_REUSED") throw refusal(problem, cause);
      if (key === undefined) throw unknown;
      committed = await this.resolve(key, limit).catch(() => Promise.reject(unknown));
      if (!committed) throw refusal(problem);
    }
  }

  async resolve(idempotencyKey: string, limit: Limit): Promise<boolean> {
    const reply = await this.call<{ outcome: string }>({ path: "/cancel", body: {}, idempotencyKey, named: true }, limit);
    return reply.outcome === "done";
  }

  private async attempt(gateway: number, request: Request, body: string | undefined, limit: Limit): Promise<Reply> {
    const left = limit.deadline - performance.now();
    const timeout = canRepeat(request) && !request.slow ? Math.min(left, this.attemptTimeout) : left;
    const { response, cancel } = await this.open(gateway, request, body, limit.signal, timeout);
    try {
      return { headers: response.headers, body: await buffer(response) };
    } catch (error) {
      throw unreachable(error, true);
    } finally {
      cancel();
    }
  }

  /**
   * Returns a response with status 200, and otherwise throws a Failure. The response is destroyed
   * after `timeout`, unless `cancel` is called first.
   */
  async open(gateway: number, request: Request, body: string | undefined, signal: AbortSignal | undefined, timeout: number): Promise<Opened> {
    const base = this.gateways[gateway] as URL;
    const url = new URL(`${base.pathname.replace(/\/$/, "")}/v1${request.path}`, base);
    for (const [name, value] of Object.entries(request.params ?? {})) {
      if (value !== undefined) url.searchParams.set(name, String(value));
    }
    const headers: http.OutgoingHttpHeaders = {};
    if (body !== undefined) headers["content-type"] = "application/json";
    if (this.authorization !== undefined) headers.authorization = this.authorization;
    if (request.idempotencyKey !== undefined) headers["idempotency-key"] = request.idempotencyKey;
    if (signal?.aborted) throw unreachable(new Error("the call was aborted"), false);

    const isSecure = url.protocol === "https:";
    const options = { method: body === undefined ? "GET" : "POST", headers, agent: this.agents[url.protocol] };
    const sent = (isSecure ? https : http).request(url, options);
    let connected = false;
    let stopped: Error | undefined;
    // An error given to destroy, as the option `signal` does, is thrown by a socket that is just
    // returning to the agent.
    const stop = (why: string) => (): void => {
      stopped = new Error(why);
      sent.destroy();
    };
    const [abort, expire] = [stop("the call was aborted"), stop(`${base.origin} has not answered in time`)];
    signal?.addEventListener("abort", abort);
    sent.once("close", () => signal?.removeEventListener("abort", abort));
    const timer = setTimeout(expire, Math.min(Math.max(timeout, 0), 2 ** 31 - 1));
    const connecting = setTimeout(() => {
      if (!connected) expire();
    }, this.attemptTimeout);
    const cancel = (): void => {
      clearTimeout(timer);
    };
    sent.once("socket", (socket) => {
      if (!socket.connecting) connected = true;
      else socket.once(isSecure ? "secureConnect" : "connect", () => (connected = true));
    });
    try {
      const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
        sent.on("response", resolve).on("error", reject).end(body);
      });
      if (response.statusCode === 200) return { response, cancel };
      throw failureOf(response, await buffer(response));
    } catch (error) {
      cancel();
      throw error instanceof Failure ? error : unreachable(stopped ?? error, connected);
    } finally {
      clearTimeout(connecting);
    }
  }
}

function canRepeat(request: Request): boolean {
  return !request.writes || request.repeatable === true || request.idempotencyKey !== undefined;
}
