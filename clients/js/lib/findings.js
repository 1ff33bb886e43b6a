"use strict";
// Collects the errors of a request's failed tries, and picks the error to report.

const { MayHaveHappened, Unavailable, causeIn } = require("./errors.js");

/** @typedef {import("./errors.js").TidemarkError} TidemarkError */

class Findings {
  why = "the time was over";
  /** @type {Record<string, any> | undefined} */
  problem;
  /** Whether the most recently finished try may have been applied. */
  mayHaveEffect = true;
  /**
   * An error that resulted from applying the write, and is therefore the request's final result.
   * @type {TidemarkError | undefined}
   */
  outcome;
  /**
   * An error that rejected one try. Another try of the same request may still have been applied.
   * @type {TidemarkError | undefined}
   */
  refusal;
  /** A refusal of access. @type {TidemarkError | undefined} */
  denial;
  /** @type {TidemarkError | undefined} */
  compacted;
  /** Whether an unchecked try may have reached another cluster. */
  hasMetStranger = false;
  /**
   * The latest error response for each endpoint and reason. The final error lists them, because the last try may be a
   * mere timeout.
   * @type {Map<string, [detail: string, endpoint: string]> | undefined}
   */
  #answers;

  /**
   * Records an error response. `problem` is missing if the response is not a node's.
   * @param {{name: string}} endpoint @param {string} detail @param {Record<string, any>} [problem]
   */
  answered({ name }, detail, problem) {
    [this.why, this.problem] = [`${name}: ${detail}`, problem];
    (this.#answers ??= new Map()).set(`${name} ${problem?.reason}`, [detail, name]);
  }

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
    const earlier = [...new Map(this.#answers?.values())].filter(([detail]) => !why.endsWith(detail));
    const causes = `last, ${why}${earlier.map(([detail, name]) => `; earlier, ${name}: ${detail}`).join("")}`;
    if (verdict === "unavailable") return new Unavailable(`no node served the request; ${causes}`, problem);
    return new MayHaveHappened(`the write may have taken effect; ${causeIn(causes)}`, problem);
  }
}

module.exports = { Findings };
