#include "harness/check/unplaced.h"

#include "harness/check/operation.h"

namespace tidemark::check {

Unplaced::Unplaced(const History& history, const Model& model) : history_(history), model_(model) {
  const std::vector<Operation>& operations = history.operations();
  for (uint32_t i = 0; i < operations.size(); ++i) {
    const Operation& op = operations[i];
    if (Indeterminate(op) && IsUpdate(op) && op.index == 0) Add(i, op);
  }
  if (changers_.empty()) return;
  // Also add indeterminate cas operations whose log index is known. Whether they succeeded depends
  // on the updates whose index is unknown.
  for (uint32_t i = 0; i < operations.size(); ++i) {
    const Operation& op = operations[i];
    if (!Indeterminate(op) || op.function != Function::kCas) continue;
    if (changers_.contains(op.key)) Add(i, op);
  }
}

std::optional<uint32_t> Unplaced::Explains(const Operation& op) const {
  if (changers_.empty()) return std::nullopt;
  if (HasSteps(op)) {
    if (op.txn == 0) return std::nullopt;
    for (const TxnStep& step : history_.txn(op.txn - 1)) {
      if (const auto changer = Find(changers_, step.key, op.returned)) return changer;
    }
    return std::nullopt;
  }
  if (const std::optional<TextId> reported = ReportedValue(op)) return MakerOf(op, *reported);
  const bool one_state = op.function == Function::kCas && Ok(op) && !op.create_if_not_exists;
  return one_state ? MakerOf(op, op.from) : Find(changers_, op.key, op.returned);
}

void Unplaced::Add(uint32_t operation, const Operation& op) {
  if (op.function == Function::kTxn) {
    if (op.txn == 0) return;
    for (const TxnStep& step : history_.txn(op.txn - 1)) AddStep(operation, step);
    return;
  }
  const TextId made = op.function == Function::kDelete ? kMissing : op.value;
  makers_.emplace(std::pair(op.key, model_.Of(op.key, made)), operation);
  if (history_.details(op).ttl != 0) makers_.emplace(std::pair(op.key, kNothing), operation);
  changers_.emplace(op.key, operation);
}

void Unplaced::AddStep(uint32_t operation, const TxnStep& step) {
  if (OnlyReads(step) || SetsTtl(step)) return;
  changers_.emplace(step.key, operation);
  if (step.kind == TxnStep::Kind::kWrite || step.kind == TxnStep::Kind::kDelete) {
    makers_.emplace(std::pair(step.key, model_.Of(step.key, step.value)), operation);
  }
}

std::optional<uint32_t> Unplaced::MakerOf(const Operation& op, TextId value) const {
  const State state = model_.Of(op.key, value);
  if (const auto maker = Find(makers_, std::pair(op.key, state), op.returned)) return maker;
  // The result of an append or add depends on all earlier updates, so any update of the key may
  // explain it.
  return model_.IsComputed(op.key) ? Find(changers_, op.key, op.returned) : std::nullopt;
}

template <typename Map>
std::optional<uint32_t> Unplaced::Find(const Map& map, const typename Map::key_type& key,
                                       int64_t by) const {
  auto found = map.find(key);
  if (found == map.end() || history_.operations()[found->second].invoked > by) return std::nullopt;
  return found->second;
}

}  // namespace tidemark::check
