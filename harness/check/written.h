// Finds out which operation wrote which value to which key, and when.
#ifndef TIDEMARK_HARNESS_CHECK_WRITTEN_H_
#define TIDEMARK_HARNESS_CHECK_WRITTEN_H_

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "harness/check/history.h"

namespace tidemark::check {

// Returns the keys whose values are lists: those to which some transaction appends. If there are
// any, also those that transactions only read, because a store of lists may answer an empty one.
absl::flat_hash_set<TextId> ListKeys(const History& history);

class Written {
 public:
  struct Write {
    int64_t invoked = 0;   // of the only write, or of the first of several
    int64_t returned = 0;  // when it had certainly happened; kNever if that is unknown
    uint32_t operation = 0;
    bool unique = true;  // no other operation may have written the same value to the key
    bool failed = true;  // every attempt has definitely failed
  };

  explicit Written(const History& history);

  // Returns the write of `value`; nullptr if no operation tried to write it.
  const Write* Find(TextId key, TextId value) const;

  // Whether an `add` without an answer may have written any value to `key`.
  bool HasUnknownSums(TextId key) const { return unknown_sums_.contains(key); }

  // Of the deletes of `key` and the writes of "no value" that may have happened and were invoked at
  // `by` or before, returns the latest return. Returns kNever if one may still happen, and
  // INT64_MIN if there are none. An expiry is a delete that begins when the lifetime is over, and
  // never returns.
  int64_t LatestDelete(TextId key, int64_t by) const;

 private:
  void AddWrite(TextId key, TextId value, uint32_t operation, const Operation& op);
  void AddTxn(const Transaction& txn, uint32_t operation, const Operation& op);

  absl::flat_hash_map<uint64_t, Write> writes_;  // by KeyValue
  absl::flat_hash_set<TextId> unknown_sums_;
  // For each key, ordered by time of invocation: that time, and the latest return up to then.
  absl::flat_hash_map<TextId, std::vector<std::pair<int64_t, int64_t>>> deletes_;
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_WRITTEN_H_
