// What a key may hold, and how operations change it. This is the sequential specification against
// which linearizability is checked.
#ifndef TIDEMARK_HARNESS_CHECK_STATE_H_
#define TIDEMARK_HARNESS_CHECK_STATE_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "harness/check/history.h"

namespace tidemark::check {

// What a key holds, in one word: kNothing, the id of a text, or a hash of the list if some
// operation appends to the key. The hash has 64 bits, so lists of thousands of elements cost
// nothing. Sums that no text has get ids after those of the texts.
using State = uint64_t;
constexpr State kNothing = 0;
// Every answer fits this state. An `add` without an answer leaves it if the key may have expired.
constexpr State kUnknown = State{1} << 62;

// Returns nullopt unless `text` is an integer of 64 bits.
std::optional<int64_t> IntegerIn(std::string_view text);

class Model {
 public:
  explicit Model(const History& history);

  State Of(TextId key, TextId value) const;
  // Whether some transaction appends or adds to `key`.
  bool IsComputed(TextId key) const { return list_keys_.contains(key) || counters_.contains(key); }
  // Returns the list with one more element; nullopt if `state` is no list.
  std::optional<State> Append(State state, TextId element) const;

  // Returns the state after `op`, which must not be a txn, if the key held `state` before. Returns
  // nullopt if `op` cannot have ended as it did in that state. An indeterminate operation does
  // whatever the state allows. A value expires only when an answer needs that, which leaves the
  // most room for later ones.
  std::optional<State> Apply(const Operation& op, State state) const;

  // Returns the new states of the keys that the steps of `op` change. `held` returns what a key
  // held before.
  using Changes = absl::InlinedVector<std::pair<TextId, State>, 4>;
  std::optional<Changes> ApplyTxn(const Operation& op, absl::FunctionRef<State(TextId)> held) const;
  // Applies a step of a transaction. Returns false if the step cannot have ended as it did.
  bool Step(const TxnStep& step, bool reads_known, State* state) const;

  // Returns a key on which it cannot be told whether an append found a list or came after its
  // expiry; nullopt if there is none.
  std::optional<TextId> ExpiringList() const;

 private:
  void NoteLifetimes(const Operation& op);
  // Returns nullopt if `state` is no integer, or the sum overflows.
  std::optional<State> Add(State state, int64_t number) const;
  std::optional<State> ApplyUnexpired(const Operation& op, State state) const;
  bool MayHaveExpired(TextId key, State state, const Operation& op) const;
  bool ReadsAs(TextId key, TextId value, State state) const;
  // Returns whether a read of `value` fits. Stores may answer [] for a list without elements.
  bool Holds(TextId key, TextId value, State state) const;

  const History& history_;
  const absl::flat_hash_set<TextId> list_keys_;
  absl::flat_hash_map<std::pair<TextId, State>, int64_t> lives_until_;  // of values that expire
  // By key, for lifetimes that belong to no one value: that of a counter, or one that a step sets.
  // From the first time at which one may end, any value of the key may expire.
  absl::flat_hash_map<TextId, int64_t> key_lives_until_;
  absl::flat_hash_set<TextId> counters_;
  // The integers, if there are counters. Add extends both.
  mutable absl::flat_hash_map<State, int64_t> integer_of_;
  mutable absl::flat_hash_map<int64_t, State> state_of_;
  TextId null_ = kMissing;  // the id of "null", which a transaction reads from a missing key
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_STATE_H_
