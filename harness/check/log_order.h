// Replays the operations that name an index in the order of the log.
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

// What a key held from some index on.
struct Version {
  uint64_t index = 0;
  State state = kNothing;
  uint32_t operation = kNone;  // the operation that caused it; kNone: the initial state
  uint32_t next = kNone;       // the key's next version, by number
};

class LogOrder {
 public:
  // An operation whose answer is impossible at the position that it names.
  struct Inconsistency {
    enum class Why { kSameIndex, kState };
    Why why;
    uint32_t operation;
    uint32_t other;  // kSameIndex: the one there; kState: who wrote what is there, or kNone
  };

  // Replays the history's operations that name an index.
  LogOrder(const History& history, const Model& model);

  const std::vector<Inconsistency>& inconsistencies() const { return inconsistencies_; }
  const Version& version(uint32_t number) const { return versions_[number]; }
  // Returns the version of `key` at `index`. `min` must not be greater, and for each key it must
  // not decrease from call to call.
  uint32_t VersionAt(TextId key, uint64_t min, uint64_t index);

 private:
  struct Key {
    uint32_t now;  // for VersionAt
    uint32_t last;
  };

  // Returns the last version after `version` that is not after `index`.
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

// Returns whether `op` has a position of its own in the log, and names it.
bool HasOwnIndex(const Operation& op);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_LOG_ORDER_H_
