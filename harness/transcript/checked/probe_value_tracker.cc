#include "harness/transcript/checked/probe_value_tracker.h"

#include <algorithm>
#include <utility>

#include "harness/workload/probes.h"

namespace tidemark::transcript {

void ProbeValueTracker::OnMessageArrived(const cluster::Link& link, std::string_view line) {
  const std::vector<std::string> values = workload::FindProbeValues(line);
  if (values.empty()) links_seen_without_writes_.insert(link);
  for (const std::string& value : values) {
    std::set<cluster::Link>& links = links_by_value_[value];
    links.insert(link);
    // Only a leader sends the same write to several nodes, so this proves that written values can
    // be recognized in replicated log entries. A write sent to just one node proves nothing,
    // because a follower may have forwarded a client's request.
    are_values_visible_ =
        are_values_visible_ || std::ranges::count(links, link.first, &cluster::Link::first) > 1;
  }
}

void ProbeValueTracker::RecordBurst(const std::string& node, std::vector<std::string> values,
                                    const std::vector<std::string>& earlier_values,
                                    const std::vector<std::string>& nodes) {
  last_burst_by_node_[node] = std::move(values);
  for (const std::string& peer : nodes) {
    links_seen_without_writes_.erase({node, peer});
    first_missed_by_link_.erase({node, peer});
    const auto first_missed = std::ranges::find_if_not(
        earlier_values, [&](const std::string& value) { return HasSeen(peer, value); });
    if (are_values_visible_ && first_missed != earlier_values.end()) {
      first_missed_by_link_[{node, peer}] = *first_missed;
    }
  }
}

bool ProbeValueTracker::ContainsNewWrite(std::string_view line, const std::string& node) const {
  return std::ranges::any_of(workload::FindProbeValues(line),
                             [&](const std::string& value) { return !HasSeen(node, value); });
}

bool ProbeValueTracker::ContainsBurstWrite(std::string_view line, const std::string& node) const {
  const auto burst = last_burst_by_node_.find(node);
  return burst != last_burst_by_node_.end() &&
         std::ranges::any_of(burst->second,
                             [&](const std::string& value) { return line.contains(value); });
}

std::vector<std::string> ProbeValueTracker::ValuesToDeliver(const cluster::Link& link,
                                                            int64_t count) const {
  const auto burst = last_burst_by_node_.find(link.first);
  if (burst == last_burst_by_node_.end()) return {};
  std::vector<std::string> values = burst->second;
  values.resize(std::min(values.size(), static_cast<size_t>(count)));
  const auto first_missed = first_missed_by_link_.find(link);
  if (first_missed == first_missed_by_link_.end()) return values;
  // The receiving node missed an earlier write. This link must deliver that write first, unless
  // another node has delivered it in the meantime. An earlier delivery over this link does not
  // count, because the receiving node may have refused that message.
  const auto links = links_by_value_.find(first_missed->second);
  const bool came_from_other_node =
      links != links_by_value_.end() &&
      std::ranges::any_of(links->second, [&](const cluster::Link& delivering_link) {
        return delivering_link.second == link.second && delivering_link != link;
      });
  if (!came_from_other_node) values.insert(values.begin(), first_missed->second);
  return values;
}

bool ProbeValueTracker::HasSeen(const std::string& node, const std::string& value) const {
  const auto links = links_by_value_.find(value);
  return links != links_by_value_.end() &&
         std::ranges::any_of(links->second, [&](const cluster::Link& delivering_link) {
           return delivering_link.first == node || delivering_link.second == node;
         });
}

}  // namespace tidemark::transcript
