#include "harness/check/search.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/container/inlined_vector.h"
#include "common/base/concat.h"
#include "harness/check/describe.h"
#include "harness/check/digest.h"
#include "harness/check/groups.h"
#include "harness/check/operation.h"
#include "harness/check/state.h"
#include "harness/check/timeline.h"

namespace tidemark::check {
namespace {

enum class SearchResult { kOrdered, kImpossible, kOutOfSteps };

constexpr uint32_t kNoLocalOperation = UINT32_MAX;

// Returns each operation's predecessor in its session, if that returned exactly when the operation
// was invoked; otherwise kNoLocalOperation. Timestamps alone would make the two look concurrent.
std::vector<uint32_t> SessionPredecessors(const History& history, const KeyGroup& group) {
  std::vector<uint32_t> predecessors(group.operations.size(), kNoLocalOperation);
  absl::flat_hash_map<uint64_t, uint32_t> last_returned_by_session;  // by session
  for (uint32_t i = 0; i < group.operations.size(); ++i) {
    const Operation& op = history.operations()[group.operations[i]];
    const auto last = last_returned_by_session.find(op.session);
    if (last != last_returned_by_session.end()) {
      const uint32_t number = group.operations[last->second];
      if (history.operations()[number].returned == op.invoked) predecessors[i] = last->second;
    }
    if (!IsIndeterminate(op)) last_returned_by_session[op.session] = i;
  }
  return predecessors;
}

// Forces identical unanswered transactions to take effect in invocation order, since they are
// interchangeable. Otherwise the search would try every subset of a counter's unanswered
// increments.
void ChainIdenticalTxns(const History& history, const KeyGroup& group,
                        std::vector<uint32_t>* predecessors) {
  // Maps a list of steps to the latest unanswered transaction with those steps.
  absl::flat_hash_map<std::vector<int64_t>, uint32_t> latest_txn_by_steps;
  for (uint32_t i = 0; i < group.operations.size(); ++i) {
    const Operation& op = history.operations()[group.operations[i]];
    if (!IsIndeterminate(op) || op.function != Function::kTxn ||
        (*predecessors)[i] != kNoLocalOperation) {
      continue;
    }
    std::vector<int64_t> steps;
    for (const TxnStep& step : StepsOf(history, op)) {
      steps.insert(steps.end(),
                   {static_cast<int64_t>(step.kind), step.key, step.value, step.operand});
    }
    const auto [last, is_first] = latest_txn_by_steps.try_emplace(std::move(steps), i);
    if (!is_first) (*predecessors)[i] = std::exchange(last->second, i);
  }
}

class OrderSearch {
 public:
  OrderSearch(const History& history, const StoreModel& model, const KeyGroup& group)
      : history_(history),
        model_(model),
        group_(group),
        timeline_(history, group.operations),
        predecessors_(SessionPredecessors(history, group)),
        is_linearized_(group.operations.size()),
        states_by_slot_(group.keys.size(), kAbsentState) {
    ChainIdenticalTxns(history, group, &predecessors_);
    for (size_t i = 0; i < group.keys.size(); ++i) slots_by_key_.emplace(group.keys[i], i);
  }

  SearchResult Run(uint64_t* steps_left) {
    visited_digests_.insert(digest_);
    // Indeterminate operations have no return, so they may be left over at the end.
    for (uint32_t position = timeline_.first(); timeline_.return_count() > 0;) {
      const Timeline::Entry& entry = timeline_.entry(position);
      if (entry.is_call) {
        if (*steps_left == 0) return SearchResult::kOutOfSteps;
        --*steps_left;
        position = TryLinearize(position) ? timeline_.first() : entry.next;
      } else {
        // Reached the return of an operation that is not linearized yet: backtrack.
        if (linearized_calls_.size() >= longest_order_size_) RecordDeadEnd(position);
        if (linearized_calls_.empty()) return SearchResult::kImpossible;
        position = Backtrack();
      }
    }
    return SearchResult::kOrdered;
  }

  Violation DescribeFailure() const {
    Description longest_order =
        Compose("of ", group_.operations.size(), " operations on ", KeysText(), ", ",
                longest_order_size_, " can be put in an order that explains their answers");
    if (longest_order_last_ != kNoLocalOperation) {
      longest_order.Append(Compose(", the last of them ", DescribeLocal(longest_order_last_)));
    }
    Description dead_end = Compose("; none of the operations that could come next fits there:");
    for (const uint32_t operation : stuck_operations_) {
      dead_end.Append(Compose("\n    ", DescribeLocal(operation)));
    }
    const Description description = Compose(longest_order, dead_end);
    return {group_.keys.size() > 1 ? "strict serializability" : "linearizability", description.text,
            description.operations, dead_end.operations};
  }
  std::string KeysText() const {
    std::string text;
    for (TextId key : group_.keys) {
      ConcatTo(&text, text.empty() ? "" : ", ", KeyText(history_, key));
    }
    return text;
  }

 private:
  // Tags for the two kinds of facts hashed into `digest_`: an operation is linearized, or a key
  // holds a state.
  static constexpr uint64_t kLinearizedTag = 0;
  static constexpr uint64_t kKeyStateTag = 1;
  using UndoLog = absl::InlinedVector<std::pair<uint32_t, KeyState>, 1>;
  struct LinearizedCall {
    uint32_t call;     // index in the timeline
    UndoLog undo_log;  // the overwritten key states
  };

  const Operation& OperationAt(uint32_t operation) const {
    return history_.operations()[group_.operations[operation]];
  }
  Description DescribeLocal(uint32_t operation) const {
    return Describe(history_, group_.operations[operation]);
  }

  // Appends the operation invoked at timeline entry `call` to the order, if its reply allows that
  // and the resulting search state is new. Returns whether the operation was appended.
  bool TryLinearize(uint32_t call) {
    UndoLog undo_log;
    const uint32_t operation = timeline_.entry(call).operation;
    if (predecessors_[operation] != kNoLocalOperation &&
        !is_linearized_[predecessors_[operation]]) {
      return false;
    }
    if (!Apply(OperationAt(operation), &undo_log)) return false;
    // Skip an indeterminate operation that changes nothing.
    if (undo_log.empty() && IsIndeterminate(OperationAt(operation))) return false;
    digest_.Toggle(MemberDigest(kLinearizedTag, operation, 0));
    if (!visited_digests_.insert(digest_).second) {
      digest_.Toggle(MemberDigest(kLinearizedTag, operation, 0));
      RestoreStates(undo_log);
      return false;
    }
    timeline_.Remove(call);
    is_linearized_[operation] = true;
    linearized_calls_.push_back({call, std::move(undo_log)});
    return true;
  }

  // Undoes the last operation. Returns the timeline entry to try next.
  uint32_t Backtrack() {
    const LinearizedCall last = std::move(linearized_calls_.back());
    linearized_calls_.pop_back();
    timeline_.Restore(last.call);
    const uint32_t operation = timeline_.entry(last.call).operation;
    is_linearized_[operation] = false;
    digest_.Toggle(MemberDigest(kLinearizedTag, operation, 0));
    RestoreStates(last.undo_log);
    return timeline_.entry(last.call).next;
  }

  bool Apply(const Operation& op, UndoLog* undo_log) {
    if (!HasSteps(op)) {
      const uint32_t slot = group_.keys.size() == 1 ? 0 : slots_by_key_.find(op.key)->second;
      const std::optional<KeyState> new_state = model_.Apply(op, states_by_slot_[slot]);
      if (new_state) SetState(slot, *new_state, undo_log);
      return new_state.has_value();
    }
    const auto changes = model_.ApplyTxn(
        op, [this](TextId key) { return states_by_slot_[slots_by_key_.find(key)->second]; });
    if (!changes) return false;
    for (const auto& [key, state] : *changes) {
      SetState(slots_by_key_.find(key)->second, state, undo_log);
    }
    return true;
  }
  void SetState(uint32_t slot, KeyState state, UndoLog* undo_log) {
    if (states_by_slot_[slot] == state) return;
    undo_log->emplace_back(slot, states_by_slot_[slot]);
    ReplaceState(slot, state);
  }
  void RestoreStates(const UndoLog& undo_log) {
    for (const auto& [slot, state] : undo_log) ReplaceState(slot, state);
  }
  void ReplaceState(uint32_t slot, KeyState state) {
    digest_.Toggle(MemberDigest(kKeyStateTag, slot, states_by_slot_[slot]));
    states_by_slot_[slot] = state;
    digest_.Toggle(MemberDigest(kKeyStateTag, slot, state));
  }

  // Records the longest order so far and the operations that could not follow it. `position` is the
  // return entry at which the search got stuck.
  void RecordDeadEnd(uint32_t position) {
    constexpr size_t kMaxDescribed = 8;
    longest_order_size_ = linearized_calls_.size();
    longest_order_last_ = linearized_calls_.empty()
                              ? kNoLocalOperation
                              : timeline_.entry(linearized_calls_.back().call).operation;
    stuck_operations_.assign(1, timeline_.entry(position).operation);
    for (uint32_t call = timeline_.first();
         call != position && stuck_operations_.size() < kMaxDescribed;
         call = timeline_.entry(call).next) {
      const uint32_t operation = timeline_.entry(call).operation;
      if (operation != stuck_operations_.front()) stuck_operations_.push_back(operation);
    }
  }

  const History& history_;
  const StoreModel& model_;
  const KeyGroup& group_;
  Timeline timeline_;  // the operations not yet linearized
  std::vector<uint32_t> predecessors_;
  std::vector<bool> is_linearized_;
  absl::flat_hash_map<TextId, uint32_t> slots_by_key_;
  std::vector<KeyState> states_by_slot_;  // the current state of each key in the group
  std::vector<LinearizedCall> linearized_calls_;
  SetDigest digest_;  // hashes the linearized operations and `states_by_slot_`
  absl::flat_hash_set<SetDigest> visited_digests_;
  size_t longest_order_size_ = 0;
  uint32_t longest_order_last_ = kNoLocalOperation;
  std::vector<uint32_t> stuck_operations_;
};

}  // namespace

std::optional<Violation> SearchForOrder(const History& history, uint64_t max_steps) {
  const StoreModel model(history);
  uint64_t steps_left = max_steps;
  for (const KeyGroup& group : SplitByKeys(history)) {
    OrderSearch search(history, model, group);
    switch (search.Run(&steps_left)) {
      case SearchResult::kOrdered:
        continue;
      case SearchResult::kImpossible:
        return search.DescribeFailure();
      case SearchResult::kOutOfSteps:
        return Violation{
            "unknown", Concat("the search has neither found nor ruled out an order of the ",
                              group.operations.size(), " operations on ", search.KeysText(), " in ",
                              max_steps, " steps")};
    }
  }
  return std::nullopt;
}

}  // namespace tidemark::check
