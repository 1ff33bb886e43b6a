// Replays, in log order, the operations whose log index is known.
#ifndef TIDEMARK_HARNESS_CHECK_LOG_ORDER_H_
#define TIDEMARK_HARNESS_CHECK_LOG_ORDER_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "harness/check/history.h"
#include "harness/check/state.h"

namespace tidemark::check {

constexpr uint32_t kNone = UINT32_MAX;

// The state of a key from log index `index` until its next version.
struct Version {
  uint64_t index = 0;
  State state = kNothing;
  uint32_t operation = kNone;  // the writer of this version; kNone: the initial state
  uint32_t next = kNone;       // the number of the key's next version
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
  };

  // Replays the history's operations whose log index is known.
  LogOrder(const History& history, const Model& model);

  const std::vector<Inconsistency>& inconsistencies() const { return inconsistencies_; }
  const Version& version(uint32_t number) const { return versions_[number]; }
  // Returns the number of the version of `key` at `index`.
  // REQUIRES: `min` <= `index`, and for each key `min` does not decrease between calls.
  uint32_t VersionAt(TextId key, uint64_t min, uint64_t index);

 private:
  struct Key {
    uint32_t now;  // the key's version from which VersionAt searches forward
    uint32_t last;
  };

  // Walks forward from `version` to the key's last version at or before `index`.
  uint32_t Follow(uint32_t version, uint64_t index) const;
  void Replay(uint32_t operation);
  void ReplayTxn(uint32_t operation, const Operation& op);
  Key& Of(TextId key);
  void Set(TextId key, State state, uint32_t operation);

  const History& history_;
  const Model& model_;
  std::vector<Version> versions_;
  absl::flat_hash_map<TextId, Key> keys_;
  std::vector<Inconsistency> inconsistencies_;
};

// Returns whether `op` is an update with its own log entry, whose index is known.
bool HasOwnIndex(const Operation& op);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_LOG_ORDER_H_
