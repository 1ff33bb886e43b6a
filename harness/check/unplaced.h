// Indeterminate updates whose position in the log is unknown.
#ifndef TIDEMARK_HARNESS_CHECK_UNPLACED_H_
#define TIDEMARK_HARNESS_CHECK_UNPLACED_H_

#include <cstdint>
#include <optional>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "harness/check/history.h"
#include "harness/check/state.h"

namespace tidemark::check {

class Unplaced {
 public:
  Unplaced(const History& history, const Model& model);

  // Returns an indeterminate update that, if it took effect, may explain why `op` found a state
  // that the log does not have; nullopt if there is none.
  std::optional<uint32_t> Explains(const Operation& op) const;

 private:
  void Add(uint32_t operation, const Operation& op);
  void AddStep(uint32_t operation, const TxnStep& step);
  // Returns an indeterminate update that may have written `value` to `op.key`.
  std::optional<uint32_t> MakerOf(const Operation& op, TextId value) const;
  // Returns the update that `map` holds for `key`, if it was invoked at or before time `by`.
  template <typename Map>
  std::optional<uint32_t> Find(const Map& map, const typename Map::key_type& key, int64_t by) const;

  const History& history_;
  const Model& model_;
  // The first-invoked indeterminate update that may produce each (key, state).
  absl::flat_hash_map<std::pair<TextId, State>, uint32_t> makers_;
  absl::flat_hash_map<TextId, uint32_t> changers_;  // each key's first indeterminate update
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_UNPLACED_H_
