// The entry points of the node's network commands: serve, replica and probe.
#ifndef TIDEMARK_NODE_NET_COMMAND_SERVE_COMMAND_H_
#define TIDEMARK_NODE_NET_COMMAND_SERVE_COMMAND_H_

#include <string>
#include <vector>

namespace tidemark::net {

// Runs `node serve` with the `arguments` after `serve`. Returns the process's exit status.
int RunServe(std::vector<std::string> arguments);
// Like RunServe(), for `node replica` (command/replica_command.cc).
int RunReplica(std::vector<std::string> arguments);
// Like RunServe(), for `node probe` (command/probe_command.cc).
int RunProbe(std::vector<std::string> arguments);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_COMMAND_SERVE_COMMAND_H_
