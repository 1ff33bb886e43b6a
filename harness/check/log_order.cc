#include "harness/check/log_order.h"

#include <algorithm>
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

std::vector<Placed> InOrderOfLog(const std::vector<Operation>& operations) {
  std::vector<Placed> placed;
  placed.reserve(operations.size());
  for (uint32_t i = 0; i < operations.size(); ++i) {
    const Operation& op = operations[i];
    if (HasOwnIndex(op)) {
      placed.push_back({op.index, i, false});
    } else if (HasIndex(op) && (IsBatch(op) ? Ok(op) : IsRead(op) && ReportedValue(op))) {
      placed.push_back({op.index, i, true});
    }
  }
  std::sort(placed.begin(), placed.end());
  return placed;
}

}  // namespace

bool HasOwnIndex(const Operation& op) {
  if (op.index == 0 || !IsUpdate(op)) return false;
  if (op.outcome != Outcome::kFailed) return true;
  return op.observed && op.function != Function::kTxn;
}

LogOrder::LogOrder(const History& history, const Model& model) : history_(history), model_(model) {
  const std::vector<Placed> placed = InOrderOfLog(history.operations());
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

uint32_t LogOrder::VersionAt(TextId key, uint64_t min, uint64_t index) {
  uint32_t& now = Of(key).now;
  now = Follow(now, min);
  return Follow(now, index);
}

uint32_t LogOrder::Follow(uint32_t version, uint64_t index) const {
  for (uint32_t next = versions_[version].next; next != kNone && versions_[next].index <= index;
       next = versions_[version].next) {
    version = next;
  }
  return version;
}

void LogOrder::Replay(uint32_t operation) {
  const Operation& op = history_.operations()[operation];
  if (HasSteps(op)) return ReplayTxn(operation, op);
  const Version& held = versions_[Of(op.key).last];
  const std::optional<State> left = model_.Apply(op, held.state);
  if (!left) {
    inconsistencies_.push_back({Inconsistency::Why::kState, operation, held.operation});
    // The write's reply contradicts the log, but it was acknowledged, so check later operations as
    // if the write had taken effect.
    if (Ok(op) && WritesValue(op)) Set(op.key, model_.Of(op.key, op.value), operation);
  } else if (*left != held.state) {
    const uint32_t writer = held.operation;
    Set(op.key, *left, operation);
    // If a read revealed that the key expired, attribute the new version to the original writer.
    // The read may be stale, so its time does not tell when the key expired.
    if (IsRead(op)) versions_.back().operation = writer;
  }
}

void LogOrder::ReplayTxn(uint32_t operation, const Operation& op) {
  const auto held = [this](TextId key) { return versions_[Of(key).last].state; };
  const std::optional<Model::Changes> changes = model_.ApplyTxn(op, held);
  if (!changes) {
    inconsistencies_.push_back({Inconsistency::Why::kState, operation, kNone});
    return;
  }
  for (const auto& [key, state] : *changes) {
    const uint32_t writer = versions_[Of(key).last].operation;
    Set(key, state, operation);
    // Attribute an expiry that a batch read revealed to the original writer.
    if (IsBatch(op)) versions_.back().operation = writer;
  }
}

LogOrder::Key& LogOrder::Of(TextId key) {
  auto [found, is_new] = keys_.try_emplace(key);
  if (is_new) {
    const uint32_t number = static_cast<uint32_t>(versions_.size());
    versions_.push_back({});
    found->second = {number, number};
  }
  return found->second;
}

void LogOrder::Set(TextId key, State state, uint32_t operation) {
  Key& of_key = Of(key);
  const uint32_t number = static_cast<uint32_t>(versions_.size());
  versions_[of_key.last].next = number;
  of_key.last = number;
  versions_.push_back({history_.operations()[operation].index, state, operation, kNone});
}

}  // namespace tidemark::check
