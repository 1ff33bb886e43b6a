#include "harness/check/unplaced.h"

#include <algorithm>

#include "harness/check/operation.h"

namespace tidemark::check {

Unplaced::Unplaced(const History& history, const Model& model) : history_(history), model_(model) {
  const std::vector<Operation>& operations = history.operations();
  for (uint32_t i = 0; i < operations.size(); ++i) {
    const Operation& op = operations[i];
    if (op.outcome != Outcome::kFailed && IsUpdate(op) && op.index == 0) Add(i, op);
  }
  if (changers_.empty()) return;
  // Also add indeterminate cas operations whose log index is known. Whether they succeeded depends
  // on the updates whose index is unknown.
  for (uint32_t i = 0; i < operations.size(); ++i) {
    const Operation& op = operations[i];
    if (!Indeterminate(op) || op.function != Function::kCas || op.index == 0) continue;
    if (changers_.contains(op.key)) Add(i, op);
  }
}

std::optional<uint32_t> Unplaced::Explains(const Operation& op, int64_t after, size_t used) const {
  if (HasSteps(op)) {
    for (const TxnStep& step : StepsOf(history_, op)) {
      if (const std::optional<uint32_t> cause = ExplainsStep(op, step)) return cause;
    }
    return std::nullopt;
  }
  if (const std::optional<TextId> reported = ReportedValue(op)) {
    return MakerOf(op, op.key, *reported, after, used);
  }
  const bool one_state = op.function == Function::kCas && Ok(op) && !op.create_if_not_exists;
  return one_state ? MakerOf(op, op.key, op.from, after, 0) : ChangerOf(op, op.key);
}

absl::flat_hash_set<TextId> Unplaced::KeysInDoubt(const Operation& op) const {
  absl::flat_hash_set<TextId> keys;
  for (const TxnStep& step : StepsOf(history_, op)) {
    if (ExplainsStep(op, step)) keys.insert(step.key);
  }
  return keys;
}

void Unplaced::Add(uint32_t operation, const Operation& op) {
  for (const TxnStep& step : StepsOf(history_, op)) {
    if (OnlyReads(step) || SetsTtl(step)) continue;
    changers_.emplace(step.key, operation);
    if (step.kind == TxnStep::Kind::kWrite) AddMaker(operation, step.key, step.value);
    if (step.kind == TxnStep::Kind::kDelete) AddMaker(operation, step.key, kMissing);
  }
  if (op.function == Function::kTxn) return;
  AddMaker(operation, op.key, op.function == Function::kDelete ? kMissing : op.value);
  if (history_.details(op).ttl != 0) AddMaker(operation, op.key, kMissing);
  changers_.emplace(op.key, operation);
}

void Unplaced::AddMaker(uint32_t operation, TextId key, TextId value) {
  Makers& makers = makers_[{key, model_.Of(key, value)}];
  if (makers.count++ == 0 || operation < makers.first) makers.first = operation;
  makers.returned = std::max(makers.returned, history_.operations()[operation].returned);
}

std::optional<uint32_t> Unplaced::ExplainsStep(const Operation& op, const TxnStep& step) const {
  return step.kind == TxnStep::Kind::kGet ? MakerOf(op, step.key, step.value, INT64_MIN, 0)
                                          : ChangerOf(op, step.key);
}

std::optional<uint32_t> Unplaced::MakerOf(const Operation& op, TextId key, TextId value,
                                          int64_t after, size_t used) const {
  if (const auto found = makers_.find({key, model_.Of(key, value)}); found != makers_.end()) {
    const auto& [first, count, returned] = found->second;
    if (count > used && returned >= after && BeganInTime(first, op)) return first;
  }
  // The result of an append or add depends on all earlier updates, so any update of the key may
  // explain it.
  return model_.IsComputed(key) ? ChangerOf(op, key) : std::nullopt;
}

std::optional<uint32_t> Unplaced::ChangerOf(const Operation& op, TextId key) const {
  const auto found = changers_.find(key);
  if (found == changers_.end() || !BeganInTime(found->second, op)) return std::nullopt;
  return found->second;
}

bool Unplaced::BeganInTime(uint32_t update, const Operation& op) const {
  return history_.operations()[update].invoked <= op.returned;
}

}  // namespace tidemark::check
