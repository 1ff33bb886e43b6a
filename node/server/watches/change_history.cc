#include "node/server/watches/change_history.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "protocol/key_order.h"
#include "protocol/limits.h"

namespace tidemark::server {
namespace {

constexpr size_t kLargestChunk = size_t{64} << 10;
constexpr size_t kLongValue = kLargestChunk;
// At most about this many changes are examined for one page, which takes about a millisecond.
constexpr size_t kMaxVisited = 100'000;
constexpr size_t kFeedPageBytes = size_t{256} << 10;
constexpr size_t kEmptyListBytes = 2;

// Describes, for read replicas, the Tick entry (a step of the replicated clock) that `state` has
// just applied.
protocol::FeedTick TickOf(const kv::StateMachine& state) {
  const kv::Item* const unfixed = state.data().FirstIn(kv::ExpiryQueue::kNew);
  if (unfixed == nullptr) return {state.last_applied(), state.clock_ms(), state.last_applied(), ""};
  return {state.last_applied(), state.clock_ms(), unfixed->version().mod_index,
          std::string(unfixed->key())};
}

// Returns `tick` restricted to the keys with `prefix`, so that it reveals no other key.
protocol::FeedTick Within(std::string_view prefix, protocol::FeedTick tick) {
  if (prefix.empty() || tick.unfixed_key.empty()) return tick;
  if (protocol::HasKeyPrefix(tick.unfixed_key, prefix)) return tick;
  if (protocol::KeyLess(prefix, tick.unfixed_key)) ++tick.unfixed_index;
  tick.unfixed_key.clear();
  return tick;
}

// Returns the element of `details` that belongs to the record at position `place`, or null.
template <typename Detail>
const Detail* DetailOf(const std::vector<Detail>& details, size_t place) {
  const auto found = std::ranges::lower_bound(details, place, {}, &Detail::record);
  return found != details.end() && found->record == place ? &*found : nullptr;
}

// Returns the transaction if all its operations are plain writes, and each made one of the
// `changes`. Otherwise returns null.
const protocol::Txn* WritesEachKeyOnce(const protocol::Operation& operation, size_t changes) {
  const auto* const txn = std::get_if<protocol::Txn>(&operation);
  if (txn == nullptr || txn->ops.size() != changes) return nullptr;
  const auto writes = [](const protocol::TxnOp& op) {
    return op.kind == protocol::TxnOp::Kind::kWrite;
  };
  return std::all_of(txn->ops.begin(), txn->ops.end(), writes) ? txn : nullptr;
}

bool Selects(const protocol::Watch& watch, std::string_view key) {
  if (!watch.key.empty()) return key == watch.key;
  return watch.prefix.empty() || protocol::HasKeyPrefix(key, watch.prefix);
}

}  // namespace

size_t ChangeBytes(size_t key_bytes, size_t value_bytes, bool meta) {
  return key_bytes + value_bytes + (meta ? 168 : 64);
}

ChangeHistory::ChangeHistory(size_t max_bytes)
    : max_bytes_(max_bytes), chunk_bytes_(std::min(kLargestChunk, max_bytes / 8)) {}

ChangeHistory::~ChangeHistory() = default;

void ChangeHistory::Add(protocol::Operation&& operation, const kv::StateMachine& state) {
  if (std::holds_alternative<protocol::Tick>(operation)) Add(TickOf(state));
  // For plain writes, take the values from the operation, which saves looking them up in the state.
  auto* const write = std::get_if<protocol::Write>(&operation);
  const protocol::Txn* const writes = WritesEachKeyOnce(operation, state.changed().size());
  const auto value_of = [&](const kv::ChangedKey& change) -> std::string_view {
    if (write != nullptr) return write->value;
    if (writes != nullptr) return writes->ops[&change - state.changed().data()].value;
    return change.kind == protocol::Change::Kind::kWrite ? *state.Get(change.key)
                                                         : std::string_view();
  };
  uint64_t answer_bytes = 0;
  for (const kv::ChangedKey& change : state.changed()) {
    answer_bytes += AnswerBytesOf(change.key.size(), value_of(change).size());
  }
  const bool shows_values = answer_bytes <= state.limits().answer;
  if (write != nullptr && !state.changed().empty()) {
    const bool is_long = write->value.size() >= kLongValue;
    Append(state.last_applied(), protocol::Change::Kind::kWrite, write->key, write->value,
           is_long ? &write->value : nullptr);
    return Annotate(!shows_values, write->ttl_ms.value_or(0), 0);
  }
  for (const kv::ChangedKey& change : state.changed()) {
    if (change.base != 0) {
      AppendDelta(*state.data().ItemOf(change.key), change.base, change.base_bytes, state);
    } else {
      Append(state.last_applied(), change.kind, change.key, value_of(change));
    }
    const kv::Item* const item = state.expiring() > 0 ? state.data().ItemOf(change.key) : nullptr;
    const kv::KeyVersion version = item == nullptr ? kv::KeyVersion() : item->version();
    Annotate(!shows_values, version.ttl_ms, version.deadline_ms);
  }
}

void ChangeHistory::Add(std::span<const protocol::FeedChange> entry, const kv::Keyspace& state) {
  uint64_t answer_bytes = 0;
  for (const protocol::FeedChange& change : entry) {
    const size_t bytes =
        change.base == 0 ? change.value.size() : state.data().Get(change.key)->size();
    answer_bytes += AnswerBytesOf(change.key.size(), bytes);
  }
  for (const protocol::FeedChange& change : entry) {
    if (change.base == 0) {
      Append(change.index, change.kind, change.key, change.value);
    } else {
      const kv::Item& item = *state.data().ItemOf(change.key);
      size_t base_bytes = item.text().size();
      // Compute the list's size before the append. The appended elements lost their brackets and
      // gained a comma, unless the list was empty.
      if (!change.value.empty())
        base_bytes = std::max(base_bytes + 1 - change.value.size(), kEmptyListBytes);
      AppendDelta(item, change.base, base_bytes, state);
    }
    Annotate(answer_bytes > state.limits().answer, change.ttl_ms, change.deadline_ms);
  }
}

// Records a clock tick. It replaces the previous tick if the last two only moved the clock, so that
// ticks do not pile up while no key changes.
void ChangeHistory::Add(const protocol::FeedTick& tick) {
  const bool is_idle =
      !ticks_.empty() && ticks_.back().unfixed_index >= ticks_.back().index &&
      (chunks_.empty() || chunks_.back().records.back().index < ticks_.back().index);
  if (is_idle && last_tick_is_idle_) ticks_.pop_back();
  ticks_.push_back(tick);
  last_tick_is_idle_ = is_idle;
}

void ChangeHistory::Annotate(bool hides_value, uint64_t ttl_ms, uint64_t deadline_ms) {
  Chunk& chunk = chunks_.back();
  chunk.records.back().hides_value = hides_value;
  if (ttl_ms == 0 && deadline_ms == 0) return;
  chunk.lifetimes.push_back({chunk.records.size() - 1, ttl_ms, deadline_ms});
}

void ChangeHistory::Append(protocol::LogIndex index, protocol::Change::Kind kind,
                           std::string_view key, std::string_view value, std::string* long_value) {
  const size_t bytes = sizeof(Record) + key.size() + value.size();
  if (chunks_.empty() || chunks_.back().bytes() + bytes > chunk_bytes_) BeginChunk();
  Chunk& chunk = chunks_.back();
  chunk.records.push_back({index, static_cast<uint32_t>(chunk.texts.size()),
                           static_cast<uint32_t>(key.size()), static_cast<uint32_t>(value.size()),
                           static_cast<uint8_t>(kind)});
  chunk.texts.append(key);
  if (long_value != nullptr) {
    chunk.long_value = std::move(*long_value);
  } else {
    chunk.texts.append(value);
  }
  bytes_ += bytes;
}

void ChangeHistory::AppendDelta(const kv::Item& item, protocol::LogIndex base, size_t base_bytes,
                                const kv::Keyspace& state) {
  const protocol::LogIndex index = item.version().mod_index;
  const bool refers = item.text().size() >= kv::kMinReferredBytes;
  if (refers && refs_ == nullptr) {
    refs_ = std::make_shared<kv::ValueRefs>(MaxCopiedBytes());
    state.data().Notify(refs_);
  }
  Append(index, protocol::Change::Kind::kWrite, item.key(),
         refers ? std::string_view() : item.text());
  Chunk& chunk = chunks_.back();
  chunk.records.back().value_bytes = static_cast<uint32_t>(item.text().size());
  chunk.deltas.push_back({static_cast<uint32_t>(chunk.records.size() - 1),
                          static_cast<uint32_t>(base_bytes), base,
                          refers ? refs_->Take(item.key(), index) : nullptr});
}

void ChangeHistory::BeginChunk() {
  if (!chunks_.empty()) {
    // Release the previous chunk's unused capacity, because a large change may have left most of it
    // empty.
    Chunk& last = chunks_.back();
    if (last.texts.size() < last.texts.capacity() / 2) last.texts.shrink_to_fit();
    if (last.records.size() < last.records.capacity() / 2) last.records.shrink_to_fit();
  }
  chunks_.push_back(std::exchange(spare_, {}));
}

void ChangeHistory::BeginAfter(protocol::LogIndex index) {
  horizon_ = index;
  chunks_.clear();
  ticks_.clear();
  refs_.reset();
  bytes_ = 0;
}

std::shared_ptr<void> ChangeHistory::Retire(std::shared_ptr<void> state) {
  struct Retired {
    std::shared_ptr<void> state;
    std::deque<Chunk> chunks;
    std::deque<protocol::FeedTick> ticks;
  };
  const auto retired = std::make_shared<Retired>();
  retired->state = std::move(state);
  retired->chunks.swap(chunks_);
  retired->ticks.swap(ticks_);
  return retired;
}

// Returns the memory limit for the long values that the history has copied. It copies such a value
// only when its key is overwritten or deleted. The limit is twice the history's size, because a
// whole history's worth of values may be copied between two calls of Trim.
size_t ChangeHistory::MaxCopiedBytes() const { return 2 * std::max(max_bytes_, kLargestChunk); }

void ChangeHistory::Resize(size_t max_bytes) {
  max_bytes_ = max_bytes;
  if (refs_ != nullptr) refs_->set_max_bytes(MaxCopiedBytes());
}

void ChangeHistory::TakeOver(ChangeHistory* other) {
  horizon_ = other->horizon_;
  chunks_ = std::exchange(other->chunks_, {});
  bytes_ = std::exchange(other->bytes_, 0);
  refs_ = std::move(other->refs_);
  ticks_ = std::exchange(other->ticks_, {});
  last_tick_is_idle_ = false;
  Trim();
}

// Drops the oldest chunks until the history fits. Some changes at index `horizon_` may remain, but
// are never read.
void ChangeHistory::Trim() {
  while (overfull() && chunks_.front().records.back().index < chunks_.back().records.back().index) {
    Chunk& oldest = chunks_.front();
    horizon_ = oldest.records.back().index;
    bytes_ -= oldest.bytes();
    spare_ = {std::move(oldest.records), std::move(oldest.texts)};
    spare_.records.clear();
    spare_.texts.clear();
    chunks_.pop_front();
  }
  if (overfull()) ReleaseValues();
  while (!ticks_.empty() && ticks_.front().index <= horizon_) ticks_.pop_front();
}

// Frees the oldest chunk's copies of overwritten or deleted values, until the history fits its size
// limit. This is needed because even one chunk's copies can exceed the limit.
void ChangeHistory::ReleaseValues() {
  Chunk& oldest = chunks_.front();
  for (Delta& delta : oldest.deltas) {
    if (!overfull()) return;
    if (delta.value == nullptr || delta.value->is_in_state) continue;
    horizon_ = std::max(horizon_, oldest.records[delta.record].index);
    delta.value.reset();
  }
}

std::string_view ChangeHistory::Chunk::KeyOf(const Record& record) const {
  return {texts.data() + record.at, record.key_bytes};
}

std::string ChangeHistory::Chunk::ValueOf(const Record& record, const kv::Keyspace& state,
                                          size_t skipped) const {
  if (!long_value.empty()) return long_value;
  const size_t bytes = record.value_bytes - skipped;
  const Delta* const delta = DetailOf(deltas, &record - records.data());
  if (delta == nullptr || record.value_bytes < kv::kMinReferredBytes) {
    return texts.substr(record.at + record.key_bytes + skipped, bytes);
  }
  const kv::ValueRef& ref = *delta->value;
  const std::string_view latest = ref.is_in_state ? state.data().Get(ref.key).value() : ref.text;
  TM_ASSERT(latest.size() >= record.value_bytes);
  std::string value(latest.substr(skipped, bytes));
  // If the list has grown since this change, restore its closing bracket.
  if (latest.size() > record.value_bytes) value.back() = ']';
  return value;
}

protocol::FeedChange ChangeHistory::Chunk::FeedChangeOf(const Record& record, bool as_delta,
                                                        const kv::Keyspace& state) const {
  protocol::FeedChange change{record.index, static_cast<protocol::Change::Kind>(record.kind),
                              std::string(KeyOf(record))};
  const auto place = static_cast<size_t>(&record - records.data());
  if (const Lifetime* const lifetime = DetailOf(lifetimes, place)) {
    change.ttl_ms = lifetime->ttl_ms;
    change.deadline_ms = lifetime->deadline_ms;
  }
  const Delta* const delta = as_delta ? DetailOf(deltas, place) : nullptr;
  if (delta == nullptr) {
    change.value = ValueOf(record, state);
    return change;
  }
  change.base = delta->base;
  if (delta->base_bytes < record.value_bytes) {
    // Cut out the appended list elements. They follow a comma, or the opening bracket if the list
    // was empty.
    change.value =
        ValueOf(record, state, delta->base_bytes == kEmptyListBytes ? 0 : delta->base_bytes - 1);
    change.value.front() = '[';
  }
  return change;
}

protocol::ChangePage ChangeHistory::Page(const protocol::Watch& watch, protocol::LogIndex after,
                                         const kv::Keyspace& state, protocol::LogIndex applied,
                                         size_t* visited) const {
  TM_ASSERT(horizon() <= after && after <= applied);
  protocol::ChangePage page;
  const auto end_at = [&](protocol::LogIndex index) {
    page.since = state.history().At(index);
    page.complete = index == applied;
    return std::move(page);
  };
  const size_t max_visited = *visited + kMaxVisited;
  size_t bytes = 0;
  protocol::LogIndex index = after;  // the log index of `entry`
  std::vector<Found> entry;
  const auto is_past = [after](const Record& record) { return record.index <= after; };
  auto chunk = std::partition_point(chunks_.begin(), chunks_.end(),
                                    [&](const Chunk& one) { return is_past(one.records.back()); });
  for (; chunk != chunks_.end(); ++chunk) {
    const auto end = chunk->records.end();
    for (auto it = std::partition_point(chunk->records.begin(), end, is_past); it != end; ++it) {
      if (it->index != index) {
        if (!AddEntry(entry, watch, state, &page, &bytes)) return end_at(index - 1);
        if (*visited >= max_visited) return end_at(index);
        entry.clear();
        index = it->index;
      }
      ++*visited;
      if (Selects(watch, chunk->KeyOf(*it))) entry.push_back({&*chunk, &*it});
    }
  }
  return end_at(AddEntry(entry, watch, state, &page, &bytes) ? applied : index - 1);
}

std::optional<protocol::LogIndex> ChangeHistory::Feed(std::string_view prefix, bool deltas,
                                                      const kv::Keyspace& state,
                                                      protocol::LogIndex applied,
                                                      protocol::FeedOk* page,
                                                      size_t* visited) const {
  const protocol::LogIndex after = page->after;
  TM_ASSERT(horizon() <= after && after <= applied);
  const auto is_past = [after](const auto& one) { return one.index <= after; };
  const auto end_at = [&](protocol::LogIndex end) {
    auto tick = std::partition_point(ticks_.begin(), ticks_.end(), is_past);
    for (; tick != ticks_.end() && tick->index <= end; ++tick) {
      page->ticks.push_back(Within(prefix, *tick));
    }
    page->complete = end == applied;
    return end;
  };
  const size_t max_visited = *visited + kMaxVisited;
  size_t bytes = 0;
  protocol::LogIndex index = after;
  auto chunk = std::partition_point(chunks_.begin(), chunks_.end(),
                                    [&](const Chunk& one) { return is_past(one.records.back()); });
  for (; chunk != chunks_.end(); ++chunk) {
    const auto begin = chunk->records.begin();
    const auto end = chunk->records.end();
    for (auto it = std::partition_point(begin, end, is_past); it != end; ++it, ++*visited) {
      if (it->index != index && (bytes >= kFeedPageBytes || *visited >= max_visited)) {
        return end_at(index);
      }
      index = it->index;
      const std::string_view key = chunk->KeyOf(*it);
      if (!prefix.empty() && !protocol::HasKeyPrefix(key, prefix)) continue;
      const protocol::FeedChange& change =
          page->changes.emplace_back(chunk->FeedChangeOf(*it, deltas, state));
      bytes += ChangeBytes(key.size(), change.value.size(), /*meta=*/false);
      if (!deltas && bytes > kMaxLimits.answer + kFeedPageBytes) return std::nullopt;
    }
  }
  return end_at(applied);
}

// Adds one log entry's changes to the page, if they fit. An empty page accepts any size, or a
// watcher could never get past a large entry.
bool ChangeHistory::AddEntry(const std::vector<Found>& entry, const protocol::Watch& watch,
                             const kv::Keyspace& state, protocol::ChangePage* page, size_t* bytes) {
  if (entry.empty()) return true;
  for (const auto& [chunk, record] : entry) {
    *bytes +=
        ChangeBytes(record->key_bytes, watch.keys_only ? 0 : record->shown_bytes(), watch.meta);
  }
  const bool fits =
      page->changes.size() + entry.size() <= watch.limit && *bytes <= state.limits().answer;
  if (!fits && !page->changes.empty()) return false;
  for (const auto& [chunk, record] : entry) {
    protocol::Change& change = page->changes.emplace_back();
    change.index = record->index;
    change.kind = static_cast<protocol::Change::Kind>(record->kind);
    change.key = chunk->KeyOf(*record);
    if (!watch.keys_only && !record->hides_value) change.value = chunk->ValueOf(*record, state);
    if (watch.meta) change.since = state.history().At(record->index);
  }
  return true;
}

}  // namespace tidemark::server
