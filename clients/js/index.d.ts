/// <reference lib="esnext.disposable" />

/** The endpoint that a client uses, and why the client chose it. */
export interface Route {
  endpoint: string;
  reason: "first" | "nearest" | "failed" | "returned" | "unready" | "faster" | "forwards" | "congested" | "spread";
}

export interface ClientOptions {
  /** "ordered", the default, uses the first endpoint that works. "nearest" uses one of the nearest that are healthy. */
  route?: "ordered" | "nearest";
  /** Called whenever the client switches endpoints, and when the route "nearest" makes its first choice. */
  onRoute?: (route: Route) => unknown;
  accessToken?: string;
  /** A file with the access token. It is read again whenever a node refuses the token. */
  tokenFile?: string;
  /** The CA certificates with which the client verifies the nodes, and any revocation lists, in PEM. */
  ca?: string | Uint8Array;
  /** A PEM file with CA certificates, and any revocation lists. Each new connection uses its latest contents. */
  caFile?: string;
  /** Options of `tls.connect`, such as `cert` and `key`. */
  tls?: object;
  /** The timeout of a call, including its retries: 10,000 by default. */
  timeoutMs?: number;
  /**
   * The connection limit per address, 64 by default. Calls beyond the limit wait. Lock renewals and the long polls of
   * `changes`, mirrors and locks do not count toward the limit.
   */
  maxConnections?: number;
  /** How far a read in a session may lag behind the latest writes. Defaults to the node's setting, normally 1,000. */
  maxStalenessMs?: number;
  /** Whether the reads of one turn of the event loop may share a request: true by default. */
  batchReads?: boolean;
}

export interface SessionOption {
  /** The session to use instead of the current session. */
  session?: Session;
}

export interface MirrorReadOptions extends SessionOption {
  /** Called for each answer that exceeds the staleness bound because of an outage. `ageMs` may be unknown. */
  onStale?: (ageMs: number | undefined) => unknown;
}

export interface ReadOptions extends MirrorReadOptions {
  /** 0 makes the read linearizable. */
  maxStalenessMs?: number;
  /** In an outage, accepts data up to this age. Read-your-writes and linearizable reads keep their guarantees. */
  staleIfErrorMs?: number | "any";
  signal?: AbortSignal;
}

export interface DeleteOptions extends SessionOption {
  /**
   * Makes the call conditional: the key must have this `version`, or with "*", must exist. An explicit undefined
   * without `ifAbsent` requires a missing key. `compareAndSet` and `compareAndDelete` are clearer.
   */
  ifVersion?: string | number;
}

export interface WriteOptions extends SessionOption {
  ttlMs?: number;
}

export interface ExpireOptions extends SessionOption {
  ttlMs: number;
}

export interface PutOptions extends DeleteOptions, WriteOptions {
  ifAbsent?: boolean;
}

export interface UpdateOptions extends SessionOption {
  /** A new lifetime, or null for none. By default the key keeps what remains of its lifetime. */
  ttlMs?: number | null;
  /** Aborting this signal stops the retries. */
  signal?: AbortSignal;
}

export interface DeletePrefixOptions extends SessionOption {
  /** Aborting this signal stops the deletion between two pages of keys. */
  signal?: AbortSignal;
}

/** The entry from an earlier `read`, or undefined or null to require that the key is missing. */
export type Expected = Pick<Entry, "key" | "version"> | undefined | null;

export interface ScanOptions extends ReadOptions {
  /** The start of a key range, inclusive. Give either a range or a prefix. */
  start?: string;
  /** The end of the key range, exclusive. */
  end?: string;
  after?: string;
  /** The maximum number of entries over all pages. */
  limit?: number;
  reverse?: boolean;
  keysOnly?: boolean;
  pageSize?: number;
}

export interface ChangesOptions extends Omit<ReadOptions, "staleIfErrorMs" | "onStale"> {
  /** Watches this one key instead of a prefix. */
  key?: string;
  since?: string;
  keysOnly?: boolean;
}

export interface Entry<T = any> {
  key: string;
  value: T;
  /** The version that `compareAndSet` compares. Missing only if a proxy drops the header ETag. */
  version: string;
  /** The log index of the key's last change. Use it as a fencing token, or for "if_index" in a transaction. */
  modIndex: number;
  /** The key's remaining lifetime, if it has one. */
  ttlMs?: number;
  servedBy?: string;
  /** Present if the answer exceeds the staleness bound because of an outage. */
  stale?: true;
  /** The age of a stale answer, if the node knows it. */
  ageMs?: number;
}

export interface Change<T = any> {
  kind: "write" | "delete" | "expire";
  /** The changed key. It is a string if you watch a prefix or one key. */
  key: any;
  /** The written value. Undefined after a delete or expiry, with `keysOnly`, or if too large for the node's reply. */
  value: T | undefined;
  index: number;
  /** The position to pass to `changes` to resume here. Resuming within a transaction repeats all its changes. */
  since: string;
}

export interface Scan<T = any> extends AsyncIterableIterator<Entry<T>> {
  /** The log position of the first page, to pass to `changes`. It is set once the iteration has begun. */
  readonly since?: string;
}

export interface Changes<T = any> extends AsyncIterableIterator<Change<T>> {
  /** Pass this position to `changes` to resume where this iterator stopped. */
  readonly since?: string;
  /**
   * Resolves once the starting position is fixed, so that no later change is missed. This client's own writes wait for
   * that, but for at most a quarter of the timeout.
   */
  readonly ready: Promise<void>;
}

export type Operation =
  | readonly ["r", any, any]
  | readonly ["w" | "w_keep_ttl" | "append", any, any]
  | readonly ["if_index", any, number]
  | readonly ["add", any, number | bigint]
  | readonly ["delete", any, any?]
  /** Sets a key's lifetime in milliseconds. In a result, the number is missing if the key did not exist. */
  | readonly ["set_ttl" | "set_ttl_if_none", any, number?];

/** Tracks what one user has written and read, so that later reads include it. Concurrent calls may share a session. */
export class Session {
  /**
   * Continues the session of `token`. Without a token, the first read is linearizable. With "new", that read may be as
   * stale as `maxStalenessMs` allows. If the cluster refuses the token and `onLost` is given, the client calls `onLost`
   * and retries without a token.
   */
  constructor(token?: string | null, options?: { onLost?: (error: HistoryLost) => unknown });
  /** The token with which another process can continue this session. If undefined, the next read is linearizable. */
  readonly token: string | undefined;
  /** Set after a possible write, a reset or `include`. If it is set, replace the token that you keep for the user. */
  wrote: boolean;
  /** Runs `body` with this as the current session, including the async work that `body` starts. */
  run<T>(body: () => T): T;
  /**
   * Merges in another session's token, such as a background job's, so that later reads see its writes. Sets `wrote`. If
   * either session has no valid token, the next read is linearizable. Check an untrusted token with `verifyToken`
   * first.
   */
  include(token: Session | string | null | undefined): void;
}

/** Returns the session of the enclosing `run`, or that of the middleware. */
export function currentSession(): Session | undefined;

/** The signing secret, which all processes must share. In a list, the first signs and all are accepted. */
export type Secret = string | Uint8Array | readonly (string | Uint8Array)[];

/** Returns the session's token with a signature, as in the middleware's cookie, or "" if there is no token. */
export function signToken(session: Session | null | undefined, secret: Secret): string;

/** Returns the session of a signed token. If the text is missing or invalid, the session has no token. */
export function verifyToken(
  signed: string | null | undefined,
  secret: Secret,
  options?: { onLost?: (error: HistoryLost) => unknown },
): Session;

export interface MirrorOptions {
  /** How far the mirror may lag behind the cluster: at least 100. Defaults to the client's setting, or else 1,000. */
  maxStalenessMs?: number;
  /** Assumes that a session without a token has never written, so that the mirror can answer it from memory. */
  assumeNew?: boolean;
  /** In an outage, the mirror may return data up to this age, if the data includes all that the session has seen. */
  staleIfErrorMs?: number | "any";
}

/** An in-memory copy of the keys with a prefix, which is kept up to date. */
export interface Mirror<T = any> {
  readonly prefix: string;
  /**
   * Like `Client.get`, but reads from memory if the copy is fresh enough and has all that the session has seen. A
   * session without a token reads from a node, unless `assumeNew` applies.
   */
  get(key: string, options?: MirrorReadOptions): Promise<T | undefined>;
  /** Returns all keys of the prefix with their values, from memory under the same conditions as `get`. */
  items(options?: MirrorReadOptions): Promise<Map<string, T>>;
  /**
   * Waits until the copy is loaded and has caught up with the session. Returns false on timeout or after `close`.
   * Waiting is optional.
   */
  wait(options?: SessionOption & { timeoutMs?: number }): Promise<boolean>;
  /** Discards the in-memory copy. Later reads go to a node. */
  close(): void;
  [Symbol.dispose](): void;
  /** How many reads were answered from memory. */
  readonly hits: number;
  /** How many reads went to a node. */
  readonly misses: number;
}

export interface LockOptions extends SessionOption {
  /** How long the lock outlives a holder that has crashed: 10,000 by default, at least 100. */
  ttlMs?: number;
  /** How long to wait for another holder: by default for ever. With 0 there is one attempt. */
  timeoutMs?: number;
  /** Aborting this signal ends the wait for the lock, but does not release a held lock. */
  signal?: AbortSignal;
}

/** A lock that is held, and is renewed in the background. */
export interface Lock {
  readonly name: string;
  /** Higher than the fencing token of every earlier holder. A renewal does not change it. */
  readonly fencingToken: number;
  /** The log index of the lock key's last change, for "if_index" in a transaction. Each renewal changes it. */
  readonly modIndex: number;
  /** Aborted with `LockLost` as soon as the lock may have been lost. A normal release does not abort this signal. */
  readonly signal: AbortSignal;
  /**
   * Releases the lock. Returns false if it may already have been lost. If no node answers, warns and lets it expire.
   */
  release(): Promise<boolean>;
  /** Like `Client.txn`, but only while the lock is held. Otherwise it writes nothing, and rejects with `LockLost`. */
  txn(operations: readonly Operation[], options?: SessionOption): Promise<Operation[]>;
  /** Releases the lock. Rejects with `LockLost` if it may have been lost, unless `release` was called before. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** One client serves all users of a process. Values are JSON; an integer that a number cannot hold is a bigint. */
export class Client {
  /**
   * The client connects on first use. Without `endpoints`, it reads the environment variables TIDEMARK_URL (default
   * 127.0.0.1:7410), TIDEMARK_ROUTE, TIDEMARK_TOKEN_FILE and TIDEMARK_CA.
   */
  constructor(endpoints?: string | readonly string[], options?: ClientOptions);
  /** Returns the key's value, or undefined if the key does not exist. */
  get<T = any>(key: string, options?: ReadOptions): Promise<T | undefined>;
  /** Returns the key's value with its version, or undefined if the key does not exist. */
  read<T = any>(key: string, options?: ReadOptions): Promise<Entry<T> | undefined>;
  /** Reads up to 1,000 keys atomically. Returns their values in order, with undefined for a missing key. */
  getMany<T = any>(keys: readonly string[] | ReadonlySet<string>, options?: ReadOptions): Promise<(T | undefined)[]>;
  /** Writes the value. The write is applied at most once, even if the client retries it. */
  put<T>(key: string, value: T, options?: PutOptions): Promise<Entry<T>>;
  /** Deletes the key. Returns whether it existed. */
  delete(key: string, options?: DeleteOptions): Promise<boolean>;
  /** Writes only if the key is still as `expected`, and otherwise rejects with `ConditionFailed`. */
  compareAndSet<T>(key: string, expected: Expected, value: T, options?: WriteOptions): Promise<Entry<T>>;
  /** Deletes only if the key is still as `expected`, and otherwise rejects with `ConditionFailed`. */
  compareAndDelete(key: string, expected: Expected, options?: SessionOption): Promise<boolean>;
  /**
   * Adds `by` (1 by default) atomically, and returns the new value, which is a bigint beyond 2^53-1. A missing key
   * counts as 0. `ttlMs` applies only if the key has no lifetime.
   */
  increment(key: string, by?: number | bigint, options?: WriteOptions): Promise<number | bigint>;
  /** Makes the key expire `ttlMs` from now, and keeps its value. Returns whether the key existed. */
  expire(key: string, options: ExpireOptions): Promise<boolean>;
  /** Deletes the key and returns its value, or undefined if it was missing. Only one caller gets the value. */
  take<T = any>(key: string, options?: SessionOption): Promise<T | undefined>;
  /** Writes and returns `change(currentValue)`. After a conflicting write, calls `change` again. */
  update<T = any>(key: string, change: (value: T | undefined) => T | Promise<T>, options?: UpdateOptions): Promise<T>;
  /** Deletes the keys with this prefix, page by page and so not atomically. Returns how many were deleted. */
  deletePrefix(prefix: string, options?: DeletePrefixOptions): Promise<number>;
  /** Carries out all operations or none, and returns them with the values that were read. */
  txn(operations: readonly Operation[], options?: SessionOption): Promise<Operation[]>;
  count(prefix?: string, options?: ReadOptions): Promise<number>;
  /** Iterates over the entries with this prefix, page by page. No page shows an older state than the previous one. */
  scan<T = any>(prefix?: string, options?: ScanOptions): Scan<T>;
  /** Yields each change after `since`, or else from now on, exactly once. `Client.close` ends the iteration. */
  changes<T = any>(prefix?: string, options?: ChangesOptions): Changes<T>;
  /** Returns an in-memory copy of the keys with this prefix. Calls with the same arguments share one copy. */
  mirror<T = any>(prefix: string, options?: MirrorOptions): Mirror<T>;
  /** Waits for the lock. The caller has to release it. */
  lock(name: string, options?: LockOptions): Promise<Lock>;
  /** Runs `body` under the lock. Rejects with `LockLost` if the lock may have been lost before `body` ended. */
  lock<T>(name: string, body: (held: Lock) => T): Promise<Awaited<T>>;
  lock<T>(name: string, options: LockOptions, body: (held: Lock) => T): Promise<Awaited<T>>;
  /** The endpoint in use, and why. */
  readonly route: Route;
  status(): Promise<Record<string, any>>;
  members(): Promise<Record<string, any>>;
  /** Stops mirrors, `changes` iterators, lock waits and lock renewals, and closes idle connections. */
  close(): void;
  [Symbol.dispose](): void;
}

export class TidemarkError extends Error {
  readonly code?: number;
  readonly reason?: string;
  /** The node's description of the error. If no node has given one, it has at most the HTTP `status`. */
  readonly problem: Record<string, any>;
}
/** The request had no effect, and never will. */
export class NoEffect extends TidemarkError { #private; }
/** The key does not have the version that the write demands. */
export class ConditionFailed extends NoEffect { #private; }
/** The requested changes have been compacted away. Scan again to get a new position for `changes`. */
export class Compacted extends NoEffect { #private; }
/** No node could serve the request in time. */
export class Unavailable extends NoEffect { #private; }
/** The lock was not acquired in time. */
export class LockTimeout extends NoEffect { #private; }
/** The write may have taken effect, or may still do so. */
export class MayHaveHappened extends TidemarkError { #private; }
/** The cluster lacks data that the session has seen: it was restored from a backup, or is a different cluster. */
export class HistoryLost extends TidemarkError { #private; }
/** Another client may hold the lock now. */
export class LockLost extends TidemarkError { #private; }
