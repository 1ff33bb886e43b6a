import type { Client, HistoryLost, Session } from "./index.js";

declare global {
  namespace Express {
    interface Request {
      tidemark: Session;
    }
  }
}

export interface MiddlewareOptions {
  /** The same for all web servers. Of several, the first signs and all are accepted. */
  secret: string | Uint8Array | readonly (string | Uint8Array)[];
  cookieName?: string;
  domain?: string;
  /** By default, whether the request came by HTTPS. */
  secure?: boolean;
  sameSite?: "Lax" | "Strict" | "None" | "lax" | "strict" | "none";
  maxAgeMs?: number;
  /** Treats a visitor without the cookie as `new Session("new")`, whose reads need no trip to the leader. */
  assumeNew?: boolean;
  /** Is called when the cluster refuses a user's token. The request goes on in a new session, unless this throws. */
  onLost?: (req: any, error: HistoryLost) => unknown;
}

export interface StoreOptions {
  /** Of the keys: "sessions/" by default. */
  prefix?: string;
  /** For sessions whose cookie has no `maxAge`: a day by default. */
  ttlMs?: number;
}

/** Carries each user's session token in a signed cookie, and makes that session current for the request. */
export function middleware(options: MiddlewareOptions): (req: any, res: any, next: (error?: unknown) => void) => void;

/** A store for express-session, which is the first argument. */
export function sessionStore<Store>(
  expressSession: { Store: abstract new (...all: any[]) => Store },
  client: Client,
  options?: StoreOptions,
): Store;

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
