// The variables that our programs take from the environment. A node and a client often share one,
// so each has to know those of the other.
#ifndef TIDEMARK_PROTOCOL_ENVIRONMENT_H_
#define TIDEMARK_PROTOCOL_ENVIRONMENT_H_

#include <string>
#include <vector>

namespace tidemark::protocol {

enum class VariablesOf { kNode, kClient };

// Returns a warning for each TIDEMARK_* variable that is set and that no program reads. It names
// the nearest one of `program`, and never a value, which may be a secret.
std::vector<std::string> UnknownVariables(VariablesOf program);

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_ENVIRONMENT_H_
