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

class OwnReplies {
 public:
  // `script` must outlive this object.
  explicit OwnReplies(const Script& script);

  bool IsOrphan(size_t line) const { return pairing_.orphans.contains(line); }
  // Returns the reply to the expected line's request if that reply arrived before the line was
  // reached. Otherwise returns null.
  const std::string* EarlyReply(size_t line) const;

  // Sets the expected lines that are now waiting for their messages.
  void Await(const std::vector<size_t>& lines);
  // Returns whether a waiting expected line should consume this message. Returns false for a reply
  // to an unrelated request.
  bool EndsWait(const Arrival& arrival) const;

  // Call Take for a message that an expected line consumed, and PassOver for any other message.
  Actual Take(const Arrival& arrival);
  Actual PassOver(const Arrival& arrival);

 private:
  Actual ActualOf(const Arrival& arrival) const;

  const Script& script_;
  const Pairing pairing_;
  // The containers below identify a request by its script line index.
  std::map<size_t, size_t> expected_;  // request line -> expected line
  std::map<size_t, std::string> passed_over_;
  std::set<size_t> taken_;
  std::set<size_t> awaited_;
  std::multimap<std::optional<int64_t>, size_t> waiting_;  // the waiting lines, by in_reply_to
  // True if another line has consumed a waiting line's reply, so any message ends the wait.
  bool awaits_any_ = false;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAY_REPLY_MATCHER_H_
