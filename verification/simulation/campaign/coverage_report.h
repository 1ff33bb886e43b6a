// Adds up what the runs of a campaign have reached, and knows what none has reached.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_COVERAGE_REPORT_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_COVERAGE_REPORT_H_

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "verification/simulation/campaign/run_coverage.h"
#include "verification/simulation/settings.h"

namespace tidemark::simulation {

class CoverageReport {
 public:
  // Adds what a seed's run, or one of its futures (`is_future`), has reached.
  void AddRun(const RunCoverage& coverage, bool is_future);

  // Returns "57 of 60 coverage points reached", which ones were not, and how often each one was.
  std::string DescribeCoveragePoints() const;
  // Returns which of the possible rows, errors and reasons were not reached, and how many of the
  // expected steps were not. With `list_steps`, also lists those steps.
  std::string DescribeStepsAndReplies(bool list_steps) const;
  // Returns one line of JSON: for each coverage point, how many runs reached it and the first seed
  // that did; and the names of everything else that was not reached.
  std::string ToJson() const;
  // Errors: Internal, if the file cannot be written.
  absl::Status WriteJson(const std::string& path) const;
  std::vector<std::string> MissingCoveragePoints() const;

 private:
  struct PointStats {
    uint64_t run_count = 0;
    uint64_t first_seed = 0;  // the number of seeds that had begun when it was first reached
  };

  std::array<PointStats, kMaxCoveragePoints> point_stats_{};
  RunCoverage coverage_;
  uint64_t seed_count_ = 0;
  uint64_t future_count_ = 0;
};

// Returns whether a campaign with these settings must reach every coverage point: it uses the
// default mix and has enough seeds.
bool MustReachAllCoveragePoints(const Settings& settings, uint64_t seed_count);

// Returns whether a message of this kind and term can itself have this effect on a node in this
// role. Other steps are possible, but not because of the message: it was refused on arrival, or a
// deadline passed in the same step.
bool IsExpectedStep(const StepKind& step);
// Returns whether clients are told this only by the front end, which is not simulated.
bool IsSentByFrontEnd(size_t reply_kind);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_COVERAGE_REPORT_H_
