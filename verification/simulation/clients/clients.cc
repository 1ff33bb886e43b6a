#include "verification/simulation/clients/clients.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <map>
#include <string_view>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "harness/check/describe.h"

namespace tidemark::simulation {
namespace {

using check::Function;
using check::Outcome;

// How often a write is sent before its client gives up or asks for its fate.
constexpr int kMaxAttempts = 6;

// Returns the number with which a value begins, even if the value is a string.
uint32_t LeadingNumberOf(std::string_view value) {
  if (!value.empty() && value.front() == '"') value.remove_prefix(1);
  uint32_t number = 0;
  for (; !value.empty() && value.front() >= '0' && value.front() <= '9'; value.remove_prefix(1)) {
    number = number * 10 + static_cast<uint32_t>(value.front() - '0');
  }
  return number;
}

// Returns the number that a command writes, which identifies its call; 0 if it writes none.
uint32_t OrdinalWrittenBy(const protocol::Operation& operation) {
  const std::string* const value = ValueWrittenBy(operation);
  return value == nullptr ? 0 : LeadingNumberOf(*value);
}

}  // namespace

bool IsUpdate(Function function) {
  return function >= Function::kWrite && function <= Function::kTxn;
}

const std::string* ValueWrittenBy(const protocol::Operation& operation) {
  using Value = const std::string*;
  return std::visit(
      Overloaded{
          [](const protocol::Write& write) -> Value { return &write.value; },
          [](const protocol::Cas& cas) -> Value { return &cas.to; },
          [](const protocol::Txn& txn) -> Value { return &txn.ops.back().value; },
          [](const protocol::Delete&) -> Value { return nullptr; },
          [](const protocol::ChangeMember& change) -> Value { return &change.client_address; },
          [](const protocol::RegisterWriter&) -> Value { return nullptr; },
          [](const protocol::RegisterClient&) -> Value { return nullptr; },
          [](const protocol::Tick&) -> Value { return nullptr; },
          [](const protocol::SetLimit&) -> Value { return nullptr; },
          [](const protocol::LimitKeptReads&) -> Value { return nullptr; },
          [](const protocol::Fate&) -> Value { return nullptr; }},
      operation);
}

std::string Describe(const Call& call) {
  if (call.guessed_name) {
    return Concat("fate ", call.ordinal, " of a guessed name by session c", call.session + 1);
  }
  if (call.is_registration) return Concat("open ", call.ordinal, " by session c", call.session + 1);
  if (call.operator_request) {
    return Concat("an operator's request ", call.ordinal, " by session c", call.session + 1);
  }
  return Concat(check::FunctionName(call.function), " ", call.ordinal,
                IsListing(call) ? "" : " of key " + call.key, " by session c", call.session + 1);
}

Clients::Clients(const Settings& settings, const Plan& plan,
                 const safety::ReferenceExecutor* reference, safety::SafetyChecker* safety_checker,
                 const TrueTime* time)
    : settings_(settings),
      plan_(plan),
      reference_executor_(reference),
      safety_checker_(safety_checker),
      true_time_(*time) {
  // The sessions for probes, one for each node, those for directed operations and those of
  // operators come after the drawn ones.
  sessions_.resize(static_cast<size_t>(FirstOperatorSession() + kOperatorSessions));
  DrawClientBehavior();
  if (plan_.cluster_outages && !plan_.cluster_outages->machine_with_wrong_clock) {
    lifetime_check_.emplace(&true_time_, plan_.options.raft.election_timeout_max);
  }
}

void Clients::DrawClientBehavior() {
  for (int i = 0; i < std::ssize(sessions_); ++i) {
    SessionAt(i).token_owner = SessionAt(i).writer_owner = i;
    if (i >= plan_.session_count && i < FirstDirectedSession()) continue;
    Random random = MakeRandomStream(settings_.seed, 9, static_cast<uint64_t>(i));
    const auto draw_flag = [&](int percent) { return random.Between(0, 99) < percent; };
    Session& session = sessions_[static_cast<size_t>(i)];
    session.carries_tokens = draw_flag(plan_.tokens_percent);
    session.uses_write_ids = draw_flag(plan_.write_id_percent);
    session.queries_fates = draw_flag(plan_.fates_percent);
    session.drops_outcomes = draw_flag(50);
    if (i > 0 && i < plan_.session_count) DrawSharing(i, &random);
  }
}

// May tie the session to the one before it: either it shares everything with that one, but has
// requests of its own, or it only borrows that one's writer.
void Clients::DrawSharing(int session, Random* random) {
  Session& current = SessionAt(session);
  const Session& previous = SessionAt(session - 1);
  const bool shares_session = random->Between(0, 99) < plan_.shared_session_percent;
  const bool shares_writer = random->Between(0, 99) < plan_.shared_writer_percent;
  if (!shares_session && !shares_writer) return;
  current.writer_owner = previous.writer_owner;
  current.uses_write_ids = previous.uses_write_ids;
  if (!shares_session) return;
  current.token_owner = previous.token_owner;
  current.carries_tokens = previous.carries_tokens;
}

int Clients::FindFreeSession(Random* random, int64_t now_us) {
  const int first_session = static_cast<int>(random->Between(0, plan_.session_count - 1));
  for (int i = 0; i < plan_.session_count; ++i) {
    const int session = (first_session + i) % plan_.session_count;
    Call* const pending_call = sessions_[static_cast<size_t>(session)].pending_call;
    if (pending_call == nullptr || pending_call->is_retry_due) return session;
    if (pending_call->last_attempt_us + plan_.client_timeout.us > now_us) continue;
    if (!MayRetry(*pending_call)) GiveUp(pending_call);
    return session;
  }
  return -1;
}

bool Clients::MayRetry(const Call& call) const {
  if (!call.write_name || call.is_forged) return false;
  const bool may_query_fate =
      sessions_[static_cast<size_t>(call.session)].queries_fates && !call.is_cancelled;
  return may_query_fate || (call.write_id && call.attempt_count < kMaxAttempts);
}

Attempt* Clients::AddAttempt(Call* call, uint32_t ordinal, int node, int64_t now_us) {
  attempt_index_by_ordinal_[ordinal] = attempts_.size();
  Attempt& attempt = attempts_.emplace_back();
  attempt.call = call;
  attempt.ordinal = ordinal;
  attempt.node = node;
  attempt.sent_us = call->last_attempt_us = now_us;
  call->is_retry_due = false;
  ++call->attempt_count;
  return &attempt;
}

// Either sends the call again under the same id or asks for its fate.
Attempt* Clients::Retry(Call* call, uint32_t ordinal, Random* random, int64_t now_us) {
  Attempt* const attempt =
      AddAttempt(call, ordinal, static_cast<int>(random->Between(0, plan_.node_count - 1)), now_us);
  const bool may_resubmit = call->write_id && call->attempt_count <= kMaxAttempts;
  const bool may_query_fate = SessionOf(*call).queries_fates && !call->is_cancelled;
  attempt->is_fate_query = may_query_fate && (!may_resubmit || random->Between(0, 2) == 0);
  if (attempt->is_fate_query) {
    call->was_fate_queried = true;
  } else {
    ++call->attempts_in_doubt;
    ++counters_.write_retries;
  }
  return attempt;
}

bool Clients::MayBeDuplicated(const Attempt& attempt) const {
  const Call& call = *attempt.call;
  return attempt.is_fate_query || call.is_registration || call.write_id || !IsUpdate(call.function);
}

void Clients::OnDuplicated(Attempt* attempt) {
  ++counters_.duplicated_requests;
  const bool submits_write = !attempt->is_fate_query && attempt->call->write_id;
  if (submits_write) ++attempt->call->attempts_in_doubt;
}

Attempt* Clients::Invoke(uint32_t ordinal, int64_t now_us) {
  Random random = MakeRandomStream(settings_.seed, 4, ordinal);
  const int session = FindFreeSession(&random, now_us);
  if (session < 0) return nullptr;
  Call* const pending_call = sessions_[static_cast<size_t>(session)].pending_call;
  if (pending_call != nullptr) return Retry(pending_call, ordinal, &random, now_us);
  Call* const call = BeginCall(ordinal, session, now_us);
  const int node = static_cast<int>(random.Between(0, plan_.node_count - 1));
  MaybeGuessWriteName(call);
  if (call->guessed_name) return AddAttempt(call, ordinal, node, now_us);
  if (!MaybeDrawStoreCall(call, std::nullopt)) {
    DrawFunction(&random, call);
    DrawKey(&random, call, now_us);
  }
  MaybeForgeToken(&random, call);
  // Otherwise it would not be clear which of the two a verdict is about.
  if (call->is_forged && StoreOptionsOf(*call).since_may_be_refused) {
    call->store_options->watch.since.reset();
  }
  AssignWriteId(call);
  if (!call->is_registration) AddToHistory(call);
  call->attempts_in_doubt = 1;
  return AddAttempt(call, ordinal, node, now_us);
}

// Sessions that read do so at one node only, and those that write carry what they saw there.
Attempt* Clients::InvokeDirected(uint32_t ordinal, int node, bool is_read, int64_t now_us) {
  Random random = MakeRandomStream(settings_.seed, 4, ordinal);
  for (int i = 0; i < kDirectedSessions; ++i) {
    const int session =
        FirstDirectedSession() + (static_cast<int>(ordinal) + i) % kDirectedSessions;
    Call* const pending_call = sessions_[static_cast<size_t>(session)].pending_call;
    if (pending_call != nullptr &&
        pending_call->last_attempt_us + plan_.client_timeout.us > now_us) {
      continue;
    }
    if (pending_call != nullptr) GiveUp(pending_call);
    Call* const call = BeginCall(ordinal, session, now_us);
    call->function = is_read ? (random.Between(0, 2) == 0 ? Function::kRywRead : Function::kRead)
                             : (random.Between(0, 2) == 0 ? Function::kTxn : Function::kWrite);
    if (!MaybeDrawStoreCall(call, is_read)) DrawKey(&random, call, now_us);
    AssignWriteId(call);
    if (!call->is_registration) AddToHistory(call);
    call->attempts_in_doubt = 1;
    return AddAttempt(call, ordinal, node, now_us);
  }
  return nullptr;
}

Attempt* Clients::InvokeProbe(uint32_t ordinal, int node, int64_t now_us) {
  Call* const call = BeginCall(ordinal, plan_.session_count + node, now_us);
  call->function = Function::kWrite;
  call->key = Concat(kFirstListKey - 1 - node);
  AddToHistory(call);
  call->attempts_in_doubt = 1;
  return AddAttempt(call, ordinal, node, now_us);
}

// Returns the call whose write `entry` is, found by its name or by the number that it writes.
Call* Clients::FindCallOf(const safety::ReferenceExecutor::EntryResult& entry) {
  auto by_name = calls_by_write_name_.find(entry.command->id.WithTag());
  if (by_name != calls_by_write_name_.end()) return by_name->second;
  auto by_ordinal = attempt_index_by_ordinal_.find(OrdinalWrittenBy(entry.command->operation));
  return by_ordinal == attempt_index_by_ordinal_.end() ? nullptr
                                                       : attempts_[by_ordinal->second].call;
}

void Clients::OnRequestArrived(const Attempt& attempt) {
  Call* const call = attempt.call;
  ++call->arrival_count;
  call->last_endpoint = attempt.replica.value_or(attempt.node);
  call->last_arrival_position = arrivals_.size();
  arrivals_.push_back(call);
}

void Clients::OnCommitted(uint64_t index, const safety::ReferenceExecutor::EntryResult& entry) {
  commit_times_us_.resize(std::max(commit_times_us_.size(), index), true_time_.now_us);
  for (const auto& [key, kind] : entry.changes) {
    if (kind == protocol::Change::Kind::kExpire) CheckExpiry(index, key);
    if (!lifetime_check_) continue;
    lifetime_check_->OnKeyChanged(index, key, reference_executor_->VersionAt(key, index));
  }
  Call* const call = entry.was_executed ? FindCallOf(entry) : nullptr;
  if (call == nullptr) return;
  CheckNoOverdueKey(*call, index - 1, call->invoked_us);
  call->refusal = entry.refusal;
  if (!entry.took_effect) return;
  if (call->effect_index != 0) {
    return Fail(*call, "at most once",
                Concat("took effect at index ", call->effect_index, " and again at ", index));
  }
  call->effect_index = index;
  if (!call->operator_request) HistoryOperationOf(*call).index = index;
  if (call->function == Function::kDelete) matched_delete_indexes_.insert(index);
  if (call->write_id &&
      (!entry.command->has_client_write_id || entry.command->id.name() != call->write_id->name())) {
    Fail(*call, "once",
         Concat("took effect at index ", index, " under an id that differs from its client's"));
  }
  if (call->has_failed && !call->finished_in_old_history) {
    Fail(*call, "definite errors",
         Concat("was answered with a definite error but took effect at index ", index));
  }
}

// To be called when a client has learned the name of its write, which the log may have already.
void Clients::OnWriteNameKnown(Call* call) {
  calls_by_write_name_[*call->write_name] = call;
  const safety::ReferenceExecutor::WriteRecord* write_record =
      reference_executor_->FindWrite(*call->write_name);
  if (write_record == nullptr || write_record->was_cancelled || call->effect_index != 0) return;
  const safety::ReferenceExecutor::EntryResult& entry =
      reference_executor_->at(write_record->index);
  if (entry.took_effect) OnCommitted(write_record->index, entry);
}

void Clients::Fail(const Call& call, const char* check, const std::string& description) {
  safety_checker_->RecordViolation(check, Concat(Describe(call), " ", description));
}

// Lifetimes and bounds need the true time. Otherwise only the order matters.
int64_t Clients::NextTimestamp() {
  last_timestamp_ = std::max(last_timestamp_ + 1, plan_.store ? true_time_.now_us : 0);
  return last_timestamp_;
}

void Clients::FinishCall(Call* call, Outcome outcome, uint64_t index) {
  Session& session = SessionOf(*call);
  call->is_finished = true;
  session.pending_call = nullptr;
  --WriterOwnerOf(*call).writer_call_count;
  if (call->write_id) WriterOwnerOf(*call).in_flight_seqs.erase(call->write_id->seq);
  if (call->write_id && outcome == Outcome::kIndeterminate) {
    WriterOwnerOf(*call).abandoned_seqs.insert(call->write_id->seq);
  }
  if (call->is_registration || call->guessed_name || call->operator_request) return;
  check::Operation& history_operation = HistoryOperationOf(*call);
  history_operation.outcome = outcome;
  if (outcome != Outcome::kIndeterminate) history_operation.returned = NextTimestamp();
  if (index != 0) history_operation.index = index;
  if (outcome == Outcome::kOk) {
    ++counters_.ok_calls;
    if (IsUpdate(call->function)) highest_acked_index_ = std::max(highest_acked_index_, index);
  } else if (outcome == Outcome::kFailed) {
    ++counters_.failed_calls;
  } else {
    ++counters_.indeterminate_calls;
  }
}

// A write that was refused in the old history may be in this one's log, so nothing is promised
// about it any more. A call whose token this log does not have is given up.
void Clients::OnHistoryReplaced(uint64_t common_index) {
  highest_acked_index_ = std::min(highest_acked_index_, common_index);
  commit_times_us_.resize(common_index);
  for (auto it = matched_delete_indexes_.begin(); it != matched_delete_indexes_.end();) {
    const auto next = std::next(it);
    if (*it > common_index) matched_delete_indexes_.erase(it);
    it = next;
  }
  for (Call& call : calls_) {
    const bool is_token_lost =
        call.token && !reference_executor_->term_history().IsValid(*call.token);
    const bool is_unrecorded = call.is_registration || call.guessed_name || call.operator_request;
    const bool is_watch = call.function == Function::kChanges;
    if (is_token_lost || is_watch || call.has_failed || call.is_forged || is_unrecorded) {
      GiveUp(&call);
    }
    call.finished_in_old_history = call.is_finished;
    call.min_index = std::min(call.min_index, common_index);
    call.acked_index_at_invoke = std::min(call.acked_index_at_invoke, common_index);
    if (call.effect_index > common_index) call.effect_index = 0;
  }
  for (Session& session : sessions_) {
    session.highest_seen_index = std::min(session.highest_seen_index, common_index);
    session.has_lost_token =
        session.token && !reference_executor_->term_history().IsValid(*session.token);
  }
}

void Clients::GiveUp(Call* call) {
  if (call->is_finished) return;
  // A read that was never answered has seen nothing.
  FinishCall(call, IsUpdate(call->function) ? Outcome::kIndeterminate : Outcome::kFailed, 0);
}

void Clients::CompleteHistory() {
  std::map<std::string, std::deque<Call*>> unmatched_deletes;  // by key, in invocation order
  for (Call& call : calls_) {
    if (call.is_registration || call.function != Function::kDelete || call.effect_index != 0) {
      continue;
    }
    const bool is_outcome_unknown = !call.is_finished || call.finished_in_old_history ||
                                    HistoryOperationOf(call).outcome == Outcome::kIndeterminate;
    if (is_outcome_unknown && !call.write_id) unmatched_deletes[call.key].push_back(&call);
  }
  for (uint64_t index = 1; index <= reference_executor_->last_index(); ++index) {
    const safety::ReferenceExecutor::EntryResult& entry = reference_executor_->at(index);
    if (!entry.took_effect || matched_delete_indexes_.contains(index)) continue;
    const auto* deletion = std::get_if<protocol::Delete>(&entry.command->operation);
    if (deletion == nullptr) continue;
    std::deque<Call*>& candidates = unmatched_deletes[deletion->key];
    if (candidates.empty()) {
      safety_checker_->RecordViolation(
          "at most once",
          Concat("a delete of key ", deletion->key, " takes effect at index ", index,
                 ", but all deletes that clients asked for have already taken effect"));
      return;
    }
    HistoryOperationOf(*candidates.front()).index = index;
    candidates.pop_front();
  }
}

}  // namespace tidemark::simulation
