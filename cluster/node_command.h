// Turns what the user has typed into a command that starts the node.
#ifndef TIDEMARK_CLUSTER_NODE_COMMAND_H_
#define TIDEMARK_CLUSTER_NODE_COMMAND_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace tidemark {

// Returns the argv that starts a node. The first word may be a file, a program in PATH, or a whole
// command line. A script that the system cannot execute gets its interpreter prepended. File names
// are made absolute, because nodes run in their own directory. An unusable command is returned too,
// so that starting it reports the error.
std::vector<std::string> ResolveNodeCommand(std::vector<std::string> words);

// Returns the command for the value of --node. An empty value means Tidemark's own node. Fails if
// FindNodeProgram fails.
absl::StatusOr<std::vector<std::string>> FindNodeCommand(const std::string& node_flag);

// Joins `command` into one quoted string, which ResolveNodeCommand splits back into the same
// command.
std::string JoinCommandLine(const std::vector<std::string>& command);

}  // namespace tidemark

#endif  // TIDEMARK_CLUSTER_NODE_COMMAND_H_
