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
using Group = std::set<std::string>;
using Groups = std::vector<Group>;

constexpr int64_t kNeverUs = std::numeric_limits<int64_t>::max() / 2;
// Margins on top of ten times the usual message delay. A message sent less than kInFlightUs before
// a node is killed may be lost without a network fault. A message that takes another kLateUs is
// assumed to have waited for a paused node.
constexpr int64_t kInFlightUs = 20'000;
constexpr int64_t kLateUs = 200'000;
// How long after a start nodes may take to connect.
constexpr int64_t kConnectingUs = 1'000'000;
// A network change is placed up to this long before the first message that reveals it, so that the
// change also precedes the client request that caused the message.
constexpr int64_t kBeforeSignUs = 5'000;

// One message as evidence of whether its link worked.
struct Sign {
  int64_t sent_us = 0;
  int64_t arrived_us = kNeverUs;
  bool lost() const { return arrived_us == kNeverUs; }
};
using Signs = std::map<Link, std::vector<Sign>>;

// The interval (`after_us`, `by_us`] in which a link's state changed.
struct Window {
  int64_t after_us = 0;
  int64_t by_us = kNeverUs;
};

struct Outage {
  Link link;
  Window begins;
  Window ends;
};

// The time spans during which each node was running.
class Uptimes {
 public:
  explicit Uptimes(const Timeline& timeline) {
    for (const Event& event : timeline.events) {
      const bool arrives = event.kind == Event::Kind::kPassed;
      auto& spans = spans_[arrives ? event.dest : event.node];
      if (spans.empty() || event.kind == Event::Kind::kRestart) spans.emplace_back(event.us, 0);
      spans.back().second = event.us;
      // Mark a stopped node as running again only on a restart. Other events prove nothing, because
      // the node's last messages may arrive after it stopped.
      if (event.kind == Event::Kind::kRestart) last_.erase(event.node);
      if (event.kind == Event::Kind::kKill || event.kind == Event::Kind::kEnd) {
        last_.insert(event.node);
      }
    }
    // Extend the uptime of each node that did not stop past its last event, because an isolated
    // node may be running without any events.
    for (auto& [node, spans] : spans_) {
      if (last_.contains(node)) continue;
      const auto gone = timeline.gone_us.find(node);
      spans.back().second =
          gone == timeline.gone_us.end() ? timeline.events.back().us : gone->second;
    }
  }

  bool Covers(const std::string& node, int64_t from_us, int64_t to_us) const {
    const auto found = spans_.find(node);
    return found != spans_.end() && std::ranges::any_of(found->second, [&](const auto& span) {
             return span.first <= from_us && to_us <= span.second;
           });
  }

  // Returns the node's latest start time at or before `us`; kNeverUs if there is none.
  int64_t StartBy(const std::string& node, int64_t us) const {
    int64_t start_us = kNeverUs;
    const auto found = spans_.find(node);
    if (found == spans_.end()) return start_us;
    for (const auto& span : found->second) {
      if (span.first <= us) start_us = span.first;
    }
    return start_us;
  }

 private:
  std::map<std::string, std::vector<std::pair<int64_t, int64_t>>> spans_;
  std::set<std::string> last_;  // the nodes that stopped and have not restarted
};

Signs SignsIn(const Timeline& timeline, const Uptimes& uptimes) {
  const int64_t delays_us = 10 * std::clamp<int64_t>(UsualDelayUs(timeline), 0, 10'000'000);
  Signs signs;
  std::map<Link, int64_t> worked_us;
  const auto connecting = [&](const Link& link, int64_t us) {
    const int64_t start_us =
        std::max(uptimes.StartBy(link.first, us), uptimes.StartBy(link.second, us));
    const bool worked = worked_us.contains(link) && worked_us[link] >= start_us;
    return timeline.connects && !worked && us < start_us + kConnectingUs;
  };
  for (const Event& event : timeline.events) {
    const bool passed = event.kind == Event::Kind::kPassed;
    if ((!passed && event.kind != Event::Kind::kLost) || event.node == event.dest) continue;
    const int64_t sent_us = passed ? event.sent_us : event.us;
    const int64_t due_us = sent_us + delays_us + kInFlightUs;
    if (passed && event.us < due_us + kLateUs) {
      signs[{event.node, event.dest}].push_back({sent_us, event.us});
      worked_us[{event.node, event.dest}] = event.us;
    } else if (!connecting({event.node, event.dest}, sent_us) &&
               uptimes.Covers(event.dest, sent_us, due_us) &&
               uptimes.Covers(event.node, sent_us, sent_us + kInFlightUs)) {
      signs[{event.node, event.dest}].push_back({sent_us});
    }
  }
  for (auto& [link, list] : signs) std::ranges::stable_sort(list, {}, &Sign::sent_us);
  return signs;
}

std::vector<Outage> OutagesIn(const Signs& signs) {
  std::vector<Outage> outages;
  for (const auto& [link, list] : signs) {
    int64_t worked_us = -1;
    Outage* last = nullptr;
    for (const Sign& sign : list) {
      if (!sign.lost()) {
        if (last != nullptr) last->ends.by_us = std::min(last->ends.by_us, sign.arrived_us + 1);
        worked_us = sign.sent_us;
        continue;
      }
      if (last == nullptr || last->ends.by_us < sign.sent_us) {
        last = &outages.emplace_back(
            Outage{link, {std::min(worked_us, sign.sent_us - 1), sign.sent_us}, {}});
      }
      last->ends = {sign.sent_us};
    }
  }
  return outages;
}

// Returns the fewest time windows in which network changes would explain the start and end of every
// link outage. One fault changes many links at once, but each link reveals that only with its next
// message.
std::vector<Window> SharedWindows(const std::vector<Outage>& outages) {
  std::vector<Window> windows;
  for (const Outage& outage : outages) {
    windows.push_back(outage.begins);
    if (outage.ends.by_us != kNeverUs) windows.push_back(outage.ends);
  }
  std::ranges::sort(windows, {}, &Window::by_us);
  std::vector<Window> shared;
  for (const Window& window : windows) {
    if (shared.empty() || window.after_us >= shared.back().by_us) shared.push_back(window);
    shared.back().after_us = std::max(shared.back().after_us, window.after_us);
  }
  return shared;
}

// Splits `nodes` into groups such that all `cut` links, and no `working` ones, run between groups.
// Returns no groups if that is impossible.
Groups GroupsOf(const std::set<std::string>& nodes, const Links& cut, const Links& working) {
  Groups groups;
  for (const std::string& node : nodes) groups.push_back({node});
  const auto between = [](const Links& links, const Group& one, const Group& other) {
    return std::ranges::any_of(links, [&](const Link& link) {
      return (one.contains(link.first) && other.contains(link.second)) ||
             (other.contains(link.first) && one.contains(link.second));
    });
  };
  const auto join = [&](const auto& belong_together) {
    for (size_t i = 0; i < groups.size(); ++i) {
      for (size_t j = i + 1; j < groups.size(); ++j) {
        if (!belong_together(groups[i], groups[j])) continue;
        groups[i].merge(groups[j]);
        groups.erase(groups.begin() + static_cast<ptrdiff_t>(std::exchange(j, i)));
      }
    }
  };
  join([&](const Group& one, const Group& other) { return between(working, one, other); });
  join([&](const Group& one, const Group& other) { return !between(cut, one, other); });
  const auto torn = [&](const Group& group) { return between(cut, group, group); };
  if (std::ranges::any_of(groups, torn)) groups.clear();
  return groups;
}

// Returns when messages first get from one group to another again after `after_us`, minus a small
// margin; kNeverUs if none is found.
int64_t FirstCrossing(const Signs& signs, const Groups& groups, int64_t after_us) {
  int64_t first_us = kNeverUs;
  for (const auto& [link, list] : signs) {
    bool crosses = false;
    for (const Group& group : groups) {
      crosses |= group.contains(link.first) != group.contains(link.second);
    }
    const auto next = std::ranges::upper_bound(list, after_us, {}, &Sign::sent_us);
    if (!crosses || next == list.end() || next->lost()) continue;
    first_us = std::min(first_us, std::max(after_us + 1, next->arrived_us - kBeforeSignUs));
  }
  return first_us;
}

std::vector<std::string> LinesFor(const Links& cut, const Groups& parts) {
  if (cut.empty()) return {};
  cluster::Partition partition;
  for (const Group& group : parts) partition.groups.emplace_back(group.begin(), group.end());
  if (!parts.empty()) return {FaultLine(partition)};
  std::vector<std::string> drops;
  for (const auto& [from, to] : cut) drops.push_back(FaultLine(cluster::Drop{from, to}));
  return drops;
}

}  // namespace

int64_t UsualDelayUs(const Timeline& timeline) {
  std::vector<int64_t> delays;
  for (const Event& event : timeline.events) {
    if (event.kind == Event::Kind::kPassed) delays.push_back(event.us - event.sent_us);
  }
  std::ranges::sort(delays);
  return delays.empty() ? -1 : delays[delays.size() / 2];
}

std::vector<NetworkChange> InferCuts(const Timeline& timeline) {
  const Uptimes uptimes(timeline);
  const Signs signs = SignsIn(timeline, uptimes);
  const std::vector<Outage> outages = OutagesIn(signs);
  const std::vector<Window> windows = SharedWindows(outages);
  std::vector<int64_t> moments;
  for (const Window& one : windows) {
    moments.push_back(one.by_us - std::min(kBeforeSignUs, (one.by_us - one.after_us) / 2));
  }
  // Returns the index of the period that contains time `us`. Each network change begins a new
  // period.
  const auto period = [&](int64_t us) {
    return static_cast<size_t>(std::ranges::upper_bound(moments, us) - moments.begin());
  };
  std::vector<Links> cut(moments.size() + 1), working(moments.size() + 1);
  for (const Outage& outage : outages) {
    const size_t last = period(outage.ends.after_us);
    for (size_t i = period(outage.begins.by_us); i <= last; ++i) cut[i].insert(outage.link);
  }
  for (const auto& [link, list] : signs) {
    for (const Sign& sign : list) {
      const size_t when = period(sign.sent_us);
      // Count the link as working in this period only if the message surely travelled after one
      // network change and before the next. Each change's time is known only to within a window.
      const bool after = when > 0 && sign.sent_us >= windows[when - 1].by_us;
      const bool before = when == windows.size() || sign.arrived_us <= windows[when].after_us;
      if (!sign.lost() && after && before) working[when].insert(link);
    }
  }
  std::vector<NetworkChange> changes;
  std::vector<std::string> before;
  for (size_t i = 0; i < moments.size(); ++i) {
    std::set<std::string> started = timeline.recorded;
    std::erase_if(started, [&](const std::string& node) {
      return !timeline.founders.contains(node) &&
             uptimes.StartBy(node, windows[i].by_us) == kNeverUs;
    });
    const Groups groups = GroupsOf(started, cut[i + 1], working[i + 1]);
    // End the partition as soon as any message crosses it. The links that first revealed the
    // partition may never show its end, because they can stay idle under a new leader.
    if (i + 1 < moments.size()) {
      const int64_t after_us = std::max(windows[i + 1].after_us, moments[i]);
      moments[i + 1] = std::min(moments[i + 1], FirstCrossing(signs, groups, after_us));
    }
    std::vector<std::string> lines = LinesFor(cut[i + 1], groups);
    if (lines == before) continue;
    NetworkChange& change = changes.emplace_back(NetworkChange{moments[i], lines});
    // A new partition replaces the previous one, so it needs no `heal` first.
    const auto parts = [](const auto& some) {
      return !some.empty() && some[0].starts_with(R"({"partition")");
    };
    if (!before.empty() && !(parts(before) && parts(lines)))
      change.lines.insert(change.lines.begin(), FaultLine(cluster::Heal{}));
    before = std::move(lines);
  }
  return changes;
}

}  // namespace tidemark::recording
