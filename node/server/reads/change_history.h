// The latest changes that this node has applied, bounded in bytes. They are no part of the
// replicated state: each node has its own, and they begin anew with a snapshot.
#ifndef TIDEMARK_NODE_SERVER_READS_CHANGE_HISTORY_H_
#define TIDEMARK_NODE_SERVER_READS_CHANGE_HISTORY_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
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
  // long value instead of copying it.
  void Add(protocol::Operation&& operation, const kv::StateMachine& state);
  // The same for an entry of a feed: its tick, which comes first, and all its changes.
  void Add(const protocol::FeedTick& tick);
  void Add(std::span<const protocol::FeedChange> entry, const Limits& limits);
  // Requests for changes get no values of an entry beyond the limit for an answer, and feeds do. To
  // copy these costs much, so it is done only if this is set.
  void set_keeps_large_entries(bool keeps) { keeps_large_entries_ = keeps; }
  // Forgets everything. The next changes are those after `index`.
  void BeginAfter(protocol::LogIndex index);
  // Replaces everything by the changes of `other`, as far as they fit, and empties `other`.
  void TakeOver(ChangeHistory* other);
  bool overfull() const { return bytes_ > max_bytes_; }
  // Forgets the oldest changes until it is not overfull, but never those of the last entry.
  void Trim();

  // All changes after this index are here.
  protocol::LogIndex horizon() const { return horizon_; }
  // Returns what `watch` selects after the index `after`, up to `applied`, where `state` is. Adds
  // the number of changes that it has looked at, which is bounded, to `*visited`. REQUIRES:
  // horizon() <= after <= applied.
  protocol::ChangePage Page(const protocol::Watch& watch, protocol::LogIndex after,
                            const kv::Keyspace& state, protocol::LogIndex applied,
                            size_t* visited) const;
  // Sets the changes, the ticks and `complete` of a feed's page, which begins after `page->after`.
  // Returns the index at which it ends, or nullopt if values are lacking. The rest is as in Page.
  std::optional<protocol::LogIndex> Feed(std::string_view prefix, protocol::LogIndex applied,
                                         protocol::FeedOk* page, size_t* visited) const;

 private:
  struct Record {
    protocol::LogIndex index;
    uint32_t at;  // of the key in `texts`. The value follows, unless it is in `lists`
    uint32_t key_bytes;
    uint32_t value_bytes;  // zero: there is no value
    uint16_t list;         // its place in `lists`, counted from 1
    uint8_t kind;
    bool hides_value = false;  // from requests for changes

    size_t shown_bytes() const { return hides_value ? 0 : value_bytes; }
  };
  struct Lifetime {
    size_t record;  // its place in the chunk
    uint64_t ttl_ms;
    uint64_t deadline_ms;
  };
  // Memory is taken and given back in chunks, so a write costs no allocation.
  struct Chunk {
    std::vector<Record> records;
    std::string texts;
    // Long lists without their last bracket. The value after an append is a beginning of the value
    // after the next one, so they share a text, and an append does not cost a copy of the list.
    std::vector<std::string> lists;
    size_t list_bytes = 0;
    std::string long_value;  // if not empty: that of its only record
    // Of the keys that expire. Like the ticks, they are not counted against max_bytes, so that a
    // history of a given size reaches as far back as in releases without feeds.
    std::vector<Lifetime> lifetimes;

    size_t bytes() const {
      return records.size() * sizeof(Record) + texts.size() + long_value.size();
    }
    std::string_view KeyOf(const Record& record) const;
    std::string ValueOf(const Record& record) const;
  };
  struct Found {
    const Chunk* chunk;
    const Record* record;
  };

  void Append(protocol::LogIndex index, protocol::Change::Kind kind, std::string_view key,
              std::string_view value, bool appended);
  void AppendLong(protocol::LogIndex index, protocol::Write&& write);
  // Completes the record that was appended last.
  void Annotate(bool hides_value, uint64_t ttl_ms, uint64_t deadline_ms);
  void BeginChunk();
  uint16_t ExtendList(std::string_view key, std::string_view value);
  // Adds what an entry has for `watch` to the page. Returns false if it has no room for all of it.
  static bool AddEntry(const std::vector<Found>& entry, const protocol::Watch& watch,
                       const kv::Keyspace& state, protocol::ChangePage* page, size_t* bytes);

  const size_t max_bytes_;
  const size_t chunk_bytes_;
  protocol::LogIndex horizon_ = 0;
  std::deque<Chunk> chunks_;  // none is empty
  Chunk spare_;               // the memory of the last one that was forgotten
  size_t bytes_ = 0;
  // The keys whose present values are among the `lists` of the last chunk.
  std::map<std::string, uint16_t, std::less<>> growing_;
  bool keeps_large_entries_ = false;
  std::deque<protocol::FeedTick> ticks_;
  bool last_tick_is_idle_ = false;  // it has only moved the clock, so the next one may replace it
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_CHANGE_HISTORY_H_
