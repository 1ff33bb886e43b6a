#include "node/server/watches/change_history.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "protocol/key_order.h"
#include "protocol/limits.h"

namespace tidemark::server {
namespace {

constexpr size_t kMaxChunkBytes = size_t{64} << 10;
constexpr size_t kLongValueBytes = kMaxChunkBytes;
// At most about this many changes are examined for one page, which takes about a millisecond.
constexpr size_t kMaxVisitedChanges = 100'000;
constexpr size_t kFeedPageBytes = size_t{256} << 10;
constexpr size_t kEmptyListBytes = 2;

// Describes, for read replicas, the Tick entry (a step of the replicated clock) that `state` has
// just applied.
protocol::FeedTick MakeFeedTick(const kv::StateMachine& state) {
  const kv::Item* const first_without_deadline =
      state.data().FirstExpiring(kv::ExpiryQueue::kAwaitingDeadline);
  if (first_without_deadline == nullptr) {
    return {state.last_applied(), state.clock_ms(), state.last_applied(), ""};
  }
  return {state.last_applied(), state.clock_ms(), first_without_deadline->version().mod_index,
          std::string(first_without_deadline->key())};
}

// Returns `tick` restricted to the keys with `prefix`, so that it reveals no other key.
protocol::FeedTick RestrictToPrefix(std::string_view prefix, protocol::FeedTick tick) {
  if (prefix.empty() || tick.first_unassigned_key.empty()) return tick;
  if (protocol::HasKeyPrefix(tick.first_unassigned_key, prefix)) return tick;
  if (protocol::KeyLess(prefix, tick.first_unassigned_key)) ++tick.first_unassigned_index;
  tick.first_unassigned_key.clear();
  return tick;
}

// Returns the element of `details` that belongs to the record at `record_index`, or null.
template <typename Detail>
const Detail* FindForRecord(const std::vector<Detail>& details, size_t record_index) {
  const auto found = std::ranges::lower_bound(details, record_index, {}, &Detail::record_index);
  return found != details.end() && found->record_index == record_index ? &*found : nullptr;
}

// Returns the transaction if all its operations are plain writes, and each made one of the
// `change_count` changes. Otherwise returns null.
const protocol::Txn* AsWriteOnlyTxn(const protocol::Operation& operation, size_t change_count) {
  const auto* const txn = std::get_if<protocol::Txn>(&operation);
  if (txn == nullptr || txn->ops.size() != change_count) return nullptr;
  const auto is_write = [](const protocol::TxnOp& op) {
    return op.kind == protocol::TxnOp::Kind::kWrite;
  };
  return std::ranges::all_of(txn->ops, is_write) ? txn : nullptr;
}

bool WatchMatches(const protocol::Watch& watch, std::string_view key) {
  if (!watch.key.empty()) return key == watch.key;
  return watch.prefix.empty() || protocol::HasKeyPrefix(key, watch.prefix);
}

}  // namespace

size_t ChangeBytes(size_t key_bytes, size_t value_bytes, bool meta) {
  return key_bytes + value_bytes + (meta ? 168 : 64);
}

ChangeHistory::ChangeHistory(size_t max_bytes)
    : max_bytes_(max_bytes), chunk_bytes_(std::min(kMaxChunkBytes, max_bytes / 8)) {}

ChangeHistory::~ChangeHistory() = default;

void ChangeHistory::Add(protocol::Operation&& operation, const kv::StateMachine& state) {
  if (std::holds_alternative<protocol::Tick>(operation)) Add(MakeFeedTick(state));
  // For plain writes, take the values from the operation, which saves looking them up in the state.
  auto* const write = std::get_if<protocol::Write>(&operation);
  const protocol::Txn* const write_only_txn =
      AsWriteOnlyTxn(operation, state.changed_keys().size());
  const auto value_of = [&](const kv::ChangedKey& change) -> std::string_view {
    if (write != nullptr) return write->value;
    if (write_only_txn != nullptr) {
      return write_only_txn->ops[&change - state.changed_keys().data()].value;
    }
    return change.kind == protocol::Change::Kind::kWrite ? *state.Get(change.key)
                                                         : std::string_view();
  };
  uint64_t answer_bytes = 0;
  for (const kv::ChangedKey& change : state.changed_keys()) {
    answer_bytes += TxnOpAnswerBytes(change.key.size(), value_of(change).size());
  }
  const bool shows_values = answer_bytes <= state.limits().answer_bytes;
  if (write != nullptr && !state.changed_keys().empty()) {
    const bool is_long = write->value.size() >= kLongValueBytes;
    AppendRecord(state.last_applied(), protocol::Change::Kind::kWrite, write->key, write->value,
                 is_long ? &write->value : nullptr);
    return AnnotateLastRecord(!shows_values, write->ttl_ms.value_or(0), 0);
  }
  for (const kv::ChangedKey& change : state.changed_keys()) {
    if (change.base_mod_index != 0) {
      AppendDelta(*state.data().FindItem(change.key), change.base_mod_index, change.base_bytes,
                  state);
    } else {
      AppendRecord(state.last_applied(), change.kind, change.key, value_of(change));
    }
    const kv::Item* const item =
        state.expiring_count() > 0 ? state.data().FindItem(change.key) : nullptr;
    const kv::KeyVersion version = item == nullptr ? kv::KeyVersion() : item->version();
    AnnotateLastRecord(!shows_values, version.ttl_ms, version.deadline_ms);
  }
}

void ChangeHistory::Add(std::span<const protocol::FeedChange> entry_changes,
                        const kv::Keyspace& state) {
  uint64_t answer_bytes = 0;
  for (const protocol::FeedChange& change : entry_changes) {
    const size_t bytes =
        change.base_mod_index == 0 ? change.value.size() : state.data().Get(change.key)->size();
    answer_bytes += TxnOpAnswerBytes(change.key.size(), bytes);
  }
  for (const protocol::FeedChange& change : entry_changes) {
    if (change.base_mod_index == 0) {
      AppendRecord(change.index, change.kind, change.key, change.value);
    } else {
      const kv::Item& item = *state.data().FindItem(change.key);
      size_t base_bytes = item.value().size();
      // Compute the list's size before the append. The appended elements lost their brackets and
      // gained a comma, unless the list was empty.
      if (!change.value.empty()) {
        base_bytes = std::max(base_bytes + 1 - change.value.size(), kEmptyListBytes);
      }
      AppendDelta(item, change.base_mod_index, base_bytes, state);
    }
    AnnotateLastRecord(answer_bytes > state.limits().answer_bytes, change.ttl_ms,
                       change.deadline_ms);
  }
}

// Records a clock tick. It replaces the previous tick if the last two only moved the clock, so that
// ticks do not pile up while no key changes.
void ChangeHistory::Add(const protocol::FeedTick& tick) {
  const bool is_idle =
      !ticks_.empty() && ticks_.back().first_unassigned_index >= ticks_.back().index &&
      (chunks_.empty() || chunks_.back().records.back().index < ticks_.back().index);
  if (is_idle && is_last_tick_idle_) ticks_.pop_back();
  ticks_.push_back(tick);
  is_last_tick_idle_ = is_idle;
}

void ChangeHistory::AnnotateLastRecord(bool hides_value, uint64_t ttl_ms, uint64_t deadline_ms) {
  Chunk& chunk = chunks_.back();
  chunk.records.back().hides_value = hides_value;
  if (ttl_ms == 0 && deadline_ms == 0) return;
  chunk.ttls.push_back({chunk.records.size() - 1, ttl_ms, deadline_ms});
}

void ChangeHistory::AppendRecord(protocol::LogIndex index, protocol::Change::Kind kind,
                                 std::string_view key, std::string_view value,
                                 std::string* long_value) {
  const size_t bytes = sizeof(ChangeRecord) + key.size() + value.size();
  if (chunks_.empty() || chunks_.back().bytes() + bytes > chunk_bytes_) BeginChunk();
  Chunk& chunk = chunks_.back();
  chunk.records.push_back({index, static_cast<uint32_t>(chunk.key_value_data.size()),
                           static_cast<uint32_t>(key.size()), static_cast<uint32_t>(value.size()),
                           static_cast<uint8_t>(kind)});
  chunk.key_value_data.append(key);
  if (long_value != nullptr) {
    chunk.long_value = std::move(*long_value);
  } else {
    chunk.key_value_data.append(value);
  }
  bytes_ += bytes;
}

void ChangeHistory::AppendDelta(const kv::Item& item, protocol::LogIndex base_mod_index,
                                size_t base_bytes, const kv::Keyspace& state) {
  const protocol::LogIndex index = item.version().mod_index;
  const bool use_reference = item.value().size() >= kv::kMinValueRefBytes;
  if (use_reference && value_refs_ == nullptr) {
    value_refs_ = std::make_shared<kv::ValueRefs>(MaxCopiedBytes());
    state.data().SetValueRefs(value_refs_);
  }
  AppendRecord(index, protocol::Change::Kind::kWrite, item.key(),
               use_reference ? std::string_view() : item.value());
  Chunk& chunk = chunks_.back();
  chunk.records.back().value_bytes = static_cast<uint32_t>(item.value().size());
  chunk.deltas.push_back({static_cast<uint32_t>(chunk.records.size() - 1),
                          static_cast<uint32_t>(base_bytes), base_mod_index,
                          use_reference ? value_refs_->Acquire(item.key(), index) : nullptr});
}

void ChangeHistory::BeginChunk() {
  if (!chunks_.empty()) {
    // Release the previous chunk's unused capacity, because a large change may have left most of it
    // empty.
    Chunk& last_chunk = chunks_.back();
    if (last_chunk.key_value_data.size() < last_chunk.key_value_data.capacity() / 2) {
      last_chunk.key_value_data.shrink_to_fit();
    }
    if (last_chunk.records.size() < last_chunk.records.capacity() / 2) {
      last_chunk.records.shrink_to_fit();
    }
  }
  chunks_.push_back(std::exchange(spare_chunk_, {}));
}

void ChangeHistory::ResetAfter(protocol::LogIndex index) {
  compacted_index_ = index;
  chunks_.clear();
  ticks_.clear();
  value_refs_.reset();
  bytes_ = 0;
}

std::shared_ptr<void> ChangeHistory::Retire(std::shared_ptr<void> state) {
  struct RetiredState {
    std::shared_ptr<void> state;
    std::deque<Chunk> chunks;
    std::deque<protocol::FeedTick> ticks;
  };
  const auto retired = std::make_shared<RetiredState>();
  retired->state = std::move(state);
  retired->chunks.swap(chunks_);
  retired->ticks.swap(ticks_);
  return retired;
}

// Returns the memory limit for the long values that the history has copied. It copies such a value
// only when its key is overwritten or deleted. The limit is twice the history's size, because a
// whole history's worth of values may be copied between two calls of Trim.
size_t ChangeHistory::MaxCopiedBytes() const { return 2 * std::max(max_bytes_, kMaxChunkBytes); }

void ChangeHistory::SetMaxBytes(size_t max_bytes) {
  max_bytes_ = max_bytes;
  if (value_refs_ != nullptr) value_refs_->set_max_bytes(MaxCopiedBytes());
}

void ChangeHistory::MoveFrom(ChangeHistory* other) {
  compacted_index_ = other->compacted_index_;
  chunks_ = std::exchange(other->chunks_, {});
  bytes_ = std::exchange(other->bytes_, 0);
  value_refs_ = std::move(other->value_refs_);
  ticks_ = std::exchange(other->ticks_, {});
  is_last_tick_idle_ = false;
  Trim();
}

// Drops the oldest chunks until the history fits. Some changes at index `compacted_index_` may
// remain, but are never read.
void ChangeHistory::Trim() {
  while (is_over_limit() &&
         chunks_.front().records.back().index < chunks_.back().records.back().index) {
    Chunk& oldest = chunks_.front();
    compacted_index_ = oldest.records.back().index;
    bytes_ -= oldest.bytes();
    spare_chunk_ = {std::move(oldest.records), std::move(oldest.key_value_data)};
    spare_chunk_.records.clear();
    spare_chunk_.key_value_data.clear();
    chunks_.pop_front();
  }
  if (is_over_limit()) ReleaseCopiedValues();
  while (!ticks_.empty() && ticks_.front().index <= compacted_index_) ticks_.pop_front();
}

// Frees the oldest chunk's copies of overwritten or deleted values, until the history fits its size
// limit. This is needed because even one chunk's copies can exceed the limit.
void ChangeHistory::ReleaseCopiedValues() {
  Chunk& oldest = chunks_.front();
  for (Delta& delta : oldest.deltas) {
    if (!is_over_limit()) return;
    if (delta.value_ref == nullptr || delta.value_ref->is_live) continue;
    compacted_index_ = std::max(compacted_index_, oldest.records[delta.record_index].index);
    delta.value_ref.reset();
  }
}

std::string_view ChangeHistory::Chunk::KeyOf(const ChangeRecord& record) const {
  return {key_value_data.data() + record.key_offset, record.key_bytes};
}

std::string ChangeHistory::Chunk::ValueOf(const ChangeRecord& record, const kv::Keyspace& state,
                                          size_t skipped_bytes) const {
  if (!long_value.empty()) return long_value;
  const size_t bytes = record.value_bytes - skipped_bytes;
  const Delta* const delta = FindForRecord(deltas, &record - records.data());
  if (delta == nullptr || record.value_bytes < kv::kMinValueRefBytes) {
    return key_value_data.substr(record.key_offset + record.key_bytes + skipped_bytes, bytes);
  }
  const kv::ValueRef& ref = *delta->value_ref;
  const std::string_view latest_value =
      ref.is_live ? state.data().Get(ref.key).value() : ref.detached_value;
  TM_ASSERT(latest_value.size() >= record.value_bytes);
  std::string value(latest_value.substr(skipped_bytes, bytes));
  // If the list has grown since this change, restore its closing bracket.
  if (latest_value.size() > record.value_bytes) value.back() = ']';
  return value;
}

protocol::FeedChange ChangeHistory::Chunk::FeedChangeOf(const ChangeRecord& record, bool as_delta,
                                                        const kv::Keyspace& state) const {
  protocol::FeedChange change{record.index, static_cast<protocol::Change::Kind>(record.kind),
                              std::string(KeyOf(record))};
  const auto record_index = static_cast<size_t>(&record - records.data());
  if (const RecordTtl* const ttl = FindForRecord(ttls, record_index)) {
    change.ttl_ms = ttl->ttl_ms;
    change.deadline_ms = ttl->deadline_ms;
  }
  const Delta* const delta = as_delta ? FindForRecord(deltas, record_index) : nullptr;
  if (delta == nullptr) {
    change.value = ValueOf(record, state);
    return change;
  }
  change.base_mod_index = delta->base_mod_index;
  if (delta->base_bytes < record.value_bytes) {
    // Cut out the appended list elements. They follow a comma, or the opening bracket if the list
    // was empty.
    change.value =
        ValueOf(record, state, delta->base_bytes == kEmptyListBytes ? 0 : delta->base_bytes - 1);
    change.value.front() = '[';
  }
  return change;
}

protocol::ChangePage ChangeHistory::ReadPage(const protocol::Watch& watch,
                                             protocol::LogIndex after_index,
                                             const kv::Keyspace& state,
                                             protocol::LogIndex applied_index,
                                             size_t* visited_count) const {
  TM_ASSERT(compacted_index() <= after_index && after_index <= applied_index);
  protocol::ChangePage page;
  const auto finish_at = [&](protocol::LogIndex entry_index) {
    page.since = state.history().TokenAt(entry_index);
    page.complete = entry_index == applied_index;
    return std::move(page);
  };
  const size_t max_visited = *visited_count + kMaxVisitedChanges;
  size_t page_bytes = 0;
  protocol::LogIndex entry_index = after_index;  // the log index of `entry_changes`
  std::vector<RecordRef> entry_changes;
  const auto is_before_page = [after_index](const ChangeRecord& record) {
    return record.index <= after_index;
  };
  auto chunk = std::ranges::partition_point(
      chunks_, [&](const Chunk& item) { return is_before_page(item.records.back()); });
  for (; chunk != chunks_.end(); ++chunk) {
    const auto end = chunk->records.end();
    for (auto it = std::partition_point(chunk->records.begin(), end, is_before_page); it != end;
         ++it) {
      if (it->index != entry_index) {
        if (!AddEntryToPage(entry_changes, watch, state, &page, &page_bytes)) {
          return finish_at(entry_index - 1);
        }
        if (*visited_count >= max_visited) return finish_at(entry_index);
        entry_changes.clear();
        entry_index = it->index;
      }
      ++*visited_count;
      if (WatchMatches(watch, chunk->KeyOf(*it))) entry_changes.push_back({&*chunk, &*it});
    }
  }
  return finish_at(AddEntryToPage(entry_changes, watch, state, &page, &page_bytes)
                       ? applied_index
                       : entry_index - 1);
}

std::optional<protocol::LogIndex> ChangeHistory::FillFeedPage(
    std::string_view prefix, bool use_deltas, const kv::Keyspace& state,
    protocol::LogIndex applied_index, protocol::FeedOk* page, size_t* visited_count) const {
  const protocol::LogIndex after_index = page->after_index;
  TM_ASSERT(compacted_index() <= after_index && after_index <= applied_index);
  const auto is_before_page = [after_index](const auto& item) { return item.index <= after_index; };
  const auto finish_at = [&](protocol::LogIndex end) {
    auto tick = std::ranges::partition_point(ticks_, is_before_page);
    for (; tick != ticks_.end() && tick->index <= end; ++tick) {
      page->ticks.push_back(RestrictToPrefix(prefix, *tick));
    }
    page->is_caught_up = end == applied_index;
    return end;
  };
  const size_t max_visited = *visited_count + kMaxVisitedChanges;
  size_t page_bytes = 0;
  protocol::LogIndex entry_index = after_index;
  auto chunk = std::ranges::partition_point(
      chunks_, [&](const Chunk& item) { return is_before_page(item.records.back()); });
  for (; chunk != chunks_.end(); ++chunk) {
    const auto begin = chunk->records.begin();
    const auto end = chunk->records.end();
    for (auto it = std::partition_point(begin, end, is_before_page); it != end;
         ++it, ++*visited_count) {
      if (it->index != entry_index &&
          (page_bytes >= kFeedPageBytes || *visited_count >= max_visited)) {
        return finish_at(entry_index);
      }
      entry_index = it->index;
      const std::string_view key = chunk->KeyOf(*it);
      if (!prefix.empty() && !protocol::HasKeyPrefix(key, prefix)) continue;
      const protocol::FeedChange& change =
          page->changes.emplace_back(chunk->FeedChangeOf(*it, use_deltas, state));
      page_bytes += ChangeBytes(key.size(), change.value.size(), /*meta=*/false);
      if (!use_deltas && page_bytes > kMaxLimits.answer_bytes + kFeedPageBytes) return std::nullopt;
    }
  }
  return finish_at(applied_index);
}

// Adds one log entry's changes to the page, if they fit. An empty page accepts any size, or a
// watcher could never get past a large entry.
bool ChangeHistory::AddEntryToPage(const std::vector<RecordRef>& entry_changes,
                                   const protocol::Watch& watch, const kv::Keyspace& state,
                                   protocol::ChangePage* page, size_t* bytes) {
  if (entry_changes.empty()) return true;
  for (const auto& [chunk, record] : entry_changes) {
    *bytes += ChangeBytes(record->key_bytes, watch.keys_only ? 0 : record->visible_value_bytes(),
                          watch.meta);
  }
  const bool fits = page->changes.size() + entry_changes.size() <= watch.limit &&
                    *bytes <= state.limits().answer_bytes;
  if (!fits && !page->changes.empty()) return false;
  for (const auto& [chunk, record] : entry_changes) {
    protocol::Change& change = page->changes.emplace_back();
    change.index = record->index;
    change.kind = static_cast<protocol::Change::Kind>(record->kind);
    change.key = chunk->KeyOf(*record);
    if (!watch.keys_only && !record->hides_value) change.value = chunk->ValueOf(*record, state);
    if (watch.meta) change.since = state.history().TokenAt(record->index);
  }
  return true;
}

}  // namespace tidemark::server
