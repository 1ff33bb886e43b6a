"use strict";
// One call: its session token, its write id, and its tries at the endpoints.

const { setTimeout: sleep } = require("node:timers/promises");
const { Access } = require("./access.js");
const { Endpoint } = require("./endpoint.js");
const { HistoryLost, MayHaveHappened, NoEffect, TidemarkError, Unavailable, refusal } = require("./errors.js");
const { parse } = require("./json.js");
const { Routing } = require("./routing.js");
const { Session, parseToken } = require("./session.js");
const { Tries } = require("./tries.js");

/**
 * @typedef {import("./session.js").Token} Token
 * @typedef {Record<string, string>} Headers
 *
 * @typedef {object} Request
 * @property {string} method
 * @property {string} target
 * @property {string} [pathTarget] the same with the key in the path, for an endpoint that lacks the route /v1/key
 * @property {string} [body]
 * @property {boolean} [writes]
 * @property {Headers} [condition]
 * @property {boolean} [hasPosition] which can get a verdict as the session can
 * @property {number} [waitsMs] at the node
 * @property {number | "any"} [staleIfErrorMs] a parameter that is left out for an endpoint that does not know it
 * @property {number} [urgentMs] it is useless after this time, so it has shorter tries and waits for no connection
 * @property {AbortSignal} [signal] an aborted write leaves no doubt in its session, so users' writes have none
 * @property {boolean} [hasFallback] it is not repeated after a failure, because its sender then goes another way
 * @property {number} [deadline] if the call has begun with another request
 * @property {boolean} [inBackground] it does not keep the process alive
 * @property {boolean} [hasSoftBound] its staleness bound is left out at a lazy replica, where it would hide a mistake
 * @property {Writer} [writer] in place of the present one
 *
 * `judged` are the session's tokens, which `token` proves.
 * @typedef {{found: boolean, headers: Record<string, any>, body: any, token?: Token, judged: Token[]}} Reply
 *
 * What follows a try: "again" at the same endpoint, "elsewhere" because it has failed, or "not here" although it works.
 * @typedef {"again" | "elsewhere" | "not here"} Next
 *
 * @typedef {object} Writer the ids under which writes happen once
 * @property {number} client
 * @property {string} key
 * @property {number} last
 * @property {Set<number>} open in ascending order
 * @property {number} forgotten up to this write, the cluster has no outcomes, and refuses copies that arrive late
 * @property {number} lastDeletion the last write whose outcome contains deleted values
 * @property {boolean} [isCleaning]
 */

const LOCAL_ENDPOINT = "127.0.0.1:7410";
// A linearizable read of the key "", which a node judges even if the access token is restricted to a prefix.
const PROBE = { method: "GET", target: "/v1/key?key=&max_staleness_ms=0", pathTarget: "/v1/keys/?max_staleness_ms=0" };
// These codes come from the log, so they are the outcome of all tries of a write. Others speak of one try only.
const OUTCOMES = [14, 20, 22];
const MISSING = 20;
const BUSY = [11, 13];
// The cluster has forgotten the id, or another process has it too, as after both were resumed from one memory snapshot.
const UNUSABLE_ID = ["outcome_forgotten", "seq_reused"];
const OLDER_NODE_MS = 60_000; // how long an endpoint is taken to lack something; it may be upgraded meanwhile
const EMPTY_WRITE = { method: "POST", target: "/v1/txn", body: '{"txn":[]}', writes: true, urgentMs: 2000 };
const FORGET_AFTER_MS = 100; // in a busy client, another write comes first

/** @param {unknown[]} result of an operation */
const hasDeletedValue = (result) => result[0] === "delete" && result.length > 2;

/** The write's id is of no use, and no try of it is open. */
class UnusableId extends NoEffect {}

/**
 * Returns a success, a node's description of an error, or neither for what does not come from a node.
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
  const reply = { found: status === 200, headers, body, token, judged: [] };
  if (reply.found) return writes && body?.commit_index === undefined ? {} : { reply };
  const isProblem = headers["content-type"]?.startsWith("application/problem+json");
  if (!isProblem || !["none", "unknown"].includes(body?.effect)) return {};
  return body.code === MISSING || body.reason === "index_mismatch" ? { reply } : { problem: body };
}

/** A node of release 0.3 cannot name its HTTP port. @param {unknown} answer what came in place of HTTP */
function wrongPortIn(answer) {
  if (!/^\{"body": \{"type": "error"/.test(String(answer))) return undefined;
  return "this port of the node does not speak HTTP; its HTTP port (--http-listen) is 7410 by default";
}

/** Whether a healthy node serves it by itself and at once, if it has a session token. @param {Request} request */
const isQuickRead = ({ target }) => /^\/v1\/(key\?|batch-read)/.test(target) && !target.includes("max_staleness_ms=0");

/** What the tries of a request have shown, while none has succeeded. */
class Findings {
  /** A try may have been carried out. */
  isOpen = false;
  why = "the time was over";
  /** @type {Record<string, any> | undefined} */
  problem;
  /** That of all tries. @type {TidemarkError | undefined} */
  outcome;
  /** That of one try, after which no other begins. @type {TidemarkError | undefined} */
  refusal;
  /** Another endpoint may still have those changes, so each is asked once. @type {TidemarkError | undefined} */
  compacted;
  /** The endpoints that have said so. @type {Set<number> | undefined} */
  lackChanges;
  /** @type {Set<number> | undefined} */
  untrusted;
  /** @type {Set<number> | undefined} */
  lackKeyRoute;

  /** @param {TidemarkError} error @returns {Next} */
  refuse(error) {
    this.refusal ??= error;
    return "not here";
  }

  error() {
    if (this.outcome) return this.outcome;
    const { message: why, problem } = this.refusal ?? { message: this.why, problem: this.problem };
    if (this.isOpen) return new MayHaveHappened(`the write may have taken effect; last, ${why}`, problem);
    return this.refusal ?? this.compacted ?? new Unavailable(`no node served the request; last, ${why}`, problem);
  }
}

class Caller {
  /** Whether a lazy replica has answered. */
  isLazy = false;
  #endpoints;
  #access;
  #timeoutMs;
  #routing;
  /** @type {Writer | undefined} */
  #writer;
  /** The one before close(), whose writes may still have to be forgotten. @type {Writer | undefined} */
  #closedWriter;
  /** @type {Promise<void> | undefined} */
  #opening;

  /** @param {string | readonly string[]} endpoints @param {import("../index.js").ClientOptions} options */
  constructor(endpoints, options) {
    const { accessToken, tokenFile, ca, tls, timeoutMs = 10_000, maxConnections = 64, route, onRoute } = options;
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
    /** @param {number} most connections */
    const endpointsWith = (most) => texts.map((text) => new Endpoint(text.trim(), most, ca ? { ...tls, ca } : tls));
    this.#endpoints = endpointsWith(maxConnections);
    this.#routing = new Routing(endpointsWith(1), route === "nearest", onRoute);
    this.#timeoutMs = timeoutMs;
  }

  get route() {
    return this.#routing.route;
  }

  close() {
    // Otherwise processes that are resumed from one memory snapshot get the outcomes of each other's writes.
    this.#closedWriter = this.#writer ?? this.#closedWriter;
    this.#writer = undefined;
    for (const endpoint of this.#endpoints) endpoint.close();
    this.#routing.close();
  }

  /** @param {Request} request @param {Session} session @returns {Promise<Reply>} */
  async call(request, session) {
    const deadline = request.deadline ?? this.deadlineOf(request);
    let isProbed = false;
    for (;;) {
      const [doubts, isUnsure, held] = [session._doubts, session._isUnsure(), session._held()];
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
          // It begins anew if the session is to blame.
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
   * Tries to have the cluster forget the writes so far. Their results leave its state, and none can take effect later.
   * Any write does that for those before the first that is still open.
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
   * Otherwise the deleted values would be in each backup until this client writes again. The process stays alive.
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

  /** Of a call that begins now. @param {Partial<Request>} [request] */
  deadlineOf(request = {}) {
    return performance.now() + this.#timeoutOf(request) + (request.waitsMs ?? 0);
  }

  /** @param {Partial<Request>} request */
  #timeoutOf({ urgentMs = Infinity }) {
    return Math.min(this.#timeoutMs, urgentMs);
  }

  /**
   * Returns one token that proves all. A linearizable read exchanges each for one of the present term.
   * @param {Token[]} held @param {Request} request @param {number} deadline
   */
  async #judge(held, request, deadline) {
    // The session itself takes none of these answers, which may come from a backup that is restored by mistake.
    const scratch = new Session();
    for (const token of held) scratch._advance([], token);
    for (;;) {
      const [oldest, other] = scratch._held();
      if (!other) return oldest;
      scratch._advance([oldest], await this.#probe(oldest, request, deadline));
    }
  }

  /**
   * Returns a token that proves this one, and all that is committed.
   * @param {Token | undefined} known @param {Request} request @param {number} deadline
   */
  async #probe(known, { signal, inBackground, urgentMs }, deadline) {
    const probe = { ...PROBE, signal, inBackground, urgentMs };
    const { token } = await this.#try(probe, known ? { "Tidemark-Session": known.text } : {}, deadline);
    if (!token) throw new NoEffect("the answer lacks the header Tidemark-Session");
    return token;
  }

  /** @param {number} deadline */
  async #open(deadline) {
    const { body } = await this.#try({ method: "POST", target: "/v1/clients", body: "{}" }, {}, deadline);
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
        // Each id is a log entry and takes a place in the cluster, so the first writes share one. Each of them has
        // its own time, though.
        if (this.#opening) await this.#opening.catch(() => {});
        else await (this.#opening = this.#open(deadline).finally(() => (this.#opening = undefined)));
        continue;
      }
      const seq = ++writer.last;
      const [firstOpen] = writer.open.add(seq);
      const once = `${writer.client}:${seq}:${writer.key}:${firstOpen}`;
      try {
        const reply = await this.#try(request, { ...headers, "Tidemark-Once": once }, deadline);
        if (reply.found) writer.forgotten = Math.max(writer.forgotten, firstOpen - 1);
        if (reply.body.txn?.some(hasDeletedValue)) this.#forgetDeletionSoon(writer, seq);
        return reply;
      } catch (error) {
        const isUnusable = error instanceof TidemarkError && UNUSABLE_ID.includes(error.reason ?? "");
        if (isUnusable && this.#writer === writer) this.#writer = undefined;
        if (!(error instanceof UnusableId) || request.writer) throw error;
      } finally {
        writer.open.delete(seq);
      }
    }
  }

  /**
   * Sends the same request until a node decides it or the time is over.
   * @param {Request} request @param {Headers} own @param {number} deadline @returns {Promise<Reply>}
   */
  async #try(request, own, deadline) {
    const { writes = false, waitsMs = 0, urgentMs, signal } = request;
    const [{ router }, count] = [this.#routing, this.#endpoints.length];
    let patienceMs = this.#timeoutOf(request) / 5;
    signal?.throwIfAborted();
    if (performance.now() >= router.probesAt) this.#routing.startProbes();
    if (!router.isSettled) await this.#routing.settle(request, patienceMs);
    const headers = { ...this.#access.header, ...own, ...request.condition };
    const [found, tries] = [new Findings(), new Tries(this.#endpoints, this.#routing)];
    /** In this round. @type {number[]} */
    const asked = [];
    let [rounds, nextAt] = [0, -Infinity];
    let latest, again; // the second is an endpoint that is asked once more, because the last try has taught something
    try {
      for (let now; (now = performance.now()) < deadline;) {
        signal?.throwIfAborted();
        if (now >= nextAt) {
          /** @type {number} */
          const at = again ?? (latest ? tries.choose(asked) : router.home);
          // A long poll takes no slot, because idle watchers would hold them all.
          /** @type {import("./slots.js").Slots | undefined} */
          const slots = waitsMs || urgentMs ? undefined : this.#endpoints[at].slots;
          // A further try would replace the slow one, which helps only if its connection is silent.
          /** @type {import("./tries.js").Try | undefined} */
          const slow = slots?.isFull ? tries.open.find((one) => one.at === at) : undefined;
          if (slow && now < slow.began + this.#timeoutMs / 2) {
            [again, latest, nextAt] = [undefined, slow, Math.min(now + patienceMs, slow.began + this.#timeoutMs / 2)];
            asked.push(at);
            continue;
          }
          // The wait ends early, because a write that is sent in the last moment would only be left in doubt.
          const hasSlot = slots?.take(request, deadline - now - this.#timeoutMs / 10, Boolean(latest)) ?? true;
          if (hasSlot !== true) {
            if (tries.giveUp(deadline)) found.isOpen ||= writes; // they hold slots themselves
            if (!(await hasSlot)) {
              found.why = `${this.#endpoints[at].name}: all connections were busy (see maxConnections)`;
              break;
            }
            // The endpoint may have failed others while this request waited.
            if (signal?.aborted || (!latest && router.home !== at)) {
              slots?.release();
              continue;
            }
            now = performance.now();
          }
          const overdueMs = Math.min(deadline - now, waitsMs + patienceMs);
          nextAt = Math.min(deadline, now + waitsMs + patienceMs);
          latest = this.#prepare(request, at, slots, found, now, nextAt);
          tries.start(latest, this.#adapted(request, latest), headers, overdueMs);
          asked.push(at);
          again = undefined;
        }
        await tries.wait(Math.min(nextAt, deadline), request);
        signal?.throwIfAborted();
        const ended = tries.take();
        if (!ended) {
          if (nextAt >= deadline || (found.compacted && new Set(asked).size === count)) break;
          if (latest && tries.open.includes(latest)) patienceMs *= 2 ** (1 / count);
          nextAt = -Infinity;
          continue;
        }
        const outcome = this.#assess(request, headers, ended, found);
        if (typeof outcome === "object") {
          tries.decidedBy(ended);
          if (writes) router.wroteAt = performance.now();
          else if (ended.began >= router.sampleAt && own["Tidemark-Session"] && isQuickRead(request)) {
            this.#routing.sample(ended.at, ended.began, outcome.headers);
          }
          return outcome;
        }
        if (outcome === "elsewhere") tries.failed(ended.at);
        const isRoundOver = new Set(asked).size === count && ended === latest && outcome !== "again";
        if (found.outcome || (found.compacted && isRoundOver) || (request.hasFallback && found.refusal)) {
          tries.decidedBy(ended);
          break;
        }
        if (request.hasFallback && outcome === "elsewhere" && !tries.open.length) break;
        if (found.refusal || found.untrusted?.size === count) {
          // Otherwise an endpoint that refuses would fail a call which a slow one is about to serve.
          if (!tries.open.some((one) => writes || one.began < ended.began)) break;
          nextAt = Infinity;
        } else if (outcome === "again") {
          [again, nextAt] = [ended.at, -Infinity];
        } else if (ended === latest && !isRoundOver) {
          nextAt = -Infinity;
        } else if (ended === latest) {
          const backoffMs = Math.min(10 * 2 ** ++rounds, 500) * (0.5 + Math.random() / 2);
          // If that is past the deadline, there is no try without time, which would leave only doubt.
          nextAt = performance.now() + Math.max(backoffMs, found.problem?.retry_after_ms ?? 0);
        }
      }
      signal?.throwIfAborted();
      if (latest && tries.open.includes(latest) && !found.refusal) {
        [found.why, found.problem] = [`${this.#endpoints[latest.at].name}: no answer in time`, undefined];
      }
      if (tries.giveUp(deadline)) found.isOpen ||= writes;
    } finally {
      tries.close();
    }
    throw found.error();
  }

  /**
   * @param {Request} request @param {number} at @param {import("./slots.js").Slots | undefined} slots
   * @param {Findings} found @param {number} began @param {number} overdueAt @returns {import("./tries.js").Try}
   */
  #prepare({ pathTarget, staleIfErrorMs }, at, slots, found, began, overdueAt) {
    const { usesPathsUntil, lacksStaleUntil } = this.#endpoints[at];
    const byPath = Boolean(pathTarget && (found.lackKeyRoute?.has(at) || began < usesPathsUntil));
    const withStale = staleIfErrorMs !== undefined && began >= lacksStaleUntil;
    return { at, began, overdueAt, slots, byPath, withStale, wasLazy: this.isLazy };
  }

  /** Returns the request as this try sends it. @param {Request} request @param {import("./tries.js").Try} one */
  #adapted(request, { byPath, withStale, wasLazy }) {
    let target = byPath ? String(request.pathTarget) : request.target;
    if (withStale) target += `${target.includes("?") ? "&" : "?"}stale_if_error_ms=${request.staleIfErrorMs}`;
    if (request.hasSoftBound && wasLazy) target = target.replace(/&max_staleness_ms=\d+/, "");
    return target === request.target ? request : { ...request, target };
  }

  /**
   * Returns the reply of a try that has succeeded. Otherwise it adds to the findings.
   * @param {Request} request @param {Headers} headers
   * @param {import("./tries.js").Try & {result: import("./tries.js").Result}} ended @param {Findings} found
   * @returns {Reply | Next}
   */
  #assess(request, headers, { at, result, byPath, withStale, wasLazy }, found) {
    const [endpoint, writes] = [this.#endpoints[at], Boolean(request.writes)];
    found.problem = undefined;
    if ("error" in result) {
      found.isOpen ||= writes && result.sent;
      const { message, code, rawPacket } = /** @type {any} */ (result.error);
      found.why = `${endpoint.name}: ${wrongPortIn(rawPacket) ?? (message || code)}`;
      if (code === "ECONNREFUSED" && this.#endpoints.length === 1 && endpoint.name === LOCAL_ENDPOINT) {
        found.why += "; to start a node there, run `tidemark-node serve --dev`";
      }
      if (result.untrusted) (found.untrusted ??= new Set()).add(at);
      if (!result.wasKept) return "elsewhere";
      endpoint.close();
      return "again";
    }
    const { reply, problem } = understand(result, writes);
    if (reply) {
      if ("tidemark-lazy" in result.headers) {
        this.isLazy = true;
        this.#routing.router.foundLazy(at);
      }
      if (request.hasSoftBound && this.isLazy && !wasLazy) return "again";
      // Only now: a proxy that says 404 to everything for a moment must not turn keys into paths for a minute.
      if (found.lackKeyRoute?.has(at)) endpoint.usesPathsUntil = performance.now() + OLDER_NODE_MS;
      return reply;
    }
    if (result.status === 404 && request.pathTarget && !byPath) {
      (found.lackKeyRoute ??= new Set()).add(at);
      return "again";
    }
    if (withStale && String(problem?.detail).startsWith('unknown parameter "stale_if_error_ms"')) {
      endpoint.lacksStaleUntil = performance.now() + OLDER_NODE_MS;
      return "again";
    }
    if (!problem) {
      found.isOpen ||= writes;
      const what = wrongPortIn(result.body) ?? `an answer with status ${result.status} that is not a node's`;
      found.why = `${endpoint.name}: ${what}`;
      if (result.status >= 500 || [408, 429].includes(result.status)) return "elsewhere";
      return found.refuse(new NoEffect(found.why, { status: result.status }));
    }
    [found.why, found.problem] = [`${endpoint.name}: ${problem.detail}`, problem];
    if (writes && UNUSABLE_ID.includes(problem.reason)) return found.refuse(new UnusableId(found.why, problem));
    found.isOpen ||= writes && problem.effect !== "none";
    if (problem.reason === "access_denied" && this.#access.renew(headers)) {
      Object.assign(headers, this.#access.header);
      return "again";
    }
    if (problem.reason === "compacted") {
      const _isPartial = (found.lackChanges ??= new Set()).add(at).size < this.#endpoints.length;
      found.compacted = Object.assign(refusal(problem), { _isPartial });
      return "not here";
    }
    // Neither is a reason for other requests to leave this endpoint.
    const needsFallback = request.hasFallback && ["level_too_low", "behind"].includes(problem.reason);
    if (!needsFallback && (BUSY.includes(problem.code) || result.status === 408)) return "elsewhere";
    if (!OUTCOMES.includes(problem.code)) return found.refuse(refusal(problem));
    found.outcome = refusal(problem);
    return "not here";
  }
}

module.exports = { Caller, LOCAL_ENDPOINT };
