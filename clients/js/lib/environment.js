"use strict";
// Configures a client from environment variables. The token and CA files use the same variables as the command line.

const { readFileSync } = require("node:fs");
const { tokenIn } = require("./access.js");
const { Caller, LOCAL_ENDPOINT } = require("./caller.js");

const LOCAL_LINE_PORT = /^(127\.0\.0\.1|localhost)(:7411)?$/;

/**
 * Reads the file that a variable names, if it is set.
 * @param {string} variable @param {(path: string) => string} read
 */
function fileOf(variable, read = (path) => readFileSync(path, "utf8")) {
  const path = process.env[variable];
  if (!path) return undefined;
  let content;
  try {
    content = read(path);
  } catch (cause) {
    throw new Error(`${variable}: ${/** @type {Error} */ (cause).message}`, { cause });
  }
  // Reject an empty file, because an empty CA would turn TLS off.
  if (!content.trim()) throw new Error(`${variable}: the file ${path} is empty`);
  return content;
}

/** An explicit option overrides its environment variable. @param {import("../index.js").ClientOptions} options */
function callerFromEnvironment(options) {
  const { TIDEMARK_URL: urls, TIDEMARK_CONNECT: linePorts } = process.env;
  if (!urls && linePorts) {
    const advice = "TIDEMARK_CONNECT names ports of the line protocol, but this package uses HTTP: " +
      "set TIDEMARK_URL to the nodes' HTTP ports, as in http://db1:7410,http://db2:7410";
    // Fail unless TIDEMARK_CONNECT lists the default local node. Otherwise this program could use a different cluster
    // than the command line does.
    if (!linePorts.split(",").some((one) => LOCAL_LINE_PORT.test(one.trim()))) throw new Error(advice);
    process.emitWarning(`${advice}; using ${LOCAL_ENDPOINT}`, "TidemarkWarning");
  }
  const token = (options.accessToken ?? options.tokenFile) === undefined && fileOf("TIDEMARK_TOKEN_FILE", tokenIn);
  const access = token ? { accessToken: token, tokenFile: process.env.TIDEMARK_TOKEN_FILE } : {};
  const ca = (options.ca ?? options.caFile ?? /** @type {any} */ (options.tls)?.ca) ? undefined : fileOf("TIDEMARK_CA");
  const trust = ca ? { ca, caFile: process.env.TIDEMARK_CA } : {};
  const route = options.route ?? /** @type {any} */ (process.env.TIDEMARK_ROUTE || undefined);
  try {
    return new Caller(urls || LOCAL_ENDPOINT, { ...options, ...access, ...trust, route });
  } catch (error) {
    const used = ["TIDEMARK_URL", "TIDEMARK_ROUTE", "TIDEMARK_CA", "TIDEMARK_TOKEN_FILE"]
      .filter((variable) => process.env[variable]);
    if (!used.length) throw error;
    throw new TypeError(`${/** @type {Error} */ (error).message} (the environment has ${used.join(", ")})`);
  }
}

module.exports = { callerFromEnvironment };
