// Reads what a node wrote to its stderr.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_NODE_LOG_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_NODE_LOG_H_

#include <string>
#include <string_view>

namespace tidemark::cli {

// Returns the last line of the log that `node` wrote in the directory `dir`; empty if it wrote
// nothing.
std::string LastLogLine(std::string_view dir, std::string_view node);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_NODE_LOG_H_
