"use strict";
// The options for TLS, with the certificates that a client trusts.

const { X509Certificate } = require("node:crypto");
const { readFileSync, statSync } = require("node:fs");
const { resolve } = require("node:path");

/**
 * Reads a CA file, and throws unless it has valid certificates. Given a bad file, Node.js would silently trust either
 * nothing or the system's CAs.
 * @param {string} file
 */
function readCertificates(file) {
  const text = readFileSync(file, "utf8");
  const certificates = text.split(/(?=-----BEGIN )/).filter((part) => /^-----BEGIN [A-Z0-9 ]*CERTIFICATE/.test(part));
  try {
    for (const certificate of certificates.length ? certificates : [""]) new X509Certificate(certificate);
  } catch (cause) {
    throw new TypeError(`the file ${file} must contain certificates in PEM`, { cause });
  }
  return text;
}

class TrustStore {
  #caFile;

  /**
   * @param {{ca?: string | Uint8Array, caFile?: string, tls?: object}} options `ca` defaults to the text of `caFile`
   */
  constructor({ ca, caFile, tls }) {
    this.#caFile = caFile === undefined ? undefined : resolve(caFile);
    if (this.#caFile) ca ??= readCertificates(this.#caFile);
    /** The options for `tls.connect`, if any were given. @type {Record<string, any> | undefined} */
    this.options = ca ? { ...tls, ca } : tls && { ...tls };
  }

  /**
   * Reloads the CA file after a node's certificate has failed verification. `failedOptions` is the TLS options that the
   * failed connection used. Returns true if the options have changed since then, in which case a retry may succeed.
   * @param {object | undefined} failedOptions
   */
  reloadCa(failedOptions) {
    try {
      // Only a regular file is read again, because reopening a pipe may block.
      const ca = this.#caFile && statSync(this.#caFile).isFile() && readCertificates(this.#caFile);
      if (ca && ca !== this.options?.ca) this.options = { ...this.options, ca };
    } catch {
      // The CA file is unreadable or invalid, so keep using the old certificates.
    }
    return this.options !== failedOptions;
  }
}

module.exports = { TrustStore };
