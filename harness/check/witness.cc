#include "harness/check/witness.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <queue>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "harness/check/describe.h"
#include "harness/check/findings.h"
#include "harness/check/log_order.h"
#include "harness/check/operation.h"
#include "harness/check/state.h"
#include "harness/check/unplaced.h"

namespace tidemark::check {
namespace {

// A log index, and the operation placed at it.
struct Place {
  uint64_t index = 0;
  uint32_t operation = kNone;
};

struct Running {
  int64_t returned;
  Place place;
  bool operator>(const Running& other) const { return returned > other.returned; }
};

// A session's last returned operation, and the highest log index that the session has reached.
struct Ended {
  uint32_t operation = kNone;
  Place place;
};

std::string_view GuaranteeOf(const History& history, const Operation& op) {
  if (MayBeStale(history, op)) return "read-your-writes";
  return HasSteps(op) ? "strict serializability" : "linearizability";
}

class WitnessChecker {
 public:
  explicit WitnessChecker(const History& history)
      : history_(history), model_(history), unplaced_(history, model_), log_(history, model_) {}

  std::vector<Violation> Run() {
    for (const LogOrder::Inconsistency& inconsistency : log_.inconsistencies())
      ReportInconsistency(inconsistency);
    const std::vector<Operation>& operations = history_.operations();
    for (uint32_t i = 0; i < operations.size(); ++i) {
      if (!MayBeStale(history_, operations[i])) Sweep(i, operations[i]);
    }
    // If any finding is inconclusive, return only the inconclusive ones. The update with an unknown
    // log index that may explain one finding may explain the others too.
    return std::move(unknown_.empty() ? findings_ : unknown_).Take();
  }

 private:
  // Places operation `i` in the log, and reports it if that contradicts real-time order.
  // REQUIRES: calls are in invocation order.
  void Sweep(uint32_t i, const Operation& op) {
    while (!running_.empty() && running_.top().returned < op.invoked) {
      if (running_.top().place.index > ended_.index) ended_ = running_.top().place;
      running_.pop();
    }
    Ended& session = sessions_[op.session];
    const bool follows = session.operation != kNone && Before(history_, session.operation, i);
    floor_ = follows && session.place.index > ended_.index ? session.place : ended_;
    Place place{0, i};
    if (HasOwnIndex(op)) {
      if (op.index <= floor_.index) ReportOrder(i, op);
      place.index = op.index;
    } else if (HasSteps(op)) {
      if (ShowsState(history_, op) && HasIndex(op)) place.index = NamedPlace(i, op);
    } else if (ReportedValue(op) || ObservedFailure(op)) {
      place.index = HasIndex(op) ? NamedPlace(i, op) : FirstPlace(i, op);
    }
    if (op.returned == kNever) return;
    if (place.index > floor_.index) running_.push({op.returned, place});
    session = {i, place.index > floor_.index ? place : floor_};
  }

  uint64_t NamedPlace(uint32_t i, const Operation& op) {
    if (op.index < floor_.index) ReportOrder(i, op);
    return op.index;
  }

  // Returns the lowest log index, at or after `floor_`, at which the key holds what `op` found,
  // which constrains later operations least. If there is none, reports `op` and returns `floor_`.
  uint64_t FirstPlace(uint32_t i, const Operation& op) {
    const uint32_t first = log_.VersionAt(op.key, ended_.index, floor_.index);
    for (uint32_t at = first; at != kNone; at = log_.version(at).next) {
      const Version& version = log_.version(at);
      // Stop at an update that was invoked after `op` returned: `op` cannot have seen it.
      if (at != first && Before(history_, i, version.operation)) break;
      if (!model_.Apply(op, version.state)) continue;
      if (at != first && !doubt_) doubt_ = unplaced_.Explains(op);
      return std::max(floor_.index, version.index);
    }
    ReportNoPlace(i, op, log_.version(first));
    return floor_.index;
  }

  void ReportInconsistency(const LogOrder::Inconsistency& inconsistency) {
    const Operation& op = history_.operations()[inconsistency.operation];
    if (inconsistency.why == LogOrder::Inconsistency::Why::kSameIndex) {
      findings_.Add("linearizability", inconsistency.operation, [&] {
        return Compose(Describe(history_, inconsistency.operation), " and ",
                       Describe(history_, inconsistency.other), " have the same place in the log");
      });
    } else {
      ReportState(inconsistency.operation, op, [&] {
        return Compose(Describe(history_, inconsistency.operation),
                       " cannot have had this result at its place in the log",
                       Found(inconsistency.other));
      });
    }
  }
  void ReportOrder(uint32_t i, const Operation& op) {
    Report(i, op, doubt_, [&] {
      return Compose(
          Describe(history_, i),
          " comes in the log before an operation that had already ended when this one began: ",
          FloorText());
    });
  }
  void ReportNoPlace(uint32_t i, const Operation& op, const Version& held) {
    ReportState(i, op, [&] {
      return Compose(Describe(history_, i), " found a value that ", KeyText(history_, op.key),
                     " did not have at any time during the operation", Found(held.operation),
                     floor_.operation == kNone ? "" : "; it had begun after the end of ",
                     FloorText());
    });
  }

  // Reports an operation that found a state which the log does not have at that position.
  template <typename MakeText>
  void ReportState(uint32_t i, const Operation& op, const MakeText& text) {
    const std::optional<uint32_t> cause = unplaced_.Explains(op);
    Report(i, op, cause && *cause != i ? cause : doubt_, text);
  }
  template <typename MakeText>
  void Report(uint32_t i, const Operation& op, std::optional<uint32_t> cause,
              const MakeText& text) {
    if (!cause) return findings_.Add(GuaranteeOf(history_, op), i, text);
    unknown_.Add("unknown", i, [&] {
      return Compose(text(), ". The reason may be ", Describe(history_, *cause),
                     ", whose place in the log, if it has one, is not known");
    });
  }

  Description Found(uint32_t writer) const {
    return writer == kNone ? Description()
                           : Compose(", where it finds ", Describe(history_, writer));
  }
  Description FloorText() const {
    if (floor_.operation == kNone) return {};
    return Compose(Describe(history_, floor_.operation), " at index ", floor_.index);
  }

  const History& history_;
  const Model model_;
  const Unplaced unplaced_;
  LogOrder log_;
  // The highest log index among operations that returned before the current one began.
  Place ended_;
  // The lowest log index at which the current operation may be placed: `ended_`, or the highest
  // index that its session has reached, if that is higher.
  Place floor_;
  absl::flat_hash_map<uint64_t, Ended> sessions_;
  std::priority_queue<Running, std::vector<Running>, std::greater<>> running_;
  // An update with an unknown log index that may have written the value that some read saw. That
  // read may then belong earlier in the log, so later findings are reported as "unknown".
  std::optional<uint32_t> doubt_;
  Findings findings_;
  Findings unknown_;
};

// Returns an acknowledged update or a linearizable batch read without a log index; nullopt if there
// is none.
std::optional<uint32_t> WithoutIndex(const History& history) {
  const std::vector<Operation>& operations = history.operations();
  for (uint32_t i = 0; i < operations.size(); ++i) {
    const Operation& op = operations[i];
    const bool needs_place = IsUpdate(op) || (IsBatch(op) && !MayBeStale(history, op));
    if (needs_place && Ok(op) && !HasIndex(op)) return i;
  }
  return std::nullopt;
}

}  // namespace

std::vector<Violation> CheckWitness(const History& history) {
  if (const std::optional<uint32_t> blind = WithoutIndex(history)) {
    return {BlameFirst(
        "unknown",
        Compose(Describe(history, *blind),
                " was acknowledged without an index, so its place in the log is not known"))};
  }
  return WitnessChecker(history).Run();
}

}  // namespace tidemark::check
