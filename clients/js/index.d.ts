declare global {
  interface SymbolConstructor {
    readonly asyncDispose: unique symbol;
  }
}

/** The endpoint that a client uses, and why it went there. */
export interface Route {
  endpoint: string;
  reason: "first" | "nearest" | "failed" | "returned" | "unready" | "faster" | "forwards" | "congested" | "spread";
}

export interface ClientOptions {
  /** "ordered", the default, uses the first endpoint that works. "nearest" uses one of the nearest that are healthy. */
  route?: "ordered" | "nearest";
  /** Is called whenever the client moves to another endpoint, and when "nearest" has chosen the first. */
  onRoute?: (route: Route) => unknown;
  accessToken?: string;
  /** A file with the access token. It is read again whenever a node refuses the token. */
  tokenFile?: string;
  /** The certificate, in PEM, of the CA of the nodes. */
  ca?: string | Uint8Array;
  /** A PEM file with CA certificates. It is read again whenever a node's certificate fails verification. */
  caFile?: string;
  /** Options of `tls.connect`, such as `cert` and `key`. */
  tls?: object;
  /** For a call with all its tries: 10,000 by default. */
  timeoutMs?: number;
  /**
   * The connection limit per address, 64 by default. Calls beyond the limit wait. Lock renewals and the long polls of
   * `changes`, mirrors and locks do not count toward the limit.
   */
  maxConnections?: number;
  /** The staleness bound of reads in a session. By default the node's, which is 1,000. */
  maxStalenessMs?: number;
  /** Whether the reads of one turn of the event loop may share a request: true by default. */
  batchReads?: boolean;
}

export interface SessionOption {
  /** In place of the current session. */
  session?: Session;
}

export interface MirrorReadOptions extends SessionOption {
  /** Is called for each answer that an outage has let exceed the staleness bound. The age may be unknown. */
  onStale?: (ageMs: number | undefined) => unknown;
}

export interface ReadOptions extends MirrorReadOptions {
  /** 0 makes the read linearizable. */
  maxStalenessMs?: number;
  /** In an outage, a node may answer up to this age. It relaxes neither the session nor a linearizable read. */
  staleIfErrorMs?: number | "any";
  signal?: AbortSignal;
}

export interface DeleteOptions extends SessionOption {
  /**
   * The `version` of an entry, or "*" if the key only has to exist. If it is given as undefined, and without
   * `ifAbsent`, the key must be missing. `compareAndSet` and `compareAndDelete` are the clearer form.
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
  /** Ends the retries. */
  signal?: AbortSignal;
}

export interface DeletePrefixOptions extends SessionOption {
  /** Ends the call between two pages. */
  signal?: AbortSignal;
}

/** The entry that was read, or nothing if the key must be missing. */
export type Expected = Pick<Entry, "key" | "version"> | undefined | null;

export interface ScanOptions extends ReadOptions {
  /** Inclusive. A range stands in place of the prefix. */
  start?: string;
  /** Exclusive. */
  end?: string;
  after?: string;
  /** Of all pages together. */
  limit?: number;
  reverse?: boolean;
  keysOnly?: boolean;
  pageSize?: number;
}

export interface ChangesOptions extends Omit<ReadOptions, "staleIfErrorMs" | "onStale"> {
  /** In place of the prefix. */
  key?: string;
  since?: string;
  keysOnly?: boolean;
}

export interface Entry<T = any> {
  key: string;
  value: T;
  /** What `compareAndSet` compares. It is missing only while a cluster is upgraded from a release without versions. */
  version: string;
  /** The index of the key's last change: a fencing number, and what "if_index" in a transaction takes. */
  modIndex: number;
  /** What remains. */
  ttlMs?: number;
  servedBy?: string;
  /** Present if an outage has let the answer exceed the staleness bound. */
  stale?: true;
  /** The age of a stale answer, if the node knows it. */
  ageMs?: number;
}

export interface Change<T = any> {
  kind: "write" | "delete" | "expire";
  /** A string, unless neither a prefix nor a key was asked for. */
  key: any;
  /** Is undefined for a write too, with `keysOnly` or if its entry was too large. */
  value: T | undefined;
  index: number;
  /** To go on from here. Inside a transaction, this repeats the transaction. */
  since: string;
}

export interface Scan<T = any> extends AsyncIterableIterator<Entry<T>> {
  /** The position of the first page, for `changes`. It is known once the iteration has begun. */
  readonly since?: string;
}

export interface Changes<T = any> extends AsyncIterableIterator<Change<T>> {
  /** The position from which another iterator continues this one. */
  readonly since?: string;
  /** Resolves when "from now on" is fixed. */
  readonly ready: Promise<void>;
}

export type Operation =
  | readonly ["r", any, any]
  | readonly ["w" | "append", any, any]
  | readonly ["if_index", any, number]
  | readonly ["add", any, number | bigint]
  | readonly ["delete", any, any?]
  /** In a result, the number is missing if the key was. */
  | readonly ["set_ttl" | "set_ttl_if_none", any, number?];

/** What one user has written and seen. Concurrent calls may share it. */
export class Session {
  /**
   * Without a token the first read is linearizable. With "new" it is only within the staleness bound. With `onLost`, a
   * request whose token the cluster refuses calls that function, and is then repeated in a session without a token.
   */
  constructor(token?: string | null, options?: { onLost?: (error: HistoryLost) => unknown });
  /** The text with which another process continues this session. Without one, its first read is linearizable. */
  readonly token: string | undefined;
  /** Whether it has written or begun anew, so that whoever keeps the token for the user has to replace it. */
  wrote: boolean;
  /** Makes all calls of `body`, and of what it starts, part of this session. */
  run<T>(body: () => T): T;
  /**
   * Adds what a job or another service has written for this user, and counts as a write. If either side has no valid
   * token, the next read is linearizable. Pass a token from outside through `verifyToken` first.
   */
  include(token: Session | string | null | undefined): void;
}

/** Returns the session of the enclosing `run`, or that of the middleware. */
export function currentSession(): Session | undefined;

/** The same for all processes. Of several, the first signs and all are accepted. */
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
  /** By default the client's, or else 1,000. At least 100. */
  maxStalenessMs?: number;
  /** Treats a caller without a token as `new Session("new")`, so that the copy can answer. */
  assumeNew?: boolean;
  /** In an outage, the copy may answer up to this age, though only sessions that it covers. */
  staleIfErrorMs?: number | "any";
}

/** A prefix in the memory of this process. */
export interface Mirror<T = any> {
  readonly prefix: string;
  /** Like `Client.get`, but from memory if the copy covers the session and is within its bound. */
  get(key: string, options?: MirrorReadOptions): Promise<T | undefined>;
  /** All keys of the prefix with their values, by the same rule. */
  items(options?: MirrorReadOptions): Promise<Map<string, T>>;
  /** Whether the copy was loaded, and had caught up with the session, in time. No read needs this. */
  wait(options?: SessionOption & { timeoutMs?: number }): Promise<boolean>;
  /** Gives up the copy. Further reads go to a node. */
  close(): void;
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
  /** Ends the wait. It has no effect on a lock that is held. */
  signal?: AbortSignal;
}

/** A lock that is held, and is renewed in the background. */
export interface Lock {
  readonly name: string;
  /** It is higher than that of every earlier holder, and does not change on renewal. */
  readonly fencingToken: number;
  /** The key's version, for "if_index" in a transaction. Each renewal changes it. */
  readonly modIndex: number;
  /** It is aborted with a `LockLost` as soon as the lock may have been lost. A release does not abort it. */
  readonly signal: AbortSignal;
  /** Returns false if the lock may have been lost before. If no node answers, it warns, and the lock expires. */
  release(): Promise<boolean>;
  /** Like `Client.txn`, but only while the lock is held. Otherwise it writes nothing, and rejects with `LockLost`. */
  txn(operations: readonly Operation[], options?: SessionOption): Promise<Operation[]>;
  /** Releases the lock, and rejects with `LockLost` if it may have been lost. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** One client serves all users of a process. Values are JSON; an integer that a number cannot hold is a bigint. */
export class Client {
  /**
   * Connects only when it is used. Without endpoints it reads TIDEMARK_URL, TIDEMARK_ROUTE,
   * TIDEMARK_TOKEN_FILE and TIDEMARK_CA, and the default is 127.0.0.1:7410.
   */
  constructor(endpoints?: string | readonly string[], options?: ClientOptions);
  /** Is undefined if the key does not exist. */
  get<T = any>(key: string, options?: ReadOptions): Promise<T | undefined>;
  /** The value with its version. */
  read<T = any>(key: string, options?: ReadOptions): Promise<Entry<T> | undefined>;
  /** The values of up to 1,000 keys in one state, in the order of the keys. A missing key is undefined. */
  getMany<T = any>(keys: readonly string[] | ReadonlySet<string>, options?: ReadOptions): Promise<(T | undefined)[]>;
  /** Writes once, however often it is sent. */
  put<T>(key: string, value: T, options?: PutOptions): Promise<Entry<T>>;
  /** Whether the key existed. */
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
  /** @deprecated The number means milliseconds, and not seconds as in Redis. Call `expire(key, { ttlMs })` instead. */
  expire(key: string, ttlMs: number, options?: SessionOption): Promise<boolean>;
  /** Deletes the key and returns its value, or undefined if it was missing. Only one caller gets the value. */
  take<T = any>(key: string, options?: SessionOption): Promise<T | undefined>;
  /** Writes and returns what `change` makes of the value. After a conflict, `change` is called again. */
  update<T = any>(key: string, change: (value: T | undefined) => T | Promise<T>, options?: UpdateOptions): Promise<T>;
  /** Returns the number of deleted keys. It works page by page, so it is not atomic. */
  deletePrefix(prefix: string, options?: DeletePrefixOptions): Promise<number>;
  /** Carries out all operations or none, and returns them with the values that were read. */
  txn(operations: readonly Operation[], options?: SessionOption): Promise<Operation[]>;
  count(prefix?: string, options?: ReadOptions): Promise<number>;
  /** No page is older than the one before. */
  scan<T = any>(prefix?: string, options?: ScanOptions): Scan<T>;
  /** The changes after `since`, or else from now on, with none missing and none twice. `close()` ends them. */
  changes<T = any>(prefix?: string, options?: ChangesOptions): Changes<T>;
  /** Calls with the same arguments share one copy. */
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
  /**
   * Ends the mirrors, the `changes` iterators and the locks' waits and renewals, and closes the idle connections. Call
   * it before a memory snapshot, so that the resumed processes do not share the ids of their writes.
   */
  close(): void;
}

export class TidemarkError extends Error {
  readonly code?: number;
  readonly reason?: string;
  /** The node's description of the error. It is empty if no node has given one. */
  readonly problem: Record<string, any>;
}
/** The request had no effect, and never will. */
export class NoEffect extends TidemarkError { #private; }
/** The key does not have the version that the write demands. */
export class ConditionFailed extends NoEffect { #private; }
/** No endpoint has the changes since this position. Scan again. */
export class Compacted extends NoEffect { #private; }
/** No node could serve the request in time. */
export class Unavailable extends NoEffect { #private; }
/** The lock was not acquired in time. */
export class LockTimeout extends NoEffect { #private; }
/** The write may have taken effect, or may still do so. */
export class MayHaveHappened extends TidemarkError { #private; }
/** The cluster lacks what the session has seen: it was restored from a backup, or is another one. */
export class HistoryLost extends TidemarkError { #private; }
/** Another client may hold the lock now. */
export class LockLost extends TidemarkError { #private; }
