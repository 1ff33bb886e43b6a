"use strict";
// Measures elapsed time where an underestimate would be unsafe, such as the age of a lock or a mirror.

// Reads both clocks, because performance.now() may pause during a suspend, and Date.now() may be set back.
const now = () => [performance.now(), Date.now()];

/** @param {number[]} then an earlier result of `now` */
const msSince = (then) => Math.max(...now().map((time, i) => time - then[i]));

module.exports = { msSince, now };
