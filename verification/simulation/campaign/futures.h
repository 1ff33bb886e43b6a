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
class SharedTally {
 public:
  SharedTally();
  ~SharedTally();
  SharedTally(const SharedTally&) = delete;
  SharedTally& operator=(const SharedTally&) = delete;

  // To be called when a seed begins.
  void CountSeed();
  // Counts the coverage point and returns how many runs had reached it before.
  uint64_t Count(size_t coverage_point);
  uint64_t seeds() const;

 private:
  struct Counts;
  Counts* counts_;
};

class Futures final : public ForkPolicy {
 public:
  // Starts `each` futures at every coverage point that few runs have reached. If a future ends by a
  // signal or an assertion, `report` gets its result. The others continue in processes of their
  // own, until the caller of Simulation::Run sees in_future() there and ends the process. `tally`
  // must outlive this object.
  Futures(int each, SharedTally* tally, std::function<void(const Result&)> report)
      : each_(each), tally_(tally), report_(std::move(report)) {}

  std::optional<uint64_t> At(const Settings& settings, int64_t now_us,
                             const CoveragePointSet& coverage_points) override;
  bool in_future() const { return depth_ > 0; }

 private:
  bool Worth(const CoveragePointSet& coverage_points, const Settings& settings,
             int64_t now_us) const;
  bool Enter(const Reseed& reseed, const Settings& settings);

  const int each_;
  SharedTally* const tally_;
  const std::function<void(const Result&)> report_;
  int depth_ = 0;
};

// Reads `fd` until its other end is closed, and returns the last part of the text.
std::string ReadFatalMessage(int fd);
// Describes a process that ended with `status`, for example "words (signal 6)".
check::Violation AssertionIn(const std::string& fatal_message, int status);

// Ends this process at once, but first writes the counters of an instrumented build.
[[noreturn]] void EndProcess();

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_FUTURES_H_
