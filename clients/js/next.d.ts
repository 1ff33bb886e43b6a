import type { CookieOptions } from "./web.js";

/** The functions `cookies` and `headers` of "next/headers". */
export interface NextHeaders {
  cookies(): any;
  headers(): any;
}

/** Wrappers that run a function in the session of the request's user. */
export interface NextSessions {
  /** Wraps a route handler. */
  route<In extends Request, More extends unknown[]>(
    handler: (request: In, ...more: More) => Response | Promise<Response>,
  ): (request: In, ...more: More) => Promise<Response>;
  /** Wraps a server action. */
  action<All extends unknown[], T>(body: (...all: All) => T): (...all: All) => Promise<Awaited<T>>;
  /** Wraps a page, layout or other server component. */
  page<All extends unknown[], T>(component: (...all: All) => T): (...all: All) => Promise<Awaited<T>>;
}

/** Returns the session wrappers for Next.js. `onLost` receives the request's headers instead of the request. */
export function nextSessions(next: NextHeaders, options: CookieOptions): NextSessions;
