"use strict";
// Limits waits, and measures elapsed time where an underestimate would be unsafe, as for a lock or a mirror.

const { clearTimeout, setTimeout } = require("node:timers");

// Reads both clocks, because performance.now() may pause during a suspend, and Date.now() may be set back.
const readClocks = () => [performance.now(), Date.now()];

/** @param {number[]} earlier an earlier result of `readClocks` */
const msSince = (earlier) => Math.max(...readClocks().map((time, i) => time - earlier[i]));

/** Rounds up, and never returns a negative delay, of which Node.js would warn. @param {number} ms */
const timerDelay = (ms) => Math.max(Math.ceil(ms), 0);

/** Returns whether the time ran out. A rejection does not end the wait. @param {number} ms @param {any} [promise] */
const awaitAtMost = (ms, promise) => new Promise((resolve) => {
  const timer = setTimeout(resolve, timerDelay(ms), true);
  promise?.then(() => (clearTimeout(timer), resolve(false)), () => {});
});

module.exports = { awaitAtMost, msSince, readClocks, timerDelay };
