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

std::optional<kv::History> HistoryOf(const protocol::FeedHeader& header, uint32_t cluster) {
  kv::History history;
  history.SetCluster(cluster);
  protocol::Session last;
  for (const protocol::Session& term : header.terms) {
    if (term.index <= last.index || term.term <= last.term) return std::nullopt;
    history.BeginTerm(term.index, term.term, term.stamp);
    last = term;
  }
  for (const protocol::FeedParent& parent : header.parents)
    history.AddParent({parent.cluster, parent.last});
  return history;
}

bool IsWellFormed(const FeedChange& change) {
  const bool writes = change.kind == protocol::Change::Kind::kWrite;
  const bool is_delta = change.value.empty() ? change.ttl_ms != 0 || change.deadline_ms != 0
                                             : kv::IsList(change.value) && change.value != "[]";
  return !change.key.empty() && change.key.size() <= kMaxLimits.key &&
         (change.base == 0 ? writes != change.value.empty()
                           : writes && is_delta && change.base < change.index) &&
         change.value.size() <= kMaxLimits.value && change.ttl_ms <= protocol::kMaxTtlMs &&
         change.deadline_ms <= kv::kMaxClockMs + protocol::kMaxTtlMs &&
         (change.ttl_ms == 0 || change.deadline_ms == 0);
}

// Whether `entries` are sorted by log index, and lie within the index range of `page`.
template <typename Entry>
bool AreInOrder(const std::vector<Entry>& entries, const FeedOk& page) {
  return entries.empty() ||
         (std::ranges::is_sorted(entries, {}, &Entry::index) &&
          entries.front().index > page.after && entries.back().index <= page.position.index);
}

}  // namespace

absl::Status Copy::Check(const FeedOk& page, const kv::History& history) const {
  const auto holds = [&](const protocol::Session& session) {
    return history.Judge(session, page.position.index) == protocol::Verdict::kHolds;
  };
  // Reject the page if the upstream's list of terms contradicts the page's last entry or this
  // replica's. With such a list, the replica would accept session tokens for writes that it lacks.
  if (!holds(page.position) || (position_ && !holds(*position_))) {
    return absl::InvalidArgumentError("it is of another history");
  }
  if (page.after != position_.value_or(page.position).index) {
    return absl::InvalidArgumentError("it does not begin where the last one has ended");
  }
  const auto is_loadable = [&](const FeedChange& key) {
    return IsWellFormed(key) && key.base == 0 && !key.value.empty() &&
           key.index <= page.position.index;
  };
  const auto has_clock = [](const FeedTick& tick) { return tick.clock_ms <= kv::kMaxClockMs; };
  const bool has_valid_header =
      !page.header || (IsPossible(page.header->limits) && page.header->clock_ms <= kv::kMaxClockMs);
  if (!has_valid_header || !AreInOrder(page.changes, page) || !AreInOrder(page.ticks, page) ||
      !std::ranges::all_of(page.changes, IsWellFormed) ||
      !std::ranges::all_of(page.ticks, has_clock) || !std::ranges::all_of(page.keys, is_loadable) ||
      (loaded_ && !page.keys.empty())) {
    return absl::InvalidArgumentError("it is malformed");
  }
  return std::ranges::any_of(page.changes, &FeedChange::base) ? CheckDeltas(page)
                                                              : absl::OkStatus();
}

absl::Status Copy::CheckDeltas(const FeedOk& page) const {
  struct Version {
    LogIndex index = 0;  // zero: the key is missing
    bool is_list = false;
    size_t bytes = 0;
    LogIndex changed_at = 0;  // the log index of the key's last change in this page
  };
  std::map<std::string_view, Version> versions;
  for (const FeedChange& change : page.changes) {
    const auto [at, is_new] = versions.try_emplace(change.key);
    Version& version = at->second;
    if (const kv::Item* const item = is_new ? data_.ItemOf(change.key) : nullptr) {
      version = {item->version().mod_index, kv::IsList(item->text()), item->text().size()};
    }
    if (std::exchange(version.changed_at, change.index) == change.index) {
      return absl::InvalidArgumentError("an entry changes a key twice");
    }
    const std::string& value = change.value;
    if (change.base == 0) {
      version = {value.empty() ? 0 : change.index, kv::IsList(value), value.size(), change.index};
    } else if (version.index != 0 || IsLoaded(change.key)) {
      if (!value.empty()) version.bytes += value.size() - 2;
      if (version.index != change.base || (!value.empty() && !version.is_list) ||
          version.bytes > kMaxLimits.value) {
        return absl::DataLossError("a change applies to another version of its key");
      }
      version.index = change.index;
    }
  }
  return absl::OkStatus();
}

std::unique_ptr<Copy> Copy::Clone() const {
  auto clone = std::make_unique<Copy>();
  for (const kv::Item* const item : data_.Select({}, data_.size() + 1)) {
    clone->data_.Put(item->key(), item->text(), item->version());
  }
  clone->history_ = history_;
  clone->limits_ = limits_;
  clone->versions_ = versions_;
  clone->position_ = position_;
  clone->loaded_ = true;
  return clone;
}

bool Copy::IsLoaded(std::string_view key) const {
  return loaded_ || (!loaded_to_.empty() && !kv::KeyBefore(loaded_to_, key));
}

absl::Status Copy::Apply(const FeedOk& page, server::ChangeHistory* changes) {
  std::optional<kv::History> history;
  if (page.header) history = HistoryOf(*page.header, page.position.cluster);
  if (page.header && !history) return absl::InvalidArgumentError("its terms are out of order");
  if (absl::Status status = Check(page, history ? *history : history_); !status.ok()) return status;
  if (history) {
    history_ = *std::move(history);
    limits_ = page.header->limits;
    if (!versions_) versions_ = kv::Versions{.clock_ms = page.header->clock_ms};
  }

  auto tick = page.ticks.begin();
  const auto tick_up_to = [&](LogIndex index) {
    for (; tick != page.ticks.end() && tick->index <= index; ++tick) {
      Apply(*tick);
      if (changes != nullptr) changes->Add(*tick);
    }
  };
  for (auto entry = page.changes.begin(), end = entry; entry != page.changes.end(); entry = end) {
    tick_up_to(entry->index);
    for (; end != page.changes.end() && end->index == entry->index; ++end) Apply(*end);
    if (changes != nullptr) changes->Add(std::span(entry, end), *this);
  }
  tick_up_to(page.position.index);

  for (const FeedChange& key : page.keys) Apply(key);
  if (!page.keys.empty()) loaded_to_ = page.keys.back().key;
  loaded_ = loaded_ || page.loaded;
  position_ = page.position;
  return absl::OkStatus();
}

void Copy::Apply(const FeedChange& change) {
  if (change.base != 0) return ApplyDelta(change);
  if (change.value.empty()) {
    data_.Erase(change.key);
  } else {
    data_.Put(change.key, change.value, {change.index, change.ttl_ms, change.deadline_ms});
  }
}

void Copy::ApplyDelta(const FeedChange& change) {
  if (data_.ItemOf(change.key) == nullptr) return;  // not loaded yet; a later page brings the key
  if (const std::string_view list = change.value; !list.empty()) {
    data_.Append(change.key, list.substr(1, list.size() - 2), change.index);
  }
  const kv::KeyVersion version{change.index, change.ttl_ms, change.deadline_ms};
  if (version.expires()) data_.SetExpiring(*data_.ItemOf(change.key), version);
}

// Advances the replicated clock, and gives deadlines to new keys with a TTL. Does not delete
// expired keys: the upstream sends those deletions as changes.
void Copy::Apply(const FeedTick& tick) {
  versions_->clock_ms = tick.clock_ms;
  while (const kv::Item* const item = data_.FirstIn(kv::ExpiryQueue::kNew)) {
    const kv::KeyVersion version = item->version();
    const bool is_fixed = version.mod_index < tick.unfixed_index ||
                          (version.mod_index == tick.unfixed_index && !tick.unfixed_key.empty() &&
                           kv::KeyBefore(item->key(), tick.unfixed_key));
    if (!is_fixed) break;
    data_.FixDeadline(*item, tick.clock_ms + version.ttl_ms);
  }
}

}  // namespace tidemark::replica
