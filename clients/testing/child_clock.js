"use strict";
// Makes this process follow the clock of the test that has started it. See tests/rig/child_clock.py.

const { statSync } = require("node:fs");

const real = performance.now.bind(performance);
performance.now = () => real() + statSync(process.env.TEST_CLOCK_FILE).size;

// No test waits out a timer of more than a minute, so such a timer has to notice the skipped time.
const realTimeout = setTimeout;
globalThis.setTimeout = (call, ms = 0, ...values) => {
  if (ms <= 60_000) return realTimeout(call, ms, ...values);
  const due = performance.now() + ms;
  const timer = setInterval(() => {
    if (performance.now() < due) return;
    clearInterval(timer);
    call(...values);
  }, 100);
  return timer;
};
