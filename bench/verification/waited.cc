// Prints a table of how long readers wait after a write: waited [READS].
#include <cstdio>
#include <cstdlib>

#include "verification/simulation/waits.h"

namespace tidemark::bench {

using simulation::MeasureWaits;
using simulation::WaitSettings;
using simulation::WaitStats;

namespace {

void PrintRow(const char* what, const WaitSettings& settings) {
  const WaitStats waits = MeasureWaits(settings);
  const double all = static_cast<double>(waits.waited_ms.size()) / 100;
  std::printf(
      "%-28s %-10s %4lld %4lld %4lld   %5.1f %% %5.1f %% %5.1f %% %5.1f %%\n", what,
      settings.uses_tokens ? "token" : "bare index", static_cast<long long>(waits.Quantile(500)),
      static_cast<long long>(waits.Quantile(990)), static_cast<long long>(waits.Quantile(1000)),
      waits.served_from_applied / all, waits.served_by_proof / all, waits.served_after_wait / all,
      waits.served_by_leader / all);
}

}  // namespace
}  // namespace tidemark::bench

int main(int argc, char** argv) {
  using tidemark::simulation::WaitSettings;
  WaitSettings settings;
  if (argc > 1) settings.read_count = std::atoi(argv[1]);
  if (settings.read_count < 1) {
    std::fprintf(stderr, "usage: waited [READS]\n");
    return 2;
  }
  std::printf("%-28s %-10s %4s %4s %4s   %7s %7s %7s %7s\n", "ms until the answer", "carries",
              "p50", "p99", "max", "applied", "proved", "waited", "leader");
  struct Row {
    const char* what;
    bool proved_reads;
    bool request_catch_up;
  };
  constexpr Row kRows[] = {{"all on", true, true},
                           {"no proved reads", false, true},
                           {"no catch-up requests", true, false},
                           {"neither", false, false}};
  for (const bool tokens : {true, false}) {
    settings.uses_tokens = tokens;
    for (const Row& row : kRows) {
      settings.proved_reads = row.proved_reads;
      settings.request_catch_up = row.request_catch_up;
      tidemark::bench::PrintRow(row.what, settings);
    }
  }
  return 0;
}
