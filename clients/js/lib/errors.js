"use strict";
// Unless it was aborted, a failed request rejects with exactly one of NoEffect, MayHaveHappened and HistoryLost.
// LockLost is for lock holders.

const { shareClassesAcrossCopies } = require("./shared.js");

/** @typedef {Record<string, any>} Problem */

class TidemarkError extends Error {
  /** @param {string} message @param {Problem} [problem] */
  constructor(message, problem = {}) {
    super(message);
    this.name = new.target.name;
    // The HTTP status stays inside `problem`, because Express would send an error's `status` to the browser.
    this.problem = problem;
    /** @type {number | undefined} */
    this.code = problem.code;
    /** @type {string | undefined} */
    this.reason = problem.reason ?? undefined;
  }
}

class NoEffect extends TidemarkError {}
class ConditionFailed extends NoEffect {}
class Compacted extends NoEffect {
  /** Whether an endpoint may still have the requested changes, because it has not reported them as compacted. */
  _isPartial = false;
}
class Unavailable extends NoEffect {}
class LockTimeout extends NoEffect {}
class MayHaveHappened extends TidemarkError {}
class HistoryLost extends TidemarkError {}
class LockLost extends TidemarkError {}

shareClassesAcrossCopies({
  TidemarkError, NoEffect, ConditionFailed, Compacted, Unavailable, MayHaveHappened, HistoryLost, LockLost, LockTimeout,
});

// Matches the advice after the cause in a node's error, such as "nothing was done: try again". That advice concerns one
// try, and would be wrong after a write that may have taken effect.
const ADVICE_PATTERN = /(?:; (?!last, |earlier, )|: nothing was done|: ask an| \(an earlier try).*?(?=; earlier, |$)/gs;

/** Returns an error's text without the nodes' advice. @param {string} text */
const stripAdvice = (text) => text.replace(ADVICE_PATTERN, "");

/** @param {Problem} problem */
function errorFromProblem(problem) {
  const message = String(problem.detail);
  if (problem.reason === "index_mismatch") return new ConditionFailed(message, problem);
  if (problem.reason === "compacted") return new Compacted(message, problem);
  return new (String(problem.reason).startsWith("token_") ? HistoryLost : NoEffect)(message, problem);
}

module.exports = {
  TidemarkError, NoEffect, ConditionFailed, Compacted, Unavailable, MayHaveHappened, HistoryLost, LockLost,
  LockTimeout, stripAdvice, errorFromProblem,
};
