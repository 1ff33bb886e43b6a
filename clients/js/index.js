"use strict";
// This CommonJS module is also the entry point for `import`.

const { Client } = require("./lib/client.js");
const {
  TidemarkError, NoEffect, ConditionFailed, Compacted, Unavailable, MayHaveHappened, HistoryLost, LockLost, LockTimeout,
} = require("./lib/errors.js");
const { Session, currentSession } = require("./lib/session.js");
const { signToken, verifyToken } = require("./lib/signing.js");

module.exports = {
  Client, Session, currentSession, signToken, verifyToken,
  TidemarkError, NoEffect, ConditionFailed, Compacted, Unavailable, MayHaveHappened, HistoryLost, LockLost, LockTimeout,
};
