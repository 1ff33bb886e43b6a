#include "node/server/reads/catch_up_requests.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::server {

CatchUpRequests::CatchUpRequests(const NodeView* node, PeerPort* peers)
    : node_(*node), peers_(*peers) {}

void CatchUpRequests::Want(Index need, std::optional<Duration> round_trip) {
  TM_ASSERT(need > node_.applied());
  if (!node_.options().request_catch_up) return;
  wanted_ = true;
  need_ = std::max(need_, need);
  interval_ = round_trip.value_or(node_.retry_interval());
  if (may_ask_at_ <= node_.now()) Ask();
}

void CatchUpRequests::Ask() {
  const NodeId leader = node_.leader();
  wanted_ = wanted_ && !leader.empty() && !node_.leads();
  if (!wanted_) return;
  while (Asked* const lost = in_flight_.NextExpired(node_.now())) in_flight_.Remove(lost);
  const uint64_t number = peers_.NewNumber();
  in_flight_.Add(number, node_.NextRetry(), Asked{{}, node_.now()});
  may_ask_at_ = node_.now() + interval_;
  wanted_ = false;
  peers_.Ask(leader, number, CatchUpRequest{std::exchange(need_, Index())});
}

std::optional<Time> CatchUpRequests::Answered(uint64_t number) {
  Asked* const asked = in_flight_.Find(number);
  if (asked == nullptr) return std::nullopt;
  const Time asked_at = in_flight_.Remove(asked)->at;
  // The reply ends a round trip, so the next request may be sent at once.
  may_ask_at_ = std::min(may_ask_at_, node_.now());
  if (wanted_) Ask();
  return asked_at;
}

void CatchUpRequests::LeaderChanged() {
  in_flight_ = {};
  wanted_ = false;
  need_ = Index();
  may_ask_at_ = Time();
}

void CatchUpRequests::PassDeadlines() {
  if (deadline() <= node_.now()) Ask();
}

}  // namespace tidemark::server
