#include "harness/check/written.h"

#include <algorithm>

#include "harness/check/list_text.h"
#include "harness/check/operation.h"

namespace tidemark::check {

absl::flat_hash_set<TextId> ListKeys(const History& history) {
  absl::flat_hash_set<TextId> appended, refused, read, set, empty;
  for (const Operation& op : history.operations()) {
    if (op.function != Function::kTxn && IsUpdate(op)) set.insert(op.key);
    if (history.Text(op.value) == "[]") empty.insert(op.key);
    for (const TxnStep& step : StepsOf(history, op)) {
      if (history.Text(step.value) == "[]") empty.insert(step.key);
      switch (step.kind) {
        case TxnStep::Kind::kAppend:
          (op.outcome == Outcome::kFailed ? refused : appended).insert(step.key);
          break;
        case TxnStep::Kind::kRead:
          read.insert(step.key);
          break;
        case TxnStep::Kind::kWrite:
        case TxnStep::Kind::kAdd:
        case TxnStep::Kind::kDelete:
        case TxnStep::Kind::kSetTtl:
        case TxnStep::Kind::kSetTtlIfNone:
          set.insert(step.key);
          break;
        case TxnStep::Kind::kGet:
          break;
      }
    }
  }
  if (appended.empty() && refused.empty()) return appended;
  read.insert(refused.begin(), refused.end());
  for (const TextId key : read) {
    if (!set.contains(key) || (refused.contains(key) && empty.contains(key))) appended.insert(key);
  }
  return appended;
}

absl::flat_hash_set<TextId> AppendOnlyKeys(const History& history) {
  absl::flat_hash_set<TextId> keys = ListKeys(history);
  if (keys.empty()) return keys;
  for (const Operation& op : history.operations()) {
    if (!HasSteps(op) && IsUpdate(op) && op.outcome != Outcome::kFailed) keys.erase(op.key);
    for (const TxnStep& step : StepsOf(history, op)) {
      if (!OnlyReads(step) && step.kind != TxnStep::Kind::kAppend) keys.erase(step.key);
    }
  }
  return keys;
}

Written::Written(const History& history) : history_(history), list_keys_(ListKeys(history)) {
  const std::vector<Operation>& operations = history.operations();
  writes_.reserve(std::min(operations.size(), history.texts()));
  for (size_t i = 0; i < operations.size(); ++i) {
    const Operation& op = operations[i];
    const uint32_t number = static_cast<uint32_t>(i);
    if (ObservedFailure(op)) continue;
    if (WritesValue(op)) AddValue(op.key, op.value, number, op);
    if (op.function == Function::kTxn && op.txn != 0) AddTxn(history.txn(op.txn - 1), number, op);
    if (op.outcome == Outcome::kFailed) continue;
    if (op.function == Function::kDelete)
      deletes_[op.key].emplace_back(op.invoked, Ok(op) ? op.returned : kNever);
    const int64_t expires = LivesUntil(history, op);
    if (expires != kNever) deletes_[op.key].emplace_back(expires, kNever);
  }
  for (auto& [key, times] : deletes_) {
    std::sort(times.begin(), times.end());
    int64_t latest = INT64_MIN;
    for (auto& [invoked, returned] : times) returned = latest = std::max(latest, returned);
  }
}

bool Written::IsNothing(TextId key, TextId value) const {
  return value == kMissing || (list_keys_.contains(key) && history_.Text(value) == "[]");
}

uint32_t Written::NameOf(TextId key, TextId value) const {
  if (!list_keys_.contains(key)) return value;
  const std::string_view text = history_.Text(value);
  const std::vector<ListElement> elements = Elements(text);
  return NameOf(elements.empty() ? text : elements.back().text);
}

uint32_t Written::NameOf(std::string_view element) const {
  return names_.try_emplace(element, static_cast<uint32_t>(names_.size())).first->second;
}

const Written::Write* Written::Find(TextId key, TextId value) const {
  auto found = writes_.find(KeyValue(key, NameOf(key, value)));
  return found == writes_.end() ? nullptr : &found->second;
}

int64_t Written::LatestDelete(TextId key, int64_t by) const {
  auto found = deletes_.find(key);
  if (found == deletes_.end()) return INT64_MIN;
  auto after = std::upper_bound(found->second.begin(), found->second.end(), by,
                                [](int64_t time, const auto& entry) { return time < entry.first; });
  return after == found->second.begin() ? INT64_MIN : std::prev(after)->second;
}

void Written::AddValue(TextId key, TextId value, uint32_t operation, const Operation& op) {
  if (!IsNothing(key, value)) return AddWrite(key, NameOf(key, value), operation, op);
  if (op.outcome != Outcome::kFailed)
    deletes_[key].emplace_back(op.invoked, Ok(op) ? op.returned : kNever);
}

void Written::AddWrite(TextId key, uint32_t name, uint32_t operation, const Operation& op) {
  const bool failed = op.outcome == Outcome::kFailed;
  const int64_t returned = Ok(op) ? op.returned : kNever;
  auto [found, is_new] = writes_.try_emplace(KeyValue(key, name));
  Write& write = found->second;
  if (is_new) {
    write = {op.invoked, returned, operation, true, failed};
  } else if (write.operation != operation && !failed) {
    // Replace earlier writes of this value if they all failed; the value then still counts as
    // unique.
    if (write.failed) {
      write = {op.invoked, returned, operation, true, false};
    } else {
      write.unique = false;
    }
  }
}

void Written::AddTxn(const Transaction& txn, uint32_t operation, const Operation& op) {
  for (const TxnStep& step : txn) {
    const bool adds = step.kind == TxnStep::Kind::kAdd;
    if (step.kind == TxnStep::Kind::kWrite || (adds && Ok(op))) {
      AddValue(step.key, step.value, operation, op);
    } else if (step.kind == TxnStep::Kind::kAppend) {
      AddWrite(step.key, NameOf(history_.Text(step.value)), operation, op);
    }
    if (op.outcome == Outcome::kFailed) continue;
    if (adds && !Ok(op)) unknown_sums_.insert(step.key);
    if (Ok(op) && step.value == kMissing) continue;  // the step found no key
    if (step.kind == TxnStep::Kind::kDelete)
      deletes_[step.key].emplace_back(op.invoked, op.returned);
    if (SetsTtl(step)) deletes_[step.key].emplace_back(LivesUntil(op, step.number), kNever);
  }
}

}  // namespace tidemark::check
