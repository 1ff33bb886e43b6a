"use strict";
// Runs guard.sh, which cleans up when this process ends.

const { spawn } = require("node:child_process");
const { Socket } = require("node:net");
const path = require("node:path");

class Guard {
  /** How the guard has ended, or undefined while it runs. @type {string | undefined} */
  exitDescription;
  #process;
  #exited;

  /**
   * @param {string[]} args
   * @param {import("node:stream").Writable | "ignore"} stdout
   * @param {number | "ignore"} stderr
   */
  constructor(args, stdout = "ignore", stderr = "ignore") {
    // A node would take its flags from the user's variables.
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("TIDEMARK_")));
    // Detached, the guard survives a SIGKILL for the test's process group.
    this.#process = spawn("/bin/sh", [path.join(__dirname, "guard.sh"), ...args],
      { stdio: ["pipe", stdout, stderr], env, detached: true });
    this.#exited = new Promise((resolve) => {
      this.#process.on("error", (error) => resolve(this.exitDescription = `could not be started (${error.message})`));
      this.#process.on("exit",
        (status, signal) => resolve(this.exitDescription = `has exited with status ${status ?? signal}`));
    });
    const stdin = this.#process.stdin?.on("error", () => {}); // the guard has ended already
    // On Bun it is no socket, and cannot be given to another process.
    this.pipe = stdin instanceof Socket ? stdin.unref() : undefined;
    this.#process.unref();
  }

  /** Resolves when the guard has cleaned up. */
  async close() {
    this.#process.ref();
    this.#process.stdin?.end();
    await this.#exited;
  }
}

module.exports = { Guard };
