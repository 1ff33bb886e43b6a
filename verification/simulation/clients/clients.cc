#include "verification/simulation/clients/clients.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <map>
#include <string_view>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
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
uint32_t NumberIn(std::string_view value) {
  if (!value.empty() && value.front() == '"') value.remove_prefix(1);
  uint32_t number = 0;
  for (; !value.empty() && value.front() >= '0' && value.front() <= '9'; value.remove_prefix(1)) {
    number = number * 10 + static_cast<uint32_t>(value.front() - '0');
  }
  return number;
}

// Returns the number that a command writes, which identifies its call; 0 if it writes none.
uint32_t OrdinalIn(const protocol::Operation& operation) {
  const std::string* const value = ValueWrittenBy(operation);
  return value == nullptr ? 0 : NumberIn(*value);
}

}  // namespace

bool Writes(Function function) {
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
          [](const protocol::OpenWriter&) -> Value { return nullptr; },
          [](const protocol::OpenClient&) -> Value { return nullptr; },
          [](const protocol::Tick&) -> Value { return nullptr; },
          [](const protocol::SetLimit&) -> Value { return nullptr; },
          [](const protocol::LimitKeptReads&) -> Value { return nullptr; },
          [](const protocol::Fate&) -> Value { return nullptr; }},
      operation);
}

std::string Describe(const Call& call) {
  if (call.guess) {
    return Concat("fate ", call.ordinal, " of a guessed name by session c", call.session + 1);
  }
  if (call.opens) return Concat("open ", call.ordinal, " by session c", call.session + 1);
  if (call.order) {
    return Concat("an operator's request ", call.ordinal, " by session c", call.session + 1);
  }
  return Concat(check::FunctionName(call.function), " ", call.ordinal,
                Lists(call) ? "" : " of key " + call.key, " by session c", call.session + 1);
}

Clients::Clients(const Settings& settings, const Plan& plan,
                 const safety::ReferenceExecutor* reference, safety::SafetyChecker* safety_checker,
                 const TrueTime* time)
    : settings_(settings),
      plan_(plan),
      reference_(reference),
      safety_checker_(safety_checker),
      time_(*time) {
  // The sessions for probes, one for each node, those for directed operations and those of
  // operators come after the drawn ones.
  sessions_.resize(static_cast<size_t>(FirstOperator() + kOperators));
  DrawClientBehavior();
}

void Clients::DrawClientBehavior() {
  for (int i = 0; i < std::ssize(sessions_); ++i) {
    At(i).memory = At(i).writes_as = i;
    if (i >= plan_.sessions && i < FirstDirected()) continue;
    Random random = Chance(settings_.seed, 9, static_cast<uint64_t>(i));
    const auto toss = [&](int percent) { return random.Between(0, 99) < percent; };
    Session& session = sessions_[static_cast<size_t>(i)];
    session.carries_tokens = toss(plan_.tokens_percent);
    session.writes_once = toss(plan_.once_percent);
    session.asks_fates = toss(plan_.fates_percent);
    session.drops_outcomes = toss(50);
    if (i > 0 && i < plan_.sessions) DrawTies(i, &random);
  }
}

// May tie the session to the one before it: either it shares everything with that one, but has
// requests of its own, or it only borrows that one's writer.
void Clients::DrawTies(int session, Random* random) {
  Session& own = At(session);
  const Session& before = At(session - 1);
  const bool together = random->Between(0, 99) < plan_.together_percent;
  const bool lent = random->Between(0, 99) < plan_.lent_percent;
  if (!together && !lent) return;
  own.writes_as = before.writes_as;
  own.writes_once = before.writes_once;
  if (!together) return;
  own.memory = before.memory;
  own.carries_tokens = before.carries_tokens;
}

int Clients::FreeSession(Random* random, int64_t now_us) {
  const int first = static_cast<int>(random->Between(0, plan_.sessions - 1));
  for (int i = 0; i < plan_.sessions; ++i) {
    const int at = (first + i) % plan_.sessions;
    Call* const open = sessions_[static_cast<size_t>(at)].open;
    if (open == nullptr || open->due) return at;
    if (open->asked_us + plan_.client_timeout.us > now_us) continue;
    if (!MayTryAgain(*open)) GiveUp(open);
    return at;
  }
  return -1;
}

bool Clients::MayTryAgain(const Call& call) const {
  if (!call.name || call.forged) return false;
  const bool asks = sessions_[static_cast<size_t>(call.session)].asks_fates && !call.cancelled;
  return asks || (call.once && call.attempts < kMaxAttempts);
}

Attempt* Clients::Try(Call* call, uint32_t ordinal, int node, int64_t now_us) {
  at_[ordinal] = attempts_.size();
  Attempt& attempt = attempts_.emplace_back();
  attempt.call = call;
  attempt.ordinal = ordinal;
  attempt.node = node;
  attempt.asked_us = call->asked_us = now_us;
  call->due = false;
  ++call->attempts;
  return &attempt;
}

// Either sends the call again under the same id or asks for its fate.
Attempt* Clients::TryAgain(Call* call, uint32_t ordinal, Random* random, int64_t now_us) {
  Attempt* const attempt =
      Try(call, ordinal, static_cast<int>(random->Between(0, plan_.nodes - 1)), now_us);
  const bool may_hand_in = call->once && call->attempts <= kMaxAttempts;
  const bool may_ask = SessionOf(*call).asks_fates && !call->cancelled;
  attempt->asks_fate = may_ask && (!may_hand_in || random->Between(0, 2) == 0);
  if (attempt->asks_fate) {
    call->fate_asked = true;
  } else {
    ++call->maybe_handed_in;
    ++counters_.repetitions;
  }
  return attempt;
}

bool Clients::MayBeDoubled(const Attempt& attempt) const {
  const Call& call = *attempt.call;
  return attempt.asks_fate || call.opens || call.once || !Writes(call.function);
}

void Clients::Doubled(Attempt* attempt) {
  ++counters_.doubled;
  const bool hands_in = !attempt->asks_fate && attempt->call->once;
  if (hands_in) ++attempt->call->maybe_handed_in;
}

Attempt* Clients::Invoke(uint32_t ordinal, int64_t now_us) {
  Random random = Chance(settings_.seed, 4, ordinal);
  const int session = FreeSession(&random, now_us);
  if (session < 0) return nullptr;
  Call* const open = sessions_[static_cast<size_t>(session)].open;
  if (open != nullptr) return TryAgain(open, ordinal, &random, now_us);
  Call* const call = Begin(ordinal, session, now_us);
  const int node = static_cast<int>(random.Between(0, plan_.nodes - 1));
  DrawGuess(call);
  if (call->guess) return Try(call, ordinal, node, now_us);
  if (!DrawStore(call, std::nullopt)) {
    DrawFunction(&random, call);
    DrawKey(&random, call, now_us);
  }
  DrawForgery(&random, call);
  // Otherwise it would not be clear which of the two a verdict is about.
  if (call->forged && ExtrasOf(*call).since_may_be_refused) call->extras->watch.since.reset();
  DrawId(call);
  if (!call->opens) Record(call);
  call->maybe_handed_in = 1;
  return Try(call, ordinal, node, now_us);
}

// Sessions that read do so at one node only, and those that write carry what they saw there.
Attempt* Clients::Direct(uint32_t ordinal, int node, bool reads, int64_t now_us) {
  Random random = Chance(settings_.seed, 4, ordinal);
  for (int i = 0; i < kDirectedSessions; ++i) {
    const int at = FirstDirected() + (static_cast<int>(ordinal) + i) % kDirectedSessions;
    Call* const open = sessions_[static_cast<size_t>(at)].open;
    if (open != nullptr && open->asked_us + plan_.client_timeout.us > now_us) continue;
    if (open != nullptr) GiveUp(open);
    Call* const call = Begin(ordinal, at, now_us);
    call->function = reads ? (random.Between(0, 2) == 0 ? Function::kRywRead : Function::kRead)
                           : (random.Between(0, 2) == 0 ? Function::kTxn : Function::kWrite);
    if (!DrawStore(call, reads)) DrawKey(&random, call, now_us);
    DrawId(call);
    if (!call->opens) Record(call);
    call->maybe_handed_in = 1;
    return Try(call, ordinal, node, now_us);
  }
  return nullptr;
}

Attempt* Clients::Probe(uint32_t ordinal, int node, int64_t now_us) {
  Call* const call = Begin(ordinal, plan_.sessions + node, now_us);
  call->function = Function::kWrite;
  call->key = absl::StrCat(kListKeys - 1 - node);
  Record(call);
  call->maybe_handed_in = 1;
  return Try(call, ordinal, node, now_us);
}

// Returns the call whose write `entry` is, found by its name or by the number that it writes.
Call* Clients::WrittenBy(const safety::ReferenceExecutor::Entry& entry) {
  auto named = by_name_.find(entry.command->id.Tagged());
  if (named != by_name_.end()) return named->second;
  auto known = at_.find(OrdinalIn(entry.command->operation));
  return known == at_.end() ? nullptr : attempts_[known->second].call;
}

void Clients::Arrived(const Attempt& attempt) {
  Call* const call = attempt.call;
  ++call->arrivals;
  call->arrived_at = attempt.replica.value_or(attempt.node);
  call->arrival = arrivals_.size();
  arrivals_.push_back(call);
}

void Clients::Committed(uint64_t index, const safety::ReferenceExecutor::Entry& entry) {
  committed_us_.resize(std::max(committed_us_.size(), index), time_.now_us);
  for (const auto& [key, kind] : entry.changes) {
    if (kind == protocol::Change::Kind::kExpire) CheckExpiry(index, key);
  }
  Call* const call = entry.executed ? WrittenBy(entry) : nullptr;
  if (call == nullptr) return;
  call->refusal = entry.refusal;
  if (!entry.took_effect) return;
  if (call->executed_at != 0) {
    return Fail(*call, "at most once",
                absl::StrCat("took effect at index ", call->executed_at, " and again at ", index));
  }
  call->executed_at = index;
  if (!call->order) Recorded(*call).index = index;
  if (call->function == Function::kDelete) known_deletes_.insert(index);
  if (call->once &&
      (!entry.command->has_clients_id || entry.command->id.name() != call->once->name())) {
    Fail(*call, "once",
         absl::StrCat("took effect at index ", index,
                      " under an id that differs from its client's"));
  }
  if (call->failed && !call->former) {
    Fail(*call, "definite errors",
         absl::StrCat("was answered with a definite error but took effect at index ", index));
  }
}

// To be called when a client has learned the name of its write, which the log may have already.
void Clients::NoteId(Call* call) {
  by_name_[*call->name] = call;
  const safety::ReferenceExecutor::Settled* settled = reference_->Find(*call->name);
  if (settled == nullptr || settled->cancelled || call->executed_at != 0) return;
  const safety::ReferenceExecutor::Entry& entry = reference_->at(settled->index);
  if (entry.took_effect) Committed(settled->index, entry);
}

void Clients::Fail(const Call& call, const char* check, const std::string& text) {
  safety_checker_->Fail(check, absl::StrCat(Describe(call), " ", text));
}

// Lifetimes and bounds need the true time. Otherwise only the order matters.
int64_t Clients::NextMoment() {
  moment_ = std::max(moment_ + 1, plan_.store ? time_.now_us : 0);
  return moment_;
}

void Clients::Finish(Call* call, Outcome outcome, uint64_t index) {
  Session& session = SessionOf(*call);
  call->finished = true;
  session.open = nullptr;
  --WriterOf(*call).busy;
  if (call->once) WriterOf(*call).in_flight.erase(call->once->seq);
  if (call->once && outcome == Outcome::kIndeterminate) {
    WriterOf(*call).given_up.insert(call->once->seq);
  }
  if (call->opens || call->guess || call->order) return;
  check::Operation& recorded = Recorded(*call);
  recorded.outcome = outcome;
  if (outcome != Outcome::kIndeterminate) recorded.returned = NextMoment();
  if (index != 0) recorded.index = index;
  if (outcome == Outcome::kOk) {
    ++counters_.ok;
    if (Writes(call->function)) acknowledged_ = std::max(acknowledged_, index);
  } else if (outcome == Outcome::kFailed) {
    ++counters_.failed;
  } else {
    ++counters_.indeterminate;
  }
}

// A write that was refused in the old history may be in this one's log, so nothing is promised
// about it any more. A call whose token this log does not have is given up.
void Clients::HistoryReplaced(uint64_t common) {
  acknowledged_ = std::min(acknowledged_, common);
  committed_us_.resize(common);
  for (auto at = known_deletes_.begin(); at != known_deletes_.end();) {
    const auto next = std::next(at);
    if (*at > common) known_deletes_.erase(at);
    at = next;
  }
  for (Call& call : calls_) {
    const bool lost = call.token && !reference_->past().Holds(*call.token);
    const bool unrecorded = call.opens || call.guess || call.order;
    const bool watches = call.function == Function::kChanges;
    if (lost || watches || call.failed || call.forged || unrecorded) GiveUp(&call);
    call.former = call.finished;
    call.need = std::min(call.need, common);
    call.floor = std::min(call.floor, common);
    if (call.executed_at > common) call.executed_at = 0;
  }
  for (Session& session : sessions_) {
    session.tidemark = std::min(session.tidemark, common);
    session.token_lost = session.token && !reference_->past().Holds(*session.token);
  }
}

void Clients::GiveUp(Call* call) {
  if (call->finished) return;
  // A read that was never answered has seen nothing.
  Finish(call, Writes(call->function) ? Outcome::kIndeterminate : Outcome::kFailed, 0);
}

void Clients::Close() {
  std::map<std::string, std::deque<Call*>> open;  // by key, in the order of their invocations
  for (Call& call : calls_) {
    if (call.opens || call.function != Function::kDelete || call.executed_at != 0) continue;
    const bool unknown =
        !call.finished || call.former || Recorded(call).outcome == Outcome::kIndeterminate;
    if (unknown && !call.once) open[call.key].push_back(&call);
  }
  for (uint64_t index = 1; index <= reference_->last_index(); ++index) {
    const safety::ReferenceExecutor::Entry& entry = reference_->at(index);
    if (!entry.took_effect || known_deletes_.contains(index)) continue;
    const auto* deletion = std::get_if<protocol::Delete>(&entry.command->operation);
    if (deletion == nullptr) continue;
    std::deque<Call*>& candidates = open[deletion->key];
    if (candidates.empty()) {
      safety_checker_->Fail(
          "at most once",
          absl::StrCat("a delete of key ", deletion->key, " takes effect at index ", index,
                       ", but all deletes that clients asked for have already taken effect"));
      return;
    }
    Recorded(*candidates.front()).index = index;
    candidates.pop_front();
  }
}

}  // namespace tidemark::simulation
