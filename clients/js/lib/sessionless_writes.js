"use strict";
// Finds the web request for which a write is made, where a server calls the application outside of the user's session.

const { AsyncLocalStorage } = require("node:async_hooks");
const { processWideValue } = require("./shared.js");

/** @import { Exchange } from "./exchange.js" */
/** @import { Origin } from "./late_writes.js" */

const sessionlessOrigins = processWideValue("sessionlessOrigins", () => ({
  /** For the handlers of a WebSocket or a stream. @type {AsyncLocalStorage<Origin>} */
  connection: new AsyncLocalStorage(),
  /** For all of Next.js. @type {Origin | undefined} */
  framework: undefined,
  /** For the server that has called `withSession`, and then reads the body. @type {AsyncLocalStorage<Origin>} */
  server: new AsyncLocalStorage(),
}));

const currentSessionlessOrigin = () =>
  sessionlessOrigins.connection.getStore() ?? sessionlessOrigins.framework ?? sessionlessOrigins.server.getStore();

/** The handshake's request for each socket of a WebSocket. @type {WeakMap<object, Exchange>} */
const exchangesBySocket = new WeakMap();

/**
 * Tells the writes of a WebSocket's handlers that they are made for this request, even if they have no session. The
 * handlers do not get the session, because a library may call them in the async context of another user's socket.
 * @param {any} socket @param {Exchange} exchange
 */
function bindWebSocket(socket, exchange) {
  exchange.isConnectionOpen = () => !socket.destroyed;
  if (!exchangesBySocket.has(socket)) { // after a refused handshake, the socket can bring another one
    const emit = socket.emit;
    socket.emit = (/** @type {unknown[]} */ ...args) => sessionlessOrigins.connection.run(
      /** @type {Exchange} */ (exchangesBySocket.get(socket)), () => emit.apply(socket, args));
  }
  exchangesBySocket.set(socket, exchange);
}

module.exports = { bindWebSocket, currentSessionlessOrigin, sessionlessOrigins };
