// Turns what the user has typed into a command that starts the node.
#ifndef TIDEMARK_CLUSTER_NODE_COMMAND_H_
#define TIDEMARK_CLUSTER_NODE_COMMAND_H_

#include <string>
#include <vector>

namespace tidemark {

// Returns whether the text is several words, and not the name of a file.
bool IsCommandLine(const std::string& text);

// The first word may be a file, a program in PATH, or several words. A script gets its interpreter
// if the system would not start it. Words that name files become absolute, because nodes run in a
// folder of their own. What cannot be started is returned too: starting it tells why.
std::vector<std::string> NodeCommand(std::vector<std::string> words);

// Returns a text of which NodeCommand makes this command.
std::string AsOneWord(const std::vector<std::string>& command);

}  // namespace tidemark

#endif  // TIDEMARK_CLUSTER_NODE_COMMAND_H_
