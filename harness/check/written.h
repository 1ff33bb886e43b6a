// Finds out which operation wrote which value to which key, and when.
#ifndef TIDEMARK_HARNESS_CHECK_WRITTEN_H_
#define TIDEMARK_HARNESS_CHECK_WRITTEN_H_

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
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

// On a key of ListKeys, a list is identified by its last element, so an append counts as a write of
// any list that ends with its element. The empty list counts as a missing key there.
class Written {
 public:
  struct Write {
    // When this value's first write was invoked. A failed write counts only if all failed.
    int64_t invoked = 0;
    int64_t returned = 0;  // when that write returned; kNever if it was not acknowledged
    uint32_t operation = 0;
    bool unique = true;  // no other operation may have written the same value to the key
    bool failed = true;  // every attempt has definitely failed
  };

  explicit Written(const History& history);

  // Returns whether `value` stands for a missing `key`.
  bool IsNothing(TextId key, TextId value) const;

  // Returns the write of `value`; nullptr if no operation tried to write it.
  const Write* Find(TextId key, TextId value) const;

  // Whether an `add` without an answer may have written any value to `key`.
  bool HasUnknownSums(TextId key) const { return unknown_sums_.contains(key); }

  // Returns the latest time at which a delete of `key` returned; kNever if one may still happen;
  // INT64_MIN if there is none. Considers only deletes invoked at or before `by` that may have
  // happened. A write of nil counts as a delete. So does an expiry, which is invoked when the TTL
  // ends and never returns.
  int64_t LatestDelete(TextId key, int64_t by) const;

 private:
  // Return the number that identifies a value of `key`, or the lists that end with `element`.
  uint32_t NameOf(TextId key, TextId value) const;
  uint32_t NameOf(std::string_view element) const;
  // Adds a write of `value`, which is a delete if the value stands for a missing key.
  void AddValue(TextId key, TextId value, uint32_t operation, const Operation& op);
  void AddWrite(TextId key, uint32_t name, uint32_t operation, const Operation& op);
  void AddTxn(const Transaction& txn, uint32_t operation, const Operation& op);

  const History& history_;
  const absl::flat_hash_set<TextId> list_keys_;
  mutable absl::flat_hash_map<std::string_view, uint32_t> names_;  // filled lazily by NameOf
  absl::flat_hash_map<uint64_t, Write> writes_;                    // keyed by KeyValue(key, name)
  absl::flat_hash_set<TextId> unknown_sums_;
  // Each key's deletes, sorted, as (invocation time, latest return among the deletes invoked so
  // far).
  absl::flat_hash_map<TextId, std::vector<std::pair<int64_t, int64_t>>> deletes_;
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_WRITTEN_H_
