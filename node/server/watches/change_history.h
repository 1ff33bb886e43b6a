// The most recent key changes that this node has applied, limited in bytes. They are not part of
// the replicated state: each node has its own history, which restarts when a snapshot is loaded.
#ifndef TIDEMARK_NODE_SERVER_WATCHES_CHANGE_HISTORY_H_
#define TIDEMARK_NODE_SERVER_WATCHES_CHANGE_HISTORY_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/kv/state_machine.h"
#include "protocol/command.h"
#include "protocol/feed.h"
#include "protocol/query.h"

namespace tidemark::server {

// Returns the bytes that a change takes in a reply, as JSON.
size_t ChangeBytes(size_t key_bytes, size_t value_bytes, bool meta);

class ChangeHistory {
 public:
  explicit ChangeHistory(size_t max_bytes);
  ~ChangeHistory();

  // Records the changes of `operation`, which `state` has just applied. Moves a long value instead
  // of copying it. After an append or a TTL change, it points to the value in `state`, so all calls
  // until the next ResetAfter must pass the same state.
  void Add(protocol::Operation&& operation, const kv::StateMachine& state);
  // For read replicas: these two record one log entry received from upstream. Add the entry's clock
  // tick first, and then all its changes.
  void Add(const protocol::FeedTick& tick);
  void Add(std::span<const protocol::FeedChange> entry_changes, const kv::Keyspace& state);
  // Returns the total size of the values that had to be copied because they were overwritten or
  // deleted in the state.
  uint64_t copied_bytes() const { return value_refs_ == nullptr ? 0 : value_refs_->copied_bytes(); }
  // Forgets everything. The next changes are those after `index`.
  void ResetAfter(protocol::LogIndex index);
  // Replaces everything by the changes of `other`, as far as they fit, and empties `other`.
  void MoveFrom(ChangeHistory* other);
  // Empties the history, and returns a pointer to `state` that also owns the removed changes.
  // Freeing them is slow, so it happens later, when the state is freed. The caller must call
  // ResetAfter next.
  // REQUIRES: this history describes `state`.
  template <typename State>
  std::shared_ptr<State> RetireWith(std::shared_ptr<State> state) {
    State* const retired = state.get();
    return {Retire(std::move(state)), retired};
  }
  size_t max_bytes() const { return max_bytes_; }
  // Sets the size limit, but removes no changes. Call Trim to enforce a lower limit.
  void SetMaxBytes(size_t max_bytes);
  bool is_over_limit() const {
    return bytes_ + (value_refs_ == nullptr ? 0 : value_refs_->bytes()) > max_bytes_;
  }
  // Drops the oldest changes until the history fits its size limit, but never those of the last
  // entry.
  void Trim();

  // Returns the index after which the history has all changes.
  protocol::LogIndex compacted_index() const {
    return value_refs_ == nullptr ? compacted_index_
                                  : std::max(compacted_index_, value_refs_->lost_up_to_index());
  }
  // Returns the changes that `watch` selects after `after_index`, up to `applied_index`, which is
  // the index of `state`. Examines a bounded number of changes, and adds that number to
  // `*visited_count`. REQUIRES: compacted_index() <= after_index <= applied_index.
  protocol::ChangePage ReadPage(const protocol::Watch& watch, protocol::LogIndex after_index,
                                const kv::Keyspace& state, protocol::LogIndex applied_index,
                                size_t* visited_count) const;
  // Fills in a page for a read replica: the changes and clock ticks after `page->after_index`, and
  // `is_caught_up`. Returns the page's last index. Returns nullopt if `use_deltas` is false and one
  // entry's values are too large for a page. The other parameters are as in ReadPage.
  std::optional<protocol::LogIndex> FillFeedPage(std::string_view prefix, bool use_deltas,
                                                 const kv::Keyspace& state,
                                                 protocol::LogIndex applied_index,
                                                 protocol::FeedOk* page,
                                                 size_t* visited_count) const;

 private:
  struct ChangeRecord {
    protocol::LogIndex index;
    uint32_t key_offset;  // in `key_value_data`; the value follows, unless stored elsewhere
    uint32_t key_bytes;
    uint32_t value_bytes;  // zero: there is no value
    uint8_t kind;
    bool hides_value = false;  // if true, polls for changes omit the value

    size_t visible_value_bytes() const { return hides_value ? 0 : value_bytes; }
  };
  struct RecordTtl {
    size_t record_index;  // the record's position in the chunk
    uint64_t ttl_ms;
    uint64_t deadline_ms;
  };
  // A change that appends to a list or sets a TTL, as in kv::ChangedKey.
  struct Delta {
    uint32_t record_index;
    uint32_t base_bytes;
    protocol::LogIndex base_mod_index;
    std::shared_ptr<const kv::ValueRef> value_ref;  // null if the value is short or was freed
  };
  // Memory is allocated and freed in chunks, so that a write usually needs no allocation.
  struct Chunk {
    std::vector<ChangeRecord> records;
    std::string key_value_data;
    std::string long_value;  // if not empty, the value of the chunk's only record
    // The TTLs of the keys that expire. They do not count against max_bytes, so that a history of a
    // given size reaches as far back as in releases that did not store them.
    std::vector<RecordTtl> ttls;
    std::vector<Delta> deltas;  // not counted against max_bytes

    size_t bytes() const {
      return records.size() * sizeof(ChangeRecord) + key_value_data.size() + long_value.size();
    }
    std::string_view KeyOf(const ChangeRecord& record) const;
    // Returns the record's value, without the first `skipped_bytes` bytes.
    std::string ValueOf(const ChangeRecord& record, const kv::Keyspace& state,
                        size_t skipped_bytes = 0) const;
    protocol::FeedChange FeedChangeOf(const ChangeRecord& record, bool as_delta,
                                      const kv::Keyspace& state) const;
  };
  struct RecordRef {
    const Chunk* chunk;
    const ChangeRecord* record;
  };

  std::shared_ptr<void> Retire(std::shared_ptr<void> state);
  size_t MaxCopiedBytes() const;
  // Appends a record. If `long_value` is given, moves it instead of copying `value`; such a value
  // fills a whole chunk.
  void AppendRecord(protocol::LogIndex index, protocol::Change::Kind kind, std::string_view key,
                    std::string_view value, std::string* long_value = nullptr);
  void AppendDelta(const kv::Item& item, protocol::LogIndex base_mod_index, size_t base_bytes,
                   const kv::Keyspace& state);
  // Sets the remaining fields of the record that was appended last.
  void AnnotateLastRecord(bool hides_value, uint64_t ttl_ms, uint64_t deadline_ms);
  void ReleaseCopiedValues();
  void BeginChunk();
  // Adds one log entry's changes for `watch` to the page. Returns false, and adds nothing, if the
  // page is not empty and they do not all fit.
  static bool AddEntryToPage(const std::vector<RecordRef>& entry_changes,
                             const protocol::Watch& watch, const kv::Keyspace& state,
                             protocol::ChangePage* page, size_t* bytes);

  size_t max_bytes_;
  const size_t chunk_bytes_;
  protocol::LogIndex compacted_index_ = 0;
  std::deque<Chunk> chunks_;  // no chunk is empty
  Chunk spare_chunk_;         // the buffers of the last dropped chunk, for reuse
  size_t bytes_ = 0;
  std::shared_ptr<kv::ValueRefs> value_refs_;  // null until one is needed
  std::deque<protocol::FeedTick> ticks_;
  // True if the tick before the last one only moved the clock. Only then may a new tick replace the
  // last one.
  bool is_last_tick_idle_ = false;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WATCHES_CHANGE_HISTORY_H_
