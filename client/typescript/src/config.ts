/** The settings of a client. All times are in milliseconds. */
export interface Config {
  /**
   * URLs such as `https://db1:7480`. The client uses one until it fails. The default is the
   * comma-separated list in `QUOIT_GATEWAY`, or else `http://127.0.0.1:7480`.
   */
  gateways?: string[];
  /** Logs in as a user of the cluster. */
  user?: string;
  password?: string;
  /** The gateway's bearer token, instead of a user. */
  token?: string;
  /** The CA certificates of https gateways, as PEM. By default Node's own are trusted. */
  ca?: string | Uint8Array;
  /** Transactions always use quorum, which is the default. */
  consistency?: "one" | "quorum" | "all";
  /** Limits a call with all its retries. The default is 30,000. */
  timeout?: number;
  /**
   * How long a gateway may take before the call moves to the next one. It does not apply to SQL,
   * nor to a write that cannot be retried. The default is 10,000.
   */
  attemptTimeout?: number;
}
