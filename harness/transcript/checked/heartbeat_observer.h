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

class Heartbeats {
 public:
  // `begin` is the time at which the observation starts.
  Heartbeats(std::vector<std::string> nodes, Time begin)
      : nodes_(std::move(nodes)), begin_(begin) {}

  // Call for each message when it is sent, even if it is later dropped or held.
  void Add(const cluster::Link& link, Time now) { sent_[link].push_back(now); }

  size_t Count(const cluster::Link& link) const { return TimesOf(link).size(); }
  // Returns how long the node has sent nothing to the other nodes.
  Duration Silence(const std::string& node, Time now) const;
  // Returns the heartbeat interval of `node`, or nullopt if too little has been observed so far.
  // Assumes that the node is idle, and sends mostly heartbeats.
  std::optional<Duration> Interval(const std::string& node, Time now) const;
  // Returns whether the node's latest messages look like a leader's heartbeats, sent every
  // `interval`.
  bool Leads(const std::string& node, Duration interval) const;

 private:
  const std::vector<Time>& TimesOf(const cluster::Link& link) const;
  bool SentToAllSince(const std::string& node, Time since) const;

  const std::vector<std::string> nodes_;
  const Time begin_;
  std::map<cluster::Link, std::vector<Time>> sent_;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_HEARTBEAT_OBSERVER_H_
