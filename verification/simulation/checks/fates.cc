// Checks what clients are told about writes whose answers they missed.
#include <algorithm>
#include <variant>

#include "common/base/concat.h"
#include "verification/simulation/clients/clients.h"

namespace tidemark::simulation {
namespace {

using check::Outcome;
using FateKind = protocol::WriteFate::Kind;

}  // namespace

void Clients::OnFateReply(const Attempt& attempt, const protocol::ReplyBody& body) {
  Call* const call = attempt.call;
  const auto* ok = std::get_if<protocol::FateOk>(&body);
  if (ok == nullptr) {
    return Fail(*call, "answers fit", "asked for a fate and got a reply of the wrong type");
  }
  ++counters_.fate_replies;
  switch (ok->fate.kind) {
    case FateKind::kCommitted:
      return OnFateCommitted(call, ok->fate.commit_index);
    case FateKind::kRefused:
      return OnFateRefused(call, ok->fate.refusal);
    case FateKind::kCancelled:
      return OnFateCancelled(call);
    case FateKind::kUnknown:
      if (!reference_executor_->MayBeForgotten(*call->write_name)) {
        Fail(*call, "fates are true",
             "has the fate unknown, although no node may have forgotten its outcome");
      }
      return FinishCall(call, Outcome::kIndeterminate, 0);
  }
}

void Clients::OnFateCommitted(Call* call, uint64_t index) {
  if (index == 0 || call->effect_index != index) {
    return Fail(*call, "fates are true",
                Concat("has the fate committed at index ", index, " but took effect at ",
                       call->effect_index, " (0: nowhere)"));
  }
  highest_acked_index_ = std::max(highest_acked_index_, index);
  Session& session = TokenOwnerOf(*call);
  session.highest_seen_index = std::max(session.highest_seen_index, index);
  // A fate does not say what a transaction read.
  const bool has_read_results = call->function == check::Function::kTxn;
  FinishCall(call, has_read_results ? Outcome::kIndeterminate : Outcome::kOk, index);
}

void Clients::OnFateRefused(Call* call, protocol::WriteFate::Refusal refusal) {
  const safety::ReferenceExecutor::WriteRecord* write_record =
      reference_executor_->FindWrite(*call->write_name);
  const bool is_correct = write_record != nullptr && !write_record->was_cancelled &&
                          !reference_executor_->at(write_record->index).took_effect &&
                          reference_executor_->at(write_record->index).refusal == refusal;
  call->has_failed = true;
  if (!is_correct) {
    Fail(*call, "fates are true",
         Concat("has the fate refused (", static_cast<int>(refusal),
                "), but the log does not refuse it for this reason"));
  }
  FinishCall(call, Outcome::kFailed, 0);
}

void Clients::OnFateCancelled(Call* call) {
  ++counters_.cancellations;
  call->is_cancelled = call->has_failed = true;
  if (call->effect_index != 0) {
    return Fail(*call, "fates are true",
                Concat("has the fate cancelled but took effect at index ", call->effect_index));
  }
  // Some clients send the write again all the same.
  call->is_retry_due = call->ordinal % 2 == 0 && MayRetry(*call);
  if (!call->is_retry_due) FinishCall(call, Outcome::kFailed, 0);
}

// Even if no client waits any more, the answer must give the first outcome.
void Clients::CheckLateReply(const Call& call, const protocol::ReplyBody& body) {
  std::optional<uint64_t> index = CommitIndexIn(body);
  const auto* fate_reply = std::get_if<protocol::FateOk>(&body);
  if (fate_reply != nullptr && fate_reply->fate.kind == FateKind::kCommitted) {
    index = fate_reply->fate.commit_index;
  }
  const bool is_identifiable = call.function != check::Function::kDelete || call.write_id;
  if (!index || !is_identifiable || call.effect_index == *index) return;
  Fail(call, "once",
       Concat("was acknowledged late, at index ", *index, ", but took effect at ",
              call.effect_index, " (0: nowhere)"));
}

}  // namespace tidemark::simulation
