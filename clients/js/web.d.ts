import type { HistoryLost } from "./index.js";

export interface CookieOptions {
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
  /** A visitor with one of these cookies is not new. By default, the session cookies of the common frameworks. */
  loginCookies?: readonly string[];
  /** Is called when the cluster refuses a user's token. The request goes on in a new session, unless this throws. */
  onLost?: (req: any, error: HistoryLost) => unknown;
}

/** Runs a handler in its user's session, whose token it keeps in a signed cookie. */
export function withSession<In extends Request, More extends unknown[]>(
  handler: (request: In, ...more: More) => Response | Promise<Response>,
  options: CookieOptions,
): (request: In, ...more: More) => Promise<Response>;
