#include "harness/transcript/checked/heartbeat_observer.h"

#include <algorithm>
#include <functional>

namespace tidemark::transcript {

Duration HeartbeatObserver::TimeSinceLastSend(const std::string& node, Time now) const {
  Time last_sent_at = start_time_;
  for (const std::string& peer : nodes_) {
    const std::vector<Time>& send_times = SendTimesOf({node, peer});
    if (peer != node && !send_times.empty()) {
      last_sent_at = std::max(last_sent_at, send_times.back());
    }
  }
  return now - last_sent_at;
}

// Estimates the heartbeat interval as the second longest gap between the node's messages to a peer.
// Short gaps are useless, because one write causes several messages in quick succession. The
// longest gap may be a stall of a busy machine. The estimate is accepted only if the longest
// silence is at most twice the estimate, or at most a quarter of the observed time.
std::optional<Duration> HeartbeatObserver::EstimateInterval(const std::string& node,
                                                            Time now) const {
  constexpr Duration kMinObservationTime = Duration::Millis(100);
  if (now - start_time_ < kMinObservationTime) return std::nullopt;
  for (const std::string& peer : nodes_) {
    const std::vector<Time>& send_times = SendTimesOf({node, peer});
    if (peer == node || send_times.size() < 3) continue;
    std::vector<Duration> gaps;
    for (size_t i = 1; i < send_times.size(); ++i) {
      gaps.push_back(send_times[i] - send_times[i - 1]);
    }
    std::ranges::sort(gaps, std::greater());
    const Duration longest_gap =
        std::max({gaps[0], send_times[0] - start_time_, now - send_times.back()});
    if (gaps[1] * 2 >= longest_gap || now - start_time_ >= longest_gap * 4) return gaps[1];
  }
  return std::nullopt;
}

// Steady traffic to one peer does not prove that the node leads, because a follower replies to
// every heartbeat. So the node must also have sent to every other peer, well after the steady
// traffic began. Earlier messages are ignored: they may be vote requests of a lost election.
bool HeartbeatObserver::LooksLikeLeader(const std::string& node, Duration interval) const {
  const Duration max_gap = {interval.us * 3 / 2 + Duration::Millis(10).us};
  return std::ranges::any_of(nodes_, [&](const std::string& peer) {
    const std::vector<Time>& send_times = SendTimesOf({node, peer});
    if (peer == node || send_times.empty()) return false;
    size_t first_steady = send_times.size() - 1;
    while (first_steady > 0 && send_times[first_steady] - send_times[first_steady - 1] <= max_gap) {
      --first_steady;
    }
    return send_times.back() - send_times[first_steady] > max_gap &&
           SentToAllSince(node, send_times[first_steady] + max_gap);
  });
}

const std::vector<Time>& HeartbeatObserver::SendTimesOf(const cluster::Link& link) const {
  static const auto& no_times = *new std::vector<Time>;
  const auto send_times = send_times_.find(link);
  return send_times == send_times_.end() ? no_times : send_times->second;
}

bool HeartbeatObserver::SentToAllSince(const std::string& node, Time since) const {
  return std::ranges::all_of(nodes_, [&](const std::string& peer) {
    const std::vector<Time>& send_times = SendTimesOf({node, peer});
    return peer == node || (!send_times.empty() && send_times.back() >= since);
  });
}

}  // namespace tidemark::transcript
