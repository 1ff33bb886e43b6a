// Picks the part of the nodes' stderr that helps to explain a verdict. Each function returns a
// heading and that part, safe to print, or an empty text if there is nothing to show.
#ifndef TIDEMARK_HARNESS_RUN_NODE_STDERR_H_
#define TIDEMARK_HARNESS_RUN_NODE_STDERR_H_

#include <string>

#include "harness/run/outcome.h"

namespace tidemark::run {

// `scratch` is the folder of the node's cluster. The text begins with a newline.
std::string EndOfStderr(const std::string& node, const std::string& scratch);

// Looks for an exception that has ended a thread or a task. The node may have logged much since.
std::string UncaughtException(const Outcome& outcome);

// For a cluster that could not be tested: returns its exception, or else the end of the stderr of a
// node that has not served a request. Adds nothing if the outcome's trouble quotes a stderr.
std::string StderrOfUntested(const Outcome& outcome);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_NODE_STDERR_H_
