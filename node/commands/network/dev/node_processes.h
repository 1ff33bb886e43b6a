// Runs the nodes of `serve --dev` as child processes, which end with this process.
#ifndef TIDEMARK_NODE_COMMANDS_NETWORK_DEV_NODE_PROCESSES_H_
#define TIDEMARK_NODE_COMMANDS_NETWORK_DEV_NODE_PROCESSES_H_

#include <sys/types.h>

#include <functional>
#include <string>
#include <vector>

#include "node/logging/log.h"

namespace tidemark::net {

struct NodeProcess {
  std::string name;
  std::function<int()> run;  // runs in the child, and returns its exit status
};

// Starts the nodes, calls `on_ready` with their pids once all are listening, and forwards stop and
// reload signals to them. If a node exits during startup, stops the others. A later exit leaves
// them running, so that users can try out a failure. Returns the exit status once all have exited.
//
// REQUIRES: the process has started no thread.
int RunNodeProcesses(const std::vector<NodeProcess>& nodes, const logging::Options& log_options,
                     const std::function<void(const std::vector<pid_t>&)>& on_ready);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_COMMANDS_NETWORK_DEV_NODE_PROCESSES_H_
