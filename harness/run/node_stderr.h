// Picks the part of the nodes' stderr that helps to explain a verdict. Each function returns a
// heading and that part, safe to print, or an empty text if there is nothing to show.
#ifndef TIDEMARK_HARNESS_RUN_NODE_STDERR_H_
#define TIDEMARK_HARNESS_RUN_NODE_STDERR_H_

#include <string>

#include "harness/run/outcome.h"

namespace tidemark::run {

// Returns the last lines of the node's stderr, starting with a newline and a heading. `scratch_dir`
// is the cluster's folder.
std::string FormatStderrTail(const std::string& node, const std::string& scratch_dir);

// Returns the first uncaught exception of a thread or task in a node's stderr, which may be far
// from the end.
std::string FindUncaughtException(const ClusterOutcome& outcome);

// Returns stderr lines that explain why a cluster could not be tested: an exception, or else the
// last lines of a node that did not serve a request. Returns "" if `outcome.setup_error` already
// quotes stderr.
std::string StderrForSetupError(const ClusterOutcome& outcome);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_NODE_STDERR_H_
