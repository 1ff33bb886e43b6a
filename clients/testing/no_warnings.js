"use strict";
// Fails a process in which Node.js warns, for example of a deprecation. The tests provoke the package's own warnings.

process.on("warning", (warning) => {
  if (warning.name === "TidemarkWarning") return;
  console.error(warning.stack);
  process.on("exit", () => (process.exitCode = 1));
});
