// Limits how many reads of one class a follower has forwarded to the leader. Reply sizes are not
// known in advance, so the window starts small, and then adapts to recent replies. It shrinks while
// replies arrive too late to be used, because those only waste bandwidth.
#ifndef TIDEMARK_NODE_SERVER_LINK_RELEASED_READ_WINDOW_H_
#define TIDEMARK_NODE_SERVER_LINK_RELEASED_READ_WINDOW_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "common/base/time.h"

namespace tidemark::server {

class ReadWindow {
 public:
  // Returns whether read `number` may be forwarded now, for the first time or again. If not,
  // TakeNext returns it later. Before any answer, `initial` reads may be in flight.
  bool Admit(uint64_t number, size_t initial);
  void Remove(uint64_t number);
  // Marks a read that has ended without the leader's reply. If the read was in flight, it keeps its
  // slot in the window until the reply arrives, but no later than `until`.
  void Abandon(uint64_t number, Time until);
  void Answered(size_t bytes);
  // Records the late reply to an abandoned read, and shrinks the window. Does nothing for other
  // reads.
  void AnsweredLate(uint64_t number, size_t bytes, Time now);
  // Frees the slots of abandoned reads whose replies are overdue.
  void Expire(Time now);
  void ForgetAbandoned() { abandoned_.clear(); }
  std::optional<uint64_t> TakeNext();
  // Returns the size of the largest recent reply.
  size_t answer_bytes() const { return answer_bytes_; }
  // Returns the estimated total size of the outstanding replies.
  size_t bytes_in_flight() const { return places() * answer_bytes_; }

 private:
  size_t places() const { return in_flight_.size() + abandoned_.size(); }
  bool HasCapacity() const;
  void NoteSize(size_t bytes);
  void Shrink(Time now);

  size_t initial_ = 0;
  size_t answers_ = 0;
  size_t answer_bytes_ = 0;  // the decaying maximum of recent reply sizes
  std::optional<size_t> shrunk_to_;
  Time shrunk_until_;
  std::set<uint64_t> in_flight_;
  std::map<uint64_t, Time> abandoned_;
  std::set<uint64_t> waiting_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_LINK_RELEASED_READ_WINDOW_H_
