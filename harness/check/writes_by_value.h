// Finds out which operation wrote which value to which key, and when.
#ifndef TIDEMARK_HARNESS_CHECK_WRITES_BY_VALUE_H_
#define TIDEMARK_HARNESS_CHECK_WRITES_BY_VALUE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "harness/check/history.h"

namespace tidemark::check {

// Returns the keys that hold lists: those to which some transaction appends. If there are any, also
// includes keys that transactions read and nothing writes, since those may read as an empty list.
// An append that failed counts like such a read, or like an append if the key was read as [].
absl::flat_hash_set<TextId> FindListKeys(const History& history);
// Returns the keys of FindListKeys that only appends change.
absl::flat_hash_set<TextId> FindAppendOnlyKeys(const History& history);

// Finds the writes that may have supplied the value of a read. Deletes and writes of nil count as
// writes of "nothing".
//
// On a key of FindListKeys, a list is identified by its last element, so an append counts as a
// write of any list that ends with its element. The empty list counts as a missing key there.
class WritesByValue {
 public:
  // The writes of one value to one key that have not failed, and did not begin after a read.
  struct Sources {
    size_t begin = 0;  // the position of the first in `writes_`
    size_t count = 0;
  };

  explicit WritesByValue(const History& history);

  // Returns whether `value` stands for a missing `key`.
  bool MeansMissing(TextId key, TextId value) const;

  // Returns the sources of the `value` that operation `read` found. Returns nullopt if the value
  // needs none, because an expiry or an `add` without an answer may have caused it.
  std::optional<Sources> SourcesOf(uint32_t read, TextId key, TextId value) const;
  // Returns the source that began last. REQUIRES: there is one.
  uint32_t LastSource(Sources sources) const {
    return writes_[sources.begin + sources.count - 1].operation;
  }
  // Returns a failed write of `value` that did not begin after `read`; nullopt if there is none.
  std::optional<uint32_t> FindFailedWrite(uint32_t read, TextId key, TextId value) const;

  // Records that `read` has seen `sole_source`, which is a single write. If that write has no
  // reply, it counts as ended once the read has returned.
  void MarkSeen(Sources sole_source, uint32_t read);
  // Returns whether all `sources` took effect before the update `newer`, by time or by log index.
  bool AllPrecede(Sources sources, uint32_t newer) const;

 private:
  // The latest of the times at which some operations returned.
  struct LatestReturn {
    std::optional<uint32_t> operation;  // the last one that returned then
    bool is_tied = false;               // operations of several sessions returned then
  };
  struct Write {
    uint64_t packed_key_value = 0;
    uint32_t operation = 0;
    // How many writes in a row, up to this one, its session has made.
    uint32_t session_run_length = 1;
    std::optional<uint32_t> seen_by = {};  // the read that first returned its value
    // These sum up the writes of this value from the second one to this one. The first is left out,
    // because MarkSeen may change its end.
    LatestReturn last_indexed_return = {};
    LatestReturn last_unindexed_return = {};
    uint64_t highest_index = 0;
  };

  // Return the number that identifies a value of `key`, or the lists that end with `element`.
  uint32_t ValueIdOf(TextId key, TextId value) const;
  uint32_t ValueIdOf(std::string_view element) const;
  void AddWrite(TextId key, uint32_t value_id, uint32_t operation);
  void AddTxn(const Transaction& txn, uint32_t operation);
  void AccumulateSummary(const Write& previous, Write* write) const;
  bool EndsBefore(const LatestReturn& latest_return, uint32_t newer) const;

  const History& history_;
  const absl::flat_hash_set<TextId> list_keys_;
  // Filled lazily by ValueIdOf.
  mutable absl::flat_hash_map<std::string_view, uint32_t> ids_by_element_;
  std::vector<Write> writes_;                                // by key and value, then by invocation
  absl::flat_hash_map<uint64_t, Sources> sources_by_value_;  // all writes, by PackKeyValue
  absl::flat_hash_map<uint64_t, uint32_t> first_failed_write_;  // the first failed write, likewise
  // By key: the earliest time at which it may expire, or an `add` without an answer may change it.
  absl::flat_hash_map<TextId, int64_t> earliest_expiry_by_key_;
  absl::flat_hash_map<TextId, int64_t> earliest_unknown_add_by_key_;
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_WRITES_BY_VALUE_H_
