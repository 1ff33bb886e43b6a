// Follows the harness's own writes through the messages between nodes. Each write has a mark: a
// value that can be recognized in a message's text (workload::Probes).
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
  // `earlier` has the marks of the writes that were acknowledged before this burst.
  void NoteBurst(const std::string& node, std::vector<std::string> marks,
                 const std::vector<std::string>& earlier, const std::vector<std::string>& nodes);

  // Whether some leader's messages have shown a write. Messages may be encoded.
  bool visible() const { return visible_; }
  // Returns whether the line shows a write that the node has never seen.
  bool ShowsNewWrite(std::string_view line, const std::string& node) const;
  // Returns whether the line shows a write of the node's last burst.
  bool ShowsBurst(std::string_view line, const std::string& node) const;
  // Returns the marks that the link must deliver, in this order, until its receiver stores the
  // first `count` writes of its sender's last burst. A follower refuses those writes while it lacks
  // an earlier write.
  std::vector<std::string> Needed(const cluster::Link& link, int64_t count) const;
  // Returns whether the link has delivered a message without any write since its sender's last
  // burst. Until the sender has been a candidate again, its messages are leftovers of its old term.
  bool HadMessageWithoutWrites(const cluster::Link& link) const {
    return without_writes_.contains(link);
  }

 private:
  bool HasSeen(const std::string& node, const std::string& mark) const;

  std::map<std::string, std::set<cluster::Link>> links_;    // the links that delivered each mark
  std::map<std::string, std::vector<std::string>> bursts_;  // each node's last one
  std::map<cluster::Link, std::string> first_missed_;       // before the sender's last burst
  std::set<cluster::Link> without_writes_;
  bool visible_ = false;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_WRITE_MARKS_H_
