// Finds the node's program, and the others of Tidemark.
#ifndef TIDEMARK_CLUSTER_NODE_PROGRAM_H_
#define TIDEMARK_CLUSTER_NODE_PROGRAM_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"

namespace tidemark {

// Returns the program "node" or "harness" that belongs to this one. It is in the same folder,
// perhaps as tidemark-NAME, or where Bazel has built it.
std::optional<std::string> FindOwnProgram(const std::string& name);

// Returns `given` if it is not empty; else the node that belongs to this program. Errors: NotFound,
// which says how to name a program.
absl::StatusOr<std::string> FindNodeProgram(const std::string& given);

}  // namespace tidemark

#endif  // TIDEMARK_CLUSTER_NODE_PROGRAM_H_
