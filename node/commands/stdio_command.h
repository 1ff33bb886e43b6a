// The node without a command: its flags, and its start on stdin and stdout.
#ifndef TIDEMARK_NODE_COMMANDS_STDIO_COMMAND_H_
#define TIDEMARK_NODE_COMMANDS_STDIO_COMMAND_H_

#include <cstdint>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "node/flags/node_flags.h"

namespace tidemark {

struct StdioFlags {
  flags::NodeFlags node;
  std::string clock = "real";
  uint64_t seed = 0;
  int64_t bootstrap_delay_ms = 50;
  bool maelstrom_fields_only = false;
  bool maelstrom = false;
  bool fast_reads = false;
  bool wait_from_reply = false;
};

void AddStdioFlags(CLI::App* app, StdioFlags* flags);

// Call this once `app` has parsed the flags. Sets the flags that others imply. Returns what is
// wrong with their combination, or an empty string.
std::string CompleteStdioFlags(const CLI::App& app, StdioFlags* flags);

// Logs `warnings`, and runs the node until its input ends. Returns the exit status.
int RunOnStdio(const CLI::App& app, StdioFlags flags, const std::vector<std::string>& warnings);

}  // namespace tidemark

#endif  // TIDEMARK_NODE_COMMANDS_STDIO_COMMAND_H_
