import type { CookieOptions } from "./web.js";

/** These two functions of "next/headers". */
export interface NextHeaders {
  cookies(): any;
  headers(): any;
}

/** Each runs a function in the session of the request's user. */
export interface NextSessions {
  /** For a route handler. */
  route<In extends Request, More extends unknown[]>(
    handler: (request: In, ...more: More) => Response | Promise<Response>,
  ): (request: In, ...more: More) => Promise<Response>;
  /** For a server action. */
  action<All extends unknown[], T>(body: (...all: All) => T): (...all: All) => Promise<Awaited<T>>;
  /** For a page, a layout or another server component. It cannot set the cookie, so it should only read. */
  page<All extends unknown[], T>(component: (...all: All) => T): (...all: All) => Promise<Awaited<T>>;
}

/** `onLost` gets the request's headers in place of the request. */
export function nextSessions(next: NextHeaders, options: CookieOptions): NextSessions;
