#include "verification/simulation/campaign/minimise.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "verification/simulation/campaign/ranges.h"

namespace tidemark::simulation {
namespace {

class Minimiser {
 public:
  using Runner = std::function<absl::StatusOr<RunResult>(const Settings&)>;

  Minimiser(const Settings& settings, const RunResult& result, int max_runs, const Runner& run)
      : best_{settings, result, 0}, max_runs_(max_runs), run_(run) {}

  MinimisedRun Run() {
    ShortenRun();
    // With less going on, a run may fail later, among operations that it did not reach before.
    for (int previous_run_count = -1;
         previous_run_count != best_.run_count && best_.run_count < max_runs_;) {
      previous_run_count = best_.run_count;
      const size_t remaining_before = RemainingCount();
      OmitChunks(&Settings::omitted_faults, best_.result.injection_count);
      OmitChunks(&Settings::omitted_operations, best_.result.operation_count);
      ShortenRun();
      if (RemainingCount() >= remaining_before) break;
    }
    return best_;
  }

 private:
  // How many faults and operations are left.
  size_t RemainingCount() const {
    return CountRemaining(best_.result.injection_count, best_.settings.omitted_faults) +
           CountRemaining(best_.result.operation_count, best_.settings.omitted_operations);
  }

  bool AdoptIfStillFails(Settings settings) {
    if (best_.run_count >= max_runs_) return false;
    ++best_.run_count;
    absl::StatusOr<RunResult> result = run_(settings);
    const bool fails_same_check = result.ok() && result->violation &&
                                  result->violation->check == best_.result.violation->check;
    if (!fails_same_check) return false;
    best_.settings = std::move(settings);
    best_.result = *std::move(result);
    return true;
  }

  // What comes after the failure cannot have caused it. A failure of liveness comes after the
  // faults.
  void ShortenRun() {
    for (int64_t seconds = 1; seconds < best_.settings.sim_seconds; seconds *= 2) {
      Settings shorter = best_.settings;
      shorter.sim_seconds = seconds;
      if (AdoptIfStillFails(std::move(shorter))) return;
    }
  }

  // Tries to leave out chunks of what remains: halves, quarters, and so on down to single ones.
  void OmitChunks(std::vector<bool> Settings::* omitted_field, size_t count) {
    (best_.settings.*omitted_field).resize(std::max(count, (best_.settings.*omitted_field).size()));
    for (size_t chunk_size = count / 2; chunk_size > 0; chunk_size /= 2) {
      for (size_t from = 0; from < count; from += chunk_size) {
        Settings reduced = best_.settings;
        std::vector<bool>& omitted = reduced.*omitted_field;
        const auto begin = omitted.begin() + static_cast<std::ptrdiff_t>(from);
        const auto end =
            omitted.begin() + static_cast<std::ptrdiff_t>(std::min(from + chunk_size, count));
        if (std::find(begin, end, false) == end) continue;
        std::fill(begin, end, true);
        if (best_.run_count >= max_runs_) return;
        AdoptIfStillFails(std::move(reduced));
      }
    }
  }

  MinimisedRun best_;
  const int max_runs_;
  const Runner& run_;
};

}  // namespace

MinimisedRun Minimise(const Settings& settings, const RunResult& result, int max_runs,
                      const std::function<absl::StatusOr<RunResult>(const Settings&)>& run) {
  return Minimiser(settings, result, max_runs, run).Run();
}

}  // namespace tidemark::simulation
