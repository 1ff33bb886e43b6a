// Compares each answer with the state that the log produces.
#include <algorithm>
#include <variant>

#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "verification/simulation/clients/clients.h"

namespace tidemark::simulation {
namespace {

using check::Function;
using check::Outcome;
using protocol::ErrorCode;

}  // namespace

std::optional<uint64_t> CommitIndexIn(const protocol::ReplyBody& body) {
  using Index = std::optional<uint64_t>;
  return std::visit(
      Overloaded{[](const protocol::WriteOk& ok) { return Index(ok.commit_index.value()); },
                 [](const protocol::CasOk& ok) { return Index(ok.commit_index.value()); },
                 [](const protocol::DeleteOk& ok) { return Index(ok.commit_index.value()); },
                 [](const protocol::TxnOk& ok) { return Index(ok.commit_index.value()); },
                 [](const protocol::ChangeMemberOk& ok) { return Index(ok.commit_index.value()); },
                 [](const protocol::TransferOk&) { return Index(); },
                 [](const protocol::MembersOk&) { return Index(); },
                 [](const protocol::ReadOk&) { return Index(); },
                 [](const protocol::RywReadOk&) { return Index(); },
                 [](const protocol::ScanOk&) { return Index(); },
                 [](const protocol::ChangesOk&) { return Index(); },
                 [](const protocol::BackupOk&) { return Index(); },
                 [](const protocol::FeedOk&) { return Index(); },
                 [](const protocol::FreshnessOk&) { return Index(); },
                 [](const protocol::SetLimitOk& ok) { return Index(ok.commit_index.value()); },
                 [](const protocol::OpenOk&) { return Index(); },
                 [](const protocol::FateOk&) { return Index(); },
                 [](const protocol::EchoOk&) { return Index(); },
                 [](const protocol::StatusOk&) { return Index(); },
                 [](const protocol::Error&) { return Index(); }},
      body);
}

uint64_t Clients::MinIndexOf(const Call& call) {
  if (!call.uses_token) return call.min_index;
  return call.token ? call.token->index : 1;
}

void Clients::OnReply(const Attempt& attempt, const protocol::Reply& reply, int64_t sent_us) {
  Call* const call = attempt.call;
  if (call->is_registration) return OnRegistrationReply(call, reply.body);
  if (call->guessed_name) return OnGuessedFateReply(call, reply.body);
  if (call->operator_request && !IsUpdate(call->function)) {
    return OnOperatorReply(call, reply.body);
  }
  CheckSession(attempt, reply);
  if (call->is_finished) return CheckLateReply(*call, reply.body);
  AdvanceSession(*call, reply);
  const auto* error = std::get_if<protocol::Error>(&reply.body);
  if (error != nullptr) CheckFaultFreeError(*call, *error);
  if (call->is_forged) return OnForgedTokenReply(call, reply);
  if (attempt.is_fate_query && error == nullptr) return OnFateReply(attempt, reply.body);
  // A poll that waits, or names no position, has the position of its node. That may still have been
  // in the old cluster.
  const bool uses_node_position =
      StoreOptionsOf(*call).max_wait > Duration() ||
      (call->function == Function::kChanges && !StoreOptionsOf(*call).watch.since);
  const bool predates_forced_cluster =
      error != nullptr && error->reason == protocol::Reason::kTokenOtherCluster &&
      uses_node_position && reference_executor_->term_history().was_forced();
  if (error != nullptr && RefusesSession(*error) &&
      (StoreOptionsOf(*call).since_may_be_refused || predates_forced_cluster)) {
    return FinishCall(call, Outcome::kFailed, 0);
  }
  const auto fail_wrong_type = [&] { Fail(*call, "answers fit", "got a reply of the wrong type"); };
  std::visit(
      Overloaded{[&](const protocol::Error& refusal) { OnError(attempt, reply, refusal); },
                 [&](const protocol::TxnOk& ok) { OnTxnOk(call, ok); },
                 [&](const protocol::WriteOk& ok) { OnWriteOk(call, ok.commit_index.value()); },
                 [&](const protocol::CasOk& ok) { OnWriteOk(call, ok.commit_index.value()); },
                 [&](const protocol::DeleteOk& ok) { OnWriteOk(call, ok.commit_index.value()); },
                 [&](const protocol::ReadOk& ok) { OnReadResult(call, &ok.value, reply.session); },
                 [&](const protocol::RywReadOk& ok) {
                   OnSessionReadResult(call, &ok.value, ok.served, reply.session);
                 },
                 [&](const protocol::ChangeMemberOk& ok) { OnChangeMemberOk(call, ok); },
                 [&](const protocol::ScanOk& ok) { OnScanOk(call, ok, reply); },
                 [&](const protocol::ChangesOk& ok) { OnChangesOk(call, ok, reply, sent_us); },
                 [&](const protocol::BackupOk&) { fail_wrong_type(); },
                 [&](const protocol::FeedOk&) { fail_wrong_type(); },
                 [&](const protocol::FreshnessOk&) { fail_wrong_type(); },
                 [&](const protocol::SetLimitOk&) { fail_wrong_type(); },
                 [&](const protocol::TransferOk&) { fail_wrong_type(); },
                 [&](const protocol::MembersOk&) { fail_wrong_type(); },
                 [&](const protocol::OpenOk&) { fail_wrong_type(); },
                 [&](const protocol::FateOk&) { fail_wrong_type(); },
                 [&](const protocol::EchoOk&) { fail_wrong_type(); },
                 [&](const protocol::StatusOk&) { fail_wrong_type(); }},
      reply.body);
  const bool is_read = call->function == Function::kRead || call->function == Function::kRywRead;
  if (is_read && call->store_options != nullptr && !safety_checker_->violation()) {
    CheckStoreRead(*call, reply);
  }
}

// If the client has stopped waiting, nobody uses the writer that was registered.
void Clients::OnRegistrationReply(Call* call, const protocol::ReplyBody& body) {
  if (call->is_finished) return;
  const auto* ok = std::get_if<protocol::OpenOk>(&body);
  FinishCall(call, Outcome::kFailed, 0);
  if (ok == nullptr) return;
  const bool took_effect = ok->client >= 1 && ok->client <= reference_executor_->last_index() &&
                           reference_executor_->at(ok->client).took_effect;
  const auto* registration = took_effect
                                 ? std::get_if<protocol::RegisterClient>(
                                       &reference_executor_->at(ok->client).command->operation)
                                 : nullptr;
  if (registration == nullptr) {
    Fail(*call, "once", Concat("was given writer ", ok->client, ", which nobody opened"));
  } else if (registration->secret != ok->secret) {
    Fail(*call, "once", Concat("was given writer ", ok->client, " but not its key"));
  }
  Session& owner = WriterOwnerOf(*call);
  if (owner.writer_id != 0) return;
  owner.writer_id = ok->client;
  owner.writer_secret = ok->secret;
}

// The answer to a guessed name must reveal nothing and cancel nothing.
void Clients::OnGuessedFateReply(Call* call, const protocol::ReplyBody& body) {
  const auto* ok = std::get_if<protocol::FateOk>(&body);
  if (ok != nullptr) ++counters_.guessed_fates;
  if (ok != nullptr && ok->fate.kind != protocol::WriteFate::Kind::kUnknown) {
    Fail(*call, "fates are true", "was told the outcome of a write whose name it had only guessed");
  }
  if (!call->is_finished) FinishCall(call, Outcome::kFailed, 0);
}

void Clients::OnWriteOk(Call* call, uint64_t index) {
  if (index == 0 || index > reference_executor_->last_index()) {
    return Fail(*call, "acknowledged is committed",
                Concat("was acknowledged at index ", index, ", which is not committed"));
  }
  if (call->function == Function::kDelete && !call->write_id && call->effect_index == 0) {
    const safety::ReferenceExecutor::EntryResult& entry = reference_executor_->at(index);
    const bool is_effective_delete =
        entry.took_effect && std::holds_alternative<protocol::Delete>(entry.command->operation);
    if (!is_effective_delete) {
      Fail(*call, "acknowledged is committed",
           Concat("was acknowledged at index ", index, ", which is not a delete that took effect"));
    }
    if (!matched_delete_indexes_.insert(index).second) {
      Fail(*call, "at most once",
           Concat("was acknowledged at index ", index, ", like another delete"));
    }
  } else if (call->effect_index != index) {
    Fail(*call, "acknowledged is committed",
         Concat("was acknowledged at index ", index, " but took effect at ", call->effect_index,
                " (0: nowhere)"));
  }
  if (index <= call->acked_index_at_invoke) {
    Fail(*call, "linearizability",
         Concat("took effect at index ", index, ", but index ", call->acked_index_at_invoke,
                " had been told to a client before it began"));
  }
  if (call->token && index <= call->token->index) {
    Fail(*call, "writes-follow-reads",
         Concat("took effect at index ", index, ", but its session had seen ", call->token->index));
  }
  Session& session = TokenOwnerOf(*call);
  session.highest_seen_index = std::max(session.highest_seen_index, index);
  if (call->write_id) ++counters_.writes_with_id;
  FinishCall(call, Outcome::kOk, index);
}

void Clients::OnTxnOk(Call* call, const protocol::TxnOk& reply) {
  OnWriteOk(call, reply.commit_index.value());
  if (safety_checker_->violation()) return;
  const safety::ReferenceExecutor::EntryResult& entry =
      reference_executor_->at(reply.commit_index.value());
  if (entry.txn_results != reply.ops) {
    return Fail(*call, "strict serializability", "read something else than the state at its index");
  }
  auto step = history_.txn(HistoryOperationOf(*call).txn_id - 1).begin();
  for (const protocol::TxnOp& op : reply.ops) {
    if (op.kind == protocol::TxnOp::Kind::kIfIndex) continue;
    // No client writes null.
    const bool is_missing = op.value.empty() || op.value == "null";
    step++->value = is_missing ? check::kMissing : history_.Intern(op.value);
  }
}

// Some version with this value must have been current at `min_index` or later. Sets `*position` to
// the earliest index at which the read can have taken place.
void Clients::CheckValueCurrentSince(const Call& call, const std::string* value, uint64_t min_index,
                                     const char* check, uint64_t* read_index) {
  const std::vector<safety::ReferenceExecutor::Version>& versions =
      reference_executor_->VersionsOf(call.key);
  uint64_t superseded_at = UINT64_MAX;
  bool has_match = false;
  for (auto version = versions.rbegin(); version != versions.rend() && superseded_at > min_index;
       ++version) {
    const bool matches = value == nullptr ? !version->value : version->value == *value;
    if (matches) *read_index = std::max(min_index, version->since_index);
    has_match = has_match || matches;
    superseded_at = version->since_index;
  }
  if (has_match) return;
  Fail(call, check,
       Concat("read ", value == nullptr ? "a missing key" : *value,
              ", which was not the state at index ", min_index, " or later"));
}

void Clients::OnReadResult(Call* call, const std::string* value,
                           const std::optional<protocol::Session>& session) {
  ++counters_.linearizable_reads;
  check::Operation& history_operation = HistoryOperationOf(*call);
  history_operation.value = value == nullptr ? check::kMissing : history_.Intern(*value);
  if (session) {
    CheckStateAt(*call, value, session->index, call->acked_index_at_invoke, "linearizability");
    CheckNoOverdueKey(*call, session->index, call->invoked_us);
    return FinishCall(call, Outcome::kOk, session->index);
  }
  uint64_t read_index = 0;
  CheckValueCurrentSince(*call, value, call->acked_index_at_invoke, "linearizability", &read_index);
  highest_acked_index_ = std::max(highest_acked_index_, read_index);
  history_operation.carried = false;  // the answer names no index
  FinishCall(call, Outcome::kOk, 0);
}

void Clients::OnSessionReadResult(Call* call, const std::string* value,
                                  const protocol::ServedByNode& served,
                                  const std::optional<protocol::Session>& session) {
  ++counters_.session_reads;
  HistoryOperationOf(*call).value = value == nullptr ? check::kMissing : history_.Intern(*value);
  std::visit(
      Overloaded{[&](const protocol::ServedByFollower& follower) {
                   OnServedByFollower(call, value, follower);
                 },
                 [&](const protocol::ServedByLeader&) { OnServedByLeader(call, value, session); }},
      served);
}

void Clients::OnServedByLeader(Call* call, const std::string* value,
                               const std::optional<protocol::Session>& session) {
  if (session) {
    CheckStateAt(*call, value, session->index, call->token ? call->token->index : 1,
                 "read-your-writes");
    return FinishCall(call, Outcome::kOk, session->index);
  }
  uint64_t read_index = 0;
  CheckValueCurrentSince(*call, value, call->min_index, "read-your-writes", &read_index);
  HistoryOperationOf(*call).carried = false;
  FinishCall(call, Outcome::kOk, 0);
}

void Clients::OnServedByFollower(Call* call, const std::string* value,
                                 const protocol::ServedByFollower& served) {
  ++counters_.follower_reads;
  uint64_t index = served.follower_applied_index.value();
  if (served.proved_index) {
    ++counters_.proved_reads;
    index = served.proved_index->value();
    if (!call->token || call->token->index != index) {
      Fail(*call, "proofs",
           Concat("was served at index ", index,
                  ", which the follower has not applied and no token proves"));
    }
  }
  CheckStateAt(*call, value, index, MinIndexOf(*call), "read-your-writes");
  Session& session = TokenOwnerOf(*call);
  session.highest_seen_index = std::max(session.highest_seen_index, index);
  FinishCall(call, Outcome::kOk, index);
}

// The value and the index in the answer must belong to the same moment.
void Clients::CheckStateAt(const Call& call, const std::string* value, uint64_t index,
                           uint64_t min_index, const char* check) {
  if (index < min_index || index > reference_executor_->last_index()) {
    return Fail(call, check, Concat("was served at index ", index, " but needed ", min_index));
  }
  const std::optional<std::string>& value_at_index = reference_executor_->ValueAt(call.key, index);
  const bool matches = value == nullptr ? !value_at_index : value_at_index == *value;
  if (matches) return;
  Fail(call, check,
       Concat("read ", value == nullptr ? "a missing key" : *value, " at index ", index,
              ", where the value was ", value_at_index.value_or("missing")));
}

// A refused cas or delete has read the state: some version that justifies the refusal must have
// been current at `acked_index_at_invoke` or later.
void Clients::CheckRefusal(const Call& call, bool is_missing) {
  uint64_t superseded_at = UINT64_MAX;
  const std::vector<safety::ReferenceExecutor::Version>& versions =
      reference_executor_->VersionsOf(call.key);
  for (auto version = versions.rbegin();
       version != versions.rend() && superseded_at > call.acked_index_at_invoke; ++version) {
    if (is_missing ? !version->value : version->value && *version->value != call.cas_expected) {
      return;
    }
    superseded_at = version->since_index;
  }
  Fail(
      call, "linearizability",
      Concat("was refused because ", is_missing ? "the key was missing" : "the value was different",
             ", but that was never true from index ", call.acked_index_at_invoke, " on"));
}

// If there are no faults, not even at the end of the run, then no outcome may stay indeterminate
// and no request may time out.
void Clients::CheckFaultFreeError(const Call& call, const protocol::Error& error) {
  using protocol::Reason;
  if (!IsFaultFree()) return;
  const bool implies_fault =
      error.code == protocol::ErrorCode::kIndefinite || error.reason == Reason::kNoLeader ||
      error.reason == Reason::kNotBootstrapped || error.reason == Reason::kTimedOut;
  if (implies_fault) {
    Fail(call, "calm", Concat("got an error although there are no faults: ", error.text));
  }
}

void Clients::OnError(const Attempt& attempt, const protocol::Reply& reply,
                      const protocol::Error& error) {
  Call* const call = attempt.call;
  CheckErrorCode(attempt, error);
  const bool is_missing = error.code == ErrorCode::kKeyMissing;
  if (is_missing && call->function == Function::kRead) {
    return OnReadResult(call, nullptr, reply.session);
  }
  if (is_missing && call->function == Function::kRywRead) {
    if (error.served) return OnSessionReadResult(call, nullptr, *error.served, reply.session);
    return Fail(*call, "answers fit",
                "found no such key, and the answer does not name the node that served it");
  }
  if (error.code == ErrorCode::kIndefinite) return OnIndeterminateError(attempt, error);
  const bool only_this_attempt_failed =
      error.code == ErrorCode::kUnavailable || error.reason == protocol::Reason::kNoQuorum;
  if (only_this_attempt_failed) return OnAttemptRefused(attempt);
  OnDefiniteError(attempt, error);
}

// All nodes of a run have the same flags.
bool Clients::HasCorrectLimit(const protocol::Error& error) const {
  if (error.reason != protocol::Reason::kTooLarge) return !error.limit;
  return error.limit &&
         error.limit->limit_bytes == plan_.options.raft.limits.BytesFor(error.limit->limit);
}

// A client whose requests are valid must not get any other error.
void Clients::CheckErrorCode(const Attempt& attempt, const protocol::Error& error) {
  const Call& call = *attempt.call;
  if (RefusesSession(error)) {
    return Fail(call, "true tokens are taken",
                Concat("carried what its session had seen, index ",
                       call.token ? call.token->index : call.min_index,
                       ", but got the error: ", error.text));
  }
  const bool is_write = IsUpdate(call.function);
  const bool precondition_failed = error.code == ErrorCode::kPreconditionFailed;
  const bool is_too_large =
      error.code == ErrorCode::kMalformed && error.reason == protocol::Reason::kTooLarge;
  const bool is_code_allowed =
      error.code == ErrorCode::kUnavailable || (is_write && error.code == ErrorCode::kIndefinite) ||
      (!attempt.is_fate_query && !IsListing(call) && error.code == ErrorCode::kKeyMissing) ||
      (precondition_failed && error.reason == protocol::Reason::kCompacted) ||
      (precondition_failed && error.limit && call.function == Function::kBatchRead) ||
      (is_write && !attempt.is_fate_query && (precondition_failed || is_too_large)) ||
      (call.was_fate_queried && error.code == ErrorCode::kAborted);
  const bool is_transient = error.reason == protocol::Reason::kOverloaded ||
                            error.reason == protocol::Reason::kNoRoom ||
                            error.reason == protocol::Reason::kLevelTooLow;
  if (!is_code_allowed || is_transient != error.retry_after_ms.has_value() ||
      !HasCorrectLimit(error) || !IsReasonPossible(call, error)) {
    Fail(
        call, "error codes",
        Concat("got an error that does not fit: ", static_cast<int>(error.code), ", ", error.text));
  }
}

// This attempt had no effect; an earlier one may have had.
void Clients::OnAttemptRefused(const Attempt& attempt) {
  Call* const call = attempt.call;
  if (!attempt.is_fate_query) --call->attempts_in_doubt;
  call->is_retry_due = MayRetry(*call) && (call->write_id || call->attempts_in_doubt > 0);
  if (call->is_retry_due) return;
  if (call->attempts_in_doubt > 0) return FinishCall(call, Outcome::kIndeterminate, 0);
  call->has_failed = true;
  if (call->effect_index != 0) {
    Fail(*call, "definite errors",
         Concat("took effect at index ", call->effect_index,
                " but its client was told that nothing was done"));
  }
  FinishCall(call, Outcome::kFailed, 0);
}

void Clients::OnIndeterminateError(const Attempt& attempt, const protocol::Error& error) {
  Call* const call = attempt.call;
  // A replica that has lost its upstream does not know the write's name.
  if (!attempt.is_fate_query && (error.write_id || !attempt.replica)) {
    if (!error.write_id || (call->write_id && *error.write_id != call->write_id->WithTag())) {
      return Fail(*call, "error codes", "was left open under a name that is not its own");
    }
    const bool is_forgotten = error.reason == protocol::Reason::kOutcomeForgotten;
    if (is_forgotten && call->write_id &&
        WriterOwnerOf(*call).writer_id == call->write_id->writer) {
      WriterOwnerOf(*call).writer_id = 0;  // the next write registers a new one
    }
    if (is_forgotten && !reference_executor_->MayBeForgotten(*error.write_id)) {
      return Fail(*call, "once",
                  "has a forgotten outcome, although its client has not heard the outcome yet");
    }
    if (!call->write_id && !reference_executor_->HasWriterOf(*error.write_id)) {
      return Fail(*call, "fates are true",
                  "was left open under a name whose writer does not exist");
    }
    TokenOwnerOf(*call).last_write_name = error.write_id;
    if (!call->write_name) {
      call->write_name = error.write_id;
      OnWriteNameKnown(call);
    }
  }
  call->is_retry_due = MayRetry(*call);
  if (!call->is_retry_due) FinishCall(call, Outcome::kIndeterminate, 0);
}

void Clients::OnDefiniteError(const Attempt& attempt, const protocol::Error& error) {
  Call* const call = attempt.call;
  const bool is_missing = error.code == ErrorCode::kKeyMissing;
  const bool is_refused = error.code == ErrorCode::kPreconditionFailed && !error.reason;
  if (IsUpdate(call->function) && (is_missing || is_refused)) CheckRefusal(*call, is_missing);
  if (error.reason == protocol::Reason::kIndexMismatch && call->store_options != nullptr) {
    CheckIndexMismatch(*call, error);
  }
  call->has_failed = true;
  if (call->effect_index != 0) {
    Fail(*call, "definite errors",
         Concat("took effect at index ", call->effect_index,
                " but its client got the error: ", error.text));
  }
  FinishCall(call, Outcome::kFailed, 0);
}

}  // namespace tidemark::simulation
