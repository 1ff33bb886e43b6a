// Tracks which messages between nodes carry the harness's own writes. Each such write has a unique
// probe value that can be found in a message's text (workload::Probes).
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_PROBE_VALUE_TRACKER_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_PROBE_VALUE_TRACKER_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/fault.h"

namespace tidemark::transcript {

class ProbeValueTracker {
 public:
  void OnMessageArrived(const cluster::Link& link, std::string_view line);
  // Records a burst: a series of writes sent to `node` without waiting for replies. `values` has
  // their values, and `earlier_values` has the values of the writes acknowledged before the burst.
  void RecordBurst(const std::string& node, std::vector<std::string> values,
                   const std::vector<std::string>& earlier_values,
                   const std::vector<std::string>& nodes);

  // Whether a written value has been found in a leader's messages. Stays false if the nodes encode
  // their messages so that the values cannot be recognized.
  bool are_values_visible() const { return are_values_visible_; }
  // Returns whether the message `line` contains a write that `node` has neither sent nor received.
  bool ContainsNewWrite(std::string_view line, const std::string& node) const;
  // Returns whether the message `line` contains one of the client writes that RecordBurst last
  // recorded for `node`.
  bool ContainsBurstWrite(std::string_view line, const std::string& node) const;
  // Returns the values of the writes that `link` must deliver, in order, so that the receiving node
  // stores the first `count` writes of the sending node's last burst (see RecordBurst). A follower
  // refuses entries that would leave a gap in its log. So if the receiving node missed writes
  // before the burst, the list starts with the oldest of them, unless another node has since
  // delivered it.
  std::vector<std::string> ValuesToDeliver(const cluster::Link& link, int64_t count) const;
  // Returns whether the link has delivered a message without writes since its sender's last burst
  // of client writes. Such a message probably is a vote request of a new term, because all
  // remaining messages of the old term carry writes.
  bool HadMessageWithoutWrites(const cluster::Link& link) const {
    return links_seen_without_writes_.contains(link);
  }

 private:
  bool HasSeen(const std::string& node, const std::string& value) const;

  // The links that delivered each written value.
  std::map<std::string, std::set<cluster::Link>> links_by_value_;
  // For each node, the values of the last burst of client writes that the node was sent.
  std::map<std::string, std::vector<std::string>> last_burst_by_node_;
  // For each link, the value of the oldest acknowledged write that the receiving node had not seen.
  // RecordBurst updates this when the sending node gets a burst of client writes.
  std::map<cluster::Link, std::string> first_missed_by_link_;
  std::set<cluster::Link> links_seen_without_writes_;
  bool are_values_visible_ = false;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_PROBE_VALUE_TRACKER_H_
