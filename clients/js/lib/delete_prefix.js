"use strict";
// Deletes the keys of a prefix, in one transaction for each page.

const { MayHaveHappened, NoEffect, causeIn } = require("./errors.js");

/** @typedef {import("./client.js").Client} Client */

const PAGE_SIZE = 1000;

/** @param {unknown} error */
const isTooLarge = (error) =>
  error instanceof NoEffect && (error.reason === "too_large" || error.problem.status === 413);

/** @template T @param {AsyncIterable<T>} items @param {(item: T) => boolean} isWanted */
async function* pagesOf(items, isWanted) {
  /** @type {T[]} */
  let page = [];
  for await (const item of items) {
    if (!isWanted(item) || page.push(item) < PAGE_SIZE) continue;
    yield page;
    page = [];
  }
  yield page;
}

/** Returns how many of the keys existed. @param {Client} db @param {string[]} keys @param {{session: any}} how */
async function deleteKeys(db, keys, how) {
  try {
    const results = await db.txn(keys.map((key) => ["delete", key]), how);
    return results.filter((/** @type {unknown[]} */ result) => result.length > 2).length;
  } catch (error) {
    if (keys.length > 1 || !isTooLarge(error)) throw error;
    return Number(await db.delete(keys[0], how)); // unlike a transaction, this does not return the large value
  }
}

/**
 * @param {Client} db @param {string} prefix
 * @param {{session: any, signal?: AbortSignal, only?: (key: string) => boolean}} options
 */
async function deletePrefix(db, prefix, { session, signal, only = () => true }) {
  let deleted = 0;
  try {
    // The scan is linearizable, so that it finds every key written before the call.
    const scan = db.scan(prefix, { keysOnly: true, pageSize: PAGE_SIZE, maxStalenessMs: 0, session, signal });
    for await (const page of pagesOf(scan, ({ key }) => only(key))) {
      for (let size = page.length; page.length;) {
        signal?.throwIfAborted();
        try {
          deleted += await deleteKeys(db, page.slice(0, size).map(({ key }) => key), { session });
          page.splice(0, size);
        } catch (error) {
          // Retry with half the keys, because a transaction returns the deleted values and its reply has a size limit.
          if (size === 1 || !isTooLarge(error)) throw error;
          size = Math.ceil(size / 2);
        }
      }
    }
  } catch (error) {
    if (!deleted || !(error instanceof NoEffect)) throw error;
    throw new MayHaveHappened(`${deleted} keys were deleted, but not all: ${causeIn(error.message)}`, error.problem);
  }
  return deleted;
}

module.exports = { deletePrefix };
