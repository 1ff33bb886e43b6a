#include "harness/check/testing/permutations.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

namespace tidemark::check {
namespace {

using Store = std::map<TextId, std::string>;  // without the missing keys

class PermutationSearch {
 public:
  PermutationSearch(const History& history, bool by_index)
      : history_(history), by_index_(by_index), is_applied_(history.operations().size()) {}

  bool TryOrdersFrom(const Store& store) {
    bool all_required_applied = true;
    for (size_t i = 0; i < is_applied_.size(); ++i) {
      if (is_applied_[i] || IsIgnored(Op(i))) continue;
      all_required_applied = all_required_applied && !IsRequired(Op(i));
      if (!MayBeNext(i)) continue;
      Store new_store = store;
      if (!Apply(Op(i), &new_store)) continue;
      is_applied_[i] = true;
      if (TryOrdersFrom(new_store)) return true;
      is_applied_[i] = false;
    }
    return all_required_applied;
  }

 private:
  const Operation& Op(size_t i) const { return history_.operations()[i]; }
  std::string Text(TextId id) const { return history_.Text(id); }

  static bool IsIgnored(const Operation& op) {
    if (op.function == Function::kRywRead) return true;
    return op.outcome == Outcome::kFailed && !op.observed;
  }
  bool IsRequired(const Operation& op) const {
    return op.outcome != Outcome::kIndeterminate || (by_index_ && op.index != 0);
  }
  // An update that has changed nothing counts as a read.
  bool IsUpdate(const Operation& op) const {
    if (op.outcome == Outcome::kFailed) return false;
    if (op.outcome == Outcome::kOk && op.txn_id != 0) {
      return std::ranges::any_of(history_.txn(op.txn_id - 1), [](const TxnStep& step) {
        if (step.kind == TxnStep::Kind::kDelete) return step.value != kMissing;
        return step.kind != TxnStep::Kind::kRead && step.kind != TxnStep::Kind::kGet;
      });
    }
    return op.function != Function::kRead && op.function != Function::kBatchRead;
  }

  bool MayBeNext(size_t i) const {
    for (size_t j = 0; j < is_applied_.size(); ++j) {
      if (j == i || IsIgnored(Op(j))) continue;
      if (!is_applied_[j] && (Op(j).returned < Op(i).invoked || IsNextInSession(j, i))) {
        return false;
      }
      if (by_index_ && !IndexesAllow(i, j)) return false;
    }
    return true;
  }
  // Returns whether operation `i` followed `j` at once.
  bool IsNextInSession(size_t j, size_t i) const {
    return j < i && Op(j).session == Op(i).session && Op(j).returned == Op(i).invoked;
  }
  // Returns whether an operation at `index` was done. No update can come before the others there.
  bool IsReached(uint64_t index) const {
    for (size_t i = 0; i < is_applied_.size(); ++i) {
      if (is_applied_[i] && Op(i).index == index) return true;
    }
    return false;
  }
  // Returns whether `i` may be done now, given whether `j` was done.
  bool IndexesAllow(size_t i, size_t j) const {
    if (Op(j).index == 0) return true;
    if (Op(i).index == 0) return !IsUpdate(Op(i)) || is_applied_[j] || !IsReached(Op(j).index);
    if (!IsUpdate(Op(j))) return is_applied_[j] || !IsRequired(Op(j)) || Op(j).index >= Op(i).index;
    const bool must_precede =
        IsUpdate(Op(i)) ? Op(j).index < Op(i).index : Op(j).index <= Op(i).index;
    if (IsUpdate(Op(i)) && Op(j).index == Op(i).index) return false;
    return is_applied_[j] == must_precede;
  }

  // Returns false if `op` cannot have ended as it did.
  bool Apply(const Operation& op, Store* store) const {
    const bool must_succeed = op.outcome != Outcome::kIndeterminate;
    if (op.txn_id != 0) return ApplyTxn(op, store) || !must_succeed;
    auto found = store->find(op.key);
    const bool exists = found != store->end();
    if (op.outcome == Outcome::kFailed || op.function == Function::kRead) {
      return MatchesObservation(op, exists, exists ? found->second : "");
    }
    if (op.function == Function::kDelete) return store->erase(op.key) > 0 || !must_succeed;
    if (op.function == Function::kCas) {
      const bool match = exists ? found->second == Text(op.from) : MayCreate(op);
      if (!match) return !must_succeed;
    }
    (*store)[op.key] = Text(op.value);
    return true;
  }
  static bool MayCreate(const Operation& cas) {
    return cas.create_if_not_exists || cas.from == kMissing;
  }
  bool MatchesObservation(const Operation& op, bool exists, const std::string& value) const {
    if (op.function == Function::kCas && op.value == kMissing) {
      if (exists) return value != Text(op.from) && !op.found_nothing;
      return op.found_nothing ? !op.create_if_not_exists : !MayCreate(op);
    }
    const bool reports_value = op.function == Function::kCas || op.outcome == Outcome::kOk;
    const TextId observed = reports_value ? op.value : kMissing;
    return exists ? observed != kMissing && value == Text(observed) : observed == kMissing;
  }

  bool ApplyTxn(const Operation& op, Store* store) const {
    Store new_store = *store;
    for (const TxnStep& step : history_.txn(op.txn_id - 1)) {
      auto found = new_store.find(step.key);
      const bool exists = found != new_store.end();
      if (step.kind == TxnStep::Kind::kWrite) {
        new_store[step.key] = Text(step.value);
      } else if (step.kind == TxnStep::Kind::kAdd) {
        if (exists && found->second.starts_with('[')) return false;
        new_store[step.key] =
            std::to_string((exists ? std::stoll(found->second) : 0) + step.operand);
        if (op.outcome == Outcome::kOk && new_store[step.key] != Text(step.value)) return false;
      } else if (step.kind != TxnStep::Kind::kAppend) {
        const bool result_matches =
            exists ? found->second == Text(step.value) : step.value == kMissing;
        if (op.outcome == Outcome::kOk && !result_matches) return false;
        if (step.kind == TxnStep::Kind::kDelete) new_store.erase(step.key);
      } else {
        std::string& list = new_store[step.key];
        list = exists ? list.substr(0, list.size() - 1) + "," + Text(step.value) + "]"
                      : "[" + Text(step.value) + "]";
      }
    }
    *store = new_store;
    return true;
  }

  const History& history_;
  const bool by_index_;
  std::vector<bool> is_applied_;
};

}  // namespace

bool SomeOrderExplains(const History& history, bool by_index) {
  return PermutationSearch(history, by_index).TryOrdersFrom({});
}

}  // namespace tidemark::check
