"use strict";
// Tells whether the body of a Response is complete. A string and a stream that stays open look alike from outside.

const { clearTimeout, setTimeout } = require("node:timers");

const MAX_CHUNKS = 16; // a stream may produce chunks for ever without waiting
const COMPRESSION_MS = 25; // which runs in another thread

/**
 * Reads the chunks that are there at once. Returns a body that has them again.
 * @param {ReadableStream} stream @param {Headers} headers
 * @returns {Promise<{body: any, isFinished: boolean}>}
 */
async function readAhead(stream, headers) {
  const reader = stream.getReader();
  /** @type {any[]} */
  const chunks = [];
  let timer;
  /** @type {Promise<undefined>} */
  const timeout = new Promise((resolve) => {
    timer = setTimeout(resolve, headers.has("content-encoding") ? COMPRESSION_MS : 1, undefined);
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
  const isFinished = Boolean(result?.done);
  // For bytes, a server sends Content-Length, which clients and proxies refuse beside Transfer-Encoding.
  if (isFinished && !headers.has("transfer-encoding") && chunks.every((chunk) => chunk instanceof Uint8Array)) {
    return { body: chunks.length === 1 ? chunks[0] : Buffer.concat(chunks), isFinished };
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

/** A response may be immutable, or serve many users. @param {Response} response @param {any} body */
function copyOf({ status, statusText, headers }, body) {
  return new Response(body, { status, statusText, headers: new Headers(headers) });
}

/** Uses the response up, and returns a copy. Returns nothing if there is no body to read. @param {Response} response */
async function peek(response) {
  // Bun tells the type of a string only when it sends it, and forgets it when somebody asks for the stream.
  const hidesType = process.versions.bun && !response.bodyUsed && !response.headers.has("content-type");
  const spare = hidesType ? response.clone() : undefined;
  if (!response.body || response.body.locked || response.bodyUsed) return undefined;
  const { body, isFinished } = await readAhead(response.body, response.headers);
  if (spare && isFinished) return { copy: spare, isFinished };
  spare?.body?.cancel().catch(() => {});
  return { copy: copyOf(response, body), isFinished };
}

module.exports = { copyOf, peek };
