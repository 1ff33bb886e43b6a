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
class ObservedStates {
 public:
  explicit ObservedStates(const History& history) : history_(history) {
    for (const Operation& op : history.operations()) {
      if (op.function != Function::kTxn && IsUpdate(op)) keys_updated_outside_txns_.insert(op.key);
    }
    for (const Operation& op : history.operations()) {
      if (MayBeStale(history, op)) continue;
      if (HasSteps(op)) {
        if (op.txn_id != 0) AddTxn(op, history.txn(op.txn_id - 1));
      } else {
        AddOperation(op);
      }
    }
    PropagateIndeterminateCas();
  }

  bool IsEffectObserved(const Operation& op) const {
    if (op.function == Function::kTxn) return IsTxnEffectObserved(history_.txn(op.txn_id - 1));
    if (fully_observed_keys_.contains(op.key)) return true;
    const TextId new_value = op.function == Function::kDelete ? kMissing : op.value;
    return observed_values_.contains(PackKeyValue(op.key, NormalizeMissing(new_value)));
  }

  // Returns whether the search needs the indeterminate update `op` to explain some reply.
  //
  // A delete that found a value needs only one write, and a reply that found no value needs only
  // one delete. So only that many are kept, earliest first. Updates invoked at the same time as the
  // last one kept are kept too, because session order may rule some out.
  // REQUIRES: calls are in invocation order.
  bool ClaimIfNeeded(const Operation& op) {
    if (fully_observed_keys_.contains(op.key) || op.function == Function::kTxn) {
      return IsEffectObserved(op);
    }
    if (op.function == Function::kDelete) return ClaimDemand(op, &delete_demand_by_key_[op.key]);
    if (IsEffectObserved(op)) return true;
    // A write with a TTL can explain a missing key: it may have replaced the value and then
    // expired.
    if (history_.details(op).ttl != 0 &&
        observed_values_.contains(PackKeyValue(op.key, kMissing))) {
      return true;
    }
    return (op.function == Function::kWrite || MayCreateKey(op)) && ClaimForDelete(op);
  }

 private:
  // How many replies still need an update to explain them, and when the last chosen update was
  // invoked.
  struct Demand {
    uint64_t unexplained_replies = 0;
    int64_t last_invoked = INT64_MIN;
  };

  // Returns whether a cas may create the key.
  static bool MayCreateKey(const Operation& cas) {
    return cas.create_if_not_exists || cas.from == kMissing;
  }
  // Maps null and [] to kMissing, because a transaction may read a missing key as either.
  TextId NormalizeMissing(TextId value) const {
    const std::string& text = history_.Text(value);
    return text == "null" || text == "[]" ? kMissing : value;
  }

  void AddOperation(const Operation& op) {
    if (const std::optional<TextId> reported = ReportedValue(op)) {
      AddReportedValue(op.key, *reported);
    } else if (IsObservedFailure(op)) {
      // The failed cas shows only that the key had some other value.
      fully_observed_keys_.insert(op.key);
    } else if (op.function == Function::kDelete && Succeeded(op)) {
      // The delete shows only that the key existed.
      ++write_demand_by_key_[op.key].unexplained_replies;
    } else if (op.function == Function::kCas && Succeeded(op)) {
      AddCas(op);
    }
  }
  void AddCas(const Operation& op) {
    observed_values_.insert(PackKeyValue(op.key, NormalizeMissing(op.from)));
    if (!MayCreateKey(op)) return;
    observed_values_.insert(PackKeyValue(op.key, kMissing));
    ++delete_demand_by_key_[op.key].unexplained_replies;
  }
  void AddTxn(const Operation& op, const Transaction& txn) {
    for (const TxnStep& step : txn) {
      if (OnlyReads(step) && Succeeded(op)) AddReportedValue(step.key, step.value);
      // Mark an appended key as observed if it is also updated outside transactions, because those
      // updates decide whether the append can succeed.
      const bool has_mixed_updates =
          step.kind == TxnStep::Kind::kAppend && keys_updated_outside_txns_.contains(step.key);
      if (has_mixed_updates || (!OnlyReads(step) && step.kind != TxnStep::Kind::kAppend)) {
        fully_observed_keys_.insert(step.key);
      }
    }
  }
  void AddReportedValue(TextId key, TextId value) {
    if (NormalizeMissing(value) == kMissing) ++delete_demand_by_key_[key].unexplained_replies;
    if (!observed_values_.insert(PackKeyValue(key, NormalizeMissing(value))).second) return;
    const std::string_view text = history_.Text(value);
    if (value == kMissing || !IsList(text)) return;
    for (const ListElement& element : SplitList(text)) {
      observed_elements_.insert({key, std::string(element.text)});
    }
  }
  static bool ClaimDemand(const Operation& op, Demand* demand) {
    if (demand->unexplained_replies == 0) return op.invoked == demand->last_invoked;
    --demand->unexplained_replies;
    demand->last_invoked = op.invoked;
    return true;
  }
  // Returns whether the update `op` is needed to explain why a delete found a value. A cas counts
  // as needed whenever such a delete exists, since few cas operations can create a key.
  bool ClaimForDelete(const Operation& op) {
    if (op.function == Function::kCas) return write_demand_by_key_.contains(op.key);
    return ClaimDemand(op, &write_demand_by_key_[op.key]);
  }
  bool IsTxnEffectObserved(const Transaction& txn) const {
    return std::ranges::any_of(txn, [this](const TxnStep& step) {
      if (step.kind == TxnStep::Kind::kRead) return false;
      if (fully_observed_keys_.contains(step.key) || step.kind == TxnStep::Kind::kWrite) {
        return true;
      }
      return observed_elements_.contains({step.key, history_.Text(step.value)});
    });
  }

  // Marks an indeterminate cas's expected value as observed if its new value may have been
  // observed. Repeats until nothing changes.
  void PropagateIndeterminateCas() {
    std::vector<const Operation*> unobserved;
    for (const Operation& op : history_.operations()) {
      if (op.function == Function::kCas && IsIndeterminate(op)) unobserved.push_back(&op);
    }
    for (bool changed = true; changed;) {
      const auto observed = std::ranges::partition(
          unobserved, [this](const Operation* op) { return !IsEffectObserved(*op); });
      changed = !observed.empty();
      for (const Operation* op : observed) AddCas(*op);
      unobserved.erase(observed.begin(), unobserved.end());
    }
  }

  const History& history_;
  absl::flat_hash_set<TextId> keys_updated_outside_txns_;     // by a write, cas or delete
  absl::flat_hash_set<uint64_t> observed_values_;             // packed by PackKeyValue
  absl::flat_hash_set<TextId> fully_observed_keys_;           // keys for which every state matters
  absl::flat_hash_map<TextId, Demand> write_demand_by_key_;   // how many deletes found a value
  absl::flat_hash_map<TextId, Demand> delete_demand_by_key_;  // how many replies found no value
  // Observed (key, list element) pairs.
  absl::flat_hash_set<std::pair<TextId, std::string>> observed_elements_;
};

bool IsNeededInSearch(const History& history, const Operation& op,
                      ObservedStates* observed_states) {
  if (MayBeStale(history, op) || IsListing(op)) return false;
  if (Succeeded(op)) return true;
  if (op.outcome == Outcome::kFailed) return op.observed && op.function != Function::kTxn;
  return IsUpdate(op) && observed_states->ClaimIfNeeded(op);
}

// A union-find structure for keys.
class KeyUnionFind {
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
std::optional<TextId> AnyKeyOf(const History& history, const Operation& op) {
  if (!HasSteps(op)) return op.key;
  if (op.txn_id == 0 || history.txn(op.txn_id - 1).empty()) return std::nullopt;
  return history.txn(op.txn_id - 1).front().key;
}

KeyUnionFind JoinByTransactions(const History& history) {
  KeyUnionFind key_sets;
  for (const Operation& op : history.operations()) {
    const std::optional<TextId> key = AnyKeyOf(history, op);
    if (!HasSteps(op) || !key || MayBeStale(history, op)) continue;
    for (const TxnStep& step : history.txn(op.txn_id - 1)) key_sets.Join(*key, step.key);
  }
  return key_sets;
}

}  // namespace

std::vector<KeyGroup> SplitByKeys(const History& history) {
  ObservedStates observed_states(history);
  KeyUnionFind key_sets = JoinByTransactions(history);
  std::vector<KeyGroup> groups;
  absl::flat_hash_map<TextId, size_t> group_index_by_root;
  absl::flat_hash_set<TextId> listed_keys;
  const std::vector<Operation>& operations = history.operations();
  for (uint32_t i = 0; i < operations.size(); ++i) {
    const std::optional<TextId> key = AnyKeyOf(history, operations[i]);
    if (!key || !IsNeededInSearch(history, operations[i], &observed_states)) continue;
    auto [root_entry, is_new] = group_index_by_root.try_emplace(key_sets.Root(*key), groups.size());
    if (is_new) groups.emplace_back();
    KeyGroup& group = groups[root_entry->second];
    group.operations.push_back(i);
    const auto add_key = [&](TextId group_key) {
      if (listed_keys.insert(group_key).second) group.keys.push_back(group_key);
    };
    if (!HasSteps(operations[i])) {
      add_key(*key);
    } else {
      for (const TxnStep& step : history.txn(operations[i].txn_id - 1)) add_key(step.key);
    }
  }
  std::ranges::stable_sort(groups, [](const KeyGroup& a, const KeyGroup& b) {
    return a.operations.size() < b.operations.size();
  });
  return groups;
}

}  // namespace tidemark::check
