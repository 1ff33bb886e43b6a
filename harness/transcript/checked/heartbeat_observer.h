// Infers which node is the leader from the timing of the messages between nodes, without parsing
// them. Only a leader sends to all other nodes frequently; a candidate does so much less often.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_HEARTBEAT_OBSERVER_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_HEARTBEAT_OBSERVER_H_

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/fault.h"
#include "common/base/time.h"

namespace tidemark::transcript {

class HeartbeatObserver {
 public:
  // `start_time` is the time at which the observation starts.
  HeartbeatObserver(std::vector<std::string> nodes, Time start_time)
      : nodes_(std::move(nodes)), start_time_(start_time) {}

  // Call for each message when it is sent, even if it is later dropped or held.
  void OnMessageSent(const cluster::Link& link, Time now) { send_times_[link].push_back(now); }

  size_t SentCount(const cluster::Link& link) const { return SendTimesOf(link).size(); }
  // Returns how long the node has sent nothing to the other nodes.
  Duration TimeSinceLastSend(const std::string& node, Time now) const;
  // Returns the heartbeat interval of `node`, or nullopt if too little has been observed so far.
  // Assumes that the node is idle, and sends mostly heartbeats.
  std::optional<Duration> EstimateInterval(const std::string& node, Time now) const;
  // Returns whether the node's latest messages look like a leader's heartbeats, sent every
  // `interval`.
  bool LooksLikeLeader(const std::string& node, Duration interval) const;

 private:
  const std::vector<Time>& SendTimesOf(const cluster::Link& link) const;
  bool SentToAllSince(const std::string& node, Time since) const;

  const std::vector<std::string> nodes_;
  const Time start_time_;
  std::map<cluster::Link, std::vector<Time>> send_times_;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_HEARTBEAT_OBSERVER_H_
