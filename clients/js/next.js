"use strict";
// Sessions for the App Router of Next.js.

const { Cookie } = require("./lib/cookie.js");
const { isForwardedHttps, respond, runToEnd, sessionOf } = require("./lib/web.js");

/** @param {import("./next.js").NextHeaders} next @param {import("./web.js").CookieOptions} options */
function nextSessions(next, options) {
  if (!next?.cookies || !next.headers) throw new TypeError("call nextSessions({ cookies, headers }, { secret })");
  const cookie = new Cookie(options);
  let hasWarned = false;

  async function begin() {
    const [headers, jar] = [await next.headers(), await next.cookies()];
    // The header has all cookies of one name, but only the jar has what an action of this request has set.
    const latest = jar.get(cookie.name);
    const cookies = `${headers.get("cookie") ?? ""}${latest ? `; ${cookie.name}=${latest.value || "none"}` : ""}`;
    return { headers, jar, session: sessionOf(cookie, headers, cookies) };
  }

  /** @param {Function} handler @returns {(request: any, ...more: any) => Promise<Response>} */
  const route = (handler) => async (request, ...more) =>
    respond(cookie, (await begin()).session, request, () => handler(request, ...more));

  /** @param {Function} body @returns {(...all: any) => Promise<any>} */
  const action = (body) => async (...all) => {
    const { headers, jar, session } = await begin();
    try {
      return await runToEnd(session, () => body(...all));
    } finally {
      // Also after redirect(), which throws.
      if (session.wrote) jar.set(cookie.fieldsOf(session, isForwardedHttps(headers)));
    }
  };

  /** @param {Function} component @returns {(...all: any) => Promise<any>} */
  const page = (component) => async (...all) => {
    const { session } = await begin();
    const { wrote } = session;
    try {
      return await runToEnd(session, () => component(...all));
    } finally {
      if (session.wrote && !wrote && !hasWarned) {
        hasWarned = true;
        const what = "a page cannot set the cookie, so its user may miss what it writes";
        process.emitWarning(`${what}: write in a server action or a route handler`, "TidemarkWarning");
      }
    }
  };

  return { route, action, page };
}

module.exports = { nextSessions };
