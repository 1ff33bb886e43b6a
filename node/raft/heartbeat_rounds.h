// Counts a leader's heartbeat rounds in one term, and records when each began (dissertation §6.4).
#ifndef TIDEMARK_NODE_RAFT_HEARTBEAT_ROUNDS_H_
#define TIDEMARK_NODE_RAFT_HEARTBEAT_ROUNDS_H_

#include <cstdint>
#include <deque>
#include <optional>

#include "common/base/time.h"

namespace tidemark::raft {

class Rounds {
 public:
  // A round's start time is kept for the duration `keep`. Rounds that begin within `grain` of each
  // other share the first one's time, which bounds memory however many reads start rounds.
  Rounds(Duration keep, Duration grain) : keep_(keep), grain_(grain) {}

  // The last round that has begun; zero if there is none.
  uint64_t last() const { return last_; }
  void Begin(Time now);
  // Returns when `round` began, or a slightly earlier time. Returns nullopt if that is forgotten,
  // or if the round has not begun.
  std::optional<Time> BegunAt(uint64_t round) const;

 private:
  friend struct StateView;  // lets verification tools copy and compare nodes

  // The start time of all rounds from `first` up to the next element's `first`.
  struct Begun {
    uint64_t first = 0;
    Time at;
  };

  Duration keep_;
  Duration grain_;
  uint64_t last_ = 0;
  std::deque<Begun> begun_;  // in ascending order
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_HEARTBEAT_ROUNDS_H_
