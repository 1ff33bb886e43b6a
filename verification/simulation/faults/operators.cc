// Operators: they ask for changes of the members and for other leaders.
#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "verification/simulation/clients/clients.h"

namespace tidemark::simulation {
namespace {

using check::Function;
using check::Outcome;

}  // namespace

Attempt* Clients::InvokeOperatorRequest(uint32_t ordinal, int node,
                                        protocol::RequestBody operator_request, int64_t now_us) {
  Random random = MakeRandomStream(settings_.seed, 4, ordinal);
  for (int i = 0; i < kOperatorSessions; ++i) {
    const int session = FirstOperatorSession() +
                        (static_cast<int>(ordinal % kOperatorSessions) + i) % kOperatorSessions;
    Call* const pending_call = SessionAt(session).pending_call;
    const bool is_waiting = pending_call != nullptr && !pending_call->is_retry_due &&
                            pending_call->last_attempt_us + plan_.client_timeout.us > now_us;
    if (is_waiting) continue;
    if (pending_call != nullptr && MayRetry(*pending_call)) {
      return Retry(pending_call, ordinal, &random, now_us);
    }
    if (pending_call != nullptr) GiveUp(pending_call);
    Call* const call = BeginCall(ordinal, session, now_us);
    auto* const change = std::get_if<protocol::WriteRequest>(&operator_request);
    call->function = change != nullptr ? Function::kWrite : Function::kRead;
    if (change != nullptr) {
      // The number identifies the change in the log. No node looks at this address.
      std::get<protocol::ChangeMember>(change->operation).client_address = Concat(ordinal);
      AssignWriteId(call);
    } else {
      call->uses_token = false;
      call->token.reset();
    }
    call->operator_request = std::move(operator_request);
    call->attempts_in_doubt = 1;
    return AddAttempt(call, ordinal, node, now_us);
  }
  return nullptr;
}

bool Clients::MayChangeMembers() const {
  return std::ranges::any_of(calls_, [](const Call& call) {
    const bool changes_members =
        call.operator_request && IsUpdate(call.function) && !call.is_registration;
    return changes_members && !call.has_failed && call.effect_index == 0;
  });
}

protocol::RequestBody Clients::OperatorRequestOf(const Call& call) {
  TM_ASSERT(call.operator_request);
  protocol::RequestBody body = *call.operator_request;
  if (auto* const change = std::get_if<protocol::WriteRequest>(&body)) {
    change->client_write_id = call.write_id;
  }
  return body;
}

void Clients::OnChangeMemberOk(Call* call, const protocol::ChangeMemberOk& ok) {
  const auto* const request = call->operator_request
                                  ? std::get_if<protocol::WriteRequest>(&*call->operator_request)
                                  : nullptr;
  if (request == nullptr ||
      std::get<protocol::ChangeMember>(request->operation).kind != ok.change) {
    return Fail(*call, "answers fit", "got the reply to another change of the members");
  }
  OnWriteOk(call, ok.commit_index.value());
}

// A node may also refuse to hand over, or not know who leads.
void Clients::OnOperatorReply(Call* call, const protocol::ReplyBody& body) {
  if (call->is_finished) return;
  const auto* const transfer_ok = std::get_if<protocol::TransferOk>(&body);
  const auto* const transfer = std::get_if<protocol::TransferRequest>(&*call->operator_request);
  const bool is_expected_reply =
      std::holds_alternative<protocol::Error>(body) ||
      (transfer == nullptr ? std::holds_alternative<protocol::MembersOk>(body)
                           : transfer_ok != nullptr && !transfer_ok->leader.empty() &&
                                 (transfer->to.empty() || transfer->to == transfer_ok->leader));
  if (!is_expected_reply) Fail(*call, "answers fit", "got a reply of the wrong type");
  FinishCall(call, Outcome::kOk, 0);
}

}  // namespace tidemark::simulation
