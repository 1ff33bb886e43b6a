#include "node/server/reads/catch_up_requests.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::server {

CatchUpRequests::CatchUpRequests(const NodeView* node, PeerPort* peer_port)
    : node_(*node), peer_port_(*peer_port) {}

void CatchUpRequests::RequestEntries(Index min_index, std::optional<Duration> round_trip) {
  TM_ASSERT(min_index > node_.applied_index());
  if (!node_.options().request_catch_up) return;
  is_request_due_ = true;
  requested_index_ = std::max(requested_index_, min_index);
  request_interval_ = round_trip.value_or(node_.retry_interval());
  if (next_request_at_ <= node_.now()) SendRequest();
}

void CatchUpRequests::SendRequest() {
  const NodeId leader = node_.leader();
  is_request_due_ = is_request_due_ && !leader.empty() && !node_.is_leader();
  if (!is_request_due_) return;
  while (SentRequest* const expired = sent_requests_.NextExpired(node_.now())) {
    sent_requests_.Remove(expired);
  }
  const uint64_t number = peer_port_.NewRequestNumber();
  sent_requests_.Add(number, node_.NextRetryTime(), SentRequest{{}, node_.now()});
  next_request_at_ = node_.now() + request_interval_;
  is_request_due_ = false;
  peer_port_.SendRequest(leader, number, CatchUpRequest{std::exchange(requested_index_, Index())});
}

std::optional<Time> CatchUpRequests::OnReply(uint64_t request_number) {
  SentRequest* const request = sent_requests_.Find(request_number);
  if (request == nullptr) return std::nullopt;
  const Time sent_at = sent_requests_.Remove(request)->sent_at;
  // The reply ends a round trip, so the next request may be sent at once.
  next_request_at_ = std::min(next_request_at_, node_.now());
  if (is_request_due_) SendRequest();
  return sent_at;
}

void CatchUpRequests::OnLeaderChanged() {
  sent_requests_ = {};
  is_request_due_ = false;
  requested_index_ = Index();
  next_request_at_ = Time();
}

void CatchUpRequests::ProcessTimeouts() {
  if (deadline() <= node_.now()) SendRequest();
}

}  // namespace tidemark::server
