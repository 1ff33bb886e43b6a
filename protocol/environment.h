// The environment variables that Tidemark's programs read. Nodes and clients often share an
// environment, so each must recognize the other's variables.
#ifndef TIDEMARK_PROTOCOL_ENVIRONMENT_H_
#define TIDEMARK_PROTOCOL_ENVIRONMENT_H_

#include <string>
#include <vector>

namespace tidemark::protocol {

enum class ProgramKind { kNode, kClient };

// Returns a warning for each non-empty TIDEMARK_* variable that no program reads, except those that
// Kubernetes generates. The warning suggests the most similar variable of `program`, and omits the
// value, which may be a secret.
std::vector<std::string> UnknownVariableWarnings(ProgramKind program);

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_ENVIRONMENT_H_
