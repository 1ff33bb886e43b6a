import type { Client, Session } from "./index.js";
import type { CookieOptions } from "./web.js";

declare global {
  namespace Express {
    interface Request {
      tidemark: Session;
    }
  }
}

export interface MiddlewareOptions extends CookieOptions {}

export interface StoreOptions {
  /** Of the keys: "sessions/" by default. */
  prefix?: string;
  /** For sessions whose cookie has no `maxAge`: a day by default. */
  ttlMs?: number;
  /** Stores a session in about half the space. Packages before release 0.5 cannot read such a session. */
  compact?: boolean;
}

export interface ExpressStoreOptions extends StoreOptions {
  /** Only a save extends a session's lifetime, and a page view does not. */
  disableTouch?: boolean;
  /** Migrates sessions from another store, such as connect-redis. Deploy step 1, then step 2 (docs/redis.md). */
  move?: { from: object; step: 1 | 2 };
}

/** Three of the methods that express-session declares as optional. */
export interface AllSessions {
  length(): Promise<number>;
  length(done: (error: any, length?: number) => void): void;
  /** Each session has an `id`, which `destroy` accepts. */
  all(): Promise<any[]>;
  all(done: (error: any, sessions?: any[]) => void): void;
  clear(done?: (error?: any) => void): void;
}

/**
 * Any object but a function, because `util.promisify` would take such a parameter for the callback. Without the first
 * member, the compiler would prefer express-session's own overload, which returns nothing.
 */
type SessionObject = { cookie: object } | (object & { [Symbol.hasInstance]?: never }) | Record<string, unknown>;

/** These methods of a store return a promise if they get no callback. */
export interface SessionPromises {
  /** Resolves to `null` if there is no such session. */
  get(id: string): Promise<any>;
  set(id: string, session: SessionObject): Promise<void>;
  touch(id: string, session: SessionObject): Promise<void>;
  destroy(id: string): Promise<void>;
  clear(): Promise<void>;
}

export interface SessionIds {
  /** The ids of the sessions that `all` lists. */
  ids(): Promise<string[]>;
  ids(done: (error: any, ids?: string[]) => void): void;
  /** Whether two ids name the same session. Each is a `req.sessionID`, or an id from `all` or `ids`. */
  isSameId(id: string, other: string): boolean;
}

/** Carries each user's session token in a signed cookie, and makes that session current for the request. */
export function middleware(options: MiddlewareOptions): (req: any, res: any, next: (error?: unknown) => void) => void;

/** A store for express-session, which is the first argument. */
export function sessionStore<Store>(
  expressSession: { Store: abstract new (...all: any[]) => Store },
  client: Client,
  options?: ExpressStoreOptions,
  // `util.promisify` takes its result from the last overload, so those without a callback come before the store's own.
): SessionPromises & { length(): Promise<number> } & Store & AllSessions & SessionIds;

export interface RateLimitInfo {
  totalHits: number;
  resetTime: Date | undefined;
}

export interface RateLimitStore {
  readonly prefix: string;
  readonly localKeys: boolean;
  init(options: { windowMs: number }): void;
  get(key: string): Promise<RateLimitInfo | undefined>;
  increment(key: string): Promise<RateLimitInfo>;
  decrement(key: string): Promise<void>;
  resetKey(key: string): Promise<void>;
  resetAll(): Promise<void>;
}

/** A store for express-rate-limit. Each limiter needs a prefix of its own: "rate-limits/" by default. */
export function rateLimitStore(client: Client, options?: { prefix?: string }): RateLimitStore;
