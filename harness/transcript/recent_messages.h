// Records the messages to and from the nodes, for reports.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_RECENT_MESSAGES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_RECENT_MESSAGES_H_

#include <cstddef>
#include <deque>
#include <string>
#include <vector>

#include "common/base/time.h"

namespace tidemark::transcript {

// A message to or from a node, or a directive (only in a trace).
struct TranscriptMessage {
  enum class Kind { kToNode, kFromNode, kDirective };
  Time time;
  Kind kind = Kind::kToNode;
  std::string text;
};

class RecentMessages {
 public:
  // If `keeps_all` is true, nothing is forgotten, and TakeAll returns everything.
  explicit RecentMessages(bool keeps_all) : keeps_all_(keeps_all) {}

  // Stores a message and returns its position. `oldest_needed` is the earliest position at which a
  // mismatch may still be reported. Unless `keeps_all` is set, keeps only five messages before that
  // position.
  size_t Add(TranscriptMessage message, size_t oldest_needed);
  // Returns up to five messages that precede `position`, oldest first.
  std::vector<TranscriptMessage> MessagesBefore(size_t position) const;
  size_t total_count() const { return dropped_count_ + messages_.size(); }
  std::vector<TranscriptMessage> TakeAll();

 private:
  const bool keeps_all_;
  std::deque<TranscriptMessage> messages_;
  size_t dropped_count_ = 0;  // messages dropped from the front
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_RECENT_MESSAGES_H_
