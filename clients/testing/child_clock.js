"use strict";
// Makes this process follow the clock of the test that has started it. See tests/rig/child_clock.py.

const { statSync } = require("node:fs");

const realNow = performance.now.bind(performance);
performance.now = () => realNow() + statSync(process.env.TEST_CLOCK_FILE).size;

// No test waits out a timer of more than a minute, so such a timer has to notice the skipped time.
const realSetTimeout = setTimeout;
globalThis.setTimeout = (callback, ms = 0, ...args) => {
  if (ms <= 60_000) return realSetTimeout(callback, ms, ...args);
  const dueAt = performance.now() + ms;
  const timer = setInterval(() => {
    if (performance.now() < dueAt) return;
    clearInterval(timer);
    callback(...args);
  }, 100);
  return timer;
};
