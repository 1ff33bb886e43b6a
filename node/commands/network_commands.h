// The entry points of the node's network commands: serve, replica and probe.
#ifndef TIDEMARK_NODE_COMMANDS_NETWORK_COMMANDS_H_
#define TIDEMARK_NODE_COMMANDS_NETWORK_COMMANDS_H_

#include <string>
#include <vector>

namespace tidemark::net {

// Runs `node serve` with the `arguments` after `serve`. Returns the process's exit status.
int RunServe(std::vector<std::string> arguments);
// Like RunServe(), for `node replica` (network/replica_command.cc).
int RunReplica(std::vector<std::string> arguments);
// Like RunServe(), for `node probe` (network/probe_command.cc).
int RunProbe(std::vector<std::string> arguments);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_COMMANDS_NETWORK_COMMANDS_H_
