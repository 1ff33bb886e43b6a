#include "harness/check/log_order.h"

#include <algorithm>
#include <iterator>
#include <tuple>

#include "harness/check/operation.h"

namespace tidemark::check {
namespace {

struct PlacedOperation {
  uint64_t index;
  uint32_t operation;
  bool is_read;  // a read sorts after the update with the same index

  bool operator<(const PlacedOperation& other) const {
    return std::tie(index, is_read, operation) <
           std::tie(other.index, other.is_read, other.operation);
  }
};

std::vector<PlacedOperation> SortByLogIndex(const History& history) {
  const std::vector<Operation>& operations = history.operations();
  std::vector<PlacedOperation> placed;
  placed.reserve(operations.size());
  for (uint32_t i = 0; i < operations.size(); ++i) {
    const Operation& op = operations[i];
    if (IsPlacedUpdate(history, op)) {
      placed.push_back({op.index, i, false});
    } else if (HasIndex(op) &&
               (HasSteps(op) ? Succeeded(op) : !IsListing(op) && ShowsState(history, op))) {
      placed.push_back({op.index, i, true});
    }
  }
  std::ranges::sort(placed, std::less());
  return placed;
}

}  // namespace

bool IsPlacedUpdate(const History& history, const Operation& op) {
  return op.index != 0 && IsUpdate(op) && op.outcome != Outcome::kFailed &&
         !ChangedNothing(history, op);
}

LogOrder::LogOrder(const History& history, const StoreModel& model, const UnplacedUpdates& unplaced)
    : history_(history), model_(model), unplaced_(unplaced) {
  const std::vector<PlacedOperation> placed = SortByLogIndex(history);
  const PlacedOperation* previous_update = nullptr;
  for (const PlacedOperation& current : placed) {
    if (!current.is_read) {
      if (previous_update != nullptr && previous_update->index == current.index) {
        inconsistencies_.push_back({Inconsistency::Reason::kDuplicateIndex, current.operation,
                                    previous_update->operation});
      }
      previous_update = &current;
    }
    Replay(current.operation);
  }
}

std::span<const StateVersion> LogOrder::VersionsFrom(TextId key, uint64_t index) {
  const std::vector<StateVersion>& versions = VersionsOf(key);
  return {std::prev(std::ranges::upper_bound(versions, index, {}, &StateVersion::index)),
          versions.end()};
}

uint64_t LogOrder::LastIndexWithValue(TextId key, TextId value) {
  auto& indexes = last_index_by_state_[key];
  if (indexes.empty()) {
    for (const StateVersion& version : VersionsOf(key)) indexes[version.state] = version.index;
  }
  return indexes[model_.StateOf(key, value)];
}

std::optional<uint32_t> LogOrder::FindUnplacedCause(const Operation& op,
                                                    const StateVersion& current) const {
  // An unplaced update matters only if it comes after an acknowledged write of `current`. That does
  // not hold for a transaction, which may have kept a value that an unplaced update had written.
  int64_t not_before = INT64_MIN;
  if (current.writer != kNoOperation) {
    const Operation& writer = history_.operations()[current.writer];
    if (Succeeded(writer) && !HasSteps(writer)) not_before = writer.invoked;
  }
  const auto use_count = unplaced_use_counts_.find({op.key, ReportedValue(op).value_or(kMissing)});
  return unplaced_.FindCause(op, not_before,
                             use_count == unplaced_use_counts_.end() ? 0 : use_count->second);
}

std::optional<bool> LogOrder::ConditionsHold(const Operation& op) {
  std::optional<bool> conditions_hold = true;
  for (const auto& [key, index] : history_.details(op).conditions) {
    const KeyState state = VersionsOf(key).back().state;
    if (state == kUnknownState || model_.MayHaveExpired(key, state, op) ||
        unplaced_.FindUpdateOfKey(op, key)) {
      conditions_hold = std::nullopt;
    } else if (index != (state == kAbsentState ? 0 : last_update_index_[key])) {
      return false;
    }
  }
  for (const TxnStep& step : StepsOf(history_, op)) {
    KeyState state = VersionsOf(step.key).back().state;
    if (OnlyReads(step) || !model_.MayHaveExpired(step.key, state, op)) continue;
    if (!model_.ApplyStep(step, false, &state)) {
      return std::nullopt;  // such as an append to a number
    }
  }
  return conditions_hold;
}

void LogOrder::MarkKeysUnknown(uint32_t operation, const Operation& op) {
  if (!HasSteps(op)) VersionsOf(op.key).push_back({op.index, kUnknownState, operation});
  for (const TxnStep& step : StepsOf(history_, op)) {
    if (!OnlyReads(step)) VersionsOf(step.key).push_back({op.index, kUnknownState, operation});
  }
}

void LogOrder::Replay(uint32_t operation) {
  const Operation& op = history_.operations()[operation];
  // An unanswered update has its entry in the log even if its conditions did not hold.
  const std::optional<bool> takes_effect = IsIndeterminate(op) ? ConditionsHold(op) : true;
  if (!takes_effect) return MarkKeysUnknown(operation, op);
  if (!*takes_effect) return;
  if (HasSteps(op)) return ReplayTxn(operation, op);
  std::vector<StateVersion>& versions = VersionsOf(op.key);
  const StateVersion current = versions.back();
  // No unplaced update lies between two replies at one index.
  const bool unplaced_may_precede = last_observed_index_[op.key] != op.index;
  if (Succeeded(op) || ReportedValue(op)) last_observed_index_[op.key] = op.index;
  if (const std::optional<KeyState> new_state = model_.Apply(op, current.state)) {
    // If a read revealed that the key expired, attribute the new version to the original writer.
    // The read may be stale, so its time does not tell when the key expired.
    const uint32_t writer = IsPlacedUpdate(history_, op) ? operation : current.writer;
    // Nothing shows whether an unanswered cas came before or after the value expired.
    const bool is_ambiguous = IsIndeterminate(op) && op.function == Function::kCas &&
                              model_.MayHaveExpired(op.key, current.state, op);
    if (*new_state != current.state) {
      versions.push_back({op.index, is_ambiguous ? kUnknownState : *new_state, writer});
    }
    const bool was_refused = IsIndeterminate(op) && op.function == Function::kCas &&
                             *new_state == current.state &&
                             current.state != model_.StateOf(op.key, op.from);
    if (writer == operation && !was_refused) last_update_index_[op.key] = op.index;
    return;
  }
  const std::optional<uint32_t> cause =
      unplaced_may_precede ? FindUnplacedCause(op, current) : std::nullopt;
  inconsistencies_.push_back(
      {Inconsistency::Reason::kWrongState, operation, current.writer, cause});
  if (Succeeded(op) && WritesValue(op)) {
    // The write's reply contradicts the log, but it was acknowledged, so check later operations as
    // if the write had taken effect.
    versions.push_back({op.index, model_.StateOf(op.key, op.value), operation});
    last_update_index_[op.key] = op.index;
  } else if (const std::optional<TextId> reported = ReportedValue(op); reported && cause) {
    // The reply shows that the unplaced update has taken effect by this index.
    versions.push_back({op.index, model_.StateOf(op.key, *reported)});
    ++unplaced_use_counts_[{op.key, *reported}];
  }
}

void LogOrder::ReplayTxn(uint32_t operation, const Operation& op) {
  absl::flat_hash_set<TextId> keys_in_doubt;
  const auto state_of = [&](TextId key) {
    return keys_in_doubt.contains(key) ? kUnknownState : VersionsOf(key).back().state;
  };
  std::optional<StoreModel::KeyChanges> changes = model_.ApplyTxn(op, state_of);
  if (!changes) {
    // If unplaced updates explain the results, replay the transaction all the same. Otherwise later
    // operations on its other keys would be blamed.
    keys_in_doubt = unplaced_.KeysInDoubt(op);
    changes = model_.ApplyTxn(op, state_of);
    inconsistencies_.push_back({Inconsistency::Reason::kWrongState, operation, kNoOperation,
                                changes ? unplaced_.FindCause(op) : std::nullopt});
    if (!changes) return;
    for (const TxnStep& step : StepsOf(history_, op)) {
      if (IsBatchRead(op) && keys_in_doubt.contains(step.key)) {
        VersionsOf(step.key).push_back({op.index, model_.StateOf(step.key, step.value)});
      }
    }
  }
  const bool is_update = IsPlacedUpdate(history_, op);
  for (const auto& [key, state] : *changes) {
    // Attribute an expiry that a read revealed to the original writer.
    VersionsOf(key).push_back(
        {op.index, state, is_update ? operation : VersionsOf(key).back().writer});
    if (is_update) last_update_index_[key] = op.index;
  }
}

std::vector<StateVersion>& LogOrder::VersionsOf(TextId key) {
  return versions_by_key_.try_emplace(key, 1).first->second;
}

}  // namespace tidemark::check
