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
absl::flat_hash_set<TextId> ListKeys(const History& history);
// Returns the keys of ListKeys that only appends change.
absl::flat_hash_set<TextId> AppendOnlyKeys(const History& history);

// Finds the writes that may have supplied the value of a read. Deletes and writes of nil count as
// writes of "nothing".
//
// On a key of ListKeys, a list is identified by its last element, so an append counts as a write of
// any list that ends with its element. The empty list counts as a missing key there.
class Written {
 public:
  // The writes of one value to one key that have not failed, and did not begin after a read.
  struct Sources {
    size_t begin = 0;  // the position of the first in `writes_`
    size_t count = 0;
  };

  explicit Written(const History& history);

  // Returns whether `value` stands for a missing `key`.
  bool IsNothing(TextId key, TextId value) const;

  // Returns the sources of the `value` that operation `read` found. Returns nullopt if the value
  // needs none, because an expiry or an `add` without an answer may have caused it.
  std::optional<Sources> SourcesOf(uint32_t read, TextId key, TextId value) const;
  // Returns the source that began last. REQUIRES: there is one.
  uint32_t Last(Sources sources) const {
    return writes_[sources.begin + sources.count - 1].operation;
  }
  // Returns a failed write of `value` that did not begin after `read`; nullopt if there is none.
  std::optional<uint32_t> FailedWrite(uint32_t read, TextId key, TextId value) const;

  // Records that `read` has seen `only`, which is a single write. If that write has no reply, it
  // counts as ended once the read has returned.
  void NoteSeen(Sources only, uint32_t read);
  // Returns whether all `sources` took effect before the update `newer`, by time or by log index.
  bool AllPrecede(Sources sources, uint32_t newer) const;

 private:
  // The latest of the times at which some operations returned.
  struct End {
    std::optional<uint32_t> operation;  // the last one that returned then
    bool is_shared = false;             // operations of several sessions returned then
  };
  struct Write {
    uint64_t key_value = 0;
    uint32_t operation = 0;
    uint32_t same_session = 1;  // how many writes in a row, up to this one, its session has made
    std::optional<uint32_t> seen_by = {};  // the read that first returned its value
    // These sum up the writes of this value from the second one to this one. The first is left out,
    // because NoteSeen may change its end.
    End end_with_index = {};
    End end_without_index = {};
    uint64_t highest_index = 0;
  };

  // Return the number that identifies a value of `key`, or the lists that end with `element`.
  uint32_t NameOf(TextId key, TextId value) const;
  uint32_t NameOf(std::string_view element) const;
  void AddWrite(TextId key, uint32_t name, uint32_t operation);
  void AddTxn(const Transaction& txn, uint32_t operation);
  void SumUp(const Write& previous, Write* write) const;
  bool EndsBefore(const End& end, uint32_t newer) const;

  const History& history_;
  const absl::flat_hash_set<TextId> list_keys_;
  mutable absl::flat_hash_map<std::string_view, uint32_t> names_;  // filled lazily by NameOf
  std::vector<Write> writes_;                       // by key and value, then by invocation
  absl::flat_hash_map<uint64_t, Sources> sources_;  // all writes, by KeyValue(key, name)
  absl::flat_hash_map<uint64_t, uint32_t> failed_;  // the first failed write, likewise
  // By key: the earliest time at which it may expire, or an `add` without an answer may change it.
  absl::flat_hash_map<TextId, int64_t> first_expiry_;
  absl::flat_hash_map<TextId, int64_t> first_unknown_sum_;
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_WRITES_BY_VALUE_H_
