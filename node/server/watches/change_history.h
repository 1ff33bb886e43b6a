// The latest changes that this node has applied, bounded in bytes. They are no part of the
// replicated state: each node has its own, and they begin anew with a snapshot.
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

  // Records the changes of `operation`, which `state` has just applied. It keeps the memory of a
  // long value instead of copying it. After an append or a new lifetime it refers to the value in
  // the state, so all calls up to the next BeginAfter must get the same state.
  void Add(protocol::Operation&& operation, const kv::StateMachine& state);
  // The same for an entry of a feed: its tick, which comes first, and all its changes.
  void Add(const protocol::FeedTick& tick);
  void Add(std::span<const protocol::FeedChange> entry, const kv::Keyspace& state);
  // The bytes of all values that had to be copied because they left the state.
  uint64_t copied_bytes() const { return refs_ == nullptr ? 0 : refs_->copied(); }
  // Forgets everything. The next changes are those after `index`.
  void BeginAfter(protocol::LogIndex index);
  // Replaces everything by the changes of `other`, as far as they fit, and empties `other`.
  void TakeOver(ChangeHistory* other);
  // Empties the history. The caller must call BeginAfter next. Freeing the removed changes is slow,
  // so it is postponed: the returned pointer to `state` also owns the changes, and frees them along
  // with the state. REQUIRES: this history describes `state`.
  template <typename State>
  std::shared_ptr<State> RetireWith(std::shared_ptr<State> state) {
    State* const retired = state.get();
    return {Retire(std::move(state)), retired};
  }
  size_t max_bytes() const { return max_bytes_; }
  // Sets the size limit, but removes no changes. Call Trim to enforce a lower limit.
  void Resize(size_t max_bytes);
  bool overfull() const { return bytes_ + (refs_ == nullptr ? 0 : refs_->bytes()) > max_bytes_; }
  // Forgets the oldest changes until it is not overfull, but never those of the last entry.
  void Trim();

  // All changes after this index are here.
  protocol::LogIndex horizon() const {
    return refs_ == nullptr ? horizon_ : std::max(horizon_, refs_->lost());
  }
  // Returns what `watch` selects after the index `after`, up to `applied`, where `state` is. Adds
  // the number of changes that it has looked at, which is bounded, to `*visited`. REQUIRES:
  // horizon() <= after <= applied.
  protocol::ChangePage Page(const protocol::Watch& watch, protocol::LogIndex after,
                            const kv::Keyspace& state, protocol::LogIndex applied,
                            size_t* visited) const;
  // Sets the changes, the ticks and `complete` of a feed's page, which begins after `page->after`.
  // Returns the index at which it ends, or nullopt if an entry is too large without `deltas`. The
  // rest is as in Page.
  std::optional<protocol::LogIndex> Feed(std::string_view prefix, bool deltas,
                                         const kv::Keyspace& state, protocol::LogIndex applied,
                                         protocol::FeedOk* page, size_t* visited) const;

 private:
  struct Record {
    protocol::LogIndex index;
    uint32_t at;  // of the key in `texts`. The value follows, unless a Delta refers to it
    uint32_t key_bytes;
    uint32_t value_bytes;  // zero: there is no value
    uint8_t kind;
    bool hides_value = false;  // from requests for changes

    size_t shown_bytes() const { return hides_value ? 0 : value_bytes; }
  };
  struct Lifetime {
    size_t record;  // its place in the chunk
    uint64_t ttl_ms;
    uint64_t deadline_ms;
  };
  // An append or a new lifetime, as in kv::ChangedKey.
  struct Delta {
    uint32_t record;
    uint32_t base_bytes;
    protocol::LogIndex base;
    std::shared_ptr<const kv::ValueRef> value;  // null if that is short
  };
  // Memory is taken and given back in chunks, so a write costs no allocation.
  struct Chunk {
    std::vector<Record> records;
    std::string texts;
    std::string long_value;  // if not empty: that of its only record
    // Of the keys that expire. Like the ticks, they are not counted against max_bytes, so that a
    // history of a given size reaches as far back as in releases without feeds.
    std::vector<Lifetime> lifetimes;
    std::vector<Delta> deltas;  // nor are these

    size_t bytes() const {
      return records.size() * sizeof(Record) + texts.size() + long_value.size();
    }
    std::string_view KeyOf(const Record& record) const;
    // Returns the record's value, without the first `skipped` bytes.
    std::string ValueOf(const Record& record, const kv::Keyspace& state, size_t skipped = 0) const;
    protocol::FeedChange FeedChangeOf(const Record& record, bool as_delta,
                                      const kv::Keyspace& state) const;
  };
  struct Found {
    const Chunk* chunk;
    const Record* record;
  };

  std::shared_ptr<void> Retire(std::shared_ptr<void> state);
  size_t MaxCopiedBytes() const;
  // Takes the memory of `long_value`, if given, instead of copying `value`. It fills a chunk.
  void Append(protocol::LogIndex index, protocol::Change::Kind kind, std::string_view key,
              std::string_view value, std::string* long_value = nullptr);
  void AppendDelta(const kv::Item& item, protocol::LogIndex base, size_t base_bytes,
                   const kv::Keyspace& state);
  // Completes the record that was appended last.
  void Annotate(bool hides_value, uint64_t ttl_ms, uint64_t deadline_ms);
  void ReleaseValues();
  void BeginChunk();
  // Adds what an entry has for `watch` to the page. Returns false if it has no room for all of it.
  static bool AddEntry(const std::vector<Found>& entry, const protocol::Watch& watch,
                       const kv::Keyspace& state, protocol::ChangePage* page, size_t* bytes);

  size_t max_bytes_;
  const size_t chunk_bytes_;
  protocol::LogIndex horizon_ = 0;
  std::deque<Chunk> chunks_;  // none is empty
  Chunk spare_;               // the memory of the last one that was forgotten
  size_t bytes_ = 0;
  std::shared_ptr<kv::ValueRefs> refs_;  // null until one is needed
  std::deque<protocol::FeedTick> ticks_;
  bool last_tick_is_idle_ = false;  // it has only moved the clock, so the next one may replace it
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WATCHES_CHANGE_HISTORY_H_
