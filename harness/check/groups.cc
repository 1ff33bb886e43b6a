#include "harness/check/groups.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "harness/check/list_text.h"
#include "harness/check/operation.h"

namespace tidemark::check {
namespace {

// Determines which key states some reply depends on, so that unobserved updates can be dropped.
class Seen {
 public:
  explicit Seen(const History& history) : history_(history) {
    for (const Operation& op : history.operations()) {
      if (op.function != Function::kTxn && IsUpdate(op)) updated_.insert(op.key);
    }
    for (const Operation& op : history.operations()) {
      if (MayBeStale(history, op)) continue;
      if (HasSteps(op)) {
        if (op.txn != 0) AddTxn(op, history.txn(op.txn - 1));
      } else {
        Add(op);
      }
    }
    FollowOpenCas();
  }

  bool Effect(const Operation& op) const {
    if (op.function == Function::kTxn) return TxnEffect(history_.txn(op.txn - 1));
    if (keys_.contains(op.key)) return true;
    const TextId made = op.function == Function::kDelete ? kMissing : op.value;
    return values_.contains(KeyValue(op.key, OrMissing(made)));
  }

  // Returns whether the search needs the indeterminate update `op` to explain some reply.
  //
  // A delete that found a value needs only one write, and a reply that found no value needs only
  // one delete. So only that many are kept, earliest first. Updates invoked at the same time as the
  // last one kept are kept too, because session order may rule some out.
  // REQUIRES: calls are in invocation order.
  bool Needed(const Operation& op) {
    if (keys_.contains(op.key) || op.function == Function::kTxn) return Effect(op);
    if (op.function == Function::kDelete) return Take(op, &missing_[op.key]);
    if (Effect(op)) return true;
    // A write with a TTL can explain a missing key: it may have replaced the value and then
    // expired.
    if (history_.details(op).ttl != 0 && values_.contains(KeyValue(op.key, kMissing))) return true;
    return (op.function == Function::kWrite || Creates(op)) && MakesUp(op);
  }

 private:
  // How many replies still need an update to explain them, and when the last chosen update was
  // invoked.
  struct Wanted {
    uint64_t left = 0;
    int64_t latest = INT64_MIN;
  };

  // Returns whether a cas may create the key.
  static bool Creates(const Operation& cas) {
    return cas.create_if_not_exists || cas.from == kMissing;
  }
  // Maps null and [] to kMissing, because a transaction may read a missing key as either.
  TextId OrMissing(TextId value) const {
    const std::string& text = history_.Text(value);
    return text == "null" || text == "[]" ? kMissing : value;
  }

  void Add(const Operation& op) {
    if (const std::optional<TextId> reported = ReportedValue(op)) {
      Told(op.key, *reported);
    } else if (ObservedFailure(op)) {
      keys_.insert(op.key);  // the failed cas shows only that the key had some other value
    } else if (op.function == Function::kDelete && Ok(op)) {
      ++present_[op.key].left;  // the delete shows only that the key existed
    } else if (op.function == Function::kCas && Ok(op)) {
      AddCas(op);
    }
  }
  void AddCas(const Operation& op) {
    values_.insert(KeyValue(op.key, OrMissing(op.from)));
    if (!Creates(op)) return;
    values_.insert(KeyValue(op.key, kMissing));
    ++missing_[op.key].left;
  }
  void AddTxn(const Operation& op, const Transaction& txn) {
    for (const TxnStep& step : txn) {
      if (OnlyReads(step) && Ok(op)) Told(step.key, step.value);
      // Mark an appended key as observed if it is also updated outside transactions, because those
      // updates decide whether the append can succeed.
      const bool mixed = step.kind == TxnStep::Kind::kAppend && updated_.contains(step.key);
      if (mixed || (!OnlyReads(step) && step.kind != TxnStep::Kind::kAppend))
        keys_.insert(step.key);
    }
  }
  void Told(TextId key, TextId value) {
    if (OrMissing(value) == kMissing) ++missing_[key].left;
    if (!values_.insert(KeyValue(key, OrMissing(value))).second) return;
    const std::string_view text = history_.Text(value);
    if (value == kMissing || !IsList(text)) return;
    for (const ListElement& element : Elements(text)) {
      elements_.insert({key, std::string(element.text)});
    }
  }
  static bool Take(const Operation& op, Wanted* wanted) {
    if (wanted->left == 0) return op.invoked == wanted->latest;
    --wanted->left;
    wanted->latest = op.invoked;
    return true;
  }
  // Returns whether the update `op` is needed to explain why a delete found a value. A cas counts
  // as needed whenever such a delete exists, since few cas operations can create a key.
  bool MakesUp(const Operation& op) {
    if (op.function == Function::kCas) return present_.contains(op.key);
    return Take(op, &present_[op.key]);
  }
  bool TxnEffect(const Transaction& txn) const {
    return std::any_of(txn.begin(), txn.end(), [this](const TxnStep& step) {
      if (step.kind == TxnStep::Kind::kRead) return false;
      if (keys_.contains(step.key) || step.kind == TxnStep::Kind::kWrite) return true;
      return elements_.contains({step.key, history_.Text(step.value)});
    });
  }

  // Marks an indeterminate cas's expected value as observed if its new value may have been
  // observed. Repeats until nothing changes.
  void FollowOpenCas() {
    std::vector<const Operation*> open;
    for (const Operation& op : history_.operations()) {
      if (op.function == Function::kCas && Indeterminate(op)) open.push_back(&op);
    }
    for (bool more = true; more;) {
      const auto mattering = std::partition(open.begin(), open.end(),
                                            [this](const Operation* op) { return !Effect(*op); });
      more = mattering != open.end();
      for (auto op = mattering; op != open.end(); ++op) AddCas(**op);
      open.erase(mattering, open.end());
    }
  }

  const History& history_;
  absl::flat_hash_set<TextId> updated_;  // keys with a write, cas or delete outside of transactions
  absl::flat_hash_set<uint64_t> values_;         // observed (key, value) pairs, packed by KeyValue
  absl::flat_hash_set<TextId> keys_;             // keys for which every state matters
  absl::flat_hash_map<TextId, Wanted> present_;  // by key: how many deletes found a value
  absl::flat_hash_map<TextId, Wanted> missing_;  // by key: how many replies found no value
  // Observed (key, list element) pairs.
  absl::flat_hash_set<std::pair<TextId, std::string>> elements_;
};

bool TakesPart(const History& history, const Operation& op, Seen* seen) {
  if (MayBeStale(history, op) || IsListing(op)) return false;
  if (Ok(op)) return true;
  if (op.outcome == Outcome::kFailed) return op.observed && op.function != Function::kTxn;
  return IsUpdate(op) && seen->Needed(op);
}

// A union-find structure for keys.
class Joined {
 public:
  TextId Root(TextId key) {
    parents_.try_emplace(key, key);
    while (parents_[key] != key) {
      parents_[key] = parents_[parents_[key]];
      key = parents_[key];
    }
    return key;
  }
  void Join(TextId a, TextId b) {
    const TextId root = Root(a);
    parents_[Root(b)] = root;
  }

 private:
  absl::flat_hash_map<TextId, TextId> parents_;
};

// Returns some key of the operation; nullopt for a transaction without steps.
std::optional<TextId> KeyOf(const History& history, const Operation& op) {
  if (!HasSteps(op)) return op.key;
  if (op.txn == 0 || history.txn(op.txn - 1).empty()) return std::nullopt;
  return history.txn(op.txn - 1).front().key;
}

Joined JoinByTransactions(const History& history) {
  Joined joined;
  for (const Operation& op : history.operations()) {
    const std::optional<TextId> key = KeyOf(history, op);
    if (!HasSteps(op) || !key || MayBeStale(history, op)) continue;
    for (const TxnStep& step : history.txn(op.txn - 1)) joined.Join(*key, step.key);
  }
  return joined;
}

}  // namespace

std::vector<Group> SplitByKeys(const History& history) {
  Seen seen(history);
  Joined joined = JoinByTransactions(history);
  std::vector<Group> groups;
  absl::flat_hash_map<TextId, size_t> by_root;
  absl::flat_hash_set<TextId> listed;
  const std::vector<Operation>& operations = history.operations();
  for (uint32_t i = 0; i < operations.size(); ++i) {
    const std::optional<TextId> key = KeyOf(history, operations[i]);
    if (!key || !TakesPart(history, operations[i], &seen)) continue;
    auto [found, is_new] = by_root.try_emplace(joined.Root(*key), groups.size());
    if (is_new) groups.emplace_back();
    Group& group = groups[found->second];
    group.operations.push_back(i);
    const auto list = [&](TextId of) {
      if (listed.insert(of).second) group.keys.push_back(of);
    };
    if (!HasSteps(operations[i])) {
      list(*key);
    } else {
      for (const TxnStep& step : history.txn(operations[i].txn - 1)) list(step.key);
    }
  }
  std::stable_sort(groups.begin(), groups.end(), [](const Group& a, const Group& b) {
    return a.operations.size() < b.operations.size();
  });
  return groups;
}

}  // namespace tidemark::check
