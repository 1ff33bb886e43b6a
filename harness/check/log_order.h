// Replays, in log order, the operations whose log index is known.
#ifndef TIDEMARK_HARNESS_CHECK_LOG_ORDER_H_
#define TIDEMARK_HARNESS_CHECK_LOG_ORDER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "harness/check/history.h"
#include "harness/check/state.h"
#include "harness/check/unplaced.h"

namespace tidemark::check {

constexpr uint32_t kNoOperation = UINT32_MAX;

// The state of a key from log index `index` until its next version.
struct StateVersion {
  uint64_t index = 0;
  KeyState state = kAbsentState;
  uint32_t writer = kNoOperation;  // kNoOperation: the initial state, or an unplaced update
};

class LogOrder {
 public:
  // An operation whose reply is impossible at the log index that it reports.
  struct Inconsistency {
    enum class Reason { kDuplicateIndex, kWrongState };
    Reason reason;
    uint32_t operation;
    // The operation that conflicts: the update with the same index (kDuplicateIndex), or the writer
    // of the key's state (kWrongState; may be kNoOperation).
    uint32_t conflicting_operation;
    std::optional<uint32_t> unplaced_cause = {};  // an unplaced update that may explain the reply
  };

  // Replays the history's operations whose log index is known.
  LogOrder(const History& history, const StoreModel& model, const UnplacedUpdates& unplaced);

  const std::vector<Inconsistency>& inconsistencies() const { return inconsistencies_; }
  // Returns the version of `key` at `index`, followed by the key's later versions.
  std::span<const StateVersion> VersionsFrom(TextId key, uint64_t index);
  // Returns the index of the last version in which `key` has `value`; 0 if there is none.
  uint64_t LastIndexWithValue(TextId key, TextId value);
  // Returns an unplaced update that may have replaced `current` by what `op` found; nullopt if
  // there is none. REQUIRES: `op` is not a txn or batch read.
  std::optional<uint32_t> FindUnplacedCause(const Operation& op, const StateVersion& current) const;

 private:
  // Returns whether the conditions of the indeterminate `op` hold at the end of the log replayed so
  // far; nullopt if its success depends on an expiry, or a condition on an unplaced update.
  std::optional<bool> ConditionsHold(const Operation& op);
  // Makes the state of each key that `op` may have changed unknown.
  void MarkKeysUnknown(uint32_t operation, const Operation& op);
  void Replay(uint32_t operation);
  void ReplayTxn(uint32_t operation, const Operation& op);
  std::vector<StateVersion>& VersionsOf(TextId key);

  const History& history_;
  const StoreModel& model_;
  const UnplacedUpdates& unplaced_;
  absl::flat_hash_map<TextId, std::vector<StateVersion>> versions_by_key_;
  // The index at which the last replayed reply has shown each key's state; initially 0.
  absl::flat_hash_map<TextId, uint64_t> last_observed_index_;
  // The index of each key's last update. One that wrote the same value again has no StateVersion.
  absl::flat_hash_map<TextId, uint64_t> last_update_index_;
  // How often replies have shown that an unplaced update wrote each key and value.
  absl::flat_hash_map<std::pair<TextId, TextId>, size_t> unplaced_use_counts_;
  // Filled lazily.
  absl::flat_hash_map<TextId, absl::flat_hash_map<KeyState, uint64_t>> last_index_by_state_;
  std::vector<Inconsistency> inconsistencies_;
};

// Returns whether `op` is an update that may have changed the state, and whose log index is known.
bool IsPlacedUpdate(const History& history, const Operation& op);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_LOG_ORDER_H_
