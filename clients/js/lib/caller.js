"use strict";
// Runs a client's calls: adds the session token and the write id, and retries across the endpoints.

const { setTimeout: sleep } = require("node:timers/promises");
const { Access } = require("./access.js");
const { Attempts } = require("./attempts.js");
const { Endpoint } = require("./endpoint.js");
const { HistoryLost, MayHaveHappened, NoEffect, TidemarkError, Unavailable, refusal } = require("./errors.js");
const { Dial } = require("./fallbacks.js");
const { Findings } = require("./findings.js");
const { parse } = require("./json.js");
const { FOREIGN, Routing } = require("./routing.js");
const { Session, parseToken } = require("./session.js");
const { Tries } = require("./tries.js");
const { Trust } = require("./trust.js");

/**
 * @typedef {import("./session.js").Token} Token
 * @typedef {Record<string, string>} Headers
 *
 * @typedef {object} Request
 * @property {string} method
 * @property {string} target
 * @property {string} [body]
 * @property {boolean} [writes]
 * @property {Headers} [condition]
 * @property {boolean} [hasPosition] the request resumes a change stream, so a HistoryLost error may concern the
 *   stream's position instead of the session
 * @property {number} [waitsMs] how long the node may hold the request, as in a long poll
 * @property {number | "any"} [staleIfErrorMs] sent as `stale_if_error_ms`
 * @property {number} [urgentMs] an upper limit on the timeout; such a request also never waits for a free connection
 * @property {AbortSignal} [signal] never set for users' writes, because the session would not record that an aborted
 *   write may have been applied
 * @property {boolean} [hasFallback] give up after a failed or slow try, because the caller has a fallback
 * @property {boolean} [needsLevel] a cluster whose level is too low refuses the request at once
 * @property {() => boolean} [isAborted] whether the application has aborted a read of this batch, which goes on
 * @property {number} [deadline] the call's original deadline, if the call began with an earlier request
 * @property {boolean} [inBackground] the request does not keep the process alive
 * @property {boolean} [hasSoftBound] omit the staleness bound at a lazy replica, which lags on purpose to expose the
 *   application's mistakes
 * @property {boolean} [opens] the request asks for a client id, which writes need
 * @property {boolean} [reopens] the request asks for a new client id, because a node refused the previous one
 * @property {Writer} [writer] use this writer instead of the client's current one
 *
 * In a reply, `judged` holds the tokens that the session had before the call. `token` covers all of those tokens.
 * `Reads` sets `mark` if the reply is older than its staleness bound.
 * @typedef {{found: boolean, headers: Record<string, any>, body: any, token?: Token, judged: Token[],
 *   mark?: Mark}} Reply
 * @typedef {{stale: true, ageMs: number | undefined}} Mark
 *
 * @typedef {import("./attempts.js").Outcome} Outcome
 * @typedef {import("./tries.js").Try & {result: import("./tries.js").Result}} Ended
 *
 * The request for a client id, with the latest deadline of the writes that wait for that id.
 * @typedef {{deadline: number, found: Findings, waiters: Set<(error: unknown) => void>}} Opening
 *
 * @typedef {object} Writer a client id and its sequence numbers, with which the cluster deduplicates writes
 * @property {number} client
 * @property {string} key
 * @property {number} last
 * @property {Set<number>} open the sequence numbers of the writes in flight, in ascending order
 * @property {number} forgotten the cluster has discarded the results of all writes up to this sequence number, and
 *   refuses late duplicates of those writes
 * @property {number} lastDeletion the sequence number of the last write whose result contains deleted values
 * @property {boolean} [isCleaning]
 */

const LOCAL_ENDPOINT = "127.0.0.1:7410";
// A linearizable read of the key "", which has a node validate a session token. It works even if access is restricted
// to a prefix.
const PROBE = { method: "GET", target: "/v1/key?key=&max_staleness_ms=0" };
// The error codes that result from applying a write, and so are final. Other codes describe only one try.
const OUTCOMES = [14, 20, 22];
const MISSING = 20;
const BUSY = [11, 13];
// These errors mean that the cluster has forgotten the client id, or that another process uses it too, as when both
// were resumed from one memory snapshot.
const UNUSABLE_ID = ["outcome_forgotten", "seq_reused"];
const EMPTY_WRITE = { method: "POST", target: "/v1/txn", body: '{"txn":[]}', writes: true, urgentMs: 2000 };
const FORGET_AFTER_MS = 100; // the delay before a cleanup write, which a busy client's next write makes unnecessary

/** @param {unknown[]} result the result of one operation in a transaction */
const hasDeletedValue = (result) => result[0] === "delete" && result.length > 2;

/** The cluster refused the write's client id, and no try of the write can still take effect. */
class UnusableId extends NoEffect {}

/**
 * Parses a response into a `reply` or a node's error (`problem`). Returns neither if it did not come from a node.
 * @param {import("./connection.js").Response} response @param {boolean} writes
 * @returns {{reply?: Reply, problem?: Record<string, any>}}
 */
function understand({ status, headers, body: text }, writes) {
  let body, token;
  try {
    body = parse(text);
    token = headers["tidemark-session"] ? parseToken(String(headers["tidemark-session"])) : undefined;
  } catch {
    return {};
  }
  const reply = { found: status === 200, headers, body, token, judged: [], mark: undefined };
  if (reply.found) return writes && body?.commit_index === undefined ? {} : { reply };
  const isProblem = headers["content-type"]?.startsWith("application/problem+json");
  if (!isProblem || !["none", "unknown"].includes(body?.effect)) return {};
  return body.code === MISSING || body.reason === "index_mismatch" ? { reply } : { problem: body };
}

/** Whether a healthy node can serve this read locally and at once, given a session token. @param {Request} request */
const isQuickRead = ({ target }) => /^\/v1\/(key\?|batch-read)/.test(target) && !target.includes("max_staleness_ms=0");

/**
 * Whether the status means that the endpoint refused the access token or the host name. Returns false for a request
 * with a fallback (a batch read). A failed batch is retried as single reads, and those reads detect the refusal.
 * @param {Request} request @param {number} status
 */
const isDenial = ({ hasFallback }, status) => !hasFallback && [401, 403, 421].includes(status);

class Caller {
  /** Whether a lazy replica, which lags on purpose for tests, has answered. */
  isLazy = false;
  #access;
  #timeoutMs;
  #routing;
  /** @type {Writer | undefined} */
  #writer;
  /** The client id in use before close(). The cluster may still hold its write results. @type {Writer | undefined} */
  #closedWriter;
  /** @type {Opening | undefined} */
  #opening;
  #wasUnusable = false;

  /** @param {string | readonly string[]} endpoints @param {import("../index.js").ClientOptions} options */
  constructor(endpoints, options) {
    const { accessToken, tokenFile, timeoutMs = 10_000, maxConnections = 64, route, onRoute } = options;
    const texts = typeof endpoints === "string" ? endpoints.split(",") : endpoints;
    if (!Array.isArray(texts) || !texts.length) throw new TypeError("endpoints must be a string or a list of strings");
    if (!(typeof timeoutMs === "number" && timeoutMs > 0 && timeoutMs < 2 ** 30)) {
      throw new TypeError("timeoutMs must be a positive number");
    }
    if (!Number.isInteger(maxConnections) || maxConnections < 1) {
      throw new TypeError("maxConnections must be a positive integer");
    }
    if (![undefined, "ordered", "nearest"].includes(route)) throw new TypeError('route must be "ordered" or "nearest"');
    if (onRoute !== undefined && typeof onRoute !== "function") throw new TypeError("onRoute must be a function");
    this.#access = new Access(accessToken, tokenFile);
    const trust = new Trust(options);
    const hasToken = "Authorization" in this.#access.header;
    const entries = texts.map((text) => new Endpoint(text.trim(), maxConnections, trust, hasToken));
    this.#routing = new Routing(entries, route === "nearest", onRoute);
    this.#timeoutMs = timeoutMs;
  }

  get route() {
    return this.#routing.route;
  }

  close() {
    // Drop the client id, or processes resumed from one memory snapshot would get each other's write results.
    this.#closedWriter = this.#writer ?? this.#closedWriter;
    this.#writer = undefined;
    this.#routing.close();
  }

  /** @param {Request} request @param {Session} session @returns {Promise<Reply>} */
  async call(request, session) {
    const deadline = request.deadline ?? this.deadlineOf(request);
    let isProbed = false;
    for (;;) {
      const doubts = session._doubts;
      const isUnsure = session._isUnsure();
      const held = session._held();
      let reply;
      try {
        let token = held.length > 1 ? await this.#judge(held, request, deadline) : held[0];
        if (isUnsure && !request.writes) token = await this.#probe(token, request, deadline);
        const text = token?.text ?? (session._isNew && !request.writes ? "new" : undefined);
        /** @type {Headers} */
        const headers = text ? { "Tidemark-Session": text } : {};
        if (request.writes) reply = await this.#write(request, headers, deadline);
        else reply = await this.#try(request, headers, deadline);
      } catch (error) {
        if (error instanceof MayHaveHappened) session._addDoubt();
        if (!(error instanceof HistoryLost) || isProbed) throw error;
        if (request.hasPosition && session._onLost) {
          isProbed = true;
          // A node refused either the session token or the stream position. Test the token alone with a read, which
          // resets the session if the token is at fault.
          await this.call({ ...PROBE, signal: request.signal }, session);
        } else if (!(await session._recover(held, error))) {
          throw error;
        }
        continue;
      }
      if (reply.token) {
        session._advance(held, reply.token);
        session._settled = Math.max(session._settled, doubts);
        if (request.writes) session.wrote = true;
      }
      if (!reply.found && reply.body.code !== MISSING) throw refusal(reply.body);
      reply.judged = held;
      return reply;
    }
  }

  /**
   * Tries to make the cluster discard the stored results of this client's writes, and refuse late duplicates. The
   * cluster does so once a later write acknowledges those writes. So this method waits for the writes in flight, and
   * then sends an empty write if needed.
   */
  async forgetWrites() {
    for (const writer of [this.#closedWriter, this.#writer]) if (writer) await this.#forget(writer, writer.last);
  }

  /** @param {Writer} writer @param {number} upTo */
  async #forget(writer, upTo) {
    while ((writer.open.values().next().value ?? Infinity) <= upTo) await sleep(10);
    if (writer.forgotten < upTo) await this.call({ ...EMPTY_WRITE, writer }, new Session()).catch(() => {});
  }

  /**
   * Makes the cluster discard the stored result of write `seq` soon, because it contains deleted values. Backups would
   * otherwise include those values until this client's next write. Keeps the process alive meanwhile.
   * @param {Writer} writer @param {number} seq
   */
  async #forgetDeletionSoon(writer, seq) {
    writer.lastDeletion = Math.max(writer.lastDeletion, seq);
    if (writer.isCleaning) return;
    writer.isCleaning = true;
    for (let upTo = 0; upTo < writer.lastDeletion;) {
      upTo = writer.lastDeletion;
      await sleep(FORGET_AFTER_MS);
      await this.#forget(writer, upTo);
    }
    writer.isCleaning = false;
  }

  /** Returns the deadline of a call that begins now. @param {Partial<Request>} [request] */
  deadlineOf(request = {}) {
    return performance.now() + this.#timeoutOf(request) + (request.waitsMs ?? 0);
  }

  /** @param {Partial<Request>} request */
  #timeoutOf({ urgentMs = Infinity }) {
    return Math.min(this.#timeoutMs, urgentMs);
  }

  /**
   * Merges the session tokens `held` into one. Linearizable reads exchange old tokens for one of the current term.
   * @param {Token[]} held @param {Request} request @param {number} deadline
   */
  async #judge(held, request, deadline) {
    // Leave the user's session unchanged, because these replies may come from a backup that was restored by mistake.
    const scratch = new Session();
    for (const token of held) scratch._advance([], token);
    for (;;) {
      const [oldest, other] = scratch._held();
      if (!other) return oldest;
      scratch._advance([oldest], await this.#probe(oldest, request, deadline));
    }
  }

  /**
   * Does a linearizable read, and returns a token that covers `known` and all committed writes.
   * @param {Token | undefined} known @param {Request} request @param {number} deadline
   */
  async #probe(known, { signal, inBackground, urgentMs }, deadline) {
    const probe = { ...PROBE, signal, inBackground, urgentMs };
    const { token } = await this.#try(probe, known ? { "Tidemark-Session": known.text } : {}, deadline);
    if (!token) throw new NoEffect("the answer lacks the header Tidemark-Session");
    return token;
  }

  /**
   * Waits for a client id. Each id costs a log entry and space in the cluster, so concurrent first writes share one
   * request, which goes on until the last of their deadlines.
   * @param {number} deadline
   */
  #awaitId(deadline) {
    const opening = (this.#opening ??= { deadline, found: new Findings(), waiters: new Set() });
    opening.deadline = Math.max(opening.deadline, deadline);
    if (!opening.waiters.size) {
      opening.found.why = `${this.route.endpoint}: no answer in time`;
      this.#open(opening).catch((error) => error).then((error) => {
        this.#opening = undefined;
        for (const finish of opening.waiters) finish(error);
      });
    }
    return new Promise((resolve, reject) => {
      /** @param {unknown} error */
      const finish = (error) => {
        clearTimeout(timer);
        opening.waiters.delete(finish);
        return error ? reject(error) : resolve(undefined);
      };
      // The write with the last deadline awaits the request's own error, unless a later write joins first.
      const giveUp = () => {
        if (deadline < opening.deadline) finish(opening.found.error("unavailable"));
        else timer = setTimeout(giveUp, 10).unref();
      };
      let timer = setTimeout(giveUp, Math.max(deadline - performance.now(), 0)).unref();
      opening.waiters.add(finish);
    });
  }

  /** @param {Opening} opening @returns {Promise<void>} */
  async #open(opening) {
    const request = { method: "POST", target: "/v1/clients", body: "{}", opens: true, reopens: this.#wasUnusable };
    const { deadline, found } = opening;
    let body;
    try {
      ({ body } = await this.#try(request, {}, deadline, found));
    } catch (error) {
      const hasTimedOut = error instanceof Unavailable && performance.now() >= deadline - this.#timeoutMs / 5;
      if (hasTimedOut && deadline < opening.deadline) return this.#open(opening);
      throw error;
    }
    if (!Number.isInteger(body?.client) || !/^\w+$/.test(body.key ?? "")) {
      throw new NoEffect("the answer to POST /v1/clients is not a node's");
    }
    this.#writer = { client: body.client, key: body.key, last: 0, open: new Set(), forgotten: 0, lastDeletion: 0 };
  }

  /** @param {Request} request @param {Headers} headers @param {number} deadline */
  async #write(request, headers, deadline) {
    for (;;) {
      const writer = request.writer ?? this.#writer;
      if (!writer) {
        await this.#awaitId(deadline);
        continue;
      }
      const seq = ++writer.last;
      const [firstOpen] = writer.open.add(seq);
      const once = `${writer.client}:${seq}:${writer.key}:${firstOpen}`;
      try {
        const reply = await this.#try(request, { "Tidemark-Once": once, ...headers }, deadline);
        if (reply.found) writer.forgotten = Math.max(writer.forgotten, firstOpen - 1);
        if (reply.body.txn?.some(hasDeletedValue)) this.#forgetDeletionSoon(writer, seq);
        return reply;
      } catch (error) {
        const isUnusable = error instanceof TidemarkError && UNUSABLE_ID.includes(error.reason ?? "");
        if (isUnusable && this.#writer === writer) [this.#writer, this.#wasUnusable] = [undefined, true];
        if (!(error instanceof UnusableId) || request.writer) throw error;
      } finally {
        writer.open.delete(seq);
      }
    }
  }

  /**
   * Sends the request, and retries until a node gives a final answer, `Attempts` gives up, or the deadline passes.
   * @param {Request} request @param {Headers} own @param {number} deadline @returns {Promise<Reply>}
   */
  async #try(request, own, deadline, found = new Findings()) {
    const { waitsMs = 0, hasFallback = false, signal } = request;
    const routing = this.#routing;
    const patienceMs = this.#timeoutOf(request) / 5;
    const kind = request.writes ? "write" : request.opens ? "open" : "read";
    signal?.throwIfAborted();
    let now = performance.now();
    if (now >= routing.lookAt || !routing.router.isSettled || (kind !== "read" && !routing.router.isAgreed)) {
      await routing.prepare(request, kind !== "read", patienceMs, deadline);
      now = performance.now();
    }
    const headers = Object.assign({}, this.#access.header, own, request.condition);
    const isUrgent = Boolean(request.urgentMs);
    const attempts = new Attempts(routing.router, { kind, deadline, patienceMs, waitsMs, hasFallback, isUrgent },
      Math.random);
    const tries = new Tries(routing, attempts, request);
    try {
      while (!attempts.isOver(now)) {
        signal?.throwIfAborted();
        const chosen = now >= attempts.nextAt ? tries.choose(now) : undefined;
        if (chosen) {
          const { at, isFallback } = chosen;
          const endpoint = routing.endpoint(at);
          // Long polls bypass the connection limit, because idle watchers would use it up. So do urgent requests,
          // and tries that switch between IPv4 and IPv6, because stuck connection attempts may hold all slots.
          const slots = waitsMs || isUrgent || isFallback ? undefined : endpoint.slots;
          const hasSlot = !slots || slots.tryTake() || (await tries.admit(at, this.#timeoutMs, deadline));
          if (hasSlot === false) {
            found.why = `${endpoint.name}: all connections were busy (see maxConnections)`;
            break;
          }
          const attempt = hasSlot && attempts.begin(at, performance.now());
          if (attempt) this.#start(request, headers, attempt, endpoint, slots, isFallback, tries, found);
        } else if (attempts.isOver(now)) {
          break;
        }
        const until = Math.min(attempts.nextAt, deadline);
        if (until > now && !signal?.aborted) await tries.wait(until);
        signal?.throwIfAborted();
        const ended = tries.take();
        const reply = ended && this.#conclude(request, headers, ended, tries, found);
        if (reply) return reply;
        now = Math.max(performance.now(), ended ? 0 : until); // a timer may be a little early
      }
      signal?.throwIfAborted();
      const last = tries.open.find((one) => one.attempt === attempts.latest);
      if (last) [found.why, found.problem] = [`${last.endpoint.name}: no answer in time`, undefined];
      if (request.isAborted?.()) tries.noteAbort(patienceMs);
      if (!found.outcome) tries.giveUp();
    } finally {
      // An abort with a TidemarkError is the package's own, and says nothing about the endpoint.
      if (signal?.aborted && !waitsMs && !(signal.reason instanceof TidemarkError)) tries.noteAbort(patienceMs);
      tries.close();
    }
    if (found.compacted) Object.assign(found.compacted, { _isPartial: attempts.mayFindChanges(now) });
    throw found.error(attempts.verdict);
  }

  /**
   * @param {Request} request @param {Headers} headers @param {import("./attempts.js").Attempt} attempt
   * @param {Endpoint} endpoint @param {import("./slots.js").Slots | undefined} slots @param {boolean} isFallback
   * @param {Tries} tries @param {Findings} found
   */
  #start(request, headers, attempt, endpoint, slots, isFallback, tries, found) {
    const { at, began } = attempt;
    const { router } = this.#routing;
    const dial = new Dial(tries.takenAddresses(began));
    // A node may have refused the client id because the address now belongs to another cluster. So before asking for a
    // new client id, check which cluster the endpoint belongs to. Do the same after a change of the IP family.
    const isDoubtful = request.reopens || isFallback || endpoint.checkedTurn !== endpoint.resolver.fallbacks.turn;
    const needsCheck = router.needsCheck(at, began) || (isDoubtful && router.hasCluster);
    // A node that is not ready answers a check late, but may serve a read with a session token at once. That read's
    // reply names the cluster too.
    const isUnchecked = Boolean(needsCheck) && !(request.writes || found.hasMetStranger || router.foreign(at)) &&
      "Tidemark-Session" in headers && !request.waitsMs;
    const one = { attempt, endpoint, slots, wasLazy: this.isLazy, dial, isFallback, isUnchecked };
    tries.start(one, this.#adapted(request, one), headers, needsCheck && !isUnchecked);
  }

  /**
   * Reports the try's result to `Attempts` and the router. Returns the reply if the try has succeeded.
   * @param {Request} request @param {Headers} headers @param {Ended} ended @param {Tries} tries @param {Findings} found
   */
  #conclude(request, headers, ended, tries, found) {
    const reply = this.#assess(request, headers, ended, found);
    const isReply = typeof reply === "object";
    const isStrange = reply === "refused" && (!found.problem || UNUSABLE_ID.includes(found.problem.reason));
    if (reply === "denied" || isStrange) this.#routing.doubt(ended.endpoint);
    // The node says that the session token is from another cluster. The host name may point to a different cluster now,
    // so repeat the DNS lookup. Keep the connections open, because the cause may just be one user's old cookie.
    if (found.problem?.reason === "token_other_cluster") this.#routing.hurry(ended.endpoint);
    tries.ended(ended, isReply ? "served" : reply, found.mayHaveEffect, found.problem?.retry_after_ms ?? 0);
    if (!isReply) return undefined;
    const { at, began } = ended.attempt;
    const { router } = this.#routing;
    if (request.writes) {
      router.wroteAt = performance.now();
    } else if ("tidemark-stale" in reply.headers) {
      this.#routing.change((now) => router.foundStale(at, now));
    } else if (began >= router.sampleAt && headers["Tidemark-Session"] && isQuickRead(request)) {
      this.#routing.sample(at, began, reply.headers);
    }
    return reply;
  }

  /**
   * Returns the request as this try sends it.
   * @param {Request} request @param {import("./tries.js").Try} one
   */
  #adapted(request, { wasLazy }) {
    const { staleIfErrorMs: ageMs } = request;
    let { target } = request;
    if (ageMs !== undefined) target += `${target.includes("?") ? "&" : "?"}stale_if_error_ms=${ageMs}`;
    if (request.hasSoftBound && wasLazy) target = target.replace(/&max_staleness_ms=\d+/, "");
    return target === request.target ? request : { ...request, target };
  }

  /**
   * Returns the reply if the try has succeeded. Otherwise updates `found`, and returns how the try ended.
   * @param {Request} request @param {Headers} headers @param {Ended} ended @param {Findings} found
   * @returns {Reply | Outcome}
   */
  #assess(request, headers, { attempt, endpoint, result, wasLazy, isUnchecked }, found) {
    found.problem = undefined;
    if ("error" in result) return this.#assessBroken(endpoint, result, found);
    const { reply, problem } = understand(result, Boolean(request.writes));
    found.mayHaveEffect = problem?.effect !== "none";
    const isOwn = () => (reply ? reply.token?.text.slice(0, 8) === this.#routing.router.cluster
      : problem?.reason !== "token_other_cluster");
    if (isUnchecked && !isOwn()) {
      found.hasMetStranger = true;
      return "again";
    }
    if (reply?.token && !this.#routing.accepts(attempt.at, reply.token)) {
      found.why = `${endpoint.name}: ${FOREIGN}`;
      return "broken";
    }
    if (reply) {
      if ("tidemark-lazy" in result.headers) {
        this.isLazy = true;
        this.#routing.router.foundLazy(attempt.at);
      }
      if (request.hasSoftBound && this.isLazy && !wasLazy) return "again";
      return reply;
    }
    if (!problem) {
      found.answered(endpoint, `an answer with status ${result.status} that is not a node's`);
      if (result.status >= 500 || [408, 429].includes(result.status)) return "busy";
      return found.refuse(new NoEffect(found.why, { status: result.status }), isDenial(request, result.status));
    }
    found.answered(endpoint, String(problem.detail), problem);
    return this.#assessProblem(request, headers, result.status, problem, found);
  }

  /**
   * @param {Endpoint} endpoint @param {import("./connection.js").Broken} result @param {Findings} found
   * @returns {Outcome}
   */
  #assessBroken(endpoint, { error, sent, wasKept, untrusted }, found) {
    const { message, code } = /** @type {any} */ (error);
    found.mayHaveEffect = sent;
    found.why = `${endpoint.name}: ${message || code}`;
    if (code === "ECONNREFUSED" && this.#routing.endpoints.size === 1 && endpoint.name === LOCAL_ENDPOINT) {
      found.why += "; to start a node there, run `tidemark-node serve --dev`";
    }
    if (endpoint.isTlsImplied && (untrusted || /SSL|EPROTO|ECONNRESET/.test(code))) {
      found.why += ` (an access token turns TLS on: give caFile, or write http://${endpoint.name} for plain text)`;
    }
    if (!wasKept) return untrusted ? "untrusted" : "broken";
    endpoint.close();
    return "again";
  }

  /**
   * @param {Request} request @param {Headers} headers @param {number} status @param {Record<string, any>} problem
   * @param {Findings} found @returns {Outcome}
   */
  #assessProblem(request, headers, status, problem, found) {
    if (request.writes && UNUSABLE_ID.includes(problem.reason)) {
      found.mayHaveEffect = false; // describes only this try; an earlier try of the write may still have been applied
      return found.refuse(new UnusableId(found.why, problem));
    }
    if (problem.reason === "access_denied" && this.#access.renew(headers)) {
      Object.assign(headers, this.#access.header);
      this.#routing.router.forgetAccess();
      return "again";
    }
    if (problem.reason === "compacted") {
      found.compacted = refusal(problem);
      return "lacks";
    }
    // A batch read with one of these errors falls back to single reads. Do not report "busy", which could move other
    // requests to another endpoint.
    const needsFallback = (request.hasFallback && ["level_too_low", "behind"].includes(problem.reason)) ||
      (request.needsLevel && problem.reason === "level_too_low");
    if (!needsFallback && (BUSY.includes(problem.code) || status === 408)) return "busy";
    if (!OUTCOMES.includes(problem.code)) {
      const outcome = found.refuse(refusal(problem), isDenial(request, status));
      const isOutside = status === 403 && String(problem.detail).includes("outside the prefixes");
      return outcome === "denied" && isOutside ? "outside" : outcome;
    }
    found.outcome = refusal(problem);
    return "served";
  }
}

module.exports = { Caller, LOCAL_ENDPOINT };
