#include "harness/transcript/checked/heartbeat_observer.h"

#include <algorithm>

namespace tidemark::transcript {

Duration Heartbeats::Silence(const std::string& node, Time now) const {
  Time last = begin_;
  for (const std::string& peer : nodes_) {
    const std::vector<Time>& times = TimesOf({node, peer});
    if (peer != node && !times.empty()) last = std::max(last, times.back());
  }
  return now - last;
}

// Estimates the heartbeat interval as the second longest gap between the node's messages to a peer.
// Short gaps are useless, because one write causes several messages in quick succession. The
// longest gap may be a stall of a busy machine. The estimate is accepted only if the longest
// silence is at most twice the estimate, or at most a quarter of the observed time.
std::optional<Duration> Heartbeats::Interval(const std::string& node, Time now) const {
  constexpr Duration kMinWatch = Duration::Millis(100);
  if (now - begin_ < kMinWatch) return std::nullopt;
  for (const std::string& peer : nodes_) {
    const std::vector<Time>& times = TimesOf({node, peer});
    if (peer == node || times.size() < 3) continue;
    std::vector<Duration> gaps;
    for (size_t i = 1; i < times.size(); ++i) gaps.push_back(times[i] - times[i - 1]);
    std::sort(gaps.rbegin(), gaps.rend());
    const Duration longest = std::max({gaps[0], times[0] - begin_, now - times.back()});
    if (gaps[1] * 2 >= longest || now - begin_ >= longest * 4) return gaps[1];
  }
  return std::nullopt;
}

// Steady traffic to one peer does not prove that the node leads, because a follower replies to
// every heartbeat. So the node must also have sent to every other peer, well after the steady
// traffic began. Earlier messages are ignored: they may be vote requests of a lost election.
bool Heartbeats::Leads(const std::string& node, Duration interval) const {
  const Duration max_gap = {interval.us * 3 / 2 + Duration::Millis(10).us};
  return std::ranges::any_of(nodes_, [&](const std::string& peer) {
    const std::vector<Time>& times = TimesOf({node, peer});
    if (peer == node || times.empty()) return false;
    size_t first = times.size() - 1;
    while (first > 0 && times[first] - times[first - 1] <= max_gap) --first;
    return times.back() - times[first] > max_gap && SentToAllSince(node, times[first] + max_gap);
  });
}

const std::vector<Time>& Heartbeats::TimesOf(const cluster::Link& link) const {
  static const auto& none = *new std::vector<Time>;
  const auto times = sent_.find(link);
  return times == sent_.end() ? none : times->second;
}

bool Heartbeats::SentToAllSince(const std::string& node, Time since) const {
  return std::ranges::all_of(nodes_, [&](const std::string& peer) {
    const std::vector<Time>& times = TimesOf({node, peer});
    return peer == node || (!times.empty() && times.back() >= since);
  });
}

}  // namespace tidemark::transcript
