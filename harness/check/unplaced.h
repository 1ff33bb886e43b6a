// Updates that may have taken effect, but whose position in the log is unknown.
#ifndef TIDEMARK_HARNESS_CHECK_UNPLACED_H_
#define TIDEMARK_HARNESS_CHECK_UNPLACED_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "harness/check/history.h"
#include "harness/check/state.h"

namespace tidemark::check {

class UnplacedUpdates {
 public:
  UnplacedUpdates(const History& history, const StoreModel& model);

  // Returns an update that, if it took effect, may explain why `op` found a state that the log does
  // not have; nullopt if there is none. The update must be able to take effect at time `not_before`
  // or later. `used_count` of the updates that write this state have already taken effect
  // elsewhere.
  std::optional<uint32_t> FindCause(const Operation& op, int64_t not_before = INT64_MIN,
                                    size_t used_count = 0) const;
  // Returns the keys of a txn or batch read for which such an update may explain the result.
  absl::flat_hash_set<TextId> KeysInDoubt(const Operation& op) const;
  // Returns an update of `key` that `op` may have seen; nullopt if there is none.
  std::optional<uint32_t> FindUpdateOfKey(const Operation& op, TextId key) const;

 private:
  // The updates that may produce one state of a key.
  struct StateWriters {
    uint32_t first_operation = 0;
    size_t count = 0;
    int64_t last_returned = INT64_MIN;  // when the last of them returned
  };

  void AddUpdate(uint32_t operation, const Operation& op);
  void AddWriter(uint32_t operation, TextId key, TextId value);
  std::optional<uint32_t> FindCauseOfStep(const Operation& op, const TxnStep& step) const;
  // Returns an update that `op` may have seen, and that wrote `value` to `key`.
  std::optional<uint32_t> FindWriterOfValue(const Operation& op, TextId key, TextId value,
                                            int64_t not_before, size_t used_count) const;
  bool BeganBeforeReturnOf(uint32_t update, const Operation& op) const;

  const History& history_;
  const StoreModel& model_;
  absl::flat_hash_map<std::pair<TextId, KeyState>, StateWriters> writers_by_state_;
  absl::flat_hash_map<TextId, uint32_t> first_update_by_key_;
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_UNPLACED_H_
