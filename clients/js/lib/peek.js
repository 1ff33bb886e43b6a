"use strict";
// Detects whether a Response's body is complete or still streaming, which the Response API does not reveal.

const { finished, isReadable } = require("node:stream");
const { clearTimeout, setTimeout } = require("node:timers");

const MAX_READ_AHEAD_CHUNKS = 16; // a stream may produce chunks for ever without waiting
const COMPRESSION_WAIT_MS = 25; // another thread produces a compressed body
const STREAM_TYPE = /event-stream|ndjson|jsonl|json-seq/i;

/** @typedef {<T>(read: () => T) => T} ReadWrapper runs each read of a body that is still streaming */

/** Guesses without touching the body. A string gets a type by default, except on Bun. @param {string | null} [type] */
const mayBeStream = (type) => (type ? STREAM_TYPE.test(type) : !process.versions.bun);

/** Whether the server has yet to read the rest of a streamed body. @param {any} response */
function isBeingSent(response) {
  let body;
  try {
    body = response?.body;
  } catch {
    return true; // the Response of @hono/node-server throws once the server has taken its stream
  }
  // A server may send a string without ever reading its stream.
  const isStream = body?.locked || STREAM_TYPE.test(response?.headers?.get?.("content-type") ?? "");
  return Boolean(body && isStream) && isReadable(body) !== false;
}

/** Resolves when the body has ended. On Deno, `isBeingSent` cannot tell that. @param {any} response */
const bodyEnd = (response) => new Promise((resolve) => finished(response.body, resolve));

/**
 * Reads the chunks that are available at once. Returns an equivalent body, and whether the stream has ended.
 * @param {ReadableStream} stream @param {Headers} headers @param {ReadWrapper} wrapRead
 * @returns {Promise<{body: any, isFinished: boolean}>}
 */
async function readAhead(stream, headers, wrapRead) {
  const reader = stream.getReader();
  /** @type {any[]} */
  const chunks = [];
  let timer;
  /** @type {Promise<undefined>} */
  const timeout = new Promise((resolve) => {
    timer = setTimeout(resolve, headers.has("content-encoding") ? COMPRESSION_WAIT_MS : 1, undefined);
  });
  /** @type {ReturnType<typeof reader.read> | undefined} */
  let pendingRead;
  let result;
  do {
    pendingRead = reader.read();
    // The server gets the error from `pendingRead`.
    result = await Promise.race([pendingRead.catch(() => undefined), timeout]);
    if (result && !result.done) {
      chunks.push(result.value);
      pendingRead = undefined;
    }
  } while (!pendingRead && chunks.length < MAX_READ_AHEAD_CHUNKS);
  clearTimeout(timer);
  const isFinished = Boolean(result?.done);
  // Return a finished body as bytes, unless Transfer-Encoding is set. For bytes the server adds Content-Length, and
  // clients and proxies reject a response with both headers.
  if (isFinished && !headers.has("transfer-encoding") && chunks.every((chunk) => chunk instanceof Uint8Array)) {
    return { body: chunks.length === 1 ? chunks[0] : Buffer.concat(chunks), isFinished };
  }
  const body = new ReadableStream({
    async pull(controller) {
      if (chunks.length) return controller.enqueue(chunks.shift());
      const { done, value } = await (pendingRead ?? wrapRead(() => reader.read()));
      pendingRead = undefined;
      return done ? controller.close() : controller.enqueue(value);
    },
    cancel: (reason) => reader.cancel(reason),
  }, { highWaterMark: 0 });
  return { body, isFinished };
}

/**
 * Copies a response, since the original may be immutable or shared between users.
 * @param {Response} response @param {any} body
 */
function copyResponse({ status, statusText, headers }, body) {
  return new Response(body, { status, statusText, headers: new Headers(headers) });
}

/**
 * Consumes the response. Returns a copy, its body, and whether that is complete, or undefined if there is no readable
 * body.
 * @param {Response} response @param {ReadWrapper} wrapRead
 */
async function peekBody(response, wrapRead) {
  // On Bun, keep a clone of the response. Accessing `body` loses the implicit Content-Type of a string body.
  const hasImplicitType = process.versions.bun && !response.bodyUsed && !response.headers.has("content-type");
  const clone = hasImplicitType ? response.clone() : undefined;
  if (!response.body || response.body.locked || response.bodyUsed) return undefined;
  const { body, isFinished } = await readAhead(response.body, response.headers, wrapRead);
  if (clone && isFinished) return { copy: clone, body, isFinished };
  clone?.body?.cancel().catch(() => {});
  return { copy: copyResponse(response, body), body, isFinished };
}

module.exports = { bodyEnd, copyResponse, isBeingSent, mayBeStream, peekBody };
