#include "harness/check/state.h"

#include <algorithm>

#include "harness/check/list_text.h"
#include "harness/check/operation.h"
#include "harness/check/written.h"

namespace tidemark::check {
namespace {

// Set in the hashes of lists, but not in the ids of texts.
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

Model::Model(const History& history) : history_(history), list_keys_(ListKeys(history)) {
  for (TextId id = 1; id < history.texts() && null_ == kMissing; ++id) {
    if (history.Text(id) == "null") null_ = id;
  }
  if (!history.has_details()) return;
  for (const Operation& op : history.operations()) {
    const int64_t until = LivesUntil(history, op);
    if (until == kNever || op.outcome == Outcome::kFailed) continue;
    int64_t& first = lives_until_.try_emplace({op.key, Of(op.key, op.value)}, until).first->second;
    first = std::min(first, until);
  }
}

std::optional<TextId> Model::ExpiringList() const {
  std::optional<TextId> first;
  for (const auto& [held, until] : lives_until_) {
    if ((held.second & kListBit) != 0) first = std::min(held.first, first.value_or(held.first));
  }
  return first;
}

bool Model::MayHaveExpired(TextId key, State state, const Operation& op) const {
  if (lives_until_.empty()) return false;
  const auto found = lives_until_.find({key, state});
  return found != lives_until_.end() && found->second <= op.returned;
}

State Model::Of(TextId key, TextId value) const {
  if (list_keys_.empty() || value == kMissing || !list_keys_.contains(key)) return value;
  const std::string_view text = history_.Text(value);
  return IsList(text) ? HashOn(kBasis, OpenList(text)) : State{value};
}

std::optional<State> Model::Append(State state, TextId element) const {
  if (state == kNothing) state = EmptyList();
  if ((state & kListBit) == 0) return std::nullopt;
  if (state != EmptyList()) state = HashOn(state, ",");
  return HashOn(state, history_.Text(element));
}

std::optional<State> Model::Apply(const Operation& op, State state) const {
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
  for (const TxnStep& step : history_.txn(op.txn - 1)) {
    auto changed = std::find_if(changes.begin(), changes.end(),
                                [&](const auto& change) { return change.first == step.key; });
    const bool untouched = changed == changes.end();
    State read_only = kNothing;
    State* state = &read_only;
    if (!untouched) {
      state = &changed->second;
    } else if (step.kind == TxnStep::Kind::kRead) {
      read_only = held(step.key);
    } else {
      state = &changes.emplace_back(step.key, held(step.key)).second;
    }
    if (Step(step, Ok(op), state)) continue;
    if (untouched && MayHaveExpired(step.key, *state, op)) {
      if (state == &read_only) state = &changes.emplace_back(step.key, kNothing).second;
      *state = kNothing;
      if (Step(step, Ok(op), state)) continue;
    }
    if (!Indeterminate(op)) return std::nullopt;
    return Changes();  // either all of its steps happened or none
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
    case TxnStep::Kind::kAppend:
      const std::optional<State> longer = Append(*state, step.value);
      if (longer) *state = *longer;
      return longer.has_value();
  }
  return false;
}

bool Model::ReadsAs(TextId key, TextId value, State state) const {
  const bool null_told = value == kMissing || value == null_;
  const bool null_held = state == kNothing || state == State{null_};
  return null_told ? null_held : Holds(key, value, state);
}

bool Model::Holds(TextId key, TextId value, State state) const {
  const State reported = Of(key, value);
  return state == reported || (state == kNothing && reported == EmptyList());
}

}  // namespace tidemark::check
