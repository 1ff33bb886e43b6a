#include "node/replica/local_copy.h"

#include <algorithm>
#include <map>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "node/kv/data/sort_key.h"

namespace tidemark::replica {

using protocol::FeedChange;
using protocol::FeedOk;
using protocol::FeedTick;
using protocol::LogIndex;

namespace {

std::optional<kv::TermHistory> TermHistoryOf(const protocol::FeedHeader& header, uint32_t cluster) {
  kv::TermHistory history;
  history.SetCluster(cluster);
  protocol::Session previous_term;
  for (const protocol::Session& term : header.terms) {
    if (term.index <= previous_term.index || term.term <= previous_term.term) return std::nullopt;
    history.BeginTerm(term.index, term.term, term.stamp);
    previous_term = term;
  }
  for (const protocol::FeedParent& parent : header.parents) {
    history.AddParent({parent.cluster, parent.last_index});
  }
  return history;
}

bool IsWellFormed(const FeedChange& change) {
  const bool is_write = change.kind == protocol::Change::Kind::kWrite;
  const bool is_delta = change.value.empty() ? change.ttl_ms != 0 || change.deadline_ms != 0
                                             : kv::IsList(change.value) && change.value != "[]";
  return !change.key.empty() && change.key.size() <= kMaxLimits.key_bytes &&
         (change.base_mod_index == 0
              ? is_write != change.value.empty()
              : is_write && is_delta && change.base_mod_index < change.index) &&
         change.value.size() <= kMaxLimits.value_bytes && change.ttl_ms <= protocol::kMaxTtlMs &&
         change.deadline_ms <= kv::kMaxClockMs + protocol::kMaxTtlMs &&
         (change.ttl_ms == 0 || change.deadline_ms == 0);
}

// Whether `entries` are sorted by log index, and lie within the index range of `page`.
template <typename Entry>
bool AreInOrder(const std::vector<Entry>& entries, const FeedOk& page) {
  return entries.empty() ||
         (std::ranges::is_sorted(entries, {}, &Entry::index) &&
          entries.front().index > page.after_index && entries.back().index <= page.position.index);
}

}  // namespace

absl::Status LocalCopy::ValidatePage(const FeedOk& page, const kv::TermHistory& history) const {
  const auto is_in_history = [&](const protocol::Session& session) {
    return history.ValidateToken(session, page.position.index) == protocol::Verdict::kValid;
  };
  // Reject the page if the upstream's list of terms contradicts the page's last entry or this
  // replica's. With such a list, the replica would accept session tokens for writes that it lacks.
  if (!is_in_history(page.position) || (position_ && !is_in_history(*position_))) {
    return absl::InvalidArgumentError("it is of another history");
  }
  if (page.after_index != position_.value_or(page.position).index) {
    return absl::InvalidArgumentError("it does not begin where the last one has ended");
  }
  const auto is_loadable = [&](const FeedChange& key) {
    return IsWellFormed(key) && key.base_mod_index == 0 && !key.value.empty() &&
           key.index <= page.position.index;
  };
  const auto has_valid_clock = [](const FeedTick& tick) {
    return tick.clock_ms <= kv::kMaxClockMs;
  };
  const bool has_valid_header = !page.header || (AreValidLimits(page.header->limits) &&
                                                 page.header->clock_ms <= kv::kMaxClockMs);
  if (!has_valid_header || !AreInOrder(page.changes, page) || !AreInOrder(page.ticks, page) ||
      !std::ranges::all_of(page.changes, IsWellFormed) ||
      !std::ranges::all_of(page.ticks, has_valid_clock) ||
      !std::ranges::all_of(page.keys, is_loadable) || (is_loaded_ && !page.keys.empty())) {
    return absl::InvalidArgumentError("it is malformed");
  }
  return std::ranges::any_of(page.changes, &FeedChange::base_mod_index) ? ValidateDeltas(page)
                                                                        : absl::OkStatus();
}

absl::Status LocalCopy::ValidateDeltas(const FeedOk& page) const {
  struct KeyState {
    LogIndex index = 0;  // zero: the key is missing
    bool is_list = false;
    size_t bytes = 0;
    LogIndex last_change_index = 0;  // the log index of the key's last change in this page
  };
  std::map<std::string_view, KeyState> key_states;
  for (const FeedChange& change : page.changes) {
    const auto [entry, is_new] = key_states.try_emplace(change.key);
    KeyState& state = entry->second;
    if (const kv::Item* const item = is_new ? data_.FindItem(change.key) : nullptr) {
      state = {item->version().mod_index, kv::IsList(item->value()), item->value().size()};
    }
    if (std::exchange(state.last_change_index, change.index) == change.index) {
      return absl::InvalidArgumentError("an entry changes a key twice");
    }
    const std::string& value = change.value;
    if (change.base_mod_index == 0) {
      state = {value.empty() ? 0 : change.index, kv::IsList(value), value.size(), change.index};
    } else if (state.index != 0 || IsKeyLoaded(change.key)) {
      if (!value.empty()) state.bytes += value.size() - 2;
      if (state.index != change.base_mod_index || (!value.empty() && !state.is_list) ||
          state.bytes > kMaxLimits.value_bytes) {
        return absl::DataLossError("a change applies to another version of its key");
      }
      state.index = change.index;
    }
  }
  return absl::OkStatus();
}

std::unique_ptr<LocalCopy> LocalCopy::Clone() const {
  auto clone = std::make_unique<LocalCopy>();
  for (const kv::Item* const item : data_.Select({}, data_.size() + 1)) {
    clone->data_.Put(item->key(), item->value(), item->version());
  }
  clone->history_ = history_;
  clone->limits_ = limits_;
  clone->versioning_ = versioning_;
  clone->position_ = position_;
  clone->is_loaded_ = true;
  return clone;
}

bool LocalCopy::IsKeyLoaded(std::string_view key) const {
  return is_loaded_ || (!last_loaded_key_.empty() && !kv::StrictKeyLess(last_loaded_key_, key));
}

absl::Status LocalCopy::Apply(const FeedOk& page, server::ChangeHistory* change_history) {
  std::optional<kv::TermHistory> history;
  if (page.header) history = TermHistoryOf(*page.header, page.position.cluster);
  if (page.header && !history) return absl::InvalidArgumentError("its terms are out of order");
  if (absl::Status status = ValidatePage(page, history ? *history : history_); !status.ok()) {
    return status;
  }
  if (history) {
    history_ = *std::move(history);
    limits_ = page.header->limits;
    if (!versioning_) versioning_ = kv::VersioningState{.clock_ms = page.header->clock_ms};
  }

  auto tick = page.ticks.begin();
  const auto apply_ticks_up_to = [&](LogIndex index) {
    for (; tick != page.ticks.end() && tick->index <= index; ++tick) {
      Apply(*tick);
      if (change_history != nullptr) change_history->Add(*tick);
    }
  };
  for (auto entry_begin = page.changes.begin(), entry_end = entry_begin;
       entry_begin != page.changes.end(); entry_begin = entry_end) {
    apply_ticks_up_to(entry_begin->index);
    for (; entry_end != page.changes.end() && entry_end->index == entry_begin->index; ++entry_end) {
      Apply(*entry_end);
    }
    if (change_history != nullptr) change_history->Add(std::span(entry_begin, entry_end), *this);
  }
  apply_ticks_up_to(page.position.index);

  for (const FeedChange& key : page.keys) Apply(key);
  if (!page.keys.empty()) last_loaded_key_ = page.keys.back().key;
  is_loaded_ = is_loaded_ || page.ends_load;
  position_ = page.position;
  return absl::OkStatus();
}

void LocalCopy::Apply(const FeedChange& change) {
  if (change.base_mod_index != 0) return ApplyDelta(change);
  if (change.value.empty()) {
    data_.Erase(change.key);
  } else {
    data_.Put(change.key, change.value, {change.index, change.ttl_ms, change.deadline_ms});
  }
}

void LocalCopy::ApplyDelta(const FeedChange& change) {
  if (data_.FindItem(change.key) == nullptr) return;  // not loaded yet; a later page brings the key
  if (const std::string_view list = change.value; !list.empty()) {
    data_.Append(change.key, list.substr(1, list.size() - 2), change.index);
  }
  const kv::KeyVersion version{change.index, change.ttl_ms, change.deadline_ms};
  if (version.expires()) data_.SetExpiry(*data_.FindItem(change.key), version);
}

// Advances the replicated clock, and gives deadlines to new keys with a TTL. Does not delete
// expired keys: the upstream sends those deletions as changes.
void LocalCopy::Apply(const FeedTick& tick) {
  versioning_->clock_ms = tick.clock_ms;
  while (const kv::Item* const item = data_.FirstExpiring(kv::ExpiryQueue::kAwaitingDeadline)) {
    const kv::KeyVersion version = item->version();
    const bool gets_deadline =
        version.mod_index < tick.first_unassigned_index ||
        (version.mod_index == tick.first_unassigned_index && !tick.first_unassigned_key.empty() &&
         kv::StrictKeyLess(item->key(), tick.first_unassigned_key));
    if (!gets_deadline) break;
    data_.AssignDeadline(*item, tick.clock_ms + version.ttl_ms);
  }
}

}  // namespace tidemark::replica
