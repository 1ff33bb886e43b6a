"use strict";

const { middleware } = require("./lib/middleware.js");
const { rateLimitStore } = require("./lib/rate_limit.js");
const { sessionStore } = require("./lib/store.js");

module.exports = { middleware, rateLimitStore, sessionStore };
