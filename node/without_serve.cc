// Stubs for `serve`, `replica`, `probe` and the operator's commands, for the node that tools/run
// builds. The interactive prompt needs none of them, and omitting them shortens the build.
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "node/commands/network_commands.h"
#include "node/commands/operator_commands.h"
#include "node/host/exit_status.h"

std::function<std::optional<int>()> tidemark::AddOperatorCommands(CLI::App* /*app*/) {
  return [] { return std::nullopt; };
}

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
