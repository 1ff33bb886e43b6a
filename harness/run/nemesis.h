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
  Nemesis(const Options& options, Testbed* bed);

  // Begins and ends the faults that are due.
  void Act();
  Time Next() const;
  void EndAll();

 private:
  void Begin(FaultKind fault);
  void End(FaultKind fault);
  void Partition();
  void Inject(const cluster::Fault& fault);
  std::vector<std::string> Shuffled(size_t count);
  std::vector<std::string> Some();

  const Options& options_;
  Testbed& bed_;
  Random random_;
  std::map<FaultKind, Time> due_;
  std::set<FaultKind> active_;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_NEMESIS_H_
