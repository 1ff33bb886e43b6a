// Tells from the times of the messages between nodes which node leads, without reading the
// messages. Only a leader keeps sending to all other nodes, and a candidate sends much less often.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_HEARTBEATS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_HEARTBEATS_H_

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
  // Knows only the messages from `begin` on.
  Heartbeats(std::vector<std::string> nodes, Time begin)
      : nodes_(std::move(nodes)), begin_(begin) {}

  // To be called for each message when it is sent, whatever becomes of it.
  void Add(const cluster::Link& link, Time now) { sent_[link].push_back(now); }

  size_t Count(const cluster::Link& link) const { return TimesOf(link).size(); }
  // Returns how long the node has sent nothing to the other nodes.
  Duration Silence(const std::string& node, Time now) const;
  // Returns the interval at which an idle node sends; nullopt if that cannot be told yet.
  std::optional<Duration> Interval(const std::string& node, Time now) const;
  // Returns whether the node's last messages are the heartbeats of a leader with this interval.
  bool Leads(const std::string& node, Duration interval) const;

 private:
  const std::vector<Time>& TimesOf(const cluster::Link& link) const;
  bool SentToAllSince(const std::string& node, Time since) const;

  const std::vector<std::string> nodes_;
  const Time begin_;
  std::map<cluster::Link, std::vector<Time>> sent_;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_HEARTBEATS_H_
