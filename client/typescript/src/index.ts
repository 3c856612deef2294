/**
 * A client of quoit's HTTP gateway. It retries by itself wherever that is safe, and fails over
 * between gateways, so a program needs no retry loop. Start with {@link Client}.
 */
export { Bucket, type Page, type Range, type ScanOptions } from "./bucket.js";
export { Client, type Counts, type QueryOptions, type QueryPage } from "./client.js";
export { ConditionFailedError, OutcomeUnknownError, QuoitError, RefusedError, ResultLostError } from "./errors.js";
export type { CallOptions, Conditions, Entry, Expiry, Key, Op, Ops, Patch, Result, WriteOptions } from "./ops.js";
export type { Limit, Placement, Tenant, TenantState } from "./tenant.js";
export type { Transaction } from "./transaction.js";
export type { Config } from "./config.js";
export type { Watcher, WatchEvent, WatchOptions } from "./watch.js";
