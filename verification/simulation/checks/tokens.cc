// Checks what answers allow their clients to claim as seen, and how nodes treat false claims.
#include <algorithm>
#include <variant>

#include "absl/strings/str_cat.h"
#include "verification/simulation/clients/clients.h"

namespace tidemark::simulation {
namespace {

using check::Function;
using check::Outcome;
using protocol::ErrorCode;
using protocol::Reason;

std::string Text(const protocol::Session& session) {
  return absl::StrCat(absl::Hex(session.cluster, absl::kZeroPad8), ":", session.index, ":",
                      session.term, ":", absl::Hex(session.stamp, absl::kZeroPad8));
}

// Returns whether this answer was based on the state.
bool SawTheState(const protocol::ReplyBody& body) {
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
  const std::optional<protocol::Session>& reported = reply.session;
  const bool due = call.in_session && SawTheState(reply.body);
  if (reported.has_value() != due) {
    return Fail(call, due ? "answers carry sessions" : "refusals carry no session",
                due ? "got an answer without a session" : "got a refusal with a session");
  }
  // A request with an invented token may read what is not committed, so the session that it gets
  // need not be valid.
  if (!reported || call.forged) return;
  ++counters_.tokens;
  if (!reference_->past().Held(*reported)) {
    Fail(call, "sessions are true",
         absl::StrCat("was given ", Text(*reported), ", which is not in the committed log"));
  } else if (call.token && reported->index < call.token->index) {
    Fail(call, "sessions do not fall",
         absl::StrCat("carried ", Text(*call.token), " but was given ", Text(*reported)));
  } else if (CommitIndexIn(reply.body).value_or(0) > reported->index) {
    Fail(call, "read-your-writes",
         absl::StrCat("took effect at index ", *CommitIndexIn(reply.body), " but was given ",
                      Text(*reported)));
  }
}

void Clients::Raise(const Call& call, const protocol::Reply& reply) {
  if (!reply.session || call.forged) return;
  Session& session = MemoryOf(call);
  acknowledged_ = std::max(acknowledged_, reply.session->index);
  session.tidemark = std::max(session.tidemark, reply.session->index);
  if (session.token && session.token->index >= reply.session->index) return;
  session.token = reply.session;
  // The answer may come from a node that has not reached the entry which forced another cluster.
  // Other nodes refuse this session.
  session.token_lost = reply.session->cluster != reference_->past().cluster();
}

// A session whose history is gone is refused, and begins anew.
void Clients::LetGoOfLostToken(const Call& call, const protocol::Reply& reply) {
  Session& session = MemoryOf(call);
  if (!session.token_lost) return;
  const auto* error = std::get_if<protocol::Error>(&reply.body);
  const bool refused = error != nullptr && RefusesSession(*error);
  if (!refused && !reference_->past().Holds(*session.token)) return;
  session.token_lost = false;
  if (refused) session.token.reset();
}

// An invented token must be refused, unless it happens to be valid or names an entry that some log
// has but that is not committed. A read with such a token may be answered.
void Clients::ForgedAnswered(Call* call, const protocol::Reply& reply) {
  ++counters_.forged;
  LetGoOfLostToken(*call, reply);
  const auto* error = std::get_if<protocol::Error>(&reply.body);
  const bool open = error != nullptr && error->code == ErrorCode::kIndefinite;
  if (SawTheState(reply.body)) {
    CheckForgedServed(*call, reply);
  } else if (error != nullptr && RefusesSession(*error)) {
    CheckVerdict(*call, *error);
  }
  const std::optional<uint64_t> index = CommitIndexIn(reply.body);
  if (index) {
    // It happened, but the session does not learn of it.
    if (call->function == Function::kDelete) {
      known_deletes_.insert(*index);
      call->executed_at = *index;
    }
    if (call->executed_at != *index) {
      Fail(*call, "acknowledged is committed",
           absl::StrCat("was acknowledged at index ", *index, " but took effect at ",
                        call->executed_at, " (0: nowhere)"));
    }
    return Finish(call, Outcome::kIndeterminate, *index);
  }
  call->failed = !open;
  if (call->failed && call->executed_at != 0) {
    Fail(*call, "definite errors",
         absl::StrCat("took effect at index ", call->executed_at, " but was refused"));
  }
  Finish(call, open ? Outcome::kIndeterminate : Outcome::kFailed, 0);
}

void Clients::CheckForgedServed(const Call& call, const protocol::Reply& reply) {
  if (!call.token) {
    return Fail(call, "made-up tokens are refused",
                absl::StrCat("was answered although it needed the made-up index ", call.need));
  }
  if (reference_->past().Held(*call.token)) return;
  const bool is_local = call.function == Function::kRywRead &&
                        safety_checker_->EverHeld(*call.token) && reply.session == call.token;
  if (is_local) return;
  Fail(call, "made-up tokens are refused",
       absl::StrCat("was answered although it carried ", Text(*call.token),
                    ", which belongs to no history"));
}

// A verdict is final, so it must be right from the moment at which it is given.
void Clients::CheckVerdict(const Call& call, const protocol::Error& error) {
  const uint64_t index = call.token ? call.token->index : call.need;
  bool right = false;
  if (error.reason == Reason::kTokenFromFuture) {
    right = index > call.floor;
  } else if (call.token) {
    const protocol::Verdict verdict =
        reference_->past().Judge(*call.token, reference_->last_index());
    right =
        verdict == (error.reason == Reason::kTokenOtherCluster ? protocol::Verdict::kOtherCluster
                                                               : protocol::Verdict::kLostHistory);
    if (error.reason == Reason::kTokenLostHistory) {
      right = right || reference_->past().WasLost(*call.token);
    }
  }
  if (right) return;
  Fail(call, "verdicts are right",
       absl::StrCat("carried ", call.token ? Text(*call.token) : absl::StrCat("index ", call.need),
                    " and got the wrong verdict: ", error.text));
}

}  // namespace tidemark::simulation
