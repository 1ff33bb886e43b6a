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

class World {
 public:
  // The bytes that have crossed the link since the start: `outward` to the far region, and
  // `homeward` back to the leader's region.
  struct Carried {
    int64_t outward = 0;
    int64_t homeward = 0;
    Traffic last_outward;  // the outward traffic of the last second
  };

  // `scenario` must outlive this object.
  World(const Scenario* scenario, uint64_t seed, bool logs);

  // Starts the processes and writes the keys. Returns false if a process does not become ready.
  bool Start();
  void PassSecond();
  void Log(const std::string& text);
  // Returns the run's result, which reports `violation`. A stale read or an untrue error
  // takes precedence.
  Outcome OutcomeWith(std::optional<check::Violation> violation) const;
  // Returns a table with one row per simulated second. The log messages of each second appear above
  // its row. The caller adds its own columns: `heading` has their titles, and `columns(second)`
  // returns their cells.
  std::string Timeline(std::string_view heading,
                       const std::function<std::string(int64_t)>& columns) const;

  int64_t seconds() const { return std::ssize(carried_) - 1; }
  const Carried& CarriedUntil(int64_t second) const {
    return carried_[static_cast<size_t>(second)];
  }
  // The total size of the values that Start writes.
  int64_t DataBytes() const;

  const Scenario& scenario() const { return scenario_; }
  Random& random() { return random_; }
  Agenda& agenda() { return agenda_; }
  Regions& regions() { return regions_; }
  Users& users() { return users_; }
  Applications& applications() { return applications_; }
  const Applications& applications() const { return applications_; }

 private:
  Regions::Listener ListenerFor(bool logs);

  const Scenario& scenario_;
  Random random_;
  Agenda agenda_;
  Regions regions_;
  Users users_;
  Applications applications_;
  std::vector<Carried> carried_{1};     // the totals at each whole second
  std::map<int64_t, std::string> log_;  // by second
};

}  // namespace tidemark::simulation::steady

#endif  // TIDEMARK_VERIFICATION_SIMULATION_STEADY_TESTBED_H_
