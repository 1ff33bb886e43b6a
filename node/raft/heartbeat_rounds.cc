#include "node/raft/heartbeat_rounds.h"

#include "common/base/assert.h"

namespace tidemark::raft {

void Rounds::Begin(Time now) {
  TM_ASSERT(begun_.empty() || begun_.back().at <= now);
  ++last_;
  while (!begun_.empty() && begun_.front().at + keep_ < now) begun_.pop_front();
  if (begun_.empty() || begun_.back().at + grain_ <= now) begun_.push_back({last_, now});
}

std::optional<Time> Rounds::BegunAt(uint64_t round) const {
  if (round > last_) return std::nullopt;
  for (auto it = begun_.rbegin(); it != begun_.rend(); ++it) {
    if (it->first <= round) return it->at;
  }
  return std::nullopt;
}

}  // namespace tidemark::raft
