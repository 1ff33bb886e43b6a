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

// A position in the log, and the operation that has it.
struct Place {
  uint64_t index = 0;
  uint32_t operation = kNone;
};

struct Running {
  int64_t returned;
  Place place;
  bool operator>(const Running& other) const { return returned > other.returned; }
};

// The last operation of a session that returned, and the highest position of those so far.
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
    // If an update without a position may have caused one of the findings, it may have caused all
    // of them.
    return std::move(unknown_.empty() ? findings_ : unknown_).Take();
  }

 private:
  // REQUIRES: operations come in the order of their invocations.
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

  // Returns the first position, not before the floor, at which the key holds what `op` found. The
  // first one leaves the most room for later operations.
  uint64_t FirstPlace(uint32_t i, const Operation& op) {
    const uint32_t first = log_.VersionAt(op.key, ended_.index, floor_.index);
    for (uint32_t at = first; at != kNone; at = log_.version(at).next) {
      const Version& version = log_.version(at);
      // An update that was invoked after `op` had returned comes after it.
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
  Place ended_;  // the highest position of all operations that had returned at some earlier time
  Place floor_;  // the same with those that came before the present one in its session
  absl::flat_hash_map<uint64_t, Ended> sessions_;
  std::priority_queue<Running, std::vector<Running>, std::greater<>> running_;
  // An update without a position that might allow some read an earlier position than the one it
  // got.
  std::optional<uint32_t> doubt_;
  Findings findings_;
  Findings unknown_;
};

// Returns an acknowledged update or a linearizable batch read whose position is unknown; nullopt if
// there is none.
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
