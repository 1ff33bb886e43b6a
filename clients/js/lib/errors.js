"use strict";
// Each failed call rejects with exactly one of NoEffect, MayHaveHappened and HistoryLost. LockLost is for holders.

const { markClasses } = require("./shared.js");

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
class Compacted extends NoEffect {
  /** Whether some endpoints have not answered, and may have the changes. */
  _isPartial = false;
}
class Unavailable extends NoEffect {}
class LockTimeout extends NoEffect {}
class MayHaveHappened extends TidemarkError {}
class HistoryLost extends TidemarkError {}
class LockLost extends TidemarkError {}

markClasses({
  TidemarkError, NoEffect, ConditionFailed, Compacted, Unavailable, MayHaveHappened, HistoryLost, LockLost, LockTimeout,
});

// What a node of release 0.3 answers to a batch read, and to the operations of level 3.
const OF_OLDER_NODE = /^unknown path "\/v1\/batch-read"|"if_index", got "(add|delete|set_ttl|set_ttl_if_none)"$/;

// A node's error begins with its cause. The rest, such as "nothing was done: try again", is about one try, and would be
// wrong advice after a write that may have taken effect.
const ADVICE = /(?:; (?!last, |earlier, )|: nothing was done|: ask an| \(an earlier try).*?(?=; earlier, |$)/gs;

/** Returns an error's text without the nodes' advice. @param {string} text */
const causeIn = (text) => text.replace(ADVICE, "");

/** @param {Problem} problem */
function refusal(problem) {
  const message = String(problem.detail);
  if (OF_OLDER_NODE.test(message)) {
    const advice = "the node does not know this request: upgrade all members to release 0.4 or later";
    return new NoEffect(advice, { ...problem, reason: "level_too_low" });
  }
  if (problem.reason === "index_mismatch") return new ConditionFailed(message, problem);
  if (problem.reason === "compacted") return new Compacted(message, problem);
  return new (String(problem.reason).startsWith("token_") ? HistoryLost : NoEffect)(message, problem);
}

module.exports = {
  TidemarkError, NoEffect, ConditionFailed, Compacted, Unavailable, MayHaveHappened, HistoryLost, LockLost,
  LockTimeout, causeIn, refusal,
};
