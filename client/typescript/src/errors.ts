/** What the gateway says about a failure. */
export interface Problem {
  status: number;
  code: string;
  detail: string;
  item?: number;
}

/** The base of the three outcomes of a failed call. */
export abstract class QuoitError extends Error {
  /** A stable name, such as `NO_QUORUM`. */
  readonly code: string;

  constructor(code: string, detail: string, cause?: unknown) {
    super(`${code}: ${detail}`, cause === undefined ? {} : { cause });
    this.name = new.target.name;
    this.code = code;
  }
}

/** Nothing was written. If the call was aborted, `cause` is the signal's reason. */
export class RefusedError extends QuoitError {
  /** The HTTP status: 401 and 403 for permissions, 429 and 503 if the cluster was unavailable. */
  readonly status: number;
  /** The index of the operation at which a transaction has failed. */
  item?: number;

  constructor(problem: Problem, cause?: unknown) {
    super(problem.code, problem.detail, cause);
    this.status = problem.status;
    this.item = problem.item;
  }
}

/** A condition such as `ifAbsent` does not hold. */
export class ConditionFailedError extends RefusedError {}

/** The write may have taken effect, or still may. `Client.resolve` finds out, given the key. */
export class OutcomeUnknownError extends QuoitError {
  constructor(detail: string, readonly idempotencyKey?: string, cause?: unknown) {
    super("UNKNOWN_OUTCOME", `the write may have taken effect: ${detail}`, cause);
  }
}

/**
 * The write has taken effect, but the value that it should return is gone: its reply was lost, and
 * the cluster stores only results of up to 128 KiB.
 */
export class ResultLostError extends QuoitError {
  constructor(detail = "its result is lost") {
    super("RESULT_LOST", `the write has taken effect, but ${detail}`);
  }
}

export function refusal(problem: Problem, cause?: unknown): RefusedError {
  return new (problem.status === 412 ? ConditionFailedError : RefusedError)(problem, cause);
}

export function isTemporary(problem: { status: number }): boolean {
  return problem.status === 429 || problem.status === 503;
}
