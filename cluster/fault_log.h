// A FaultState with its history: what was in force when, in words for verdicts and pictures.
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
  std::string node;        // empty for a delay
  std::string text;        // "n1 is cut off from n2, n3"
  std::string label = {};  // for the node's lane: "cut off from n2, n3". Empty: it gets no band
  bool isolates = false;   // no message passes between the node and any other
  Time from = {};
  Time to = Time::Never();  // Never: it lasts
};

class FaultLog {
 public:
  // Only a delay above `usual_delay` counts as a fault.
  explicit FaultLog(Duration usual_delay);
  FaultLog() : FaultLog(Duration::Millis(1)) {}
  ~FaultLog();
  FaultLog(const FaultLog&);
  FaultLog& operator=(const FaultLog&);

  // As in FaultState.
  void AddNode(const std::string& name, Time now);
  void AddService(const std::string& name) { state_.AddService(name); }
  void Apply(const Fault& fault, Time now);
  void NoteExit(const std::string& node, Time now);
  void EndEntryHold(const std::string& node, Time now);
  // A Heal and a Drop for each link, as one change.
  void CutOnly(const std::set<Link>& links, Time now);

  const FaultState& state() const { return state_; }
  Duration usual_delay() const { return usual_delay_; }
  const std::vector<std::pair<Time, Fault>>& applied() const { return applied_; }
  // In the order of their beginnings. That of a restart has no length.
  const std::vector<FaultPeriod>& periods() const { return periods_; }
  // Returns the periods that touch this span of time.
  std::vector<const FaultPeriod*> During(Time from, Time to) const;
  bool Had(FaultKind kind) const;

 private:
  using Open = std::map<std::string, size_t>;  // places in `periods_`, by their texts

  void UpdateNodes(Time now);
  void UpdateLinks(Time now);
  void Update(std::vector<FaultPeriod> active, Time now, Open* open);

  Duration usual_delay_;
  FaultState state_;
  std::vector<std::pair<Time, Fault>> applied_;
  std::vector<FaultPeriod> periods_;
  // Apart, because a large cluster has too many links to look at them for each node that pauses.
  Open of_nodes_;
  Open of_links_;
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_FAULT_LOG_H_
