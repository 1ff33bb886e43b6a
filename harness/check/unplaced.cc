#include "harness/check/unplaced.h"

#include <algorithm>

#include "harness/check/operation.h"

namespace tidemark::check {

UnplacedUpdates::UnplacedUpdates(const History& history, const StoreModel& model)
    : history_(history), model_(model) {
  const std::vector<Operation>& operations = history.operations();
  for (uint32_t i = 0; i < operations.size(); ++i) {
    const Operation& op = operations[i];
    if (op.outcome != Outcome::kFailed && IsUpdate(op) && op.index == 0) AddUpdate(i, op);
  }
  if (first_update_by_key_.empty()) return;
  // Also add indeterminate cas operations whose log index is known. Whether they succeeded depends
  // on the updates whose index is unknown.
  for (uint32_t i = 0; i < operations.size(); ++i) {
    const Operation& op = operations[i];
    if (!IsIndeterminate(op) || op.function != Function::kCas || op.index == 0) continue;
    if (first_update_by_key_.contains(op.key)) AddUpdate(i, op);
  }
}

std::optional<uint32_t> UnplacedUpdates::FindCause(const Operation& op, int64_t not_before,
                                                   size_t used_count) const {
  if (HasSteps(op)) {
    for (const TxnStep& step : StepsOf(history_, op)) {
      if (const std::optional<uint32_t> cause = FindCauseOfStep(op, step)) return cause;
    }
    return std::nullopt;
  }
  if (const std::optional<TextId> reported = ReportedValue(op)) {
    return FindWriterOfValue(op, op.key, *reported, not_before, used_count);
  }
  const bool needs_exact_value =
      op.function == Function::kCas && Succeeded(op) && !op.create_if_not_exists;
  return needs_exact_value ? FindWriterOfValue(op, op.key, op.from, not_before, 0)
                           : FindUpdateOfKey(op, op.key);
}

absl::flat_hash_set<TextId> UnplacedUpdates::KeysInDoubt(const Operation& op) const {
  absl::flat_hash_set<TextId> keys;
  for (const TxnStep& step : StepsOf(history_, op)) {
    if (FindCauseOfStep(op, step)) keys.insert(step.key);
  }
  return keys;
}

void UnplacedUpdates::AddUpdate(uint32_t operation, const Operation& op) {
  for (const TxnStep& step : StepsOf(history_, op)) {
    if (OnlyReads(step) || SetsTtl(step)) continue;
    first_update_by_key_.emplace(step.key, operation);
    if (step.kind == TxnStep::Kind::kWrite) AddWriter(operation, step.key, step.value);
    if (step.kind == TxnStep::Kind::kDelete) AddWriter(operation, step.key, kMissing);
  }
  if (op.function == Function::kTxn) return;
  AddWriter(operation, op.key, op.function == Function::kDelete ? kMissing : op.value);
  if (history_.details(op).ttl != 0) AddWriter(operation, op.key, kMissing);
  first_update_by_key_.emplace(op.key, operation);
}

void UnplacedUpdates::AddWriter(uint32_t operation, TextId key, TextId value) {
  StateWriters& writers = writers_by_state_[{key, model_.StateOf(key, value)}];
  if (writers.count++ == 0 || operation < writers.first_operation) {
    writers.first_operation = operation;
  }
  writers.last_returned =
      std::max(writers.last_returned, history_.operations()[operation].returned);
}

std::optional<uint32_t> UnplacedUpdates::FindCauseOfStep(const Operation& op,
                                                         const TxnStep& step) const {
  return step.kind == TxnStep::Kind::kGet
             ? FindWriterOfValue(op, step.key, step.value, INT64_MIN, 0)
             : FindUpdateOfKey(op, step.key);
}

std::optional<uint32_t> UnplacedUpdates::FindWriterOfValue(const Operation& op, TextId key,
                                                           TextId value, int64_t not_before,
                                                           size_t used_count) const {
  if (const auto found = writers_by_state_.find({key, model_.StateOf(key, value)});
      found != writers_by_state_.end()) {
    const auto& [first, count, returned] = found->second;
    if (count > used_count && returned >= not_before && BeganBeforeReturnOf(first, op)) {
      return first;
    }
  }
  // The result of an append or add depends on all earlier updates, so any update of the key may
  // explain it.
  return model_.IsComputed(key) ? FindUpdateOfKey(op, key) : std::nullopt;
}

std::optional<uint32_t> UnplacedUpdates::FindUpdateOfKey(const Operation& op, TextId key) const {
  const auto found = first_update_by_key_.find(key);
  if (found == first_update_by_key_.end() || !BeganBeforeReturnOf(found->second, op)) {
    return std::nullopt;
  }
  return found->second;
}

bool UnplacedUpdates::BeganBeforeReturnOf(uint32_t update, const Operation& op) const {
  return history_.operations()[update].invoked <= op.returned;
}

}  // namespace tidemark::check
