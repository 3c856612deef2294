import type { CallOptions } from "./ops.js";
import type { Transport } from "./transport.js";

/** Where a tenant's partitions are stored. */
export interface Placement {
  /** A tag of nodes; `any` removes the pin. */
  on?: string;
  /** The tag or region of the primaries. */
  lead?: string;
  replicas?: number;
}

/** What is left out is unlimited. The rates are per second. */
export interface Limit {
  quotaBytes?: number;
  rate?: number;
  byteRate?: number;
}

export interface TenantState {
  /** It accepts writes. */
  open: boolean;
  /** Some of its data is not yet where it is pinned to. */
  moving: boolean;
  partitions: (Placement & { nodes: string[] })[];
  limit: Limit & { usedBytes?: number };
  warnings?: string[];
}

/** A tenant of a list bucket. Changing it needs the admin permission. All changes may be repeated. */
export class Tenant {
  /** @internal */
  constructor(private readonly transport: Transport, private readonly path: string) {}

  private async call(action: string, body: object | undefined, options?: CallOptions): Promise<TenantState> {
    type Reply = Omit<TenantState, "limit"> & { limit: Partial<Record<string, number>> };
    const request = { path: this.path + action, body, writes: body !== undefined, repeatable: true };
    const { limit, ...state } = await this.transport.call<Reply>(request, this.transport.limit(options));
    return { ...state, limit: { quotaBytes: limit.quota_bytes, rate: limit.rate, byteRate: limit.byte_rate, usedBytes: limit.used_bytes } };
  }

  state(options?: CallOptions): Promise<TenantState> {
    return this.call("", undefined, options);
  }

  /** Gives a closed tenant a partition, and waits until it accepts writes. */
  open(where: Placement = {}, options?: CallOptions): Promise<TenantState> {
    return this.call("/open", where, options);
  }

  /** Starts to move the tenant. It is there once its state is no longer `moving`. */
  pin(where: Placement, options?: CallOptions): Promise<TenantState> {
    return this.call("/pin", where, options);
  }

  /** Replaces the tenant's limit. */
  setLimit({ quotaBytes, rate, byteRate }: Limit, options?: CallOptions): Promise<TenantState> {
    return this.call("/limit", { quota_bytes: quotaBytes ?? null, rate: rate ?? null, byte_rate: byteRate ?? null }, options);
  }
}
