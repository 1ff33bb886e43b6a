// Checks what clients are told about writes whose answers they missed.
#include <algorithm>
#include <variant>

#include "absl/strings/str_cat.h"
#include "verification/simulation/clients/clients.h"

namespace tidemark::simulation {
namespace {

using check::Outcome;
using FateKind = protocol::Fated::Kind;

}  // namespace

void Clients::FateReported(const Attempt& attempt, const protocol::ReplyBody& body) {
  Call* const call = attempt.call;
  const auto* ok = std::get_if<protocol::FateOk>(&body);
  if (ok == nullptr) {
    return Fail(*call, "answers fit", "asked for a fate and got a reply of the wrong type");
  }
  ++counters_.fates;
  switch (ok->fate.kind) {
    case FateKind::kCommitted:
      return ReportedCommitted(call, ok->fate.commit_index);
    case FateKind::kRefused:
      return ReportedRefused(call, ok->fate.refusal);
    case FateKind::kCancelled:
      return ReportedCancelled(call);
    case FateKind::kUnknown:
      if (!reference_->MayBeForgotten(*call->name)) {
        Fail(*call, "fates are true",
             "has the fate unknown, although no node may have forgotten its outcome");
      }
      return Finish(call, Outcome::kIndeterminate, 0);
  }
}

void Clients::ReportedCommitted(Call* call, uint64_t index) {
  if (index == 0 || call->executed_at != index) {
    return Fail(*call, "fates are true",
                absl::StrCat("has the fate committed at index ", index, " but took effect at ",
                             call->executed_at, " (0: nowhere)"));
  }
  acknowledged_ = std::max(acknowledged_, index);
  Session& session = MemoryOf(*call);
  session.tidemark = std::max(session.tidemark, index);
  // A fate does not say what a transaction read.
  const bool reads = call->function == check::Function::kTxn;
  Finish(call, reads ? Outcome::kIndeterminate : Outcome::kOk, index);
}

void Clients::ReportedRefused(Call* call, protocol::Fated::Refusal refusal) {
  const safety::ReferenceExecutor::Settled* settled = reference_->Find(*call->name);
  const bool right = settled != nullptr && !settled->cancelled &&
                     !reference_->at(settled->index).took_effect &&
                     reference_->at(settled->index).refusal == refusal;
  call->failed = true;
  if (!right) {
    Fail(*call, "fates are true",
         absl::StrCat("has the fate refused (", static_cast<int>(refusal),
                      "), but the log does not refuse it for this reason"));
  }
  Finish(call, Outcome::kFailed, 0);
}

void Clients::ReportedCancelled(Call* call) {
  ++counters_.cancellations;
  call->cancelled = call->failed = true;
  if (call->executed_at != 0) {
    return Fail(
        *call, "fates are true",
        absl::StrCat("has the fate cancelled but took effect at index ", call->executed_at));
  }
  // Some clients send the write again all the same.
  call->due = call->ordinal % 2 == 0 && MayTryAgain(*call);
  if (!call->due) Finish(call, Outcome::kFailed, 0);
}

// Even if no client waits any more, the answer must give the first outcome.
void Clients::CheckLate(const Call& call, const protocol::ReplyBody& body) {
  std::optional<uint64_t> index = CommitIndexIn(body);
  const auto* reported = std::get_if<protocol::FateOk>(&body);
  if (reported != nullptr && reported->fate.kind == FateKind::kCommitted)
    index = reported->fate.commit_index;
  const bool known = call.function != check::Function::kDelete || call.once;
  if (!index || !known || call.executed_at == *index) return;
  Fail(call, "once",
       absl::StrCat("was acknowledged late, at index ", *index, ", but took effect at ",
                    call.executed_at, " (0: nowhere)"));
}

}  // namespace tidemark::simulation
