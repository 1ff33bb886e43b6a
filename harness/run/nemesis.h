// Begins and ends faults at random times.
#ifndef TIDEMARK_HARNESS_RUN_NEMESIS_H_
#define TIDEMARK_HARNESS_RUN_NEMESIS_H_

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "harness/run/options.h"
#include "harness/run/testbed.h"

namespace tidemark::run {

// Injects random faults. With `like_maelstrom` different kinds may overlap; otherwise one is active
// at a time, so that more requests succeed in a short run. Does not inject FaultKind::kKill, which
// is permanent.
class Nemesis {
 public:
  Nemesis(const RunOptions& options, Testbed* testbed);

  // Begins and ends the faults that are due.
  void ApplyDueFaults();
  Time NextDueTime() const;
  void EndAllFaults();

 private:
  void BeginFault(FaultKind fault);
  void EndFault(FaultKind fault);
  void InjectRandomPartition();
  void Inject(const cluster::Fault& fault);
  std::vector<std::string> PickRandomNodes(size_t count);
  std::vector<std::string> PickRandomSubset();

  const RunOptions& options_;
  Testbed& testbed_;
  Random random_;
  std::map<FaultKind, Time> due_time_by_fault_;
  std::set<FaultKind> active_faults_;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_NEMESIS_H_
