// The faults that are in force. The network obeys this state, and all reports describe it.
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
  enum class Condition : uint8_t { kRunning, kPaused, kKilled, kEnded };
  enum class Holding : uint8_t { kNone, kHeld, kOvertaken };

  explicit FaultState(Duration delay) : delay_(delay) {}

  void AddNode(const std::string& name) { nodes_.try_emplace(name); }
  // A service is no machine of the cluster, so only a fault that names its link concerns it.
  void AddService(const std::string& name) { services_.insert(name); }
  void Apply(const Fault& fault);
  // These two happen without a fault.
  void NoteExit(const std::string& node) { Set(node, Condition::kEnded); }
  void EndEntryHold(const std::string& node) { entry_holds_.erase(node); }

  bool IsCut(const Link& link) const;
  Holding HoldingOf(const Link& link) const;
  Duration DelayOf(const Link& link) const;

  const std::map<std::string, Condition>& nodes() const { return nodes_; }
  bool Is(const std::string& node, Condition condition) const;
  const std::set<std::string>& services() const { return services_; }
  // Of the partition; empty if there is none.
  const std::vector<std::vector<std::string>>& groups() const { return groups_; }
  Duration delay() const { return delay_; }
  const std::map<Link, Duration>& link_delays() const { return link_delays_; }
  // By node: whether a read ends it.
  const std::map<std::string, bool>& entry_holds() const { return entry_holds_; }

 private:
  void AddHold(const std::vector<std::string>& names, Holding holding);
  void Set(const std::string& node, Condition condition);
  bool IsBetweenNodes(const Link& link) const;
  size_t GroupOf(const std::string& name) const;

  std::map<std::string, Condition> nodes_;
  std::set<std::string> services_;
  Duration delay_;
  std::map<Link, Duration> link_delays_;
  std::vector<std::vector<std::string>> groups_;
  std::map<std::string, size_t> group_of_;  // from 1
  std::set<Link> dropped_;
  // In their order, and not by link, because they also concern nodes that start later.
  std::vector<std::pair<std::vector<std::string>, Holding>> holds_;
  std::map<std::string, bool> entry_holds_;
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_FAULT_STATE_H_
