"use strict";
// Makes this process follow the clock of the test that has started it. See child_clock.py.

const { statSync } = require("node:fs");

const real = performance.now.bind(performance);
performance.now = () => real() + statSync(process.env.TEST_CLOCK_FILE).size;
