#include "node/raft/heartbeat_rounds.h"

#include "common/base/assert.h"

namespace tidemark::raft {

void HeartbeatRounds::StartRound(Time now) {
  TM_ASSERT(round_starts_.empty() || round_starts_.back().time <= now);
  ++last_round_;
  while (!round_starts_.empty() && round_starts_.front().time + retention_ < now) {
    round_starts_.pop_front();
  }
  if (round_starts_.empty() || round_starts_.back().time + granularity_ <= now) {
    round_starts_.push_back({last_round_, now});
  }
}

std::optional<Time> HeartbeatRounds::StartTimeOf(uint64_t round) const {
  if (round > last_round_) return std::nullopt;
  for (auto it = round_starts_.rbegin(); it != round_starts_.rend(); ++it) {
    if (it->first_round <= round) return it->time;
  }
  return std::nullopt;
}

}  // namespace tidemark::raft
