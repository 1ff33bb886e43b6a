// Lets a run continue in more than one future when it reaches a coverage point that few runs have
// reached: the process forks, and from that moment on each child uses different random numbers.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_FUTURES_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_FUTURES_H_

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "verification/simulation/campaign/run_coverage.h"
#include "verification/simulation/settings.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {

// Counts how often the runs of a campaign have reached each coverage point, in memory shared by its
// processes.
class SharedCoverageCounts {
 public:
  SharedCoverageCounts();
  ~SharedCoverageCounts();
  SharedCoverageCounts(const SharedCoverageCounts&) = delete;
  SharedCoverageCounts& operator=(const SharedCoverageCounts&) = delete;

  // To be called when a seed begins.
  void CountSeed();
  // Counts the coverage point and returns how many runs had reached it before.
  uint64_t CountPoint(size_t coverage_point);
  uint64_t seed_count() const;

 private:
  struct Counts;
  Counts* counts_;
};

class FutureForker final : public ForkPolicy {
 public:
  // Starts `forks_per_point` futures at every coverage point that few runs have reached. If a
  // future ends by a signal or an assertion, `report_crash` gets its result. The others continue in
  // processes of their own, until the caller of Simulation::Run sees in_future() there and ends the
  // process. `coverage_counts` must outlive this object.
  FutureForker(int forks_per_point, SharedCoverageCounts* coverage_counts,
               std::function<void(const RunResult&)> report_crash)
      : forks_per_point_(forks_per_point),
        coverage_counts_(coverage_counts),
        report_crash_(std::move(report_crash)) {}

  std::optional<uint64_t> MaybeFork(const Settings& settings, int64_t now_us,
                                    const CoveragePointSet& coverage_points) override;
  bool in_future() const { return fork_depth_ > 0; }

 private:
  bool IsWorthForking(const CoveragePointSet& coverage_points, const Settings& settings,
                      int64_t now_us) const;
  bool ForkFuture(const Reseed& reseed, const Settings& settings);

  const int forks_per_point_;
  SharedCoverageCounts* const coverage_counts_;
  const std::function<void(const RunResult&)> report_crash_;
  int fork_depth_ = 0;
};

// Reads `fd` until its other end is closed, and returns the last part of the text.
std::string ReadFatalMessage(int fd);
// Describes a process that ended with `status`, for example "words (signal 6)".
check::Violation MakeAssertionViolation(const std::string& fatal_message, int status);

// Ends this process at once, but first writes the counters of an instrumented build.
[[noreturn]] void EndProcess();

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_FUTURES_H_
