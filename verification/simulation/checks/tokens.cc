// Checks what answers allow their clients to claim as seen, and how nodes treat false claims.
#include <algorithm>
#include <variant>

#include "absl/strings/str_cat.h"
#include "common/base/concat.h"
#include "verification/simulation/clients/clients.h"

namespace tidemark::simulation {
namespace {

using check::Function;
using check::Outcome;
using protocol::ErrorCode;
using protocol::Reason;

std::string TokenText(const protocol::Session& session) {
  return absl::StrCat(absl::Hex(session.cluster, absl::kZeroPad8), ":", session.index, ":",
                      session.term, ":", absl::Hex(session.stamp, absl::kZeroPad8));
}

// Returns whether this answer was based on the state.
bool IsBasedOnState(const protocol::ReplyBody& body) {
  const auto* error = std::get_if<protocol::Error>(&body);
  if (error == nullptr || error->code == ErrorCode::kKeyMissing) return true;
  if (error->code != ErrorCode::kPreconditionFailed) return false;
  return !error->reason || error->reason == Reason::kNotAList ||
         error->reason == Reason::kIndexMismatch || error->reason == Reason::kTooLarge ||
         error->reason == Reason::kMembershipRefused || error->reason == Reason::kNotAnInteger ||
         error->reason == Reason::kOverflow;
}

}  // namespace

bool RefusesSession(const protocol::Error& error) {
  return error.reason == Reason::kTokenOtherCluster || error.reason == Reason::kTokenLostHistory ||
         error.reason == Reason::kTokenFromFuture;
}

void Clients::CheckSession(const Attempt& attempt, const protocol::Reply& reply) {
  const Call& call = *attempt.call;
  const std::optional<protocol::Session>& reply_token = reply.session;
  const bool expects_session = call.uses_token && IsBasedOnState(reply.body);
  if (reply_token.has_value() != expects_session) {
    return Fail(
        call, expects_session ? "answers carry sessions" : "refusals carry no session",
        expects_session ? "got an answer without a session" : "got a refusal with a session");
  }
  // A request with an invented token may read what is not committed, so the session that it gets
  // need not be valid.
  if (!reply_token || call.is_forged) return;
  ++counters_.received_tokens;
  if (!reference_executor_->term_history().WasEverValid(*reply_token)) {
    Fail(call, "sessions are true",
         Concat("was given ", TokenText(*reply_token), ", which is not in the committed log"));
  } else if (call.token && reply_token->index < call.token->index) {
    Fail(call, "sessions do not fall",
         Concat("carried ", TokenText(*call.token), " but was given ", TokenText(*reply_token)));
  } else if (CommitIndexIn(reply.body).value_or(0) > reply_token->index) {
    Fail(call, "read-your-writes",
         Concat("took effect at index ", *CommitIndexIn(reply.body), " but was given ",
                TokenText(*reply_token)));
  }
}

void Clients::AdvanceSession(const Call& call, const protocol::Reply& reply) {
  if (!reply.session || call.is_forged) return;
  Session& session = TokenOwnerOf(call);
  highest_acked_index_ = std::max(highest_acked_index_, reply.session->index);
  session.highest_seen_index = std::max(session.highest_seen_index, reply.session->index);
  if (session.token && session.token->index >= reply.session->index) return;
  session.token = reply.session;
  // The answer may come from a node that has not reached the entry which forced another cluster.
  // Other nodes refuse this session.
  session.has_lost_token = reply.session->cluster != reference_executor_->term_history().cluster();
}

// A session whose history is gone is refused, and begins anew.
void Clients::MaybeDropLostToken(const Call& call, const protocol::Reply& reply) {
  Session& session = TokenOwnerOf(call);
  if (!session.has_lost_token) return;
  const auto* error = std::get_if<protocol::Error>(&reply.body);
  const bool is_refused = error != nullptr && RefusesSession(*error);
  if (!is_refused && !reference_executor_->term_history().IsValid(*session.token)) return;
  session.has_lost_token = false;
  if (is_refused) session.token.reset();
}

// An invented token must be refused, unless it happens to be valid or names an entry that some log
// has but that is not committed. A read with such a token may be answered.
void Clients::OnForgedTokenReply(Call* call, const protocol::Reply& reply) {
  ++counters_.forged_tokens;
  MaybeDropLostToken(*call, reply);
  const auto* error = std::get_if<protocol::Error>(&reply.body);
  const bool is_indeterminate = error != nullptr && error->code == ErrorCode::kIndefinite;
  if (IsBasedOnState(reply.body)) {
    CheckForgedTokenServed(*call, reply);
  } else if (error != nullptr && RefusesSession(*error)) {
    CheckTokenRefusal(*call, *error);
  }
  const std::optional<uint64_t> index = CommitIndexIn(reply.body);
  if (index) {
    // It happened, but the session does not learn of it.
    if (call->function == Function::kDelete) {
      matched_delete_indexes_.insert(*index);
      call->effect_index = *index;
    }
    if (call->effect_index != *index) {
      Fail(*call, "acknowledged is committed",
           Concat("was acknowledged at index ", *index, " but took effect at ", call->effect_index,
                  " (0: nowhere)"));
    }
    return FinishCall(call, Outcome::kIndeterminate, *index);
  }
  call->has_failed = !is_indeterminate;
  if (call->has_failed && call->effect_index != 0) {
    Fail(*call, "definite errors",
         Concat("took effect at index ", call->effect_index, " but was refused"));
  }
  FinishCall(call, is_indeterminate ? Outcome::kIndeterminate : Outcome::kFailed, 0);
}

void Clients::CheckForgedTokenServed(const Call& call, const protocol::Reply& reply) {
  if (!call.token) {
    return Fail(call, "made-up tokens are refused",
                Concat("was answered although it needed the made-up index ", call.min_index));
  }
  if (reference_executor_->term_history().WasEverValid(*call.token)) return;
  const bool is_local_read = call.function == Function::kRywRead &&
                             safety_checker_->WasEverInLog(*call.token) &&
                             reply.session == call.token;
  if (is_local_read) return;
  Fail(call, "made-up tokens are refused",
       Concat("was answered although it carried ", TokenText(*call.token),
              ", which belongs to no history"));
}

// A verdict is final, so it must be right from the moment at which it is given.
void Clients::CheckTokenRefusal(const Call& call, const protocol::Error& error) {
  const uint64_t index = call.token ? call.token->index : call.min_index;
  bool is_correct = false;
  if (error.reason == Reason::kTokenFromFuture) {
    is_correct = index > call.acked_index_at_invoke;
  } else if (call.token) {
    const protocol::Verdict verdict = reference_executor_->term_history().Validate(
        *call.token, reference_executor_->last_index());
    is_correct =
        verdict == (error.reason == Reason::kTokenOtherCluster ? protocol::Verdict::kOtherCluster
                                                               : protocol::Verdict::kLostHistory);
    if (error.reason == Reason::kTokenLostHistory) {
      is_correct = is_correct || reference_executor_->term_history().MayBeReportedLost(*call.token);
    }
  }
  if (is_correct) return;
  Fail(call, "verdicts are right",
       Concat("carried ", call.token ? TokenText(*call.token) : Concat("index ", call.min_index),
              " and got the wrong verdict: ", error.text));
}

}  // namespace tidemark::simulation
