// What happened to each key at which index, as far as a history shows it.
#ifndef TIDEMARK_HARNESS_CHECK_VERSIONS_KEY_LOG_H_
#define TIDEMARK_HARNESS_CHECK_VERSIONS_KEY_LOG_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "harness/check/describe.h"
#include "harness/check/history.h"
#include "harness/check/key_range.h"

namespace tidemark::check {

constexpr uint64_t kAnyIndex = UINT64_MAX;

// An index, and the operation that shows it.
struct Shown {
  uint64_t index = 0;
  uint32_t operation = 0;
};

struct KeyUpdate {
  Item::Kind kind = Item::Kind::kDelete;
  uint64_t index = 0;            // 0: not known; or the beginning, when the key is missing
  uint32_t operation = 0;        // of an expiry: the write that has expired
  TextId value = kMissing;       // kMissing: not known
  int64_t lives_until = kNever;  // if that is not certain: the earliest that it may be
  bool keeps_ttl = false;        // of an open update: it may keep the lifetime that it finds
  // An expiry that no watcher has reported lies between these.
  Shown last_seen;
  std::optional<Shown> first_missed;
};

struct KeyUpdates {
  TextId key = kMissing;
  std::map<uint64_t, KeyUpdate> placed = {{0, {}}};  // by index
  std::vector<KeyUpdate> open;                       // they may have happened, or changed nothing
};

// What an answer says about a key.
struct Observation {
  bool present = false;
  TextId value = kMissing;  // kMissing: not told
  uint64_t mod_index = 0;   // 0: not told
};

struct Fit {
  enum class Kind { kFits, kExpiredEarly, kWrong };
  Kind kind = Kind::kFits;
  const KeyUpdate* update = nullptr;  // the one that contradicts the answer
  bool fits() const { return kind == Kind::kFits; }
};

class KeyLog {
 public:
  explicit KeyLog(const History& history);

  // Adds a change that the watcher `operation` was told of, and returns whether it can have
  // happened. Changes must come in the order of their indexes, and before any other call.
  Fit Learn(uint32_t operation, const Item& change);

  // Returns whether `operation` can have seen this at some index from `low` to `high`.
  Fit Judge(uint32_t operation, TextId key, const Observation& observation, uint64_t low,
            uint64_t high) const;
  // The same at one index. Remembers what that shows about an expiry.
  Fit See(uint32_t operation, TextId key, const Observation& observation, uint64_t index);

  // Returns the keys in `range` that some update names, in their order.
  std::vector<const KeyUpdates*> In(const KeyRange& range) const;

  // Returns the update as Describe does, or says that the key was never written.
  Description UpdateText(const KeyUpdate& update) const;
  // Returns the end of a sentence about an answer that shows the expiry of `update` too early.
  Description EarlyText(const KeyUpdate& update) const;

 private:
  void AddUpdates(uint32_t operation, const Operation& op);
  // Adds what the steps of a transaction do to `key`.
  void AddSteps(uint32_t operation, const Operation& op, TextId key);
  // Returns what an update at `index` finds. Only what is certain has a value.
  KeyUpdate FoundAt(const KeyUpdates& updates, uint64_t index, const Operation& op) const;
  KeyUpdates& Of(TextId key);
  Fit LearnExpiry(const Operation& watcher, uint64_t index, KeyUpdates* updates);
  // Returns whether an open update may lie after index `after` and up to `high`, for `reader`.
  bool MayLie(const KeyUpdate& open, uint64_t after, uint64_t high, const Operation& reader) const;

  const History& history_;
  std::map<std::string, KeyUpdates> by_rank_;
  absl::flat_hash_map<TextId, KeyUpdates*> by_key_;
  const KeyUpdates unwritten_;
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_VERSIONS_KEY_LOG_H_
