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
}

export interface ExpressStoreOptions extends StoreOptions {
  /** Migrates sessions from another store, such as connect-redis. Deploy step 1, then step 2 (docs/redis.md). */
  move?: { from: object; step: 1 | 2 };
}

/** Three of the methods that express-session declares as optional. */
export interface AllSessions {
  length(done: (error: any, length?: number) => void): void;
  all(done: (error: any, sessions?: any[]) => void): void;
  clear(done?: (error?: any) => void): void;
}

/** Carries each user's session token in a signed cookie, and makes that session current for the request. */
export function middleware(options: MiddlewareOptions): (req: any, res: any, next: (error?: unknown) => void) => void;

/** A store for express-session, which is the first argument. */
export function sessionStore<Store>(
  expressSession: { Store: abstract new (...all: any[]) => Store },
  client: Client,
  options?: ExpressStoreOptions,
): Store & AllSessions;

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
