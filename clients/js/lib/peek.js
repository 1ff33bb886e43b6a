"use strict";
// Tells whether the body of a Response is complete. A string and a stream that stays open look alike from outside.

const { clearImmediate, clearTimeout, setImmediate, setTimeout } = require("node:timers");

const MAX_CHUNKS = 16; // a stream may produce chunks for ever without waiting
const COMPRESSION_MS = 25; // which runs in another thread

/**
 * Reads the chunks that are there at once. Returns a body that has them again, because the response's own is used up.
 * @param {ReadableStream} stream @param {Headers} headers
 * @returns {Promise<{body: any, isFinished: boolean}>}
 */
async function peek(stream, headers) {
  const reader = stream.getReader();
  /** @type {any[]} */
  const chunks = [];
  let timer, immediate;
  /** @type {Promise<undefined>} */
  const timeout = new Promise((resolve) => {
    if (headers.has("content-encoding")) timer = setTimeout(resolve, COMPRESSION_MS, undefined);
    else immediate = setImmediate(resolve, undefined);
  });
  /** @type {ReturnType<typeof reader.read> | undefined} */
  let next;
  let result;
  do {
    next = reader.read();
    result = await Promise.race([next.catch(() => undefined), timeout]); // the server gets the error from `next`
    if (result && !result.done) {
      chunks.push(result.value);
      next = undefined;
    }
  } while (!next && chunks.length < MAX_CHUNKS);
  clearTimeout(timer);
  clearImmediate(immediate);
  const isFinished = Boolean(result?.done);
  // For bytes, a server sends Content-Length.
  if (isFinished && chunks.length < 2 && chunks.every((chunk) => chunk instanceof Uint8Array)) {
    return { body: chunks[0] ?? new Uint8Array(), isFinished };
  }
  const body = new ReadableStream({
    async pull(controller) {
      if (chunks.length) return controller.enqueue(chunks.shift());
      const { done, value } = await (next ?? reader.read());
      next = undefined;
      return done ? controller.close() : controller.enqueue(value);
    },
    cancel: (reason) => reader.cancel(reason),
  }, { highWaterMark: 0 });
  return { body, isFinished };
}

module.exports = { peek };
