#include "harness/check/testing/permutations.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

namespace tidemark::check {
namespace {

using Store = std::map<TextId, std::string>;  // without the missing keys

class Permutations {
 public:
  Permutations(const History& history, bool by_index)
      : history_(history), by_index_(by_index), done_(history.operations().size()) {}

  bool Try(const Store& store) {
    bool all = true;
    for (size_t i = 0; i < done_.size(); ++i) {
      if (done_[i] || Ignored(Op(i))) continue;
      all = all && !Required(Op(i));
      if (!MayBeNext(i)) continue;
      Store after = store;
      if (!Do(Op(i), &after)) continue;
      done_[i] = true;
      if (Try(after)) return true;
      done_[i] = false;
    }
    return all;
  }

 private:
  const Operation& Op(size_t i) const { return history_.operations()[i]; }
  std::string Text(TextId id) const { return history_.Text(id); }

  static bool Ignored(const Operation& op) {
    if (op.function == Function::kRywRead) return true;
    return op.outcome == Outcome::kFailed && !op.observed;
  }
  bool Required(const Operation& op) const {
    return op.outcome != Outcome::kIndeterminate || (by_index_ && op.index != 0);
  }
  // An update that has changed nothing counts as a read.
  bool IsUpdate(const Operation& op) const {
    if (op.outcome == Outcome::kFailed) return false;
    if (op.outcome == Outcome::kOk && op.txn != 0) {
      return std::ranges::any_of(history_.txn(op.txn - 1), [](const TxnStep& step) {
        if (step.kind == TxnStep::Kind::kDelete) return step.value != kMissing;
        return step.kind != TxnStep::Kind::kRead && step.kind != TxnStep::Kind::kGet;
      });
    }
    return op.function != Function::kRead && op.function != Function::kBatchRead;
  }

  bool MayBeNext(size_t i) const {
    for (size_t j = 0; j < done_.size(); ++j) {
      if (j == i || Ignored(Op(j))) continue;
      if (!done_[j] && (Op(j).returned < Op(i).invoked || IsNextInSession(j, i))) return false;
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
    for (size_t i = 0; i < done_.size(); ++i) {
      if (done_[i] && Op(i).index == index) return true;
    }
    return false;
  }
  // Returns whether `i` may be done now, given whether `j` was done.
  bool IndexesAllow(size_t i, size_t j) const {
    if (Op(j).index == 0) return true;
    if (Op(i).index == 0) return !IsUpdate(Op(i)) || done_[j] || !IsReached(Op(j).index);
    if (!IsUpdate(Op(j))) return done_[j] || !Required(Op(j)) || Op(j).index >= Op(i).index;
    const bool before = IsUpdate(Op(i)) ? Op(j).index < Op(i).index : Op(j).index <= Op(i).index;
    if (IsUpdate(Op(i)) && Op(j).index == Op(i).index) return false;
    return done_[j] == before;
  }

  // Returns false if `op` cannot have ended as it did.
  bool Do(const Operation& op, Store* store) const {
    const bool must = op.outcome != Outcome::kIndeterminate;
    if (op.txn != 0) return DoTxn(op, store) || !must;
    auto found = store->find(op.key);
    const bool there = found != store->end();
    if (op.outcome == Outcome::kFailed || op.function == Function::kRead) {
      return Met(op, there, there ? found->second : "");
    }
    if (op.function == Function::kDelete) return store->erase(op.key) > 0 || !must;
    if (op.function == Function::kCas) {
      const bool match = there ? found->second == Text(op.from) : MayCreate(op);
      if (!match) return !must;
    }
    (*store)[op.key] = Text(op.value);
    return true;
  }
  static bool MayCreate(const Operation& cas) {
    return cas.create_if_not_exists || cas.from == kMissing;
  }
  bool Met(const Operation& op, bool there, const std::string& value) const {
    if (op.function == Function::kCas && op.value == kMissing) {
      if (there) return value != Text(op.from) && !op.found_nothing;
      return op.found_nothing ? !op.create_if_not_exists : !MayCreate(op);
    }
    const bool reported = op.function == Function::kCas || op.outcome == Outcome::kOk;
    const TextId met = reported ? op.value : kMissing;
    return there ? met != kMissing && value == Text(met) : met == kMissing;
  }

  bool DoTxn(const Operation& op, Store* store) const {
    Store copy = *store;
    for (const TxnStep& step : history_.txn(op.txn - 1)) {
      auto found = copy.find(step.key);
      const bool there = found != copy.end();
      if (step.kind == TxnStep::Kind::kWrite) {
        copy[step.key] = Text(step.value);
      } else if (step.kind == TxnStep::Kind::kAdd) {
        if (there && found->second.starts_with('[')) return false;
        copy[step.key] = std::to_string((there ? std::stoll(found->second) : 0) + step.number);
        if (op.outcome == Outcome::kOk && copy[step.key] != Text(step.value)) return false;
      } else if (step.kind != TxnStep::Kind::kAppend) {
        const bool fits = there ? found->second == Text(step.value) : step.value == kMissing;
        if (op.outcome == Outcome::kOk && !fits) return false;
        if (step.kind == TxnStep::Kind::kDelete) copy.erase(step.key);
      } else {
        std::string& list = copy[step.key];
        list = there ? list.substr(0, list.size() - 1) + "," + Text(step.value) + "]"
                     : "[" + Text(step.value) + "]";
      }
    }
    *store = copy;
    return true;
  }

  const History& history_;
  const bool by_index_;
  std::vector<bool> done_;
};

}  // namespace

bool SomeOrderExplains(const History& history, bool by_index) {
  return Permutations(history, by_index).Try({});
}

}  // namespace tidemark::check
