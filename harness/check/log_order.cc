#include "harness/check/log_order.h"

#include <algorithm>
#include <iterator>
#include <tuple>

#include "harness/check/operation.h"

namespace tidemark::check {
namespace {

struct Placed {
  uint64_t index;
  uint32_t operation;
  bool read;  // a read sorts after the update with the same index

  bool operator<(const Placed& other) const {
    return std::tie(index, read, operation) < std::tie(other.index, other.read, other.operation);
  }
};

std::vector<Placed> InOrderOfLog(const History& history) {
  const std::vector<Operation>& operations = history.operations();
  std::vector<Placed> placed;
  placed.reserve(operations.size());
  for (uint32_t i = 0; i < operations.size(); ++i) {
    const Operation& op = operations[i];
    if (HasOwnIndex(history, op)) {
      placed.push_back({op.index, i, false});
    } else if (HasIndex(op) &&
               (HasSteps(op) ? Ok(op) : !IsListing(op) && ShowsState(history, op))) {
      placed.push_back({op.index, i, true});
    }
  }
  std::sort(placed.begin(), placed.end());
  return placed;
}

}  // namespace

bool HasOwnIndex(const History& history, const Operation& op) {
  return op.index != 0 && IsUpdate(op) && op.outcome != Outcome::kFailed &&
         !ChangedNothing(history, op);
}

LogOrder::LogOrder(const History& history, const Model& model, const Unplaced& unplaced)
    : history_(history), model_(model), unplaced_(unplaced) {
  const std::vector<Placed> placed = InOrderOfLog(history);
  const Placed* update_before = nullptr;
  for (const Placed& here : placed) {
    if (!here.read) {
      if (update_before != nullptr && update_before->index == here.index) {
        inconsistencies_.push_back(
            {Inconsistency::Why::kSameIndex, here.operation, update_before->operation});
      }
      update_before = &here;
    }
    Replay(here.operation);
  }
}

std::span<const Version> LogOrder::From(TextId key, uint64_t index) {
  const std::vector<Version>& versions = Of(key);
  return {std::prev(std::ranges::upper_bound(versions, index, {}, &Version::index)),
          versions.end()};
}

uint64_t LogOrder::LastWith(TextId key, TextId value) {
  auto& indexes = last_with_[key];
  if (indexes.empty()) {
    for (const Version& version : Of(key)) indexes[version.state] = version.index;
  }
  return indexes[model_.Of(key, value)];
}

std::optional<uint32_t> LogOrder::Explains(const Operation& op, const Version& held) const {
  // An unplaced update matters only if it comes after an acknowledged write of `held`. That does
  // not hold for a transaction, which may have kept a value that an unplaced update had written.
  int64_t after = INT64_MIN;
  if (held.operation != kNone) {
    const Operation& writer = history_.operations()[held.operation];
    if (Ok(writer) && !HasSteps(writer)) after = writer.invoked;
  }
  const auto used = used_.find({op.key, ReportedValue(op).value_or(kMissing)});
  return unplaced_.Explains(op, after, used == used_.end() ? 0 : used->second);
}

std::optional<bool> LogOrder::TakesEffect(const Operation& op) {
  std::optional<bool> hold = true;
  for (const auto& [key, index] : history_.details(op).conditions) {
    const State state = Of(key).back().state;
    if (state == kUnknown || model_.MayHaveExpired(key, state, op) ||
        unplaced_.ChangerOf(op, key)) {
      hold = std::nullopt;
    } else if (index != (state == kNothing ? 0 : changed_[key])) {
      return false;
    }
  }
  for (const TxnStep& step : StepsOf(history_, op)) {
    State state = Of(step.key).back().state;
    if (OnlyReads(step) || !model_.MayHaveExpired(step.key, state, op)) continue;
    if (!model_.Step(step, false, &state)) return std::nullopt;  // such as an append to a number
  }
  return hold;
}

void LogOrder::Forget(uint32_t operation, const Operation& op) {
  if (!HasSteps(op)) Of(op.key).push_back({op.index, kUnknown, operation});
  for (const TxnStep& step : StepsOf(history_, op)) {
    if (!OnlyReads(step)) Of(step.key).push_back({op.index, kUnknown, operation});
  }
}

void LogOrder::Replay(uint32_t operation) {
  const Operation& op = history_.operations()[operation];
  // An unanswered update has its entry in the log even if its conditions did not hold.
  const std::optional<bool> applies = Indeterminate(op) ? TakesEffect(op) : true;
  if (!applies) return Forget(operation, op);
  if (!*applies) return;
  if (HasSteps(op)) return ReplayTxn(operation, op);
  std::vector<Version>& versions = Of(op.key);
  const Version held = versions.back();
  // No unplaced update lies between two replies at one index.
  const bool has_room = shown_[op.key] != op.index;
  if (Ok(op) || ReportedValue(op)) shown_[op.key] = op.index;
  if (const std::optional<State> left = model_.Apply(op, held.state)) {
    // If a read revealed that the key expired, attribute the new version to the original writer.
    // The read may be stale, so its time does not tell when the key expired.
    const uint32_t writer = HasOwnIndex(history_, op) ? operation : held.operation;
    // Nothing shows whether an unanswered cas came before or after the value expired.
    const bool open = Indeterminate(op) && op.function == Function::kCas &&
                      model_.MayHaveExpired(op.key, held.state, op);
    if (*left != held.state) versions.push_back({op.index, open ? kUnknown : *left, writer});
    const bool refused = Indeterminate(op) && op.function == Function::kCas &&
                         *left == held.state && held.state != model_.Of(op.key, op.from);
    if (writer == operation && !refused) changed_[op.key] = op.index;
    return;
  }
  const std::optional<uint32_t> cause = has_room ? Explains(op, held) : std::nullopt;
  inconsistencies_.push_back({Inconsistency::Why::kState, operation, held.operation, cause});
  if (Ok(op) && WritesValue(op)) {
    // The write's reply contradicts the log, but it was acknowledged, so check later operations as
    // if the write had taken effect.
    versions.push_back({op.index, model_.Of(op.key, op.value), operation});
    changed_[op.key] = op.index;
  } else if (const std::optional<TextId> reported = ReportedValue(op); reported && cause) {
    // The reply shows that the unplaced update has taken effect by this index.
    versions.push_back({op.index, model_.Of(op.key, *reported)});
    ++used_[{op.key, *reported}];
  }
}

void LogOrder::ReplayTxn(uint32_t operation, const Operation& op) {
  absl::flat_hash_set<TextId> in_doubt;
  const auto held = [&](TextId key) {
    return in_doubt.contains(key) ? kUnknown : Of(key).back().state;
  };
  std::optional<Model::Changes> changes = model_.ApplyTxn(op, held);
  if (!changes) {
    // If unplaced updates explain the results, replay the transaction all the same. Otherwise later
    // operations on its other keys would be blamed.
    in_doubt = unplaced_.KeysInDoubt(op);
    changes = model_.ApplyTxn(op, held);
    inconsistencies_.push_back({Inconsistency::Why::kState, operation, kNone,
                                changes ? unplaced_.Explains(op) : std::nullopt});
    if (!changes) return;
    for (const TxnStep& step : StepsOf(history_, op)) {
      if (IsBatch(op) && in_doubt.contains(step.key))
        Of(step.key).push_back({op.index, model_.Of(step.key, step.value)});
    }
  }
  const bool writes = HasOwnIndex(history_, op);
  for (const auto& [key, state] : *changes) {
    // Attribute an expiry that a read revealed to the original writer.
    Of(key).push_back({op.index, state, writes ? operation : Of(key).back().operation});
    if (writes) changed_[key] = op.index;
  }
}

std::vector<Version>& LogOrder::Of(TextId key) {
  return versions_.try_emplace(key, 1).first->second;
}

}  // namespace tidemark::check
