// Predicates on an operation: what it does, and what its reply reveals about the state.
#ifndef TIDEMARK_HARNESS_CHECK_OPERATION_H_
#define TIDEMARK_HARNESS_CHECK_OPERATION_H_

#include <algorithm>
#include <optional>
#include <span>

#include "harness/check/history.h"

namespace tidemark::check {

inline bool Succeeded(const Operation& op) { return op.outcome == Outcome::kOk; }
inline bool IsIndeterminate(const Operation& op) { return op.outcome == Outcome::kIndeterminate; }
// Returns whether `op` failed in a way that reveals the key's state.
inline bool IsObservedFailure(const Operation& op) {
  return op.outcome == Outcome::kFailed && op.observed;
}

inline bool IsRead(const Operation& op) {
  return op.function == Function::kRead || op.function == Function::kRywRead;
}
inline bool IsListing(const Operation& op) {
  return op.function == Function::kScan || op.function == Function::kChanges;
}
inline bool IsBatchRead(const Operation& op) { return op.function == Function::kBatchRead; }
// Returns whether `op` keeps its keys in TxnSteps instead of in `op.key`.
inline bool HasSteps(const Operation& op) {
  return op.function == Function::kTxn || IsBatchRead(op);
}
// Returns whether `op` may change a key.
inline bool IsUpdate(const Operation& op) {
  return !IsRead(op) && !IsListing(op) && !IsBatchRead(op);
}
// Sets the log index that the reply reports. The log begins at 1, so for an update 0 means unknown.
inline void SetIndex(uint64_t index, Operation* op) {
  op->index = index;
  op->zero_index_is_known = index == 0 && !IsUpdate(*op);
}
// Returns whether `op` is a read that need not be linearizable, and is limited only by its session
// and staleness bound. Not meaningful for kScan and kChanges.
inline bool MayBeStale(const History& history, const Operation& op) {
  if (IsBatchRead(op)) return history.details(op).max_staleness != 0;
  return op.function == Function::kRywRead;
}
inline std::span<const TxnStep> StepsOf(const History& history, const Operation& op) {
  return op.txn_id == 0 ? std::span<const TxnStep>() : history.txn(op.txn_id - 1);
}
// Returns whether the reply to `op` reflects the node's state: `op` is a failure that reveals the
// key's state, or a successful read with a complete result.
inline bool ShowsState(const History& history, const Operation& op) {
  return IsObservedFailure(op) || (!IsUpdate(op) && Succeeded(op) && history.details(op).complete);
}
// Returns the earliest time at which the value that `op` writes may expire; kNever without a TTL.
inline int64_t EarliestExpiry(const Operation& op, int64_t ttl) {
  return ttl == 0 || op.invoked >= kNever - ttl ? kNever : op.invoked + ttl;
}
inline int64_t EarliestExpiry(const History& history, const Operation& op) {
  return EarliestExpiry(op, history.details(op).ttl);
}

inline bool OnlyReads(const TxnStep& step) {
  return step.kind == TxnStep::Kind::kRead || step.kind == TxnStep::Kind::kGet;
}
// Returns whether the step's result distinguishes null from a missing key. The result of a kRead
// step does not.
inline bool HasExactResult(const TxnStep& step) {
  return step.kind != TxnStep::Kind::kRead && step.kind != TxnStep::Kind::kWrite &&
         step.kind != TxnStep::Kind::kAppend;
}
inline bool SetsTtl(const TxnStep& step) {
  return step.kind == TxnStep::Kind::kSetTtl || step.kind == TxnStep::Kind::kSetTtlIfNone;
}

// Returns whether `op` is an update that looked at the state and left it as it was. Such an update
// may have a log entry of its own, or name the index of the state that it saw. Either way it saw
// the state at its index, as a read does.
inline bool ChangedNothing(const History& history, const Operation& op) {
  if (op.function != Function::kTxn) return IsUpdate(op) && IsObservedFailure(op);
  return Succeeded(op) && std::ranges::all_of(StepsOf(history, op), [](const TxnStep& step) {
           return OnlyReads(step) || (HasExactResult(step) && step.value == kMissing);
         });
}

// Returns whether `op` is a kind of operation that writes `op.value` to `op.key`.
inline bool WritesValue(const Operation& op) {
  return op.function == Function::kWrite || op.function == Function::kCas;
}

// Returns the value of op.key that the reply reveals, or nullopt. A failed cas reveals it only by
// reporting the value found, or that the key was missing.
// REQUIRES: `op` is not a txn.
inline std::optional<TextId> ReportedValue(const Operation& op) {
  if (IsRead(op) && Succeeded(op)) return op.value;
  if (!IsObservedFailure(op)) return std::nullopt;
  if (op.function != Function::kCas) return kMissing;
  return op.value == kMissing && !op.found_nothing ? std::nullopt : std::optional(op.value);
}

// Returns whether `op` is a cas that expected no value and failed because the key was missing. That
// is legal: some stores create the key in this case, and others refuse.
inline bool MayFailToCreate(const Operation& op) {
  return op.found_nothing && op.from == kMissing && !op.create_if_not_exists;
}

// Returns whether operation `a` returned before `b` was invoked. If the two times are equal,
// returns true only if `a` precedes `b` in the same session.
inline bool HappensBefore(const History& history, uint32_t a, uint32_t b) {
  const Operation& first = history.operations()[a];
  const Operation& second = history.operations()[b];
  if (first.returned != second.invoked) return first.returned < second.invoked;
  return first.session == second.session && a < b;
}

// Packs `key` and `value` into one integer, for use as a hash table key.
inline uint64_t PackKeyValue(TextId key, TextId value) {
  return static_cast<uint64_t>(key) << 32 | value;
}

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_OPERATION_H_
