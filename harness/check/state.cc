#include "harness/check/state.h"

#include <algorithm>

#include "absl/container/flat_hash_map.h"
#include "common/base/parse_number.h"
#include "harness/check/list_text.h"
#include "harness/check/operation.h"
#include "harness/check/writes_by_value.h"

namespace tidemark::check {
namespace {

// This bit is set in list hashes, which distinguishes them from string ids.
constexpr State kListBit = State{1} << 63;

// Continues an FNV-1a hash, so an append only has to hash the new element.
State HashOn(State hash, std::string_view text) {
  for (const char c : text) {
    hash = (hash ^ static_cast<unsigned char>(c)) * State{0x100000001b3};
  }
  return hash | kListBit;
}
constexpr State kBasis = 0xcbf29ce484222325;

State EmptyList() { return HashOn(kBasis, "["); }

}  // namespace

std::optional<int64_t> IntegerIn(std::string_view text) { return ParseNumber<int64_t>(text); }

Model::Model(const History& history) : history_(history), list_keys_(ListKeys(history)) {
  for (TextId id = 1; id < history.texts() && null_ == kMissing; ++id) {
    if (history.Text(id) == "null") null_ = id;
  }
  for (const Operation& op : history.operations()) {
    for (const TxnStep& step : StepsOf(history, op)) {
      if (step.kind == TxnStep::Kind::kAdd) counters_.insert(step.key);
      if (step.keeps_ttl || step.kind == TxnStep::Kind::kAdd) keep_ttl_.insert(step.key);
    }
  }
  for (TextId id = 1; id < history.texts() && !counters_.empty(); ++id) {
    const std::optional<int64_t> integer = IntegerIn(history.Text(id));
    if (integer) integer_of_[id] = *integer;
    if (integer && history.Text(id) != "-0") state_of_[*integer] = id;
  }
  for (const Operation& op : history.operations()) {
    if (op.outcome != Outcome::kFailed) NoteLifetimes(op);
  }
}

void Model::NoteLifetimes(const Operation& op) {
  const auto lower = [](int64_t until, auto* map, const auto& key) {
    int64_t& first = map->try_emplace(key, until).first->second;
    first = std::min(first, until);
  };
  if (const int64_t until = LivesUntil(history_, op); until != kNever) {
    lower(until, &lives_until_, std::pair(op.key, Of(op.key, op.value)));
    if (keep_ttl_.contains(op.key)) lower(until, &key_lives_until_, op.key);
  }
  for (const TxnStep& step : StepsOf(history_, op)) {
    if (SetsTtl(step)) lower(LivesUntil(op, step.number), &key_lives_until_, step.key);
  }
}

std::optional<TextId> Model::ExpiringList() const {
  std::optional<TextId> first;
  for (const auto& [held, until] : lives_until_) {
    if ((held.second & kListBit) != 0) first = std::min(held.first, first.value_or(held.first));
  }
  for (const auto& [key, until] : key_lives_until_) {
    if (list_keys_.contains(key)) first = std::min(key, first.value_or(key));
  }
  return first;
}

bool Model::MayHaveExpired(TextId key, State state, const Operation& op) const {
  if (lives_until_.empty() && key_lives_until_.empty()) return false;
  const auto of_key = key_lives_until_.find(key);
  if (of_key != key_lives_until_.end() && of_key->second <= op.returned) return true;
  const auto found = lives_until_.find({key, state});
  return found != lives_until_.end() && found->second <= op.returned;
}

State Model::Of(TextId key, TextId value) const {
  if (list_keys_.empty() || value == kMissing || !list_keys_.contains(key)) return value;
  const std::string_view text = history_.Text(value);
  return IsList(text) ? HashOn(kBasis, OpenList(text)) : State{value};
}

std::optional<State> Model::Append(State state, TextId element) const {
  if (state == kUnknown) return state;
  if (state == kNothing) state = EmptyList();
  if ((state & kListBit) == 0) return std::nullopt;
  if (state != EmptyList()) state = HashOn(state, ",");
  return HashOn(state, history_.Text(element));
}

std::optional<State> Model::Add(State state, int64_t number) const {
  if (state == kUnknown) return state;
  if (state != kNothing) {
    const auto held = integer_of_.find(state);
    if (held == integer_of_.end() || __builtin_add_overflow(held->second, number, &number)) {
      return std::nullopt;
    }
  }
  const auto [sum, is_new] = state_of_.try_emplace(number, history_.texts() + state_of_.size());
  if (is_new) integer_of_[sum->second] = number;
  return sum->second;
}

std::optional<State> Model::Apply(const Operation& op, State state) const {
  if (state == kUnknown) {
    if (op.function == Function::kDelete) return kNothing;
    const bool writes = op.function == Function::kWrite || (WritesValue(op) && Ok(op));
    return writes ? Of(op.key, op.value) : kUnknown;
  }
  const std::optional<State> left = ApplyUnexpired(op, state);
  const bool settled = left && (!Indeterminate(op) || *left != state);
  if (settled || !MayHaveExpired(op.key, state, op)) return left;
  const std::optional<State> after_expiry = ApplyUnexpired(op, kNothing);
  return left && after_expiry == kNothing ? left : after_expiry;
}

std::optional<State> Model::ApplyUnexpired(const Operation& op, State state) const {
  const bool may_fail = Indeterminate(op);
  const auto state_if = [state](bool possible) {
    return possible ? std::optional(state) : std::nullopt;
  };
  const bool matches =
      op.function == Function::kCas &&
      (state == Of(op.key, op.from) || (op.create_if_not_exists && state == kNothing));
  if (const std::optional<TextId> reported = ReportedValue(op)) {
    return state_if(Holds(op.key, *reported, state) && (!matches || MayFailToCreate(op)));
  }
  if (op.function == Function::kWrite) return Of(op.key, op.value);
  if (op.function == Function::kDelete) {
    return state == kNothing && !may_fail ? std::nullopt : std::optional(kNothing);
  }
  if (op.function != Function::kCas) return state;  // a read without an answer
  if (ObservedFailure(op)) return state_if(!matches);
  return matches ? Of(op.key, op.value) : state_if(may_fail);
}

std::optional<Model::Changes> Model::ApplyTxn(const Operation& op,
                                              absl::FunctionRef<State(TextId)> held) const {
  Changes changes;
  if (op.txn == 0) return changes;
  // Search this many changes linearly, because most transactions are too short to gain from a hash
  // table.
  constexpr size_t kSearched = 16;
  absl::flat_hash_map<TextId, size_t> places;  // positions in `changes` beyond kSearched
  const auto change_of = [&](TextId key) {
    for (size_t i = 0; i < std::min(changes.size(), kSearched); ++i) {
      if (changes[i].first == key) return changes.begin() + i;
    }
    for (size_t i = kSearched + places.size(); i < changes.size(); ++i)
      places.emplace(changes[i].first, i);
    const auto place = places.find(key);
    return place == places.end() ? changes.end() : changes.begin() + place->second;
  };
  for (const TxnStep& step : history_.txn(op.txn - 1)) {
    auto* const changed = change_of(step.key);
    const bool untouched = changed == changes.end();
    State read_only = kNothing;
    State* state = &read_only;
    if (!untouched) {
      state = &changed->second;
    } else if (OnlyReads(step)) {
      read_only = held(step.key);
    } else {
      state = &changes.emplace_back(step.key, held(step.key)).second;
    }
    // An unanswered add leaves the counter unknown if the key may have expired, because the count
    // may have restarted.
    const bool is_open_add = step.kind == TxnStep::Kind::kAdd && !Ok(op) && *state != kNothing;
    if (is_open_add && MayHaveExpired(step.key, *state, op)) *state = kUnknown;
    if (Step(step, Ok(op), state)) continue;
    if (untouched && MayHaveExpired(step.key, *state, op)) {
      if (state == &read_only) state = &changes.emplace_back(step.key, kNothing).second;
      *state = kNothing;
      if (Step(step, Ok(op), state)) continue;
    }
    if (!Indeterminate(op)) return std::nullopt;
    return Changes();  // a transaction is atomic, so none of its steps happened
  }
  return changes;
}

bool Model::Step(const TxnStep& step, bool reads_known, State* state) const {
  switch (step.kind) {
    case TxnStep::Kind::kRead:
      return !reads_known || ReadsAs(step.key, step.value, *state);
    case TxnStep::Kind::kWrite:
      *state = Of(step.key, step.value);
      return true;
    case TxnStep::Kind::kAppend: {
      const std::optional<State> longer = Append(*state, step.value);
      if (longer) *state = *longer;
      return longer.has_value();
    }
    case TxnStep::Kind::kAdd: {
      const std::optional<State> sum = Add(*state, step.number);
      if (!sum || (reads_known && sum != kUnknown && sum != step.value)) return false;
      *state = reads_known ? step.value : *sum;
      return true;
    }
    case TxnStep::Kind::kDelete:
      if (reads_known && *state != kUnknown && *state != Of(step.key, step.value)) return false;
      *state = kNothing;
      return true;
    case TxnStep::Kind::kSetTtl:
    case TxnStep::Kind::kSetTtlIfNone:
      if (!reads_known) return true;
      if (*state == kUnknown && step.value == kMissing) *state = kNothing;
      return (*state == kNothing) == (step.value == kMissing);
    case TxnStep::Kind::kGet:
      if (*state == kUnknown) *state = Of(step.key, step.value);
      return *state == Of(step.key, step.value);
  }
  return false;
}

bool Model::ReadsAs(TextId key, TextId value, State state) const {
  if (state == kUnknown) return true;
  const bool null_told = value == kMissing || value == null_;
  const bool null_held = state == kNothing || state == State{null_};
  return null_told ? null_held : Holds(key, value, state);
}

bool Model::Holds(TextId key, TextId value, State state) const {
  const State reported = Of(key, value);
  return state == reported || (state == kNothing && reported == EmptyList());
}

}  // namespace tidemark::check
