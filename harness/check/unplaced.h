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

class Unplaced {
 public:
  Unplaced(const History& history, const Model& model);

  // Returns an update that, if it took effect, may explain why `op` found a state that the log does
  // not have; nullopt if there is none. The update must be able to take effect at time `after` or
  // later. `used` of the updates that write this state have already taken effect elsewhere.
  std::optional<uint32_t> Explains(const Operation& op, int64_t after = INT64_MIN,
                                   size_t used = 0) const;
  // Returns the keys of a txn or batch read for which such an update may explain the result.
  absl::flat_hash_set<TextId> KeysInDoubt(const Operation& op) const;
  // Returns an update of `key` that `op` may have seen; nullopt if there is none.
  std::optional<uint32_t> ChangerOf(const Operation& op, TextId key) const;

 private:
  // The updates that may produce one state of a key.
  struct Makers {
    uint32_t first = 0;
    size_t count = 0;
    int64_t returned = INT64_MIN;  // when the last of them returned
  };

  void Add(uint32_t operation, const Operation& op);
  void AddMaker(uint32_t operation, TextId key, TextId value);
  std::optional<uint32_t> ExplainsStep(const Operation& op, const TxnStep& step) const;
  // Returns an update that `op` may have seen, and that wrote `value` to `key`.
  std::optional<uint32_t> MakerOf(const Operation& op, TextId key, TextId value, int64_t after,
                                  size_t used) const;
  bool BeganInTime(uint32_t update, const Operation& op) const;

  const History& history_;
  const Model& model_;
  absl::flat_hash_map<std::pair<TextId, State>, Makers> makers_;
  absl::flat_hash_map<TextId, uint32_t> changers_;  // each key's first update
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_UNPLACED_H_
