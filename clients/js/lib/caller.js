"use strict";
// One call: its session token, its write id, and its tries at the endpoints.

const { setTimeout: sleep } = require("node:timers/promises");
const { Access } = require("./access.js");
const { Endpoint } = require("./endpoint.js");
const { HistoryLost, MayHaveHappened, NoEffect, TidemarkError, Unavailable, refusal } = require("./errors.js");
const { parse } = require("./json.js");
const { Session, parseToken } = require("./session.js");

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
 * @property {boolean} [hasFallback] it has one try, after which its sender goes another way
 * @property {number} [deadline] if the call has begun with another request
 * @property {boolean} [inBackground] it does not keep the process alive
 * @property {boolean} [hasSoftBound] its staleness bound is left out at a lazy replica, where it would hide a mistake
 * @property {Writer} [writer] in place of the present one
 *
 * `judged` are the session's tokens, which `token` proves.
 * @typedef {{found: boolean, headers: Record<string, any>, body: any, token?: Token, judged: Token[]}} Reply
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

class Caller {
  /** Whether a lazy replica has answered. */
  isLazy = false;
  #endpoints;
  #access;
  #timeoutMs;
  #preferred = { at: 0, until: 0 };
  /** @type {Writer | undefined} */
  #writer;
  /** The one before close(), whose writes may still have to be forgotten. @type {Writer | undefined} */
  #closedWriter;
  /** @type {Promise<void> | undefined} */
  #opening;

  /** @param {string | readonly string[]} endpoints @param {import("../index.js").ClientOptions} options */
  constructor(endpoints, { accessToken, tokenFile, ca, tls, timeoutMs = 10_000, maxConnections = 64 }) {
    const texts = typeof endpoints === "string" ? endpoints.split(",") : endpoints;
    if (!Array.isArray(texts) || !texts.length) throw new TypeError("endpoints must be a string or a list of strings");
    if (!(typeof timeoutMs === "number" && timeoutMs > 0 && timeoutMs < 2 ** 30)) {
      throw new TypeError("timeoutMs must be a positive number");
    }
    if (!Number.isInteger(maxConnections) || maxConnections < 1) {
      throw new TypeError("maxConnections must be a positive integer");
    }
    this.#access = new Access(accessToken, tokenFile);
    this.#endpoints = texts.map((text) => new Endpoint(text.trim(), maxConnections, ca ? { ...tls, ca } : tls));
    this.#timeoutMs = timeoutMs;
  }

  close() {
    // Otherwise processes that are resumed from one memory snapshot get the outcomes of each other's writes.
    this.#closedWriter = this.#writer ?? this.#closedWriter;
    this.#writer = undefined;
    for (const endpoint of this.#endpoints) endpoint.close();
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
    const headers = { ...this.#access.header, ...own, ...request.condition };
    const count = this.#endpoints.length;
    const untrusted = new Set();
    const lackKeyRoute = new Set();
    let at = performance.now() < this.#preferred.until ? this.#preferred.at : 0;
    let isOpen = false; // an earlier try may have been carried out
    let tryTimeoutMs = this.#timeoutOf(request) / 5;
    let isRetry = false;
    let failures = 0;
    let why = "the time was over";
    let problem;
    let compacted; // another endpoint may still have those changes, so each is asked once
    while (performance.now() < deadline && !(compacted && failures >= count)) {
      signal?.throwIfAborted();
      const endpoint = this.#endpoints[at];
      // A long poll takes no slot, because idle watchers would hold them all.
      const slots = waitsMs || urgentMs ? undefined : endpoint.slots;
      const preferred = this.#preferred;
      // The wait ends early, because a write that is sent in the last moment would only be left in doubt.
      if (slots && !(await slots.take(request, deadline - performance.now() - this.#timeoutMs / 10, isRetry))) {
        signal?.throwIfAborted();
        why = `${endpoint.name}: all connections were busy (see maxConnections)`;
        break;
      }
      const began = performance.now();
      const byPath = request.pathTarget && (lackKeyRoute.has(at) || began < endpoint.usesPathsUntil);
      const withStale = request.staleIfErrorMs !== undefined && began >= endpoint.lacksStaleUntil;
      const wasLazy = this.isLazy;
      let result;
      try {
        signal?.throwIfAborted();
        if (!isRetry && this.#preferred !== preferred && this.#preferred.at !== at) {
          at = this.#preferred.at; // the endpoint has failed others while this request waited
          continue;
        }
        isRetry = true;
        let target = byPath ? String(request.pathTarget) : request.target;
        if (withStale) target += `${target.includes("?") ? "&" : "?"}stale_if_error_ms=${request.staleIfErrorMs}`;
        if (request.hasSoftBound && wasLazy) target = target.replace(/&max_staleness_ms=\d+/, "");
        const sent = target === request.target ? request : { ...request, target };
        result = await endpoint.exchange(sent, headers, Math.min(deadline - began, waitsMs + tryTimeoutMs));
      } finally {
        slots?.release();
      }
      signal?.throwIfAborted();
      problem = undefined;
      if ("error" in result) {
        isOpen ||= writes && result.sent;
        const { message, code, rawPacket } = /** @type {any} */ (result.error);
        why = `${endpoint.name}: ${wrongPortIn(rawPacket) ?? (message || code)}`;
        if (code === "ECONNREFUSED" && count === 1 && endpoint.name === LOCAL_ENDPOINT) {
          why += "; to start a node there, run `tidemark-node serve --dev`";
        }
        if (result.timedOut) {
          tryTimeoutMs *= 2 ** (1 / count);
        } else if (result.wasKept) {
          endpoint.close();
          continue;
        } else if (result.untrusted && untrusted.add(at).size === count) {
          break;
        }
      } else {
        const answer = understand(result, writes);
        if (answer.reply) {
          this.isLazy ||= "tidemark-lazy" in result.headers;
          if (request.hasSoftBound && this.isLazy && !wasLazy) continue;
          // Only now: a proxy that says 404 to everything for a moment must not turn keys into paths for a minute.
          if (lackKeyRoute.has(at)) endpoint.usesPathsUntil = performance.now() + OLDER_NODE_MS;
          return answer.reply;
        }
        if (result.status === 404 && request.pathTarget && !byPath) {
          lackKeyRoute.add(at);
          continue;
        }
        if (withStale && String(answer.problem?.detail).startsWith('unknown parameter "stale_if_error_ms"')) {
          endpoint.lacksStaleUntil = performance.now() + OLDER_NODE_MS;
          continue;
        }
        problem = answer.problem;
        if (!problem) {
          isOpen ||= writes;
          const what = wrongPortIn(result.body) ?? `an answer with status ${result.status} that is not a node's`;
          why = `${endpoint.name}: ${what}`;
          if (result.status < 500 && ![408, 429].includes(result.status)) {
            throw new (isOpen ? MayHaveHappened : NoEffect)(why, { status: result.status });
          }
        } else {
          why = `${endpoint.name}: ${problem.detail}`;
          if (writes && UNUSABLE_ID.includes(problem.reason)) {
            throw new (isOpen ? MayHaveHappened : UnusableId)(why, problem);
          }
          isOpen ||= writes && problem.effect !== "none";
          if (problem.reason === "access_denied" && this.#access.renew(headers)) {
            Object.assign(headers, this.#access.header);
            continue;
          }
          if (problem.reason === "compacted") {
            compacted = problem;
            at = (at + 1) % count;
            ++failures;
            continue;
          }
          // Neither is a reason for other requests to leave this endpoint.
          if (request.hasFallback && ["level_too_low", "behind"].includes(problem.reason)) throw refusal(problem);
          if (!BUSY.includes(problem.code) && result.status !== 408) {
            if (isOpen && !OUTCOMES.includes(problem.code)) break;
            throw refusal(problem);
          }
        }
      }
      endpoint.leave();
      at = (at + 1) % count;
      // The more a failure has cost, the later is the first endpoint tried again.
      const stayMs = Math.min(Math.max(20 * (performance.now() - began - waitsMs), 1000), 60_000);
      this.#preferred = { at, until: Math.max(this.#preferred.until, performance.now() + stayMs) };
      if (request.hasFallback) break;
      if (++failures % count === 0) {
        const backoffMs = Math.min(10 * 2 ** (failures / count), 500) * (0.5 + Math.random() / 2);
        const pauseMs = Math.max(backoffMs, problem?.retry_after_ms ?? 0);
        const leftMs = Math.max(deadline - performance.now(), 0);
        await sleep(Math.min(pauseMs, leftMs), undefined, { ref: !request.inBackground, signal }).catch(() => {});
        signal?.throwIfAborted();
        // A timer may be early, and a try without any time would only leave a refused write in doubt.
        if (pauseMs >= leftMs) break;
      }
    }
    if (compacted) throw refusal(compacted);
    if (isOpen) throw new MayHaveHappened(`the write may have taken effect; last, ${why}`, problem);
    throw new Unavailable(`no node served the request; last, ${why}`, problem);
  }
}

module.exports = { Caller, LOCAL_ENDPOINT };
