"use strict";

const { withSession } = require("./lib/web.js");

module.exports = { withSession };
