#include "node/server/reads/catch_up_waits.h"

#include <algorithm>

namespace tidemark::server {

CatchUp::CatchUp(const NodeView* node, PeerPort* peers, ForwardLimit* limit, WaitingReads* waiting)
    : node_(*node),
      limit_(*limit),
      waiting_(*waiting),
      by_need_(waiting->table()),
      requests_(node, peers) {}

// Returns how long a read may wait for missing entries: four round trips. They usually arrive
// within half a round trip.
std::optional<Duration> CatchUp::LongestWait() const {
  const std::optional<Duration> round_trip = forecast_.round_trip();
  if (!round_trip) return std::nullopt;
  return Duration{round_trip->us * 4 + Duration::Millis(1).us};
}

void CatchUp::Await(PendingRywRead* read) {
  by_need_.Set(read, read->need);
  const std::optional<Duration> longest = LongestWait();
  if (longest && !read->HasBounds()) waiting_.ShortenWait(read, node_.now() + *longest);
}

bool CatchUp::Answered(uint64_t number, const CatchUpReply& reply) {
  const std::optional<Time> asked_at = requests_.Answered(number);
  // Ignore the reply to a request that was presumed lost, except with `wait_from_reply`, where
  // reads wait until some reply arrives.
  if (!asked_at && !node_.options().wait_from_reply) return false;
  std::optional<Duration> took;
  if (asked_at) took = node_.now() - *asked_at;
  limit_.Replied(took, reply.confirmed, reply.committed);
  // If the leader confirmed its leadership before it replied, halve the measured time, because that
  // took a second round trip.
  if (took) forecast_.RoundTrip(reply.confirmed ? Duration{took->us / 2} : *took);
  forecast_.NoteLeaderCommit(reply.committed);
  return true;
}

bool CatchUp::LeaderCommitted(Index committed) {
  if (!node_.options().wait_from_reply || committed <= node_.applied()) return false;
  const Duration usual = node_.options().follower_wait;
  lag_.Named(committed, node_.now() + std::min(usual, LongestWait().value_or(usual)));
  return true;
}

void CatchUp::LeaderChanged() {
  requests_.LeaderChanged();
  forecast_.LeaderChanged();
  lag_.LeaderChanged();
}

}  // namespace tidemark::server
