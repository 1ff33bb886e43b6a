// Counts the rounds of one leadership, and knows when each began (dissertation §6.4).
#ifndef TIDEMARK_NODE_RAFT_ROUNDS_H_
#define TIDEMARK_NODE_RAFT_ROUNDS_H_

#include <cstdint>
#include <deque>
#include <optional>

#include "common/base/time.h"

namespace tidemark::raft {

class Rounds {
 public:
  // Remembers the beginning of a round for `keep`. Rounds that begin within `grain` of each other
  // share one time, that of the first. So memory is limited, however many reads begin rounds.
  Rounds(Duration keep, Duration grain) : keep_(keep), grain_(grain) {}

  // The last round that has begun; zero if there is none.
  uint64_t last() const { return last_; }
  void Begin(Time now);
  // Returns when `round` began, or a slightly earlier time. Returns nullopt if that is forgotten,
  // or if the round has not begun.
  std::optional<Time> BegunAt(uint64_t round) const;

 private:
  friend struct StateView;  // raft.h

  // Applies to all rounds from `first` up to the next element's.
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

#endif  // TIDEMARK_NODE_RAFT_ROUNDS_H_
