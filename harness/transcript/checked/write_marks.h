// Tracks which messages between nodes carry the harness's own writes. Each such write has a unique
// value, called its mark, that can be found in a message's text (workload::Probes).
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_WRITE_MARKS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_WRITE_MARKS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/fault.h"

namespace tidemark::transcript {

class WriteMarks {
 public:
  void Arrived(const cluster::Link& link, std::string_view line);
  // Records a burst: a series of writes sent to `node` without waiting for replies. `marks` has
  // their values, and `earlier` has the values of the writes acknowledged before the burst.
  void NoteBurst(const std::string& node, std::vector<std::string> marks,
                 const std::vector<std::string>& earlier, const std::vector<std::string>& nodes);

  // Whether a written value has been found in a leader's messages. Stays false if the nodes encode
  // their messages so that the values cannot be recognized.
  bool visible() const { return visible_; }
  // Returns whether the message `line` contains a write that `node` has neither sent nor received.
  bool ShowsNewWrite(std::string_view line, const std::string& node) const;
  // Returns whether the message `line` contains a write from the last burst sent to `node`.
  bool ShowsBurst(std::string_view line, const std::string& node) const;
  // Returns the marks that the link must deliver, in order, for its receiver to store the first
  // `count` writes of the sender's last burst. If the receiver missed writes before the burst, the
  // list starts with the oldest missed write, because a follower refuses entries that would leave a
  // gap in its log.
  std::vector<std::string> Needed(const cluster::Link& link, int64_t count) const;
  // Returns whether, since the sender's last burst, the link has delivered a message without
  // writes. Such a message is assumed to be a vote request that starts a new term, because the
  // messages left over from the old term all contain writes.
  bool HadMessageWithoutWrites(const cluster::Link& link) const {
    return without_writes_.contains(link);
  }

 private:
  bool HasSeen(const std::string& node, const std::string& mark) const;

  std::map<std::string, std::set<cluster::Link>> links_;    // the links that delivered each mark
  std::map<std::string, std::vector<std::string>> bursts_;  // each node's last burst
  // For each link, the oldest acknowledged write that the link's receiver lacked when the link's
  // sender got its last burst of client writes.
  std::map<cluster::Link, std::string> first_missed_;
  std::set<cluster::Link> without_writes_;
  bool visible_ = false;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_WRITE_MARKS_H_
