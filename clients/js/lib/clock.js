"use strict";
// Measures elapsed time where an underestimate would be unsafe, such as the age of a lock or a mirror.

// Reads both clocks, because performance.now() may pause during a suspend, and Date.now() may be set back.
const readClocks = () => [performance.now(), Date.now()];

/** @param {number[]} earlier an earlier result of `readClocks` */
const msSince = (earlier) => Math.max(...readClocks().map((time, i) => time - earlier[i]));

module.exports = { msSince, readClocks };
