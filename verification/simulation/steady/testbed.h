// The parts common to all runs under steady load: the regions, their clients, and a record of each
// second's link traffic and log messages.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_STEADY_TESTBED_H_
#define TIDEMARK_VERIFICATION_SIMULATION_STEADY_TESTBED_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "verification/simulation/steady/applications.h"
#include "verification/simulation/steady/regions.h"
#include "verification/simulation/steady/steady_run.h"
#include "verification/simulation/steady/users.h"

namespace tidemark::simulation::steady {

class Testbed {
 public:
  // The bytes that have crossed the link since the start: `outbound_bytes` to the far region, and
  // `inbound_bytes` back to the leader's region.
  struct LinkTotals {
    int64_t outbound_bytes = 0;
    int64_t inbound_bytes = 0;
    BytesByKind last_second_outbound;
  };

  // `scenario` must outlive this object.
  Testbed(const Scenario* scenario, uint64_t seed, bool records_log);

  // Starts the processes and writes the keys. Returns false if a process does not become ready.
  bool Start();
  void AdvanceOneSecond();
  void Log(const std::string& text);
  // Returns the run's result, which reports `violation`. A stale read or an untrue error
  // takes precedence.
  ScenarioResult MakeResult(std::optional<check::Violation> violation) const;
  // Returns a table with one row per simulated second. The log messages of each second appear above
  // its row. The caller adds its own columns: `heading` has their titles, and
  // `format_columns(second)` returns their cells.
  std::string FormatTimeline(std::string_view heading,
                             const std::function<std::string(int64_t)>& format_columns) const;

  int64_t elapsed_seconds() const { return std::ssize(totals_by_second_) - 1; }
  const LinkTotals& LinkTotalsAt(int64_t second) const {
    return totals_by_second_[static_cast<size_t>(second)];
  }
  // The total size of the values that Start writes.
  int64_t DataBytes() const;

  const Scenario& scenario() const { return scenario_; }
  Random& random() { return random_; }
  Scheduler& scheduler() { return scheduler_; }
  Regions& regions() { return regions_; }
  Users& users() { return users_; }
  Applications& applications() { return applications_; }
  const Applications& applications() const { return applications_; }

 private:
  Regions::Listener MakeListener(bool records_log);

  const Scenario& scenario_;
  Random random_;
  Scheduler scheduler_;
  Regions regions_;
  Users users_;
  Applications applications_;
  std::vector<LinkTotals> totals_by_second_{1};
  std::map<int64_t, std::string> log_by_second_;
};

}  // namespace tidemark::simulation::steady

#endif  // TIDEMARK_VERIFICATION_SIMULATION_STEADY_TESTBED_H_
