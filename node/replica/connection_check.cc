#include "node/replica/connection_check.h"

#include <variant>

namespace tidemark::replica {
namespace {

constexpr Duration kRequestOverdueAfter = Duration::Millis(500);
constexpr Duration kPassedCheckValidity = Duration::Millis(1'000);
constexpr uint32_t kMaxCheckRounds = 6;

// Whether `reply` suggests that the connection reaches no leader. This is only a hint: a bad client
// request or a lagging upstream replica can cause the same replies.
bool SuggestsNoLeader(const protocol::ReplyBody& reply) {
  using protocol::Reason;
  if (const auto* const ok = std::get_if<protocol::StatusOk>(&reply)) return ok->leader.empty();
  if (const auto* const ok = std::get_if<protocol::FreshnessOk>(&reply)) return ok->leader.empty();
  const auto* const error = std::get_if<protocol::Error>(&reply);
  return error != nullptr &&
         (error->reason == Reason::kNoLeader || error->reason == Reason::kTimedOut ||
          error->reason == Reason::kStale);
}

}  // namespace

void ConnectionCheck::OnRequestForwarded(int64_t request_id, Time now) {
  if (timed_request_id_ != 0) return;
  timed_request_id_ = request_id;
  overdue_at_ = now + kRequestOverdueAfter;
}

bool ConnectionCheck::HandleReply(const protocol::Reply& reply, Time now) {
  if (reply.to.msg_id == timed_request_id_) timed_request_id_ = 0;
  if (pending_read_ids_.erase(reply.to.msg_id) == 0) {
    is_suspect_ = is_suspect_ || SuggestsNoLeader(reply.body);
    return false;
  }
  // Do not count a test read that was refused as overloaded. That refusal says nothing about the
  // leader, and reconnecting would add load.
  const auto* const error = std::get_if<protocol::Error>(&reply.body);
  if (error != nullptr && error->reason == protocol::Reason::kOverloaded &&
      rounds_since_success_ > 0) {
    --rounds_since_success_;
  }
  // The read succeeded if the reply has a session token, which refusals lack.
  if (reply.session &&
      (!expected_cluster_ || reply.session->cluster == expected_cluster_.value())) {
    is_suspect_ = is_unproven_replacement_ = false;
    rounds_since_success_ = 0;
    next_round_at_ = now + kPassedCheckValidity;
  }
  return true;
}

bool ConnectionCheck::IsRoundDue(OutputPort* port) {
  if (timed_request_id_ != 0 && port->IsDue(overdue_at_)) {
    timed_request_id_ = 0;
    is_suspect_ = true;
  }
  return is_suspect_ && port->IsDue(next_round_at_);
}

bool ConnectionCheck::HasFailed() const { return rounds_since_success_ >= kMaxCheckRounds; }

void ConnectionCheck::BeginRound(int64_t read_id, ClusterId cluster, Time next_round_at) {
  pending_read_ids_.insert(read_id);
  expected_cluster_ = cluster;
  ++rounds_since_success_;
  next_round_at_ = next_round_at;
}

}  // namespace tidemark::replica
