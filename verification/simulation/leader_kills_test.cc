// Runs leader kills as a test: leader_kills WRITES [SEED].
#include "verification/simulation/leader_kills.h"

#include <cstdio>
#include <cstdlib>

int main(int argc, char** argv) {
  if (argc < 2) {
    std::fprintf(stderr, "usage: leader_kills WRITES [SEED]\n");
    return 2;
  }
  tidemark::simulation::LeaderKillSettings settings;
  settings.write_count = std::atoi(argv[1]);
  if (argc > 2) settings.seed = std::strtoull(argv[2], nullptr, 10);
  const tidemark::simulation::LeaderKillResult result =
      tidemark::simulation::RunLeaderKills(settings);
  for (const auto& wrong : result.problems) std::printf("%s\n", wrong.c_str());
  std::printf(
      "%d writes, %d leaders killed: %d acknowledged, %d refused, %d left open, %d unanswered\n"
      "fates: %d committed, %d cancelled; %d without a name; %zu wrong\n",
      settings.write_count, result.kill_count, result.acknowledged_writes, result.refused_writes,
      result.indeterminate_writes, result.unanswered_writes, result.committed_fates,
      result.cancelled_fates, result.unanswered_without_id, result.problems.size());
  // If nothing was indeterminate, the run proves nothing.
  const bool idle = result.kill_count == 0 || result.committed_fates + result.cancelled_fates == 0;
  return result.problems.empty() && !idle ? 0 : 1;
}
