import type { StoreOptions } from "./express.js";
import type { Client } from "./index.js";
import type { CookieOptions } from "./web.js";

/** Carries each user's session token in a signed cookie, and makes that session current for the request. */
export function plugin(app: any, options: CookieOptions): Promise<void>;

export interface SessionStore {
  get(id: string, done: (error: any, session?: any) => void): void;
  set(id: string, session: any, done: (error?: any) => void): void;
  compareAndSet(id: string, generation: string, session: any, done: (error?: any) => void): void;
  destroy(id: string, done: (error?: any) => void): void;
}

/** A store for `@fastify/session`. */
export function sessionStore(client: Client, options?: StoreOptions): SessionStore;
