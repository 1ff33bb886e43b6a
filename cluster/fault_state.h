// The currently active faults. The simulated network follows this state, and reports describe it.
#ifndef TIDEMARK_CLUSTER_FAULT_STATE_H_
#define TIDEMARK_CLUSTER_FAULT_STATE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/fault.h"
#include "common/base/time.h"

namespace tidemark::cluster {

class FaultState {
 public:
  enum class NodeCondition : uint8_t { kRunning, kPaused, kKilled, kExited };
  enum class HoldState : uint8_t { kNone, kHeld, kOvertaken };

  explicit FaultState(Duration default_delay) : default_delay_(default_delay) {}

  void AddNode(const std::string& name) { nodes_.try_emplace(name); }
  // Adds a Maelstrom service. Its messages are cut or held only by faults that name its link
  // explicitly.
  void AddService(const std::string& name) { services_.insert(name); }
  void Apply(const Fault& fault);
  // RecordExit and EndEntryHold record changes that happen without an injected fault.
  void RecordExit(const std::string& node) { SetCondition(node, NodeCondition::kExited); }
  void EndEntryHold(const std::string& node) { entry_holds_.erase(node); }

  bool IsCut(const Link& link) const;
  HoldState HoldStateOf(const Link& link) const;
  Duration DelayOf(const Link& link) const;

  const std::map<std::string, NodeCondition>& nodes() const { return nodes_; }
  bool IsInCondition(const std::string& node, NodeCondition condition) const;
  const std::set<std::string>& services() const { return services_; }
  // Returns the groups of the current partition; empty if there is none.
  const std::vector<std::vector<std::string>>& partition_groups() const {
    return partition_groups_;
  }
  Duration default_delay() const { return default_delay_; }
  const std::map<Link, Duration>& link_delays() const { return link_delays_; }
  // The nodes whose log entries are withheld. The value is true if a client's read ends the hold.
  const std::map<std::string, bool>& entry_holds() const { return entry_holds_; }

 private:
  void AddHoldRule(const std::vector<std::string>& names, HoldState hold_state);
  void SetCondition(const std::string& node, NodeCondition condition);
  bool IsBetweenNodes(const Link& link) const;
  size_t GroupOf(const std::string& name) const;

  std::map<std::string, NodeCondition> nodes_;
  std::set<std::string> services_;
  Duration default_delay_;
  std::map<Link, Duration> link_delays_;
  std::vector<std::vector<std::string>> partition_groups_;
  std::map<std::string, size_t> groups_by_node_;  // each node's partition group, numbered from 1
  std::set<Link> dropped_links_;
  // The Hold, Overtake and Release faults, in order. They are not expanded into links, because they
  // also apply to nodes that start later.
  std::vector<std::pair<std::vector<std::string>, HoldState>> hold_rules_;
  std::map<std::string, bool> entry_holds_;
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_FAULT_STATE_H_
