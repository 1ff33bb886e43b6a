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

enum class Answer { kOrdered, kImpossible, kSpent };

constexpr uint32_t kNobody = UINT32_MAX;

// Returns each operation's predecessor in its session, if that returned exactly when the operation
// was invoked; otherwise kNobody. Timestamps alone would make the two look concurrent.
std::vector<uint32_t> Predecessors(const History& history, const Group& group) {
  std::vector<uint32_t> before(group.operations.size(), kNobody);
  absl::flat_hash_map<uint64_t, uint32_t> ended;  // by session: the last operation that returned
  for (uint32_t i = 0; i < group.operations.size(); ++i) {
    const Operation& op = history.operations()[group.operations[i]];
    const auto last = ended.find(op.session);
    if (last != ended.end()) {
      const uint32_t number = group.operations[last->second];
      if (history.operations()[number].returned == op.invoked) before[i] = last->second;
    }
    if (!Indeterminate(op)) ended[op.session] = i;
  }
  return before;
}

// Forces identical unanswered transactions to take effect in invocation order, since they are
// interchangeable. Otherwise the search would try every subset of a counter's unanswered
// increments.
void ChainEqual(const History& history, const Group& group, std::vector<uint32_t>* before) {
  // Maps a list of steps to the latest unanswered transaction with those steps.
  absl::flat_hash_map<std::vector<int64_t>, uint32_t> latest;
  for (uint32_t i = 0; i < group.operations.size(); ++i) {
    const Operation& op = history.operations()[group.operations[i]];
    if (!Indeterminate(op) || op.function != Function::kTxn || (*before)[i] != kNobody) continue;
    std::vector<int64_t> steps;
    for (const TxnStep& step : StepsOf(history, op)) {
      steps.insert(steps.end(),
                   {static_cast<int64_t>(step.kind), step.key, step.value, step.number});
    }
    const auto [last, is_first] = latest.try_emplace(std::move(steps), i);
    if (!is_first) (*before)[i] = std::exchange(last->second, i);
  }
}

class Search {
 public:
  Search(const History& history, const Model& model, const Group& group)
      : history_(history),
        model_(model),
        group_(group),
        timeline_(history, group.operations),
        before_(Predecessors(history, group)),
        is_done_(group.operations.size()),
        states_(group.keys.size(), kNothing) {
    ChainEqual(history, group, &before_);
    for (size_t i = 0; i < group.keys.size(); ++i) slots_.emplace(group.keys[i], i);
  }

  Answer Run(uint64_t* steps) {
    tried_.insert(digest_);
    // Indeterminate operations have no return, so they may be left over at the end.
    for (uint32_t at = timeline_.first(); timeline_.returns() > 0;) {
      const Timeline::Entry& entry = timeline_.entry(at);
      if (entry.call) {
        if (*steps == 0) return Answer::kSpent;
        --*steps;
        at = Do(at) ? timeline_.first() : entry.after;
      } else {
        // Reached the return of an operation that is not linearized yet: backtrack.
        if (done_.size() >= best_done_) Remember(at);
        if (done_.empty()) return Answer::kImpossible;
        at = Undo();
      }
    }
    return Answer::kOrdered;
  }

  Violation Explain() const {
    Description fitting =
        Compose("of ", group_.operations.size(), " operations on ", KeysText(), ", ", best_done_,
                " can be put in an order that explains their answers");
    if (last_ != kNobody) fitting.Append(Compose(", the last of them ", DescribeLocal(last_)));
    Description stuck = Compose("; none of the operations that could come next fits there:");
    for (const uint32_t operation : stuck_)
      stuck.Append(Compose("\n    ", DescribeLocal(operation)));
    const Description whole = Compose(fitting, stuck);
    return {group_.keys.size() > 1 ? "strict serializability" : "linearizability", whole.text,
            whole.operations, stuck.operations};
  }
  std::string KeysText() const {
    std::string text;
    for (TextId key : group_.keys) {
      ConcatTo(&text, text.empty() ? "" : ", ", KeyText(history_, key));
    }
    return text;
  }

 private:
  // Tags for the two kinds of facts hashed into `digest_`: an operation is done, or a key holds a
  // state.
  static constexpr uint64_t kDone = 0;
  static constexpr uint64_t kHeld = 1;
  using Replaced = absl::InlinedVector<std::pair<uint32_t, State>, 1>;
  struct Done {
    uint32_t call;      // index in the timeline
    Replaced replaced;  // the overwritten key states, for undo
  };

  const Operation& At(uint32_t operation) const {
    return history_.operations()[group_.operations[operation]];
  }
  Description DescribeLocal(uint32_t operation) const {
    return Describe(history_, group_.operations[operation]);
  }

  // Appends the operation invoked at timeline entry `call` to the order, if its reply allows that
  // and the resulting search state is new. Returns whether the operation was appended.
  bool Do(uint32_t call) {
    Replaced replaced;
    const uint32_t operation = timeline_.entry(call).operation;
    if (before_[operation] != kNobody && !is_done_[before_[operation]]) return false;
    if (!Apply(At(operation), &replaced)) return false;
    // Skip an indeterminate operation that changes nothing.
    if (replaced.empty() && Indeterminate(At(operation))) return false;
    digest_.Toggle(MemberDigest(kDone, operation, 0));
    if (!tried_.insert(digest_).second) {
      digest_.Toggle(MemberDigest(kDone, operation, 0));
      Restore(replaced);
      return false;
    }
    timeline_.Take(call);
    is_done_[operation] = true;
    done_.push_back({call, std::move(replaced)});
    return true;
  }

  // Undoes the last operation. Returns the timeline entry to try next.
  uint32_t Undo() {
    const Done last = std::move(done_.back());
    done_.pop_back();
    timeline_.PutBack(last.call);
    const uint32_t operation = timeline_.entry(last.call).operation;
    is_done_[operation] = false;
    digest_.Toggle(MemberDigest(kDone, operation, 0));
    Restore(last.replaced);
    return timeline_.entry(last.call).after;
  }

  bool Apply(const Operation& op, Replaced* replaced) {
    if (!HasSteps(op)) {
      const uint32_t slot = group_.keys.size() == 1 ? 0 : slots_.find(op.key)->second;
      const std::optional<State> left = model_.Apply(op, states_[slot]);
      if (left) Set(slot, *left, replaced);
      return left.has_value();
    }
    const auto changes =
        model_.ApplyTxn(op, [this](TextId key) { return states_[slots_.find(key)->second]; });
    if (!changes) return false;
    for (const auto& [key, state] : *changes) Set(slots_.find(key)->second, state, replaced);
    return true;
  }
  void Set(uint32_t slot, State state, Replaced* replaced) {
    if (states_[slot] == state) return;
    replaced->emplace_back(slot, states_[slot]);
    Exchange(slot, state);
  }
  void Restore(const Replaced& replaced) {
    for (const auto& [slot, state] : replaced) Exchange(slot, state);
  }
  void Exchange(uint32_t slot, State state) {
    digest_.Toggle(MemberDigest(kHeld, slot, states_[slot]));
    states_[slot] = state;
    digest_.Toggle(MemberDigest(kHeld, slot, state));
  }

  // Records the longest order so far and the operations that could not follow it. `at` is the
  // return entry at which the search got stuck.
  void Remember(uint32_t at) {
    constexpr size_t kTold = 8;
    best_done_ = done_.size();
    last_ = done_.empty() ? kNobody : timeline_.entry(done_.back().call).operation;
    stuck_.assign(1, timeline_.entry(at).operation);
    for (uint32_t call = timeline_.first(); call != at && stuck_.size() < kTold;
         call = timeline_.entry(call).after) {
      const uint32_t operation = timeline_.entry(call).operation;
      if (operation != stuck_.front()) stuck_.push_back(operation);
    }
  }

  const History& history_;
  const Model& model_;
  const Group& group_;
  Timeline timeline_;  // the operations not yet linearized
  std::vector<uint32_t> before_;
  std::vector<bool> is_done_;
  absl::flat_hash_map<TextId, uint32_t> slots_;
  std::vector<State> states_;  // the current state of each key in the group
  std::vector<Done> done_;
  Digest digest_;  // hashes the set of done operations and `states_`
  absl::flat_hash_set<Digest> tried_;
  size_t best_done_ = 0;
  uint32_t last_ = kNobody;
  std::vector<uint32_t> stuck_;
};

}  // namespace

std::optional<Violation> SearchOrder(const History& history, uint64_t max_steps) {
  const Model model(history);
  uint64_t steps = max_steps;
  for (const Group& group : SplitByKeys(history)) {
    Search search(history, model, group);
    switch (search.Run(&steps)) {
      case Answer::kOrdered:
        continue;
      case Answer::kImpossible:
        return search.Explain();
      case Answer::kSpent:
        return Violation{
            "unknown", Concat("the search has neither found nor ruled out an order of the ",
                              group.operations.size(), " operations on ", search.KeysText(), " in ",
                              max_steps, " steps")};
    }
  }
  return std::nullopt;
}

}  // namespace tidemark::check
