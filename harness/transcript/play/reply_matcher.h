// While a transcript is updated, decides which messages an expected line accepts as its reply.
// Otherwise the reply to a newly inserted request could end the line's wait early, and shift later
// faults in time.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_PLAY_REPLY_MATCHER_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_PLAY_REPLY_MATCHER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "harness/transcript/match/pairing.h"
#include "harness/transcript/message_log.h"
#include "harness/transcript/player.h"

namespace tidemark::transcript {

class ReplyMatcher {
 public:
  // `script` must outlive this object.
  explicit ReplyMatcher(const Script& script);

  bool IsOrphan(size_t line) const { return pairing_.orphan_replies.contains(line); }
  // Returns the reply to the expected line's request if that reply arrived before the line was
  // reached. Otherwise returns null.
  const std::string* EarlyReply(size_t line) const;

  // Sets the expected lines that are now waiting for their messages.
  void SetWaitingLines(const std::vector<size_t>& lines);
  // Returns whether a waiting expected line should consume this message. Returns false for a reply
  // to an unrelated request.
  bool EndsWait(const ReceivedOutput& output) const;

  // Call OnConsumed for a message that an expected line consumed, and OnSkipped for any other
  // message.
  ActualLine OnConsumed(const ReceivedOutput& output);
  ActualLine OnSkipped(const ReceivedOutput& output);

 private:
  ActualLine ToActualLine(const ReceivedOutput& output) const;

  const Script& script_;
  const ReplyPairing pairing_;
  // The containers below identify a request by its script line index.
  std::map<size_t, size_t> expected_line_by_request_;
  std::map<size_t, std::string> skipped_replies_;
  std::set<size_t> consumed_requests_;
  std::set<size_t> awaited_requests_;
  // Keyed by in_reply_to.
  std::multimap<std::optional<int64_t>, size_t> waiting_lines_;
  // True if another line has consumed a waiting line's reply, so any message ends the wait.
  bool accepts_any_message_ = false;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAY_REPLY_MATCHER_H_
