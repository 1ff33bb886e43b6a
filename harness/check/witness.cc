#include "harness/check/witness.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <queue>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "harness/check/describe.h"
#include "harness/check/findings.h"
#include "harness/check/log_order.h"
#include "harness/check/operation.h"
#include "harness/check/state.h"
#include "harness/check/unplaced.h"

namespace tidemark::check {
namespace {

// A log index, and the operation placed at it.
struct Placement {
  uint64_t index = 0;
  uint32_t operation = kNoOperation;
};

struct RunningOperation {
  int64_t returned;
  Placement placement;
  bool operator>(const RunningOperation& other) const { return returned > other.returned; }
};

// A session's last returned operation, and the highest log index that the session has reached.
struct SessionProgress {
  uint32_t last_returned = kNoOperation;
  Placement highest;
};

std::string_view GuaranteeOf(const History& history, const Operation& op) {
  if (MayBeStale(history, op)) return "read-your-writes";
  return HasSteps(op) ? "strict serializability" : "linearizability";
}

// What the checker does with a reply that an unplaced update may explain.
enum class InconclusivePolicy { kReport, kSkip };

class WitnessChecker {
 public:
  WitnessChecker(const History& history, InconclusivePolicy policy)
      : history_(history),
        inconclusive_policy_(policy),
        model_(history),
        unplaced_(history, model_),
        log_order_(history, model_, unplaced_) {}

  std::vector<Violation> Run() {
    for (const LogOrder::Inconsistency& inconsistency : log_order_.inconsistencies()) {
      ReportInconsistency(inconsistency);
    }
    const std::vector<Operation>& operations = history_.operations();
    for (uint32_t i = 0; i < operations.size(); ++i) {
      const Operation& op = operations[i];
      if (!MayBeStale(history_, op)) {
        PlaceOperation(i, op);
      } else if ((op.min_index != 0 || IsBatchRead(op)) && !HasIndex(op) &&
                 ShowsState(history_, op)) {
        CheckStaleRead(i, op);
      }
    }
    return std::move(inconclusive_policy_ == InconclusivePolicy::kSkip ||
                             inconclusive_findings_.empty()
                         ? findings_
                         : inconclusive_findings_)
        .TakeViolations();
  }

 private:
  // Places operation `i` in the log, and reports it if that contradicts real-time order.
  // REQUIRES: calls are in invocation order.
  void PlaceOperation(uint32_t i, const Operation& op) {
    while (!running_operations_.empty() && running_operations_.top().returned < op.invoked) {
      if (running_operations_.top().placement.index > highest_returned_.index) {
        highest_returned_ = running_operations_.top().placement;
      }
      running_operations_.pop();
    }
    SessionProgress& session = sessions_[op.session];
    const bool follows_previous =
        session.last_returned != kNoOperation && HappensBefore(history_, session.last_returned, i);
    lower_bound_ = follows_previous && session.highest.index > highest_returned_.index
                       ? session.highest
                       : highest_returned_;
    Placement placement{0, i};
    if (IsPlacedUpdate(history_, op)) {
      if (op.index <= lower_bound_.index) ReportOutOfOrder(i, op);
      placement.index = op.index;
    } else if (op.function == Function::kScan) {
      if (Succeeded(op) && HasIndex(op) && history_.details(op).max_staleness == 0) {
        placement.index = CheckReportedIndex(i, op);
      }
    } else if (HasSteps(op)) {
      if ((Succeeded(op) || IsObservedFailure(op)) && HasIndex(op)) {
        placement.index = CheckReportedIndex(i, op);
      }
    } else if (ReportedValue(op) || IsObservedFailure(op)) {
      placement.index = HasIndex(op) ? CheckReportedIndex(i, op) : FindEarliestIndex(i, op);
    }
    if (op.returned == kNever) return;
    if (placement.index > lower_bound_.index) running_operations_.push({op.returned, placement});
    session = {i, placement.index > lower_bound_.index ? placement : lower_bound_};
  }

  uint64_t CheckReportedIndex(uint32_t i, const Operation& op) {
    if (op.index < lower_bound_.index) ReportOutOfOrder(i, op);
    return op.index;
  }

  // Returns the lowest log index, at or after `lower_bound_`, of a version that `op` may have found
  // from `op.min_index` on, which constrains later operations least. If there is none, reports `op`
  // and returns `lower_bound_`.
  uint64_t FindEarliestIndex(uint32_t i, const Operation& op) {
    const uint64_t start_index = std::max(lower_bound_.index, op.min_index);
    const std::span<const StateVersion> versions = log_order_.VersionsFrom(op.key, start_index);
    for (const StateVersion& version : versions) {
      const bool is_later = version.index > start_index;
      if (is_later && BeganAfter(version, i)) break;
      if (!model_.Apply(op, version.state)) continue;
      if (is_later && !unplaced_cause_) unplaced_cause_ = unplaced_.FindCause(op);
      if (inconclusive_policy_ == InconclusivePolicy::kSkip &&
          std::exchange(unplaced_cause_, std::nullopt)) {
        return lower_bound_.index;
      }
      return std::max(lower_bound_.index, version.index);
    }
    ReportNoMatchingVersion(i, op, versions.front());
    return lower_bound_.index;
  }

  // Returns whether the writer of `version` was invoked after operation `i` had returned, so that
  // `i` cannot have seen this version or a later one.
  bool BeganAfter(const StateVersion& version, uint32_t i) const {
    return version.writer != kNoOperation && HappensBefore(history_, i, version.writer);
  }

  // Reports a read that may be stale and names no index, unless it fits the state at some index
  // from `op.min_index` on. Tries the newest state first, because most reads are nearly up to date.
  void CheckStaleRead(uint32_t i, const Operation& op) {
    if (!IsBatchRead(op) &&
        log_order_.FindUnplacedCause(op, log_order_.VersionsFrom(op.key, op.min_index).front())) {
      return;
    }
    const absl::flat_hash_set<TextId> keys_in_doubt = unplaced_.KeysInDoubt(op);
    uint64_t index = IsBatchRead(op) ? UINT64_MAX : LastVisibleIndex(i, op.key);
    for (const TxnStep& step : StepsOf(history_, op)) {
      index = std::min(index, LastVisibleIndex(i, step.key));
    }
    // The keys have not changed from here to the index that was last tried.
    uint64_t unchanged_since = 0;
    const auto fits_at = [&](uint64_t candidate) {
      unchanged_since = 0;
      const auto state_of = [&](TextId key) {
        const StateVersion& version = log_order_.VersionsFrom(key, candidate).front();
        unchanged_since = std::max(unchanged_since, version.index);
        return keys_in_doubt.contains(key) ? kUnknownState : version.state;
      };
      return IsBatchRead(op) ? model_.ApplyTxn(op, state_of).has_value()
                             : model_.Apply(op, state_of(op.key)).has_value();
    };
    // Try where the values were written, so that a very stale read does not walk the whole log.
    uint64_t write_index = IsBatchRead(op) ? 0 : log_order_.LastIndexWithValue(op.key, op.value);
    for (const TxnStep& step : StepsOf(history_, op)) {
      write_index = std::max(write_index, log_order_.LastIndexWithValue(step.key, step.value));
    }
    if (write_index <= index && fits_at(std::max(write_index, op.min_index))) return;
    while (true) {
      if (fits_at(index)) return;
      if (unchanged_since <= op.min_index) break;
      index = unchanged_since - 1;
    }
    Report(i, op, std::nullopt, [&] {
      return Compose(Describe(history_, i), " asked for index ", op.min_index,
                     " or later, but cannot have had this result at any such index");
    });
  }

  // Returns an upper bound on the log index at which operation `i` has read `key`.
  uint64_t LastVisibleIndex(uint32_t i, TextId key) {
    const uint64_t start_index =
        std::max(history_.operations()[i].min_index, highest_returned_.index);
    for (const StateVersion& version : log_order_.VersionsFrom(key, start_index).subspan(1)) {
      if (BeganAfter(version, i)) return version.index - 1;
    }
    return UINT64_MAX;
  }

  void ReportInconsistency(const LogOrder::Inconsistency& inconsistency) {
    const Operation& op = history_.operations()[inconsistency.operation];
    if (inconsistency.reason == LogOrder::Inconsistency::Reason::kDuplicateIndex) {
      findings_.Add("linearizability", inconsistency.operation, [&] {
        return Compose(Describe(history_, inconsistency.operation), " and ",
                       Describe(history_, inconsistency.conflicting_operation),
                       " have the same place in the log");
      });
    } else {
      Report(inconsistency.operation, op, inconsistency.unplaced_cause, [&] {
        return Compose(Describe(history_, inconsistency.operation),
                       " cannot have had this result at its place in the log",
                       DescribeFoundWriter(inconsistency.conflicting_operation));
      });
    }
  }
  void ReportOutOfOrder(uint32_t i, const Operation& op) {
    Report(i, op, unplaced_cause_, [&] {
      return Compose(
          Describe(history_, i),
          " comes in the log before an operation that had already ended when this one began: ",
          DescribeLowerBound());
    });
  }
  void ReportNoMatchingVersion(uint32_t i, const Operation& op, const StateVersion& version) {
    const std::optional<uint32_t> cause = unplaced_.FindCause(op);
    Report(i, op, cause ? cause : unplaced_cause_, [&] {
      return Compose(
          Describe(history_, i), " found a value that ", KeyText(history_, op.key),
          " did not have at any time during the operation", DescribeFoundWriter(version.writer),
          lower_bound_.operation == kNoOperation ? "" : "; it had begun after the end of ",
          DescribeLowerBound());
    });
  }

  // Reports operation `i`. The finding is inconclusive if an unplaced update may be its `cause`.
  template <typename MakeDescription>
  void Report(uint32_t i, const Operation& op, std::optional<uint32_t> cause,
              const MakeDescription& make_description) {
    if (!cause) return findings_.Add(GuaranteeOf(history_, op), i, make_description);
    inconclusive_findings_.Add("unknown", i, [&] {
      return Compose(make_description(), ". The reason may be ", Describe(history_, *cause),
                     ", whose place in the log, if it has one, is not known");
    });
  }

  Description DescribeFoundWriter(uint32_t writer) const {
    return writer == kNoOperation ? Description()
                                  : Compose(", where it finds ", Describe(history_, writer));
  }
  Description DescribeLowerBound() const {
    if (lower_bound_.operation == kNoOperation) return {};
    return Compose(Describe(history_, lower_bound_.operation), " at index ", lower_bound_.index);
  }

  const History& history_;
  const InconclusivePolicy inconclusive_policy_;
  const StoreModel model_;
  const UnplacedUpdates unplaced_;
  LogOrder log_order_;
  // The highest log index among operations that returned before the current one began.
  Placement highest_returned_;
  // The lowest log index at which the current operation may be placed: `highest_returned_`, or the
  // highest index that its session has reached, if that is higher.
  Placement lower_bound_;
  absl::flat_hash_map<uint64_t, SessionProgress> sessions_;
  std::priority_queue<RunningOperation, std::vector<RunningOperation>, std::greater<>>
      running_operations_;
  // An update with an unknown log index that may have written the value that some read saw. That
  // read may then belong earlier in the log, so later findings are reported as "unknown".
  std::optional<uint32_t> unplaced_cause_;
  Findings findings_;
  Findings inconclusive_findings_;
};

// Returns an acknowledged update or a linearizable batch read without a log index; nullopt if there
// is none.
std::optional<uint32_t> FindOperationWithoutIndex(const History& history) {
  const std::vector<Operation>& operations = history.operations();
  for (uint32_t i = 0; i < operations.size(); ++i) {
    const Operation& op = operations[i];
    const bool needs_place = IsUpdate(op) || (IsBatchRead(op) && !MayBeStale(history, op));
    if (needs_place && Succeeded(op) && !HasIndex(op)) return i;
  }
  return std::nullopt;
}

}  // namespace

std::vector<Violation> CheckWitness(const History& history) {
  std::vector<Violation> violations;
  if (const std::optional<uint32_t> unindexed = FindOperationWithoutIndex(history)) {
    violations = {MakeViolation(
        "unknown",
        Compose(Describe(history, *unindexed),
                " was acknowledged without an index, so its place in the log is not known"))};
  } else {
    violations = WitnessChecker(history, InconclusivePolicy::kReport).Run();
  }
  if (violations.empty() || violations[0].check != "unknown") return violations;
  // The search that decides next ignores indexes and reads that may be stale. So look for
  // violations that remain wherever the unplaced updates belong.
  std::vector<Violation> certain_violations =
      WitnessChecker(history, InconclusivePolicy::kSkip).Run();
  return certain_violations.empty() ? violations : certain_violations;
}

}  // namespace tidemark::check
