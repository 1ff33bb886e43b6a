// Kills nodes under load with SIGKILL. For thousands of cycles: bazel run
// //tests/crash:kill_test
// -- --cycles=100000
#include <cstdio>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cluster/node_program.h"
#include "cluster/temp_dir.h"
#include "common/process/flags.h"
#include "tests/crash/kill_run.h"

namespace tidemark::crash {
namespace {

void Print(const KillReport& report, uint64_t seed) {
  const double seconds = static_cast<double>(report.duration.us) / 1e6;
  std::printf("seed %llu: %lld cycles (%.1f a second), %lld kills, %llu acknowledged writes\n",
              static_cast<unsigned long long>(seed),
              static_cast<long long>(report.completed_cycles),
              static_cast<double>(report.completed_cycles) / seconds,
              static_cast<long long>(report.kill_count),
              static_cast<unsigned long long>(report.acked_writes));
}

absl::Status Run(KillOptions options) {
  absl::StatusOr<std::string> program = FindNodeProgram(options.node_program);
  if (!program.ok()) return program.status();
  options.node_program = *program;
  absl::StatusOr<cluster::TempDir> dir = cluster::TempDir::Create();
  if (!dir.ok()) return dir.status();
  if (options.dir.empty()) options.dir = dir->path();
  KillRun run(options);
  absl::Status status = run.Run();
  Print(run.report(), options.seed);
  return status;
}

int Main(int argc, char** argv) {
  KillOptions options;
  ReadPlainFlags(
      "kills real nodes under load and looks for what they have lost",
      {{"--cycles", &options.cycle_count, "how often to kill"},
       {"--seed", &options.seed, "what is drawn; the rest is the machine's"},
       {"--nodes", &options.node_count, "how many"},
       {"--clients", &options.client_count, "how many, each in a session"},
       {"--node", &options.node_program, "the node's program"},
       {"--dir", &options.dir,
        "keep what the nodes write to disk and to stderr here (default: a temporary one)"}},
      argc, argv);
  const absl::Status status = Run(options);
  if (status.ok()) return 0;
  std::printf("%s\n", std::string(status.message()).c_str());
  return 1;
}

}  // namespace
}  // namespace tidemark::crash

int main(int argc, char** argv) { return tidemark::crash::Main(argc, argv); }
