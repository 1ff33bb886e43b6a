// Finds the executables of the node and of Tidemark's other programs.
#ifndef TIDEMARK_CLUSTER_NODE_PROGRAM_H_
#define TIDEMARK_CLUSTER_NODE_PROGRAM_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"

namespace tidemark {

// Returns the path of the program `name` ("node" or "harness") that belongs to the running program.
// Looks in the same directory, also for tidemark-NAME, and in Bazel's output.
std::optional<std::string> FindOwnProgram(const std::string& name);

// Resolves the path `program_flag` or, if that is empty, finds Tidemark's own node program. Errors:
// NotFound, which says how to name a program.
absl::StatusOr<std::string> FindNodeProgram(const std::string& program_flag);

}  // namespace tidemark

#endif  // TIDEMARK_CLUSTER_NODE_PROGRAM_H_
