// Decides which messages end the wait of an expected line during an update. If any message did, the
// reply to an inserted request would end a wait early, and the faults below would move.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_PLAY_OWN_REPLIES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_PLAY_OWN_REPLIES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "harness/transcript/conversation.h"
#include "harness/transcript/match/pairing.h"
#include "harness/transcript/player.h"

namespace tidemark::transcript {

class OwnReplies {
 public:
  // `script` must outlive this object.
  explicit OwnReplies(const Script& script);

  bool IsOrphan(size_t line) const { return pairing_.orphans.contains(line); }
  // Returns the reply to the line's request if that reply has been passed over, and else null.
  const std::string* EarlyReply(size_t line) const;

  // To be called when these lines begin to wait.
  void Await(const std::vector<size_t>& lines);
  // Returns false if the message is the reply to another request than those of the waiting lines.
  bool EndsWait(const Arrival& arrival) const;

  // One of these is to be called for each message, depending on whether a line has taken it.
  Actual Take(const Arrival& arrival);
  Actual PassOver(const Arrival& arrival);

 private:
  Actual ActualOf(const Arrival& arrival) const;

  const Script& script_;
  const Pairing pairing_;
  // Requests are known by their lines.
  std::map<size_t, size_t> expected_;  // by request
  std::map<size_t, std::string> passed_over_;
  std::set<size_t> taken_;
  std::set<size_t> awaited_;
  std::multimap<std::optional<int64_t>, size_t> waiting_;  // the lines, by their in_reply_to
  bool awaits_any_ = false;  // another line has taken the reply of a waiting line
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAY_OWN_REPLIES_H_
