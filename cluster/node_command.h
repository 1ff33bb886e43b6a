// Turns what the user has typed into a command that starts the node.
#ifndef TIDEMARK_CLUSTER_NODE_COMMAND_H_
#define TIDEMARK_CLUSTER_NODE_COMMAND_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace tidemark {

// The first word may be a file, a program in PATH, or several words. A script gets its interpreter
// if the system would not start it. Words that name files become absolute, because nodes run in a
// folder of their own. What cannot be started is returned too: starting it tells why.
std::vector<std::string> NodeCommand(std::vector<std::string> words);

// Returns the command for the value of --node. An empty value means Tidemark's own node. Errors:
// those of FindNodeProgram.
absl::StatusOr<std::vector<std::string>> FindNodeCommand(const std::string& given);

// Returns a text of which NodeCommand makes this command.
std::string AsOneWord(const std::vector<std::string>& command);

}  // namespace tidemark

#endif  // TIDEMARK_CLUSTER_NODE_COMMAND_H_
