#include "harness/check/written.h"

#include <algorithm>

#include "harness/check/operation.h"

namespace tidemark::check {

absl::flat_hash_set<TextId> ListKeys(const History& history) {
  absl::flat_hash_set<TextId> appended, refused, read, set;
  for (const Operation& op : history.operations()) {
    if (op.function != Function::kTxn && IsUpdate(op)) set.insert(op.key);
    if (op.function != Function::kTxn || op.txn == 0) continue;
    for (const TxnStep& step : history.txn(op.txn - 1)) {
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
    if (!set.contains(key)) appended.insert(key);
  }
  return appended;
}

Written::Written(const History& history) {
  const std::vector<Operation>& operations = history.operations();
  writes_.reserve(std::min(operations.size(), history.texts()));
  for (size_t i = 0; i < operations.size(); ++i) {
    const Operation& op = operations[i];
    const uint32_t number = static_cast<uint32_t>(i);
    if (ObservedFailure(op)) continue;
    const bool to_nothing = WritesValue(op) && op.value == kMissing;  // a write of Jepsen's nil
    if (WritesValue(op) && !to_nothing) AddWrite(op.key, op.value, number, op);
    if (op.function == Function::kTxn && op.txn != 0) AddTxn(history.txn(op.txn - 1), number, op);
    const bool deletes = op.function == Function::kDelete || to_nothing;
    if (op.outcome == Outcome::kFailed) continue;
    if (deletes) deletes_[op.key].emplace_back(op.invoked, Ok(op) ? op.returned : kNever);
    const int64_t expires = LivesUntil(history, op);
    if (expires != kNever) deletes_[op.key].emplace_back(expires, kNever);
  }
  for (auto& [key, times] : deletes_) {
    std::sort(times.begin(), times.end());
    int64_t latest = INT64_MIN;
    for (auto& [invoked, returned] : times) returned = latest = std::max(latest, returned);
  }
}

const Written::Write* Written::Find(TextId key, TextId value) const {
  auto found = writes_.find(KeyValue(key, value));
  return found == writes_.end() ? nullptr : &found->second;
}

int64_t Written::LatestDelete(TextId key, int64_t by) const {
  auto found = deletes_.find(key);
  if (found == deletes_.end()) return INT64_MIN;
  auto after = std::upper_bound(found->second.begin(), found->second.end(), by,
                                [](int64_t time, const auto& entry) { return time < entry.first; });
  return after == found->second.begin() ? INT64_MIN : std::prev(after)->second;
}

void Written::AddWrite(TextId key, TextId value, uint32_t operation, const Operation& op) {
  const bool failed = op.outcome == Outcome::kFailed;
  const int64_t returned = Ok(op) ? op.returned : kNever;
  auto [found, is_new] = writes_.try_emplace(KeyValue(key, value));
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
      AddWrite(step.key, step.value, operation, op);
    }
    if (op.outcome == Outcome::kFailed) continue;
    if (adds && !Ok(op)) unknown_sums_.insert(step.key);
    if (step.kind == TxnStep::Kind::kWrite && step.value == kMissing)  // Jepsen's nil
      deletes_[step.key].emplace_back(op.invoked, op.returned);
    if (Ok(op) && step.value == kMissing) continue;  // the step found no key
    if (step.kind == TxnStep::Kind::kDelete)
      deletes_[step.key].emplace_back(op.invoked, op.returned);
    if (SetsTtl(step)) deletes_[step.key].emplace_back(LivesUntil(op, step.number), kNever);
  }
}

}  // namespace tidemark::check
