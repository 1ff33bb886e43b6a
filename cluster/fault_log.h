// A FaultState with its history: which faults were active when, described in words for test reports
// and diagrams.
#ifndef TIDEMARK_CLUSTER_FAULT_LOG_H_
#define TIDEMARK_CLUSTER_FAULT_LOG_H_

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/fault.h"
#include "cluster/fault_state.h"
#include "common/base/time.h"

namespace tidemark::cluster {

struct FaultPeriod {
  FaultKind kind = FaultKind::kPartition;
  std::string node;         // the affected node; empty for a message delay
  std::string description;  // such as "n1 is cut off from n2, n3"
  // The caption on the node's timeline, such as "cut off from n2"; empty for none.
  std::string label = {};
  bool is_isolating = false;  // no message passes between the node and any other
  Time begins_at = {};
  Time ends_at = Time::Never();  // Time::Never() while the fault is active
};

class FaultLog {
 public:
  // Only a delay above `normal_delay` counts as a fault.
  explicit FaultLog(Duration normal_delay);
  FaultLog() : FaultLog(Duration::Millis(1)) {}
  ~FaultLog();
  FaultLog(const FaultLog&);
  FaultLog& operator=(const FaultLog&);

  // These methods forward to FaultState, and update the history.
  void AddNode(const std::string& name, Time now);
  void AddService(const std::string& name) { state_.AddService(name); }
  void Apply(const Fault& fault, Time now);
  void RecordExit(const std::string& node, Time now);
  void EndEntryHold(const std::string& node, Time now);
  // Applies a Heal and then a Drop for each of `links`, recorded as a single change.
  void SetCutLinks(const std::set<Link>& links, Time now);

  const FaultState& state() const { return state_; }
  Duration normal_delay() const { return normal_delay_; }
  const std::vector<std::pair<Time, Fault>>& applied_faults() const { return applied_faults_; }
  // Returns the periods of all faults, ordered by start time. A restart's period has zero length.
  const std::vector<FaultPeriod>& periods() const { return periods_; }
  // Returns the periods that overlap this span of time.
  std::vector<const FaultPeriod*> PeriodsDuring(Time from, Time to) const;
  bool HadFault(FaultKind kind) const;

 private:
  using ActivePeriods = std::map<std::string, size_t>;  // indexes into `periods_`, by description

  void UpdateNodePeriods(Time now);
  void UpdateLinkPeriods(Time now);
  void UpdatePeriods(std::vector<FaultPeriod> current_periods, Time now,
                     ActivePeriods* active_periods);

  Duration normal_delay_;
  FaultState state_;
  std::vector<std::pair<Time, Fault>> applied_faults_;
  std::vector<FaultPeriod> periods_;
  // The active periods of node faults and of link faults. They are separate so that pausing a node
  // need not rescan all links of a large cluster.
  ActivePeriods active_node_periods_;
  ActivePeriods active_link_periods_;
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_FAULT_LOG_H_
