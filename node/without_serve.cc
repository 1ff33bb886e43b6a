// Takes the place of `serve` in the node that tools/run builds. The prompt talks to its nodes on
// stdin and stdout, so it need not wait for the compiler to get through TCP, HTTP and monitoring.
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "node/host/exit_status.h"
#include "node/net/serve_command.h"

namespace tidemark::net {

// NOLINTNEXTLINE(performance-unnecessary-value-param)
int RunServe(std::vector<std::string> /*arguments*/) {
  std::fputs("This node is only for tools/run, and has no `serve`: use `bazel build //node`.\n",
             stderr);
  return host::kExitUsage;
}

int RunReplica(std::vector<std::string> arguments) { return RunServe(std::move(arguments)); }
int RunProbe(std::vector<std::string> arguments) { return RunServe(std::move(arguments)); }

}  // namespace tidemark::net
