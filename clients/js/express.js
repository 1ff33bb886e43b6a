"use strict";

const { middleware } = require("./lib/middleware.js");
const { sessionStore } = require("./lib/store.js");

module.exports = { middleware, sessionStore };
