// Picks the part of the nodes' stderr that helps to explain a verdict. Each function returns a
// heading and that part, safe to print, or an empty text if there is nothing to show.
#ifndef TIDEMARK_HARNESS_RUN_NODE_STDERR_H_
#define TIDEMARK_HARNESS_RUN_NODE_STDERR_H_

#include <string>

#include "harness/run/outcome.h"

namespace tidemark::run {

// Returns the last lines of the node's stderr, starting with a newline and a heading. `scratch` is
// the cluster's folder.
std::string EndOfStderr(const std::string& node, const std::string& scratch);

// Returns the first uncaught exception of a thread or task in a node's stderr, which may be far
// from the end.
std::string UncaughtException(const Outcome& outcome);

// Returns stderr lines that explain why a cluster could not be tested: an exception, or else the
// last lines of a node that did not serve a request. Returns "" if `outcome.trouble` already quotes
// stderr.
std::string StderrOfUntested(const Outcome& outcome);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_NODE_STDERR_H_
