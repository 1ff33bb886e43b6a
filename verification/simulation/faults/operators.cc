// Operators: they ask for changes of the members and for other leaders.
#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "common/base/assert.h"
#include "verification/simulation/clients/clients.h"

namespace tidemark::simulation {
namespace {

using check::Function;
using check::Outcome;

}  // namespace

Attempt* Clients::Operate(uint32_t ordinal, int node, protocol::RequestBody order, int64_t now_us) {
  Random random = Chance(settings_.seed, 4, ordinal);
  for (int i = 0; i < kOperators; ++i) {
    const int at = FirstOperator() + (static_cast<int>(ordinal % kOperators) + i) % kOperators;
    Call* const open = At(at).open;
    const bool waits =
        open != nullptr && !open->due && open->asked_us + plan_.client_timeout.us > now_us;
    if (waits) continue;
    if (open != nullptr && MayTryAgain(*open)) return TryAgain(open, ordinal, &random, now_us);
    if (open != nullptr) GiveUp(open);
    Call* const call = Begin(ordinal, at, now_us);
    auto* const change = std::get_if<protocol::WriteRequest>(&order);
    call->function = change != nullptr ? Function::kWrite : Function::kRead;
    if (change != nullptr) {
      // The number identifies the change in the log. No node looks at this address.
      std::get<protocol::ChangeMember>(change->operation).client_address = absl::StrCat(ordinal);
      DrawId(call);
    } else {
      call->in_session = false;
      call->token.reset();
    }
    call->order = std::move(order);
    call->maybe_handed_in = 1;
    return Try(call, ordinal, node, now_us);
  }
  return nullptr;
}

bool Clients::MayChangeMembers() const {
  return std::any_of(calls_.begin(), calls_.end(), [](const Call& call) {
    const bool changes = call.order && Writes(call.function) && !call.opens;
    return changes && !call.failed && call.executed_at == 0;
  });
}

protocol::RequestBody Clients::OrderOf(const Call& call) {
  TM_ASSERT(call.order);
  protocol::RequestBody body = *call.order;
  if (auto* const change = std::get_if<protocol::WriteRequest>(&body)) change->once = call.once;
  return body;
}

void Clients::MembersChanged(Call* call, const protocol::ChangeMemberOk& ok) {
  const auto* const order =
      call->order ? std::get_if<protocol::WriteRequest>(&*call->order) : nullptr;
  if (order == nullptr || std::get<protocol::ChangeMember>(order->operation).kind != ok.change) {
    return Fail(*call, "answers fit", "got the reply to another change of the members");
  }
  Written(call, ok.commit_index.value());
}

// A node may also refuse to hand over, or not know who leads.
void Clients::Advised(Call* call, const protocol::ReplyBody& body) {
  if (call->finished) return;
  const auto* const handed_over = std::get_if<protocol::TransferOk>(&body);
  const auto* const asked = std::get_if<protocol::TransferRequest>(&*call->order);
  const bool fits =
      std::holds_alternative<protocol::Error>(body) ||
      (asked == nullptr ? std::holds_alternative<protocol::MembersOk>(body)
                        : handed_over != nullptr && !handed_over->leader.empty() &&
                              (asked->to.empty() || asked->to == handed_over->leader));
  if (!fits) Fail(*call, "answers fit", "got a reply of the wrong type");
  Finish(call, Outcome::kOk, 0);
}

}  // namespace tidemark::simulation
