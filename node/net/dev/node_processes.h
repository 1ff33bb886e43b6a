// Runs the nodes of `serve --dev` as child processes, which end with this process.
#ifndef TIDEMARK_NODE_NET_DEV_NODE_PROCESSES_H_
#define TIDEMARK_NODE_NET_DEV_NODE_PROCESSES_H_

#include <sys/types.h>

#include <functional>
#include <string>
#include <vector>

#include "node/logging/log.h"

namespace tidemark::net {

struct NodeProcess {
  std::string name;
  std::function<int()> run;  // is called in the child, and returns its exit status
};

// Calls `on_ready` with the children's ids when all nodes listen. Passes SIGINT, SIGTERM and SIGHUP
// on to them. If a node ends before all are ready, the others are stopped. Later they go on, so
// that users can try a failure. Returns the exit status when all have ended.
//
// REQUIRES: the process has started no thread.
int RunNodeProcesses(const std::vector<NodeProcess>& nodes, const logging::Options& log_options,
                     const std::function<void(const std::vector<pid_t>&)>& on_ready);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_DEV_NODE_PROCESSES_H_
