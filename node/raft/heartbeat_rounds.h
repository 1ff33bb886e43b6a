// Counts a leader's heartbeat rounds in one term, and records when each began (dissertation §6.4).
#ifndef TIDEMARK_NODE_RAFT_HEARTBEAT_ROUNDS_H_
#define TIDEMARK_NODE_RAFT_HEARTBEAT_ROUNDS_H_

#include <cstdint>
#include <deque>
#include <optional>

#include "common/base/time.h"

namespace tidemark::raft {

class HeartbeatRounds {
 public:
  // A round's start time is kept for the duration `retention`. Rounds that begin within
  // `granularity` of each other share the first one's time, which bounds memory however many reads
  // start rounds.
  HeartbeatRounds(Duration retention, Duration granularity)
      : retention_(retention), granularity_(granularity) {}

  // The last round that has begun; zero if there is none.
  uint64_t last_round() const { return last_round_; }
  void StartRound(Time now);
  // Returns when `round` began, or a slightly earlier time. Returns nullopt if that is forgotten,
  // or if the round has not begun.
  std::optional<Time> StartTimeOf(uint64_t round) const;

 private:
  friend struct StateView;  // lets verification tools copy and compare nodes

  // The start time of all rounds from `first_round` up to the next element's `first_round`.
  struct RoundStart {
    uint64_t first_round = 0;
    Time time;
  };

  Duration retention_;
  Duration granularity_;
  uint64_t last_round_ = 0;
  std::deque<RoundStart> round_starts_;  // in ascending order
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_HEARTBEAT_ROUNDS_H_
