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

bool IsPlaced(const Operation& op) { return Succeeded(op) && op.index != 0; }

bool MayBeEqual(TextId a, TextId b) { return a == kMissing || b == kMissing || a == b; }

// Returns whether `reader` may see `observation` after `update`, allowing for the value's expiry.
bool MayResultIn(const KeyUpdate& update, const KeyObservation& observation,
                 const Operation& reader) {
  if (!observation.is_present) {
    return update.kind == ListingItem::Kind::kDelete ||
           (update.earliest_expiry != kNever && reader.returned >= update.earliest_expiry);
  }
  return update.kind == ListingItem::Kind::kWrite && MayBeEqual(update.value, observation.value) &&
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
  const ListingItem::Kind kind =
      op.function == Function::kDelete ? ListingItem::Kind::kDelete : ListingItem::Kind::kWrite;
  const KeyUpdate update{kind, op.index, operation, op.value, EarliestExpiry(history_, op)};
  if (IsPlaced(op)) {
    UpdatesOf(op.key).placed[op.index] = update;
  } else {
    UpdatesOf(op.key).uncertain.push_back(update);
  }
}

void KeyLog::AddSteps(uint32_t operation, const Operation& op, TextId key) {
  KeyUpdates& updates = UpdatesOf(key);
  KeyUpdate update{ListingItem::Kind::kWrite, op.index, operation};
  update.keeps_ttl = true;
  // Whether the key existed before the transaction, as far as the first step shows.
  bool existed = false;
  bool is_first_step = true;
  bool does_change = false;
  bool may_change = false;
  for (const TxnStep& step : StepsOf(history_, op)) {
    if (step.key != key || OnlyReads(step)) continue;
    const bool is_add = step.kind == TxnStep::Kind::kAdd;
    const bool found_none = Succeeded(op) && step.value == kMissing;
    if (is_first_step && IsPlaced(op) && step.keeps_ttl) {
      update.earliest_expiry = StateBefore(updates, op.index, op).earliest_expiry;
    }
    if (std::exchange(is_first_step, false) && IsPlaced(op) && HasExactResult(step) &&
        !found_none) {
      const KeyUpdate prior_state = StateBefore(updates, op.index, op);
      existed = !is_add || ParseInteger(history_.Text(step.value)) != step.operand;
      const bool has_expired = !existed && prior_state.value != kMissing &&
                               ParseInteger(history_.Text(prior_state.value)) != 0;
      update.value = prior_state.value;
      if (!has_expired) update.earliest_expiry = prior_state.earliest_expiry;
    }
    if (SetsTtl(step)) {
      if (found_none || update.kind == ListingItem::Kind::kDelete) continue;
      const bool replaces_ttl = step.kind == TxnStep::Kind::kSetTtl;
      does_change = does_change || replaces_ttl || update.earliest_expiry == kNever;
      may_change = true;
      update.earliest_expiry = std::min(EarliestExpiry(op, step.operand),
                                        replaces_ttl ? kNever : update.earliest_expiry);
      update.keeps_ttl = update.keeps_ttl && !replaces_ttl;
      continue;
    }
    const bool is_delete = step.kind == TxnStep::Kind::kDelete;
    update.kind = is_delete ? ListingItem::Kind::kDelete : ListingItem::Kind::kWrite;
    update.value = is_add || step.kind == TxnStep::Kind::kWrite ? step.value : kMissing;
    if (!is_add && !step.keeps_ttl) {
      update.earliest_expiry = kNever;
      update.keeps_ttl = false;
    }
    // A key that is created and deleted again has not changed.
    does_change = !is_delete || existed;
    may_change = may_change || !found_none || !is_delete;
  }
  if (IsPlaced(op) && does_change) {
    updates.placed[op.index] = update;
  } else if (may_change) {
    updates.uncertain.push_back(update);
  }
}

KeyUpdate KeyLog::StateBefore(const KeyUpdates& updates, uint64_t index,
                              const Operation& op) const {
  KeyUpdate prior_state = std::prev(updates.placed.upper_bound(index - 1))->second;
  if (prior_state.kind != ListingItem::Kind::kWrite) prior_state = {.index = prior_state.index};
  for (const KeyUpdate& uncertain : updates.uncertain) {
    if (!MayFallInRange(uncertain, prior_state.index, index - 1, op)) continue;
    prior_state.value = kMissing;
    prior_state.earliest_expiry = std::min(prior_state.earliest_expiry, uncertain.earliest_expiry);
  }
  return prior_state;
}

KeyUpdates& KeyLog::UpdatesOf(TextId key) {
  KeyUpdates*& updates = updates_by_key_[key];
  if (updates == nullptr) {
    updates = &updates_by_sort_key_[SortKeyOf(history_.Text(key))];
    updates->key = key;
  }
  return *updates;
}

bool KeyLog::BeganAfter(const KeyUpdate& update, const Operation& reader) const {
  return history_.operations()[update.operation].invoked > reader.returned;
}

bool KeyLog::MayFallInRange(const KeyUpdate& uncertain, uint64_t after, uint64_t max_index,
                            const Operation& reader) const {
  return !BeganAfter(uncertain, reader) &&
         (uncertain.index == 0 || (uncertain.index > after && uncertain.index <= max_index));
}

MatchResult KeyLog::AddReportedChange(uint32_t operation, const ListingItem& change) {
  const Operation& watcher = history_.operations()[operation];
  KeyUpdates& updates = UpdatesOf(change.key);
  const KeyUpdate& last_update = std::prev(updates.placed.upper_bound(change.index))->second;
  const auto matches_change = [&](const KeyUpdate& update) {
    return update.kind == change.kind && MayBeEqual(update.value, change.value);
  };
  if (last_update.index == change.index) {
    if (!matches_change(last_update)) return {MatchResult::Kind::kMismatch, &last_update};
    if (change.kind == ListingItem::Kind::kExpire &&
        watcher.returned < last_update.earliest_expiry) {
      return {MatchResult::Kind::kExpiredEarly, &last_update};
    }
    if (BeganAfter(last_update, watcher)) return {MatchResult::Kind::kFromFuture, &last_update};
    return {};
  }
  if (change.kind == ListingItem::Kind::kExpire) {
    return AddReportedExpiry(watcher, change.index, &updates);
  }
  const auto may_be_change = [&](const KeyUpdate& uncertain) {
    return matches_change(uncertain) &&
           MayFallInRange(uncertain, change.index - 1, change.index, watcher);
  };
  const auto first_candidate =
      std::find_if(updates.uncertain.begin(), updates.uncertain.end(), may_be_change);
  if (first_candidate == updates.uncertain.end()) {
    return {MatchResult::Kind::kMismatch, &last_update};
  }
  KeyUpdate& learned_update = updates.placed[change.index] = *first_candidate;
  learned_update.index = change.index;
  if (change.value != kMissing) learned_update.value = change.value;
  // If several indeterminate updates could have caused the change, record only what they have in
  // common, and keep them all in `updates.uncertain`.
  bool is_sole_candidate = true;
  for (auto candidate = std::next(first_candidate); candidate != updates.uncertain.end();
       ++candidate) {
    if (!may_be_change(*candidate)) continue;
    is_sole_candidate = false;
    learned_update.value = change.value;
    const std::vector<Operation>& operations = history_.operations();
    if (operations[candidate->operation].invoked < operations[learned_update.operation].invoked) {
      learned_update.operation = candidate->operation;
    }
    learned_update.earliest_expiry =
        std::min(learned_update.earliest_expiry, candidate->earliest_expiry);
    learned_update.keeps_ttl = learned_update.keeps_ttl || candidate->keeps_ttl;
  }
  if (learned_update.keeps_ttl) {
    const int64_t inherited_expiry = StateBefore(updates, change.index, watcher).earliest_expiry;
    learned_update.earliest_expiry = std::min(learned_update.earliest_expiry, inherited_expiry);
  }
  if (is_sole_candidate) updates.uncertain.erase(first_candidate);
  return {};
}

MatchResult KeyLog::AddReportedExpiry(const Operation& watcher, uint64_t index,
                                      KeyUpdates* updates) {
  const KeyUpdate& last_update = std::prev(updates->placed.upper_bound(index))->second;
  KeyUpdate expiry;
  const auto consider = [&](const KeyUpdate& write) {
    if (write.kind != ListingItem::Kind::kWrite ||
        write.earliest_expiry >= expiry.earliest_expiry) {
      return;
    }
    expiry.earliest_expiry = write.earliest_expiry;
    expiry.operation = write.operation;
  };
  consider(last_update);
  for (const KeyUpdate& uncertain : updates->uncertain) {
    if (MayFallInRange(uncertain, last_update.index, index, watcher)) consider(uncertain);
  }
  if (expiry.earliest_expiry == kNever) return {MatchResult::Kind::kMismatch, &last_update};
  expiry.kind = ListingItem::Kind::kExpire;
  expiry.index = index;
  const KeyUpdate& placed = updates->placed[index] = expiry;
  return watcher.returned < placed.earliest_expiry
             ? MatchResult{MatchResult::Kind::kExpiredEarly, &placed}
             : MatchResult();
}

MatchResult KeyLog::Match(uint32_t operation, TextId key, const KeyObservation& observation,
                          uint64_t min_index, uint64_t max_index) const {
  const Operation& reader = history_.operations()[operation];
  const auto key_entry = updates_by_key_.find(key);
  const KeyUpdates& updates = key_entry == updates_by_key_.end() ? no_updates_ : *key_entry->second;
  const auto first_update = std::prev(updates.placed.upper_bound(min_index));
  if (first_update->first != 0 && BeganAfter(first_update->second, reader)) {
    return {MatchResult::Kind::kFromFuture, &first_update->second};
  }
  MatchResult inconsistency = {MatchResult::Kind::kMismatch, &first_update->second};
  for (auto it = first_update; it != updates.placed.end() && it->first <= max_index; ++it) {
    const KeyUpdate& update = it->second;
    if (it != first_update && HappensBefore(history_, operation, update.operation)) break;
    if (MayResultIn(update, observation, reader) && observation.mod_index <= update.index) {
      return {};
    }
    if (!observation.is_present && update.earliest_expiry != kNever) {
      inconsistency = {MatchResult::Kind::kExpiredEarly, &update};
    }
  }
  if (observation.mod_index != 0 &&
      (observation.mod_index <= first_update->first || observation.mod_index > max_index)) {
    return inconsistency;
  }
  const bool is_explained = std::any_of(
      updates.uncertain.begin(), updates.uncertain.end(), [&](const KeyUpdate& uncertain) {
        return MayFallInRange(uncertain, first_update->first, max_index, reader) &&
               MayResultIn(uncertain, observation, reader);
      });
  return is_explained ? MatchResult() : inconsistency;
}

MatchResult KeyLog::MatchAndRecord(uint32_t operation, TextId key,
                                   const KeyObservation& observation, uint64_t index) {
  const MatchResult match = Match(operation, key, observation, index, index);
  const auto key_entry = updates_by_key_.find(key);
  if (!match.matches() || key_entry == updates_by_key_.end() ||
      !key_entry->second->uncertain.empty()) {
    return match;
  }
  KeyUpdate& update = std::prev(key_entry->second->placed.upper_bound(index))->second;
  if (update.kind != ListingItem::Kind::kWrite) return match;
  if (observation.is_present) {
    if (index > update.last_seen.index) update.last_seen = {index, operation};
  } else if (!update.first_seen_missing || index < update.first_seen_missing->index) {
    update.first_seen_missing = {index, operation};
  }
  return match;
}

std::vector<const KeyUpdates*> KeyLog::UpdatesInRange(const KeyRange& range) const {
  std::vector<const KeyUpdates*> keys;
  for (auto it = updates_by_sort_key_.lower_bound(range.begin_sort_key());
       it != updates_by_sort_key_.end(); ++it) {
    if (!range.ContainsSortKey(it->first)) break;
    keys.push_back(&it->second);
  }
  return keys;
}

Description KeyLog::DescribeMismatch(const MatchResult& mismatch) const {
  const KeyUpdate& update = *mismatch.update;
  if (update.index == 0) return Compose("nobody had written it");
  const Description write = Describe(history_, update.operation);
  if (mismatch.kind == MatchResult::Kind::kFromFuture) {
    return Compose("the reply came before the beginning of ", write);
  }
  if (update.kind != ListingItem::Kind::kExpire) return Compose("its last change was ", write);
  return Compose("what ", write, " wrote had expired at index ", update.index);
}

Description KeyLog::DescribeEarlyExpiry(const KeyUpdate& update) const {
  return Compose(", although ", Describe(history_, update.operation),
                 " may not expire before time ", update.earliest_expiry);
}

}  // namespace tidemark::check
