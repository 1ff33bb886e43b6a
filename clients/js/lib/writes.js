"use strict";
// Sends writes with the ids by which the cluster deduplicates them, and makes it discard their stored results.

const { setTimeout: sleep } = require("node:timers/promises");
const { Call, UNUSABLE_ID_REASONS, UnusableId, timeoutOf } = require("./call.js");
const { CallErrors } = require("./call_errors.js");
const { timerDelay } = require("./clock.js");
const { NoEffect, TidemarkError, Unavailable } = require("./errors.js");

/**
 * @import { Headers, Request } from "./messages.js"
 *
 * The request for a client id, with the latest deadline of the writes that wait for that id.
 * @typedef {{deadline: number, errors: CallErrors, waiters: Set<(error: unknown) => void>}} WriterRegistration
 *
 * @typedef {object} Writer a client id and its sequence numbers, with which the cluster deduplicates writes
 * @property {number} client
 * @property {string} key
 * @property {number} lastSeq
 * @property {Set<number>} pendingSeqs in ascending order
 * @property {number} forgottenSeq the cluster has discarded the results of all writes up to this sequence number, and
 *   refuses late duplicates of those writes
 * @property {number} lastDeletionSeq of the last write whose result contains deleted values
 * @property {boolean} [isForgetScheduled]
 */

const EMPTY_WRITE = { method: "POST", target: "/v1/txn", body: '{"txn":[]}', isWrite: true, urgentTimeoutMs: 2000 };
const FORGET_DELAY_MS = 100; // the delay before a cleanup write, which a busy client's next write makes unnecessary
const MAX_SEQ = 2 ** 52; // half of what a node accepts, which leaves room for the writes that clean up

/**
 * Returns the distance to the next write's number. Processes that resume from one memory snapshot share a client id,
 * and must not share a write's number too. They also share every random generator, so this uses the clocks.
 */
const randomSeqStep = () => 1 + ((Number(process.hrtime.bigint() & 0xffffffn) + Date.now()) & 0xffffff);

/** @param {unknown[]} result the result of one operation in a transaction */
const hasDeletedValue = (result) => result[0] === "delete" && result.length > 2;

/** @param {Writer} writer */
const oldestPendingSeq = ({ pendingSeqs }) => pendingSeqs.values().next().value ?? Infinity;

class Writes {
  #context;
  /** @type {Writer | undefined} */
  #writer;
  /** The previous client id. The cluster may still hold its write results. @type {Writer | undefined} */
  #closedWriter;
  /** @type {WriterRegistration | undefined} */
  #registration;

  /** @param {import("./call.js").CallContext} context */
  constructor(context) {
    this.#context = context;
  }

  /** @param {Request} request @param {Headers} headers @param {number} deadline */
  async send(request, headers, deadline) {
    for (;;) { // repeats only with a new client id
      const writer = request.writer ?? this.#writer;
      if (!writer) {
        await this.#awaitWriter(deadline);
        continue;
      }
      writer.lastSeq += randomSeqStep();
      const seq = writer.lastSeq;
      if (seq >= MAX_SEQ && this.#writer === writer) this.closeWriter();
      writer.pendingSeqs.add(seq);
      const oldestSeq = oldestPendingSeq(writer);
      const writeId = `${writer.client}:${seq}:${writer.key}:${oldestSeq}`;
      try {
        const reply = await new Call(this.#context, request, { "Tidemark-Once": writeId, ...headers }, deadline).run();
        if (reply.found) writer.forgottenSeq = Math.max(writer.forgottenSeq, oldestSeq - 1);
        if (reply.body.txn?.some(hasDeletedValue)) this.#forgetDeletionSoon(writer, seq);
        return reply;
      } catch (error) {
        const isUnusable = error instanceof TidemarkError && UNUSABLE_ID_REASONS.includes(error.reason ?? "");
        if (isUnusable && this.#writer === writer) this.#writer = undefined;
        const mayResend = error instanceof UnusableId && !request.writer;
        if (!mayResend) throw error;
      } finally {
        writer.pendingSeqs.delete(seq);
      }
    }
  }

  /** Makes the next write get a new client id. */
  closeWriter() {
    this.#closedWriter = this.#writer ?? this.#closedWriter;
    this.#writer = undefined;
  }

  /**
   * Waits for a client id. Each id costs a log entry and space in the cluster, so concurrent first writes share one
   * request, which goes on until the last of their deadlines.
   * @param {number} deadline
   */
  #awaitWriter(deadline) {
    this.#registration ??= { deadline, errors: new CallErrors(), waiters: new Set() };
    const registration = this.#registration;
    registration.deadline = Math.max(registration.deadline, deadline);
    if (!registration.waiters.size) {
      registration.errors.lastCause = `${this.#context.manager.route.endpoint}: no answer in time`;
      this.#register(registration).catch((error) => error).then((error) => {
        this.#registration = undefined;
        for (const finish of registration.waiters) finish(error);
      });
    }
    return new Promise((resolve, reject) => {
      /** @param {unknown} error */
      const finish = (error) => {
        clearTimeout(timer);
        registration.waiters.delete(finish);
        return error ? reject(error) : resolve(undefined);
      };
      // The write with the last deadline awaits the request's own error, unless a later write joins first.
      const giveUp = () => {
        if (deadline < registration.deadline) finish(registration.errors.toError("unavailable"));
        else timer = setTimeout(giveUp, 10).unref();
      };
      let timer = setTimeout(giveUp, timerDelay(deadline - performance.now())).unref();
      registration.waiters.add(finish);
    });
  }

  /** @param {WriterRegistration} registration @returns {Promise<void>} */
  async #register(registration) {
    const request = { method: "POST", target: "/v1/clients", body: "{}", isRegistration: true };
    const { deadline, errors } = registration;
    let body;
    try {
      ({ body } = await new Call(this.#context, request, {}, deadline, errors).run());
    } catch (error) {
      const hasTimedOut = error instanceof Unavailable && performance.now() >= deadline - this.#context.timeoutMs / 5;
      const hasLaterWriteJoined = deadline < registration.deadline;
      if (hasTimedOut && hasLaterWriteJoined) return this.#register(registration);
      throw error;
    }
    if (!Number.isInteger(body?.client) || !/^\w+$/.test(body.key ?? "")) {
      throw new NoEffect("the answer to POST /v1/clients is not a node's");
    }
    this.#writer = {
      client: body.client, key: body.key, lastSeq: 0, pendingSeqs: new Set(), forgottenSeq: 0, lastDeletionSeq: 0,
    };
  }

  /**
   * Tries to make the cluster discard the stored results of this client's writes, and refuse late duplicates. The
   * cluster does so once a later write acknowledges those writes. So this method waits for the writes in flight, and
   * then sends an empty write if needed.
   */
  async forgetResults() {
    for (const writer of [this.#closedWriter, this.#writer]) {
      if (writer) await this.#forgetResultsUpTo(writer, writer.lastSeq);
    }
  }

  /** @param {Writer} writer @param {number} upToSeq */
  async #forgetResultsUpTo(writer, upToSeq) {
    while (oldestPendingSeq(writer) <= upToSeq) await sleep(10);
    if (writer.forgottenSeq >= upToSeq) return;
    const deadline = performance.now() + timeoutOf(this.#context, EMPTY_WRITE);
    await this.send({ ...EMPTY_WRITE, writer }, {}, deadline).catch(() => {});
  }

  /**
   * Makes the cluster discard the stored result of write `seq` soon, because it contains deleted values. Backups would
   * otherwise include those values until this client's next write. Keeps the process alive meanwhile.
   * @param {Writer} writer @param {number} seq
   */
  async #forgetDeletionSoon(writer, seq) {
    writer.lastDeletionSeq = Math.max(writer.lastDeletionSeq, seq);
    if (writer.isForgetScheduled) return;
    writer.isForgetScheduled = true;
    for (let upToSeq = 0; upToSeq < writer.lastDeletionSeq;) {
      upToSeq = writer.lastDeletionSeq;
      await sleep(FORGET_DELAY_MS);
      await this.#forgetResultsUpTo(writer, upToSeq);
    }
    writer.isForgetScheduled = false;
  }
}

module.exports = { Writes };
