"use strict";
// What the tries of a request have shown, while none has succeeded.

const { MayHaveHappened, Unavailable } = require("./errors.js");

/** @typedef {import("./errors.js").TidemarkError} TidemarkError */

class Findings {
  why = "the time was over";
  /** @type {Record<string, any> | undefined} */
  problem;
  /** Whether the try that has ended last may have had an effect. */
  mayHaveEffect = true;
  /** That of all tries. @type {TidemarkError | undefined} */
  outcome;
  /** The error of a single try. @type {TidemarkError | undefined} */
  refusal;
  /** A refusal of access. @type {TidemarkError | undefined} */
  denial;
  /** @type {TidemarkError | undefined} */
  compacted;
  /** @type {Set<import("./endpoint.js").Endpoint> | undefined} */
  lackKeyRoute;

  /** @param {TidemarkError} error @param {boolean} [isDenial] @returns {import("./attempts.js").Outcome} */
  refuse(error, isDenial) {
    if (isDenial) this.denial ??= error;
    else this.refusal ??= error;
    return isDenial ? "denied" : "refused";
  }

  /** @param {import("./attempts.js").Verdict} verdict */
  error(verdict) {
    const refused = this.refusal ?? this.denial;
    if (verdict === "served" && this.outcome) return this.outcome;
    if (verdict === "refused" && refused) return refused;
    if (verdict === "lacks" && this.compacted) return this.compacted;
    const { message: why, problem } = refused ?? { message: this.why, problem: this.problem };
    if (verdict === "unavailable") return new Unavailable(`no node served the request; last, ${why}`, problem);
    return new MayHaveHappened(`the write may have taken effect; last, ${why}`, problem);
  }
}

module.exports = { Findings };
