// Finds the node's program.
#ifndef TIDEMARK_CLUSTER_NODE_PROGRAM_H_
#define TIDEMARK_CLUSTER_NODE_PROGRAM_H_

#include <string>

#include "absl/status/statusor.h"

namespace tidemark {

// Returns `given` if it is not empty; else the node that was built together with this program,
// which is beside it (bazel-bin/harness/harness, bazel-bin/node/node) or in its runfiles. Errors:
// NotFound, which says how to name a program.
absl::StatusOr<std::string> FindNodeProgram(const std::string& given);

}  // namespace tidemark

#endif  // TIDEMARK_CLUSTER_NODE_PROGRAM_H_
