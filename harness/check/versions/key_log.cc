#include "harness/check/versions/key_log.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "harness/check/describe.h"
#include "harness/check/operation.h"
#include "harness/check/state.h"

namespace tidemark::check {
namespace {

bool IsPlaced(const Operation& op) { return Ok(op) && op.index != 0; }

bool MayBeEqual(TextId a, TextId b) { return a == kMissing || b == kMissing || a == b; }

// Returns whether `reader` may see `observation` after `update`, allowing for the value's expiry.
bool Leaves(const KeyUpdate& update, const Observation& observation, const Operation& reader) {
  if (!observation.present) {
    return update.kind == Item::Kind::kDelete ||
           (update.earliest_expiry != kNever && reader.returned >= update.earliest_expiry);
  }
  return update.kind == Item::Kind::kWrite && MayBeEqual(update.value, observation.value) &&
         (observation.mod_index == 0 || update.index == 0 || observation.mod_index == update.index);
}

}  // namespace

// Adds the updates without a known index first, and the rest in log order, because a transaction
// may inherit the TTL of an earlier update.
KeyLog::KeyLog(const History& history) : history_(history) {
  const std::vector<Operation>& operations = history.operations();
  std::vector<std::pair<uint64_t, uint32_t>> updates;
  for (uint32_t i = 0; i < operations.size(); ++i) {
    const Operation& op = operations[i];
    if (IsUpdate(op) && op.outcome != Outcome::kFailed) {
      updates.emplace_back(IsPlaced(op) ? op.index : 0, i);
    }
  }
  std::sort(updates.begin(), updates.end());
  for (const auto& [index, i] : updates) AddUpdates(i, operations[i]);
}

void KeyLog::AddUpdates(uint32_t operation, const Operation& op) {
  if (op.function == Function::kTxn) {
    std::set<TextId> keys;
    for (const TxnStep& step : StepsOf(history_, op)) {
      if (!OnlyReads(step) && keys.insert(step.key).second) AddSteps(operation, op, step.key);
    }
    return;
  }
  const Item::Kind kind =
      op.function == Function::kDelete ? Item::Kind::kDelete : Item::Kind::kWrite;
  const KeyUpdate update{kind, op.index, operation, op.value, LivesUntil(history_, op)};
  if (IsPlaced(op)) {
    Of(op.key).placed[op.index] = update;
  } else {
    Of(op.key).open.push_back(update);
  }
}

void KeyLog::AddSteps(uint32_t operation, const Operation& op, TextId key) {
  KeyUpdates& updates = Of(key);
  KeyUpdate update{Item::Kind::kWrite, op.index, operation};
  update.keeps_ttl = true;
  // Whether the key existed before the transaction, as far as the first step shows.
  bool existed = false;
  bool is_first = true;
  bool changes = false;
  bool may_change = false;
  for (const TxnStep& step : StepsOf(history_, op)) {
    if (step.key != key || OnlyReads(step)) continue;
    const bool adds = step.kind == TxnStep::Kind::kAdd;
    const bool found_none = Ok(op) && step.value == kMissing;
    if (is_first && IsPlaced(op) && step.keeps_ttl)
      update.earliest_expiry = FoundAt(updates, op.index, op).earliest_expiry;
    if (std::exchange(is_first, false) && IsPlaced(op) && IsExact(step) && !found_none) {
      const KeyUpdate found = FoundAt(updates, op.index, op);
      existed = !adds || IntegerIn(history_.Text(step.value)) != step.number;
      const bool has_expired =
          !existed && found.value != kMissing && IntegerIn(history_.Text(found.value)) != 0;
      update.value = found.value;
      if (!has_expired) update.earliest_expiry = found.earliest_expiry;
    }
    if (SetsTtl(step)) {
      if (found_none || update.kind == Item::Kind::kDelete) continue;
      const bool replaces = step.kind == TxnStep::Kind::kSetTtl;
      changes = changes || replaces || update.earliest_expiry == kNever;
      may_change = true;
      update.earliest_expiry =
          std::min(LivesUntil(op, step.number), replaces ? kNever : update.earliest_expiry);
      update.keeps_ttl = update.keeps_ttl && !replaces;
      continue;
    }
    const bool deletes = step.kind == TxnStep::Kind::kDelete;
    update.kind = deletes ? Item::Kind::kDelete : Item::Kind::kWrite;
    update.value = adds || step.kind == TxnStep::Kind::kWrite ? step.value : kMissing;
    if (!adds && !step.keeps_ttl) {
      update.earliest_expiry = kNever;
      update.keeps_ttl = false;
    }
    // A key that is created and deleted again has not changed.
    changes = !deletes || existed;
    may_change = may_change || !found_none || !deletes;
  }
  if (IsPlaced(op) && changes) {
    updates.placed[op.index] = update;
  } else if (may_change) {
    updates.open.push_back(update);
  }
}

KeyUpdate KeyLog::FoundAt(const KeyUpdates& updates, uint64_t index, const Operation& op) const {
  KeyUpdate found = std::prev(updates.placed.upper_bound(index - 1))->second;
  if (found.kind != Item::Kind::kWrite) found = {.index = found.index};
  for (const KeyUpdate& open : updates.open) {
    if (!MayLie(open, found.index, index - 1, op)) continue;
    found.value = kMissing;
    found.earliest_expiry = std::min(found.earliest_expiry, open.earliest_expiry);
  }
  return found;
}

KeyUpdates& KeyLog::Of(TextId key) {
  KeyUpdates*& updates = by_key_[key];
  if (updates == nullptr) {
    updates = &by_rank_[RankOf(history_.Text(key))];
    updates->key = key;
  }
  return *updates;
}

bool KeyLog::BeganAfter(const KeyUpdate& update, const Operation& reader) const {
  return history_.operations()[update.operation].invoked > reader.returned;
}

bool KeyLog::MayLie(const KeyUpdate& open, uint64_t after, uint64_t high,
                    const Operation& reader) const {
  return !BeganAfter(open, reader) &&
         (open.index == 0 || (open.index > after && open.index <= high));
}

MatchResult KeyLog::Learn(uint32_t operation, const Item& change) {
  const Operation& watcher = history_.operations()[operation];
  KeyUpdates& updates = Of(change.key);
  const KeyUpdate& last = std::prev(updates.placed.upper_bound(change.index))->second;
  const auto is_it = [&](const KeyUpdate& update) {
    return update.kind == change.kind && MayBeEqual(update.value, change.value);
  };
  if (last.index == change.index) {
    if (!is_it(last)) return {MatchResult::Kind::kWrong, &last};
    if (change.kind == Item::Kind::kExpire && watcher.returned < last.earliest_expiry)
      return {MatchResult::Kind::kExpiredEarly, &last};
    if (BeganAfter(last, watcher)) return {MatchResult::Kind::kFromFuture, &last};
    return {};
  }
  if (change.kind == Item::Kind::kExpire) return LearnExpiry(watcher, change.index, &updates);
  const auto may_be_it = [&](const KeyUpdate& open) {
    return is_it(open) && MayLie(open, change.index - 1, change.index, watcher);
  };
  const auto first = std::find_if(updates.open.begin(), updates.open.end(), may_be_it);
  if (first == updates.open.end()) return {MatchResult::Kind::kWrong, &last};
  KeyUpdate& learned = updates.placed[change.index] = *first;
  learned.index = change.index;
  if (change.value != kMissing) learned.value = change.value;
  // If several indeterminate updates could have caused the change, record only what they have in
  // common, and keep them all in `updates.open`.
  bool only = true;
  for (auto other = std::next(first); other != updates.open.end(); ++other) {
    if (!may_be_it(*other)) continue;
    only = false;
    learned.value = change.value;
    const std::vector<Operation>& operations = history_.operations();
    if (operations[other->operation].invoked < operations[learned.operation].invoked)
      learned.operation = other->operation;
    learned.earliest_expiry = std::min(learned.earliest_expiry, other->earliest_expiry);
    learned.keeps_ttl = learned.keeps_ttl || other->keeps_ttl;
  }
  if (learned.keeps_ttl) {
    const int64_t kept = FoundAt(updates, change.index, watcher).earliest_expiry;
    learned.earliest_expiry = std::min(learned.earliest_expiry, kept);
  }
  if (only) updates.open.erase(first);
  return {};
}

MatchResult KeyLog::LearnExpiry(const Operation& watcher, uint64_t index, KeyUpdates* updates) {
  const KeyUpdate& last = std::prev(updates->placed.upper_bound(index))->second;
  KeyUpdate expiry;
  const auto consider = [&](const KeyUpdate& write) {
    if (write.kind != Item::Kind::kWrite || write.earliest_expiry >= expiry.earliest_expiry) return;
    expiry.earliest_expiry = write.earliest_expiry;
    expiry.operation = write.operation;
  };
  consider(last);
  for (const KeyUpdate& open : updates->open) {
    if (MayLie(open, last.index, index, watcher)) consider(open);
  }
  if (expiry.earliest_expiry == kNever) return {MatchResult::Kind::kWrong, &last};
  expiry.kind = Item::Kind::kExpire;
  expiry.index = index;
  const KeyUpdate& placed = updates->placed[index] = expiry;
  return watcher.returned < placed.earliest_expiry
             ? MatchResult{MatchResult::Kind::kExpiredEarly, &placed}
             : MatchResult();
}

MatchResult KeyLog::Judge(uint32_t operation, TextId key, const Observation& observation,
                          uint64_t low, uint64_t high) const {
  const Operation& reader = history_.operations()[operation];
  const auto found = by_key_.find(key);
  const KeyUpdates& updates = found == by_key_.end() ? unwritten_ : *found->second;
  const auto first = std::prev(updates.placed.upper_bound(low));
  if (first->first != 0 && BeganAfter(first->second, reader))
    return {MatchResult::Kind::kFromFuture, &first->second};
  MatchResult inconsistency = {MatchResult::Kind::kWrong, &first->second};
  for (auto at = first; at != updates.placed.end() && at->first <= high; ++at) {
    const KeyUpdate& update = at->second;
    if (at != first && Before(history_, operation, update.operation)) break;
    if (Leaves(update, observation, reader) && observation.mod_index <= update.index) return {};
    if (!observation.present && update.earliest_expiry != kNever) {
      inconsistency = {MatchResult::Kind::kExpiredEarly, &update};
    }
  }
  if (observation.mod_index != 0 &&
      (observation.mod_index <= first->first || observation.mod_index > high)) {
    return inconsistency;
  }
  const bool explained =
      std::any_of(updates.open.begin(), updates.open.end(), [&](const KeyUpdate& open) {
        return MayLie(open, first->first, high, reader) && Leaves(open, observation, reader);
      });
  return explained ? MatchResult() : inconsistency;
}

MatchResult KeyLog::See(uint32_t operation, TextId key, const Observation& observation,
                        uint64_t index) {
  const MatchResult fit = Judge(operation, key, observation, index, index);
  const auto found = by_key_.find(key);
  if (!fit.fits() || found == by_key_.end() || !found->second->open.empty()) return fit;
  KeyUpdate& update = std::prev(found->second->placed.upper_bound(index))->second;
  if (update.kind != Item::Kind::kWrite) return fit;
  if (observation.present) {
    if (index > update.last_seen.index) update.last_seen = {index, operation};
  } else if (!update.first_missed || index < update.first_missed->index) {
    update.first_missed = {index, operation};
  }
  return fit;
}

std::vector<const KeyUpdates*> KeyLog::In(const KeyRange& range) const {
  std::vector<const KeyUpdates*> keys;
  for (auto at = by_rank_.lower_bound(range.low()); at != by_rank_.end(); ++at) {
    if (!range.HasRank(at->first)) break;
    keys.push_back(&at->second);
  }
  return keys;
}

Description KeyLog::UpdateText(const MatchResult& mismatch) const {
  const KeyUpdate& update = *mismatch.update;
  if (update.index == 0) return Compose("nobody had written it");
  const Description write = Describe(history_, update.operation);
  if (mismatch.kind == MatchResult::Kind::kFromFuture)
    return Compose("the reply came before the beginning of ", write);
  if (update.kind != Item::Kind::kExpire) return Compose("its last change was ", write);
  return Compose("what ", write, " wrote had expired at index ", update.index);
}

Description KeyLog::EarlyText(const KeyUpdate& update) const {
  return Compose(", although ", Describe(history_, update.operation),
                 " may not expire before time ", update.earliest_expiry);
}

}  // namespace tidemark::check
