// Limits the reads of one class that a follower has asked the leader to serve. The size of an
// answer is not known in advance, so the window begins small, and then follows the size of recent
// answers. It shrinks while answers come too late to be of use, because these only fill the link.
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
  // Returns whether read `number` may be sent now, for the first time or again. Otherwise TakeNext
  // returns it when its turn has come. Before any answer, `initial` reads may be in flight.
  bool Admit(uint64_t number, size_t initial);
  void Remove(uint64_t number);
  // The read has ended without the leader's answer. If that is on its way, the read keeps its place
  // until it comes, but at most `until`.
  void Abandon(uint64_t number, Time until);
  void Answered(size_t bytes);
  // Does nothing unless read `number` was abandoned here.
  void AnsweredLate(uint64_t number, size_t bytes, Time now);
  // Gives up the answers that are overdue.
  void Expire(Time now);
  void ForgetAbandoned() { abandoned_.clear(); }
  std::optional<uint64_t> TakeNext();
  // Of the largest recent answer.
  size_t answer_bytes() const { return answer_bytes_; }
  // Of the answers that are expected.
  size_t bytes_in_flight() const { return places() * answer_bytes_; }

 private:
  size_t places() const { return in_flight_.size() + abandoned_.size(); }
  bool HasRoom() const;
  void NoteSize(size_t bytes);
  void Shrink(Time now);

  size_t initial_ = 0;
  size_t answers_ = 0;
  size_t answer_bytes_ = 0;  // a maximum that decays
  std::optional<size_t> shrunk_to_;
  Time shrunk_until_;
  std::set<uint64_t> in_flight_;
  std::map<uint64_t, Time> abandoned_;
  std::set<uint64_t> waiting_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_LINK_RELEASED_READ_WINDOW_H_
