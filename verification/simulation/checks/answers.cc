// Compares each answer with the state that the log produces.
#include <algorithm>
#include <variant>

#include "absl/strings/str_cat.h"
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

uint64_t Clients::Min(const Call& call) {
  if (!call.in_session) return call.need;
  return call.token ? call.token->index : 1;
}

void Clients::Answered(const Attempt& attempt, const protocol::Reply& reply, int64_t sent_us) {
  Call* const call = attempt.call;
  if (call->opens) return Opened(call, reply.body);
  if (call->guess) return Guessed(call, reply.body);
  if (call->order && !Writes(call->function)) return Advised(call, reply.body);
  CheckSession(attempt, reply);
  if (call->finished) return CheckLate(*call, reply.body);
  Raise(*call, reply);
  const auto* error = std::get_if<protocol::Error>(&reply.body);
  if (error != nullptr) CheckCalm(*call, *error);
  if (call->forged) return ForgedAnswered(call, reply);
  if (attempt.asks_fate && error == nullptr) return FateReported(attempt, reply.body);
  // A poll that waits, or names no position, has the position of its node. That may still have been
  // in the old cluster.
  const bool has_nodes_position =
      ExtrasOf(*call).waits > Duration() ||
      (call->function == Function::kChanges && !ExtrasOf(*call).watch.since);
  const bool was_overtaken = error != nullptr &&
                             error->reason == protocol::Reason::kTokenOtherCluster &&
                             has_nodes_position && reference_->past().was_forced();
  if (error != nullptr && RefusesSession(*error) &&
      (ExtrasOf(*call).since_may_be_refused || was_overtaken)) {
    return Finish(call, Outcome::kFailed, 0);
  }
  const auto inconsistencies = [&] { Fail(*call, "answers fit", "got a reply of the wrong type"); };
  std::visit(
      Overloaded{[&](const protocol::Error& refusal) { Failed(attempt, reply, refusal); },
                 [&](const protocol::TxnOk& ok) { TxnDone(call, ok); },
                 [&](const protocol::WriteOk& ok) { Written(call, ok.commit_index.value()); },
                 [&](const protocol::CasOk& ok) { Written(call, ok.commit_index.value()); },
                 [&](const protocol::DeleteOk& ok) { Written(call, ok.commit_index.value()); },
                 [&](const protocol::ReadOk& ok) { ReadSaw(call, &ok.value, reply.session); },
                 [&](const protocol::RywReadOk& ok) {
                   SessionReadSaw(call, &ok.value, ok.served, reply.session);
                 },
                 [&](const protocol::ChangeMemberOk& ok) { MembersChanged(call, ok); },
                 [&](const protocol::ScanOk& ok) { PageSeen(call, ok, reply); },
                 [&](const protocol::ChangesOk& ok) { ChangesSeen(call, ok, reply, sent_us); },
                 [&](const protocol::BackupOk&) { inconsistencies(); },
                 [&](const protocol::FeedOk&) { inconsistencies(); },
                 [&](const protocol::FreshnessOk&) { inconsistencies(); },
                 [&](const protocol::SetLimitOk&) { inconsistencies(); },
                 [&](const protocol::TransferOk&) { inconsistencies(); },
                 [&](const protocol::MembersOk&) { inconsistencies(); },
                 [&](const protocol::OpenOk&) { inconsistencies(); },
                 [&](const protocol::FateOk&) { inconsistencies(); },
                 [&](const protocol::EchoOk&) { inconsistencies(); },
                 [&](const protocol::StatusOk&) { inconsistencies(); }},
      reply.body);
  const bool reads = call->function == Function::kRead || call->function == Function::kRywRead;
  if (reads && call->extras != nullptr && !safety_checker_->violation())
    CheckStoreRead(*call, reply);
}

// If the client has stopped waiting, nobody uses the writer that was opened.
void Clients::Opened(Call* call, const protocol::ReplyBody& body) {
  if (call->finished) return;
  const auto* ok = std::get_if<protocol::OpenOk>(&body);
  Finish(call, Outcome::kFailed, 0);
  if (ok == nullptr) return;
  const bool stands = ok->client >= 1 && ok->client <= reference_->last_index() &&
                      reference_->at(ok->client).took_effect;
  const auto* opening =
      stands ? std::get_if<protocol::OpenClient>(&reference_->at(ok->client).command->operation)
             : nullptr;
  if (opening == nullptr) {
    Fail(*call, "once", absl::StrCat("was given writer ", ok->client, ", which nobody opened"));
  } else if (opening->bits != ok->key) {
    Fail(*call, "once", absl::StrCat("was given writer ", ok->client, " but not its key"));
  }
  Session& owner = WriterOf(*call);
  if (owner.writer != 0) return;
  owner.writer = ok->client;
  owner.key = ok->key;
}

// The answer to a guessed name must reveal nothing and cancel nothing.
void Clients::Guessed(Call* call, const protocol::ReplyBody& body) {
  const auto* ok = std::get_if<protocol::FateOk>(&body);
  if (ok != nullptr) ++counters_.guesses;
  if (ok != nullptr && ok->fate.kind != protocol::Fated::Kind::kUnknown) {
    Fail(*call, "fates are true", "was told the outcome of a write whose name it had only guessed");
  }
  if (!call->finished) Finish(call, Outcome::kFailed, 0);
}

void Clients::Written(Call* call, uint64_t index) {
  if (index == 0 || index > reference_->last_index()) {
    return Fail(*call, "acknowledged is committed",
                absl::StrCat("was acknowledged at index ", index, ", which is not committed"));
  }
  if (call->function == Function::kDelete && !call->once && call->executed_at == 0) {
    const safety::ReferenceExecutor::Entry& entry = reference_->at(index);
    const bool fits =
        entry.took_effect && std::holds_alternative<protocol::Delete>(entry.command->operation);
    if (!fits) {
      Fail(*call, "acknowledged is committed",
           absl::StrCat("was acknowledged at index ", index,
                        ", which is not a delete that took effect"));
    }
    if (!known_deletes_.insert(index).second) {
      Fail(*call, "at most once",
           absl::StrCat("was acknowledged at index ", index, ", like another delete"));
    }
  } else if (call->executed_at != index) {
    Fail(*call, "acknowledged is committed",
         absl::StrCat("was acknowledged at index ", index, " but took effect at ",
                      call->executed_at, " (0: nowhere)"));
  }
  if (index <= call->floor) {
    Fail(*call, "linearizability",
         absl::StrCat("took effect at index ", index, ", but index ", call->floor,
                      " had been told to a client before it began"));
  }
  if (call->token && index <= call->token->index) {
    Fail(*call, "writes-follow-reads",
         absl::StrCat("took effect at index ", index, ", but its session had seen ",
                      call->token->index));
  }
  Session& session = MemoryOf(*call);
  session.tidemark = std::max(session.tidemark, index);
  if (call->once) ++counters_.once_writes;
  Finish(call, Outcome::kOk, index);
}

void Clients::TxnDone(Call* call, const protocol::TxnOk& reply) {
  Written(call, reply.commit_index.value());
  if (safety_checker_->violation()) return;
  const safety::ReferenceExecutor::Entry& entry = reference_->at(reply.commit_index.value());
  if (entry.read != reply.ops) {
    return Fail(*call, "strict serializability", "read something else than the state at its index");
  }
  auto step = history_.txn(Recorded(*call).txn - 1).begin();
  for (const protocol::TxnOp& op : reply.ops) {
    if (op.kind == protocol::TxnOp::Kind::kIfIndex) continue;
    // No client writes null.
    const bool missing = op.value.empty() || op.value == "null";
    step++->value = missing ? check::kMissing : history_.Intern(op.value);
  }
}

// Some version with this value must have been current at `floor` or later. Sets `*position` to the
// earliest index at which the read can have taken place.
void Clients::CheckNewEnough(const Call& call, const std::string* value, uint64_t floor,
                             const char* check, uint64_t* position) {
  const std::vector<safety::ReferenceExecutor::Version>& versions =
      reference_->VersionsOf(call.key);
  uint64_t until = UINT64_MAX;
  bool found = false;
  for (auto version = versions.rbegin(); version != versions.rend() && until > floor; ++version) {
    const bool same = value == nullptr ? !version->value : version->value == *value;
    if (same) *position = std::max(floor, version->since);
    found = found || same;
    until = version->since;
  }
  if (found) return;
  Fail(call, check,
       absl::StrCat("read ", value == nullptr ? "a missing key" : *value,
                    ", which was not the state at index ", floor, " or later"));
}

void Clients::ReadSaw(Call* call, const std::string* value,
                      const std::optional<protocol::Session>& session) {
  ++counters_.linearizable_reads;
  check::Operation& recorded = Recorded(*call);
  recorded.value = value == nullptr ? check::kMissing : history_.Intern(*value);
  if (session) {
    CheckStateAt(*call, value, session->index, call->floor, "linearizability");
    return Finish(call, Outcome::kOk, session->index);
  }
  uint64_t position = 0;
  CheckNewEnough(*call, value, call->floor, "linearizability", &position);
  acknowledged_ = std::max(acknowledged_, position);
  recorded.carried = false;  // the answer names no index
  Finish(call, Outcome::kOk, 0);
}

void Clients::SessionReadSaw(Call* call, const std::string* value, const protocol::Served& served,
                             const std::optional<protocol::Session>& session) {
  ++counters_.session_reads;
  Recorded(*call).value = value == nullptr ? check::kMissing : history_.Intern(*value);
  std::visit(
      Overloaded{[&](const protocol::ServedByFollower& follower) {
                   FollowerServed(call, value, follower);
                 },
                 [&](const protocol::ServedByLeader&) { LeaderServed(call, value, session); }},
      served);
}

void Clients::LeaderServed(Call* call, const std::string* value,
                           const std::optional<protocol::Session>& session) {
  if (session) {
    CheckStateAt(*call, value, session->index, call->token ? call->token->index : 1,
                 "read-your-writes");
    return Finish(call, Outcome::kOk, session->index);
  }
  uint64_t position = 0;
  CheckNewEnough(*call, value, call->need, "read-your-writes", &position);
  Recorded(*call).carried = false;
  Finish(call, Outcome::kOk, 0);
}

void Clients::FollowerServed(Call* call, const std::string* value,
                             const protocol::ServedByFollower& served) {
  ++counters_.follower_reads;
  uint64_t index = served.follower_applied_index.value();
  if (served.proved_index) {
    ++counters_.proved_reads;
    index = served.proved_index->value();
    if (!call->token || call->token->index != index) {
      Fail(*call, "proofs",
           absl::StrCat("was served at index ", index,
                        ", which the follower has not applied and no token proves"));
    }
  }
  CheckStateAt(*call, value, index, Min(*call), "read-your-writes");
  Session& session = MemoryOf(*call);
  session.tidemark = std::max(session.tidemark, index);
  Finish(call, Outcome::kOk, index);
}

// The value and the index in the answer must belong to the same moment.
void Clients::CheckStateAt(const Call& call, const std::string* value, uint64_t index, uint64_t min,
                           const char* check) {
  if (index < min || index > reference_->last_index()) {
    return Fail(call, check, absl::StrCat("was served at index ", index, " but needed ", min));
  }
  const std::optional<std::string>& then = reference_->ValueAt(call.key, index);
  const bool same = value == nullptr ? !then : then == *value;
  if (same) return;
  Fail(call, check,
       absl::StrCat("read ", value == nullptr ? "a missing key" : *value, " at index ", index,
                    ", where the value was ", then.value_or("missing")));
}

// A refused cas or delete has read the state: some version that justifies the refusal must have
// been current at the call's floor or later.
void Clients::CheckRefusal(const Call& call, bool missing) {
  uint64_t until = UINT64_MAX;
  const std::vector<safety::ReferenceExecutor::Version>& versions =
      reference_->VersionsOf(call.key);
  for (auto version = versions.rbegin(); version != versions.rend() && until > call.floor;
       ++version) {
    if (missing ? !version->value : version->value && *version->value != call.from) return;
    until = version->since;
  }
  Fail(call, "linearizability",
       absl::StrCat("was refused because ",
                    missing ? "the key was missing" : "the value was different",
                    ", but that was never true from index ", call.floor, " on"));
}

// If there are no faults, not even at the end of the run, then no outcome may stay open and no
// request may time out.
void Clients::CheckCalm(const Call& call, const protocol::Error& error) {
  using protocol::Reason;
  if (!IsCalm()) return;
  const bool without_cause =
      error.code == protocol::ErrorCode::kIndefinite || error.reason == Reason::kNoLeader ||
      error.reason == Reason::kNotBootstrapped || error.reason == Reason::kTimedOut;
  if (without_cause) {
    Fail(call, "calm", absl::StrCat("got an error although there are no faults: ", error.text));
  }
}

void Clients::Failed(const Attempt& attempt, const protocol::Reply& reply,
                     const protocol::Error& error) {
  Call* const call = attempt.call;
  CheckCode(attempt, error);
  const bool missing = error.code == ErrorCode::kKeyMissing;
  if (missing && call->function == Function::kRead) return ReadSaw(call, nullptr, reply.session);
  if (missing && call->function == Function::kRywRead) {
    if (error.served) return SessionReadSaw(call, nullptr, *error.served, reply.session);
    return Fail(*call, "answers fit",
                "found no such key, and the answer does not name the node that served it");
  }
  if (error.code == ErrorCode::kIndefinite) return LeftOpen(attempt, error);
  const bool of_this_try =
      error.code == ErrorCode::kUnavailable || error.reason == protocol::Reason::kNoQuorum;
  if (of_this_try) return NothingDone(attempt);
  RefusedForGood(attempt, error);
}

// All nodes of a run have the same flags.
bool Clients::NamesItsLimit(const protocol::Error& error) const {
  if (error.reason != protocol::Reason::kTooLarge) return !error.limit;
  return error.limit && error.limit->bytes == plan_.options.raft.limits.Of(error.limit->limit);
}

// A client whose requests are valid must not get any other error.
void Clients::CheckCode(const Attempt& attempt, const protocol::Error& error) {
  const Call& call = *attempt.call;
  if (RefusesSession(error)) {
    return Fail(call, "true tokens are taken",
                absl::StrCat("carried what its session had seen, index ",
                             call.token ? call.token->index : call.need,
                             ", but got the error: ", error.text));
  }
  const bool writes = Writes(call.function);
  const bool cas = error.code == ErrorCode::kPreconditionFailed;
  const bool too_large =
      error.code == ErrorCode::kMalformed && error.reason == protocol::Reason::kTooLarge;
  const bool fits = error.code == ErrorCode::kUnavailable ||
                    (writes && error.code == ErrorCode::kIndefinite) ||
                    (!attempt.asks_fate && !Lists(call) && error.code == ErrorCode::kKeyMissing) ||
                    (cas && error.reason == protocol::Reason::kCompacted) ||
                    (cas && error.limit && call.function == Function::kBatchRead) ||
                    (writes && !attempt.asks_fate && (cas || too_large)) ||
                    (call.fate_asked && error.code == ErrorCode::kAborted);
  const bool passes = error.reason == protocol::Reason::kOverloaded ||
                      error.reason == protocol::Reason::kNoRoom ||
                      error.reason == protocol::Reason::kLevelTooLow;
  if (!fits || passes != error.retry_after_ms.has_value() || !NamesItsLimit(error) ||
      !FitsExtras(call, error)) {
    Fail(call, "error codes",
         absl::StrCat("got an error that does not fit: ", static_cast<int>(error.code), ", ",
                      error.text));
  }
}

// This attempt had no effect; an earlier one may have had.
void Clients::NothingDone(const Attempt& attempt) {
  Call* const call = attempt.call;
  if (!attempt.asks_fate) --call->maybe_handed_in;
  call->due = MayTryAgain(*call) && (call->once || call->maybe_handed_in > 0);
  if (call->due) return;
  if (call->maybe_handed_in > 0) return Finish(call, Outcome::kIndeterminate, 0);
  call->failed = true;
  if (call->executed_at != 0) {
    Fail(*call, "definite errors",
         absl::StrCat("took effect at index ", call->executed_at,
                      " but its client was told that nothing was done"));
  }
  Finish(call, Outcome::kFailed, 0);
}

void Clients::LeftOpen(const Attempt& attempt, const protocol::Error& error) {
  Call* const call = attempt.call;
  // A replica that has lost its upstream does not know the write's name.
  if (!attempt.asks_fate && (error.write_id || !attempt.replica)) {
    if (!error.write_id || (call->once && *error.write_id != call->once->Tagged())) {
      return Fail(*call, "error codes", "was left open under a name that is not its own");
    }
    const bool forgotten = error.reason == protocol::Reason::kOutcomeForgotten;
    if (forgotten && call->once && WriterOf(*call).writer == call->once->writer) {
      WriterOf(*call).writer = 0;  // the next write opens a new one
    }
    if (forgotten && !reference_->MayBeForgotten(*error.write_id)) {
      return Fail(*call, "once",
                  "has a forgotten outcome, although its client has not heard the outcome yet");
    }
    if (!call->once && !reference_->IsNameHere(*error.write_id)) {
      return Fail(*call, "fates are true",
                  "was left open under a name whose writer does not exist");
    }
    MemoryOf(*call).told = error.write_id;
    if (!call->name) {
      call->name = error.write_id;
      NoteId(call);
    }
  }
  call->due = MayTryAgain(*call);
  if (!call->due) Finish(call, Outcome::kIndeterminate, 0);
}

void Clients::RefusedForGood(const Attempt& attempt, const protocol::Error& error) {
  Call* const call = attempt.call;
  const bool missing = error.code == ErrorCode::kKeyMissing;
  const bool refused = error.code == ErrorCode::kPreconditionFailed && !error.reason;
  if (Writes(call->function) && (missing || refused)) CheckRefusal(*call, missing);
  if (error.reason == protocol::Reason::kIndexMismatch && call->extras != nullptr) {
    CheckMismatch(*call, error);
  }
  call->failed = true;
  if (call->executed_at != 0) {
    Fail(*call, "definite errors",
         absl::StrCat("took effect at index ", call->executed_at,
                      " but its client got the error: ", error.text));
  }
  Finish(call, Outcome::kFailed, 0);
}

}  // namespace tidemark::simulation
