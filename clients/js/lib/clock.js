"use strict";
// Measures time that must not be underestimated.

// The first clock may stand still while the machine is suspended, and the second may be set back.
const now = () => [performance.now(), Date.now()];

/** @param {number[]} then what `now` has returned */
const msSince = (then) => Math.max(...now().map((time, i) => time - then[i]));

module.exports = { msSince, now };
