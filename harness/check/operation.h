// Questions about an operation: what it does, and what its answer shows about the state.
#ifndef TIDEMARK_HARNESS_CHECK_OPERATION_H_
#define TIDEMARK_HARNESS_CHECK_OPERATION_H_

#include <optional>
#include <span>

#include "harness/check/history.h"

namespace tidemark::check {

inline bool Ok(const Operation& op) { return op.outcome == Outcome::kOk; }
inline bool Indeterminate(const Operation& op) { return op.outcome == Outcome::kIndeterminate; }
// A failure that shows something about the state.
inline bool ObservedFailure(const Operation& op) {
  return op.outcome == Outcome::kFailed && op.observed;
}

inline bool IsRead(const Operation& op) {
  return op.function == Function::kRead || op.function == Function::kRywRead;
}
inline bool IsListing(const Operation& op) {
  return op.function == Function::kScan || op.function == Function::kChanges;
}
inline bool IsBatch(const Operation& op) { return op.function == Function::kBatchRead; }
// An operation whose keys are in its steps.
inline bool HasSteps(const Operation& op) { return op.function == Function::kTxn || IsBatch(op); }
// An operation that may change a key.
inline bool IsUpdate(const Operation& op) { return !IsRead(op) && !IsListing(op) && !IsBatch(op); }
// Sets the index that the answer names. The log begins at 1, so an update has no place at 0.
inline void SetIndex(uint64_t index, Operation* op) {
  op->index = index;
  op->at_index_zero = index == 0 && !IsUpdate(*op);
}
// A read that is promised no more than its session and its bound demand. Not for listings.
inline bool MayBeStale(const History& history, const Operation& op) {
  if (IsBatch(op)) return history.details(op).max_staleness != 0;
  return op.function == Function::kRywRead;
}
inline std::span<const TxnStep> StepsOf(const History& history, const Operation& op) {
  return op.txn == 0 ? std::span<const TxnStep>() : history.txn(op.txn - 1);
}
// Returns whether the answer of `op` reaches as far as the state of the node that gave it.
inline bool ShowsState(const History& history, const Operation& op) {
  return ObservedFailure(op) || (!IsUpdate(op) && Ok(op) && history.details(op).complete);
}
// Returns the first time at which what `op` writes may have expired; kNever if it does not expire.
inline int64_t LivesUntil(const Operation& op, int64_t ttl) {
  return ttl == 0 || op.invoked >= kNever - ttl ? kNever : op.invoked + ttl;
}
inline int64_t LivesUntil(const History& history, const Operation& op) {
  return LivesUntil(op, history.details(op).ttl);
}

inline bool OnlyReads(const TxnStep& step) {
  return step.kind == TxnStep::Kind::kRead || step.kind == TxnStep::Kind::kGet;
}
// Whether the step has a result that does not take null for a missing key, as that of kRead does.
inline bool IsExact(const TxnStep& step) {
  return step.kind != TxnStep::Kind::kRead && step.kind != TxnStep::Kind::kWrite &&
         step.kind != TxnStep::Kind::kAppend;
}
inline bool SetsTtl(const TxnStep& step) {
  return step.kind == TxnStep::Kind::kSetTtl || step.kind == TxnStep::Kind::kSetTtlIfNone;
}

// An operation that writes `value` to `key`.
inline bool WritesValue(const Operation& op) {
  return op.function == Function::kWrite || op.function == Function::kCas;
}

// Returns the value of op.key that the answer of `op` (which must not be a txn) shows; nullopt if
// it shows none. A cas that failed without naming the value that it found may have found none, so
// it shows nothing unless it says that there was none.
inline std::optional<TextId> ReportedValue(const Operation& op) {
  if (IsRead(op) && Ok(op)) return op.value;
  if (!ObservedFailure(op)) return std::nullopt;
  if (op.function != Function::kCas) return kMissing;
  return op.value == kMissing && !op.found_nothing ? std::nullopt : std::optional(op.value);
}

// Returns whether `op` is a cas from "no value" that found no key. Some stores create the key then,
// others refuse.
inline bool MayFailToCreate(const Operation& op) {
  return op.found_nothing && op.from == kMissing && !op.create_if_not_exists;
}

// Returns whether operation `a` was over when `b` began. If both happened at the same time by the
// clock, that is only known of operations of one session.
inline bool Before(const History& history, uint32_t a, uint32_t b) {
  const Operation& first = history.operations()[a];
  const Operation& second = history.operations()[b];
  if (first.returned != second.invoked) return first.returned < second.invoked;
  return first.session == second.session && a < b;
}

// Combines `key` and `value` into one word, for use in tables.
inline uint64_t KeyValue(TextId key, TextId value) {
  return static_cast<uint64_t>(key) << 32 | value;
}

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_OPERATION_H_
