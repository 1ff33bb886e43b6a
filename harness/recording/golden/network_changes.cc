#include "harness/recording/golden/network_changes.h"

#include <algorithm>
#include <limits>
#include <map>
#include <set>
#include <utility>

#include "cluster/fault.h"

namespace tidemark::recording {
namespace {

using Link = std::pair<std::string, std::string>;  // from, to
using Links = std::set<Link>;
using NodeGroup = std::set<std::string>;
using NodeGroups = std::vector<NodeGroup>;

constexpr int64_t kNeverUs = std::numeric_limits<int64_t>::max() / 2;
// Margins on top of ten times the usual message delay. A message sent less than kInFlightMarginUs
// before a node is killed may be lost without a network fault. A message that takes another
// kPausedDelayUs is assumed to have waited for a paused node.
constexpr int64_t kInFlightMarginUs = 20'000;
constexpr int64_t kPausedDelayUs = 200'000;
// How long after a start nodes may take to connect.
constexpr int64_t kConnectGraceUs = 1'000'000;
// A network change is placed up to this long before the first message that reveals it, so that the
// change also precedes the client request that caused the message.
constexpr int64_t kChangeLeadUs = 5'000;

// One message as evidence of whether its link worked.
struct LinkSample {
  int64_t sent_us = 0;
  int64_t arrived_us = kNeverUs;
  bool is_lost() const { return arrived_us == kNeverUs; }
};
using SamplesByLink = std::map<Link, std::vector<LinkSample>>;

// The interval (`after_us`, `by_us`] in which a link's state changed.
struct TimeWindow {
  int64_t after_us = 0;
  int64_t by_us = kNeverUs;
};

struct Outage {
  Link link;
  TimeWindow start_window;
  TimeWindow end_window;
};

// The time spans during which each node was running.
class Uptimes {
 public:
  explicit Uptimes(const Timeline& timeline) {
    for (const Event& event : timeline.events) {
      const bool is_delivered = event.kind == Event::Kind::kDelivered;
      auto& spans = spans_by_node_[is_delivered ? event.dest : event.node];
      if (spans.empty() || event.kind == Event::Kind::kRestart) {
        spans.emplace_back(event.time_us, 0);
      }
      spans.back().second = event.time_us;
      // Mark a stopped node as running again only on a restart. Other events prove nothing, because
      // the node's last messages may arrive after it stopped.
      if (event.kind == Event::Kind::kRestart) stopped_nodes_.erase(event.node);
      if (event.kind == Event::Kind::kKill || event.kind == Event::Kind::kExit) {
        stopped_nodes_.insert(event.node);
      }
    }
    // Extend the uptime of each node that did not stop past its last event, because an isolated
    // node may be running without any events.
    for (auto& [node, spans] : spans_by_node_) {
      if (stopped_nodes_.contains(node)) continue;
      const auto stop_time = timeline.stop_us_by_node.find(node);
      spans.back().second = stop_time == timeline.stop_us_by_node.end()
                                ? timeline.events.back().time_us
                                : stop_time->second;
    }
  }

  bool WasUpDuring(const std::string& node, int64_t from_us, int64_t to_us) const {
    const auto found = spans_by_node_.find(node);
    return found != spans_by_node_.end() &&
           std::ranges::any_of(found->second, [&](const auto& span) {
             return span.first <= from_us && to_us <= span.second;
           });
  }

  // Returns the node's latest start time at or before `time_us`; kNeverUs if there is none.
  int64_t LatestStartUs(const std::string& node, int64_t time_us) const {
    int64_t start_us = kNeverUs;
    const auto found = spans_by_node_.find(node);
    if (found == spans_by_node_.end()) return start_us;
    for (const auto& span : found->second) {
      if (span.first <= time_us) start_us = span.first;
    }
    return start_us;
  }

 private:
  std::map<std::string, std::vector<std::pair<int64_t, int64_t>>> spans_by_node_;
  std::set<std::string> stopped_nodes_;  // the nodes that stopped and have not restarted
};

SamplesByLink CollectLinkSamples(const Timeline& timeline, const Uptimes& uptimes) {
  const int64_t delay_allowance_us =
      10 * std::clamp<int64_t>(MedianDelayUs(timeline), 0, 10'000'000);
  SamplesByLink samples;
  std::map<Link, int64_t> last_worked_us;
  const auto is_connecting = [&](const Link& link, int64_t time_us) {
    const int64_t start_us = std::max(uptimes.LatestStartUs(link.first, time_us),
                                      uptimes.LatestStartUs(link.second, time_us));
    const bool has_worked = last_worked_us.contains(link) && last_worked_us[link] >= start_us;
    return timeline.uses_connections && !has_worked && time_us < start_us + kConnectGraceUs;
  };
  for (const Event& event : timeline.events) {
    const bool is_delivered = event.kind == Event::Kind::kDelivered;
    if ((!is_delivered && event.kind != Event::Kind::kLost) || event.node == event.dest) continue;
    const int64_t sent_us = is_delivered ? event.sent_us : event.time_us;
    const int64_t due_us = sent_us + delay_allowance_us + kInFlightMarginUs;
    if (is_delivered && event.time_us < due_us + kPausedDelayUs) {
      samples[{event.node, event.dest}].push_back({sent_us, event.time_us});
      last_worked_us[{event.node, event.dest}] = event.time_us;
    } else if (!is_connecting({event.node, event.dest}, sent_us) &&
               uptimes.WasUpDuring(event.dest, sent_us, due_us) &&
               uptimes.WasUpDuring(event.node, sent_us, sent_us + kInFlightMarginUs)) {
      samples[{event.node, event.dest}].push_back({sent_us});
    }
  }
  for (auto& [link, link_samples] : samples) {
    std::ranges::stable_sort(link_samples, {}, &LinkSample::sent_us);
  }
  return samples;
}

std::vector<Outage> FindOutages(const SamplesByLink& samples) {
  std::vector<Outage> outages;
  for (const auto& [link, link_samples] : samples) {
    int64_t last_worked_us = -1;
    Outage* last_outage = nullptr;
    for (const LinkSample& sample : link_samples) {
      if (!sample.is_lost()) {
        if (last_outage != nullptr) {
          last_outage->end_window.by_us =
              std::min(last_outage->end_window.by_us, sample.arrived_us + 1);
        }
        last_worked_us = sample.sent_us;
        continue;
      }
      if (last_outage == nullptr || last_outage->end_window.by_us < sample.sent_us) {
        last_outage = &outages.emplace_back(
            Outage{link, {std::min(last_worked_us, sample.sent_us - 1), sample.sent_us}, {}});
      }
      last_outage->end_window = {sample.sent_us};
    }
  }
  return outages;
}

// Returns the fewest time windows in which network changes would explain the start and end of every
// link outage. One fault changes many links at once, but each link reveals that only with its next
// message.
std::vector<TimeWindow> SharedWindows(const std::vector<Outage>& outages) {
  std::vector<TimeWindow> windows;
  for (const Outage& outage : outages) {
    windows.push_back(outage.start_window);
    if (outage.end_window.by_us != kNeverUs) windows.push_back(outage.end_window);
  }
  std::ranges::sort(windows, {}, &TimeWindow::by_us);
  std::vector<TimeWindow> shared_windows;
  for (const TimeWindow& window : windows) {
    if (shared_windows.empty() || window.after_us >= shared_windows.back().by_us) {
      shared_windows.push_back(window);
    }
    shared_windows.back().after_us = std::max(shared_windows.back().after_us, window.after_us);
  }
  return shared_windows;
}

// Splits `nodes` into groups such that all `cut_links`, and no `working_links`, run between groups.
// Returns no groups if that is impossible.
NodeGroups SplitIntoPartitions(const std::set<std::string>& nodes, const Links& cut_links,
                               const Links& working_links) {
  NodeGroups groups;
  for (const std::string& node : nodes) groups.push_back({node});
  const auto has_link_between = [](const Links& links, const NodeGroup& first,
                                   const NodeGroup& second) {
    return std::ranges::any_of(links, [&](const Link& link) {
      return (first.contains(link.first) && second.contains(link.second)) ||
             (second.contains(link.first) && first.contains(link.second));
    });
  };
  const auto merge_groups_if = [&](const auto& belong_together) {
    for (size_t i = 0; i < groups.size(); ++i) {
      for (size_t j = i + 1; j < groups.size(); ++j) {
        if (!belong_together(groups[i], groups[j])) continue;
        groups[i].merge(groups[j]);
        groups.erase(groups.begin() + static_cast<ptrdiff_t>(std::exchange(j, i)));
      }
    }
  };
  merge_groups_if([&](const NodeGroup& first, const NodeGroup& second) {
    return has_link_between(working_links, first, second);
  });
  merge_groups_if([&](const NodeGroup& first, const NodeGroup& second) {
    return !has_link_between(cut_links, first, second);
  });
  const auto has_internal_cut = [&](const NodeGroup& group) {
    return has_link_between(cut_links, group, group);
  };
  if (std::ranges::any_of(groups, has_internal_cut)) groups.clear();
  return groups;
}

// Returns when messages first get from one group to another again after `after_us`, minus a small
// margin; kNeverUs if none is found.
int64_t FirstCrossingUs(const SamplesByLink& samples, const NodeGroups& groups, int64_t after_us) {
  int64_t first_us = kNeverUs;
  for (const auto& [link, link_samples] : samples) {
    bool crosses_groups = false;
    for (const NodeGroup& group : groups) {
      crosses_groups |= group.contains(link.first) != group.contains(link.second);
    }
    const auto next_sample =
        std::ranges::upper_bound(link_samples, after_us, {}, &LinkSample::sent_us);
    if (!crosses_groups || next_sample == link_samples.end() || next_sample->is_lost()) continue;
    first_us = std::min(first_us, std::max(after_us + 1, next_sample->arrived_us - kChangeLeadUs));
  }
  return first_us;
}

std::vector<std::string> FaultLinesFor(const Links& cut_links, const NodeGroups& groups) {
  if (cut_links.empty()) return {};
  cluster::Partition partition;
  for (const NodeGroup& group : groups) partition.groups.emplace_back(group.begin(), group.end());
  if (!groups.empty()) return {FormatFault(partition)};
  std::vector<std::string> drops;
  for (const auto& [from, to] : cut_links) drops.push_back(FormatFault(cluster::Drop{from, to}));
  return drops;
}

}  // namespace

int64_t MedianDelayUs(const Timeline& timeline) {
  std::vector<int64_t> delays_us;
  for (const Event& event : timeline.events) {
    if (event.kind == Event::Kind::kDelivered) delays_us.push_back(event.time_us - event.sent_us);
  }
  std::ranges::sort(delays_us);
  return delays_us.empty() ? -1 : delays_us[delays_us.size() / 2];
}

std::vector<NetworkChange> InferNetworkChanges(const Timeline& timeline) {
  const Uptimes uptimes(timeline);
  const SamplesByLink samples = CollectLinkSamples(timeline, uptimes);
  const std::vector<Outage> outages = FindOutages(samples);
  const std::vector<TimeWindow> windows = SharedWindows(outages);
  std::vector<int64_t> change_times_us;
  for (const TimeWindow& window : windows) {
    change_times_us.push_back(window.by_us -
                              std::min(kChangeLeadUs, (window.by_us - window.after_us) / 2));
  }
  // Returns the index of the period that contains time `time_us`. Each network change begins a new
  // period.
  const auto period_of = [&](int64_t time_us) {
    return static_cast<size_t>(std::ranges::upper_bound(change_times_us, time_us) -
                               change_times_us.begin());
  };
  std::vector<Links> cut_links(change_times_us.size() + 1),
      working_links(change_times_us.size() + 1);
  for (const Outage& outage : outages) {
    const size_t last_period = period_of(outage.end_window.after_us);
    for (size_t i = period_of(outage.start_window.by_us); i <= last_period; ++i) {
      cut_links[i].insert(outage.link);
    }
  }
  for (const auto& [link, link_samples] : samples) {
    for (const LinkSample& sample : link_samples) {
      const size_t period_index = period_of(sample.sent_us);
      // Count the link as working in this period only if the message surely travelled after one
      // network change and before the next. Each change's time is known only to within a window.
      const bool after = period_index > 0 && sample.sent_us >= windows[period_index - 1].by_us;
      const bool before =
          period_index == windows.size() || sample.arrived_us <= windows[period_index].after_us;
      if (!sample.is_lost() && after && before) working_links[period_index].insert(link);
    }
  }
  std::vector<NetworkChange> changes;
  std::vector<std::string> before;
  for (size_t i = 0; i < change_times_us.size(); ++i) {
    std::set<std::string> started_nodes = timeline.recorded_nodes;
    std::erase_if(started_nodes, [&](const std::string& node) {
      return !timeline.initial_nodes.contains(node) &&
             uptimes.LatestStartUs(node, windows[i].by_us) == kNeverUs;
    });
    const NodeGroups groups =
        SplitIntoPartitions(started_nodes, cut_links[i + 1], working_links[i + 1]);
    // End the partition as soon as any message crosses it. The links that first revealed the
    // partition may never show its end, because they can stay idle under a new leader.
    if (i + 1 < change_times_us.size()) {
      const int64_t after_us = std::max(windows[i + 1].after_us, change_times_us[i]);
      change_times_us[i + 1] =
          std::min(change_times_us[i + 1], FirstCrossingUs(samples, groups, after_us));
    }
    std::vector<std::string> lines = FaultLinesFor(cut_links[i + 1], groups);
    if (lines == before) continue;
    NetworkChange& change = changes.emplace_back(NetworkChange{change_times_us[i], lines});
    // A new partition replaces the previous one, so it needs no `heal` first.
    const auto is_partition = [](const auto& fault_lines) {
      return !fault_lines.empty() && fault_lines[0].starts_with(R"({"partition")");
    };
    if (!before.empty() && !(is_partition(before) && is_partition(lines))) {
      change.fault_lines.insert(change.fault_lines.begin(), FormatFault(cluster::Heal{}));
    }
    before = std::move(lines);
  }
  return changes;
}

}  // namespace tidemark::recording
