#include "node/replica/connection_check.h"

#include <variant>

namespace tidemark::replica {
namespace {

constexpr Duration kRequestIsOverdue = Duration::Millis(500);
constexpr Duration kPassedCheckHoldsFor = Duration::Millis(1'000);
constexpr uint32_t kMaxRoundsOfCheck = 6;

// Whether `reply` suggests that the connection reaches no leader. This is only a hint: a bad client
// request or a lagging upstream replica can cause the same replies.
bool RaisesDoubt(const protocol::ReplyBody& reply) {
  using protocol::Reason;
  if (const auto* const ok = std::get_if<protocol::StatusOk>(&reply)) return ok->leader.empty();
  if (const auto* const ok = std::get_if<protocol::FreshnessOk>(&reply)) return ok->leader.empty();
  const auto* const error = std::get_if<protocol::Error>(&reply);
  return error != nullptr &&
         (error->reason == Reason::kNoLeader || error->reason == Reason::kTimedOut ||
          error->reason == Reason::kStale);
}

}  // namespace

void ConnectionCheck::Forwarded(int64_t request, Time now) {
  if (timed_request_ != 0) return;
  timed_request_ = request;
  overdue_at_ = now + kRequestIsOverdue;
}

bool ConnectionCheck::Take(const protocol::Reply& reply, Time now) {
  if (reply.to.request == timed_request_) timed_request_ = 0;
  if (open_reads_.erase(reply.to.request) == 0) {
    in_doubt_ = in_doubt_ || RaisesDoubt(reply.body);
    return false;
  }
  // Do not count a test read that was refused as overloaded. That refusal says nothing about the
  // leader, and reconnecting would add load.
  const auto* const error = std::get_if<protocol::Error>(&reply.body);
  if (error != nullptr && error->reason == protocol::Reason::kOverloaded && rounds_ > 0) --rounds_;
  // The read succeeded if the reply has a session token, which refusals lack.
  if (reply.session && (!cluster_ || reply.session->cluster == cluster_.value())) {
    in_doubt_ = is_unproven_replacement_ = false;
    rounds_ = 0;
    next_round_ = now + kPassedCheckHoldsFor;
  }
  return true;
}

bool ConnectionCheck::IsRoundDue(OutputPort* port) {
  if (timed_request_ != 0 && port->IsDue(overdue_at_)) {
    timed_request_ = 0;
    in_doubt_ = true;
  }
  return in_doubt_ && port->IsDue(next_round_);
}

bool ConnectionCheck::HasFailed() const { return rounds_ >= kMaxRoundsOfCheck; }

void ConnectionCheck::BeginRound(int64_t read, ClusterId cluster, Time next) {
  open_reads_.insert(read);
  cluster_ = cluster;
  ++rounds_;
  next_round_ = next;
}

}  // namespace tidemark::replica
