"use strict";
// Each failed call rejects with exactly one of NoEffect, MayHaveHappened and HistoryLost.

/** @typedef {Record<string, any>} Problem */

class TidemarkError extends Error {
  /** @param {string} message @param {Problem} [problem] */
  constructor(message, problem = {}) {
    super(message);
    this.name = new.target.name;
    // No property is called `status`, which Express would send to the browser.
    this.problem = problem;
    /** @type {number | undefined} */
    this.code = problem.code;
    /** @type {string | undefined} */
    this.reason = problem.reason ?? undefined;
  }
}

class NoEffect extends TidemarkError {}
class ConditionFailed extends NoEffect {}
class Compacted extends NoEffect {}
class Unavailable extends NoEffect {}
class MayHaveHappened extends TidemarkError {}
class HistoryLost extends TidemarkError {}

/** @param {Problem} problem */
function refusal(problem) {
  const message = String(problem.detail);
  if (problem.reason === "index_mismatch") return new ConditionFailed(message, problem);
  if (problem.reason === "compacted") return new Compacted(message, problem);
  return new (String(problem.reason).startsWith("token_") ? HistoryLost : NoEffect)(message, problem);
}

module.exports = {
  TidemarkError, NoEffect, ConditionFailed, Compacted, Unavailable, MayHaveHappened, HistoryLost, refusal,
};
