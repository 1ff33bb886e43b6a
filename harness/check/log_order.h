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

constexpr uint32_t kNone = UINT32_MAX;

// The state of a key from log index `index` until its next version.
struct Version {
  uint64_t index = 0;
  State state = kNothing;
  uint32_t operation = kNone;  // the writer; kNone: the initial state, or an unplaced update
};

class LogOrder {
 public:
  // An operation whose reply is impossible at the log index that it reports.
  struct Inconsistency {
    enum class Why { kSameIndex, kState };
    Why why;
    uint32_t operation;
    // The operation that conflicts: the update with the same index (kSameIndex), or the writer of
    // the key's state (kState; may be kNone).
    uint32_t other;
    std::optional<uint32_t> cause = {};  // an unplaced update that may explain the reply
  };

  // Replays the history's operations whose log index is known.
  LogOrder(const History& history, const Model& model, const Unplaced& unplaced);

  const std::vector<Inconsistency>& inconsistencies() const { return inconsistencies_; }
  // Returns the version of `key` at `index`, followed by the key's later versions.
  std::span<const Version> From(TextId key, uint64_t index);
  // Returns the index of the last version in which `key` has `value`; 0 if there is none.
  uint64_t LastWith(TextId key, TextId value);
  // Returns an unplaced update that may have replaced `held` by what `op` found; nullopt if there
  // is none.
  // REQUIRES: `op` is not a txn or batch read.
  std::optional<uint32_t> Explains(const Operation& op, const Version& held) const;

 private:
  // Returns whether the conditions of the indeterminate `op` hold at the end of the log replayed so
  // far; nullopt if its success depends on an expiry, or a condition on an unplaced update.
  std::optional<bool> TakesEffect(const Operation& op);
  // Makes the state of each key that `op` may have changed unknown.
  void Forget(uint32_t operation, const Operation& op);
  void Replay(uint32_t operation);
  void ReplayTxn(uint32_t operation, const Operation& op);
  std::vector<Version>& Of(TextId key);

  const History& history_;
  const Model& model_;
  const Unplaced& unplaced_;
  absl::flat_hash_map<TextId, std::vector<Version>> versions_;
  // The index at which the last replayed reply has shown each key's state; initially 0.
  absl::flat_hash_map<TextId, uint64_t> shown_;
  // The index of each key's last update. One that wrote the same value again has no Version.
  absl::flat_hash_map<TextId, uint64_t> changed_;
  // How often replies have shown that an unplaced update wrote each key and value.
  absl::flat_hash_map<std::pair<TextId, TextId>, size_t> used_;
  absl::flat_hash_map<TextId, absl::flat_hash_map<State, uint64_t>> last_with_;  // filled lazily
  std::vector<Inconsistency> inconsistencies_;
};

// Returns whether `op` is an update that may have changed the state, and whose log index is known.
bool HasOwnIndex(const History& history, const Operation& op);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_LOG_ORDER_H_
