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

// What the checker does with a reply that an unplaced update may explain.
enum class Doubts { kReport, kSkip };

class WitnessChecker {
 public:
  WitnessChecker(const History& history, Doubts doubts)
      : history_(history),
        doubts_(doubts),
        model_(history),
        unplaced_(history, model_),
        log_(history, model_, unplaced_) {}

  std::vector<Violation> Run() {
    for (const LogOrder::Inconsistency& inconsistency : log_.inconsistencies())
      ReportInconsistency(inconsistency);
    const std::vector<Operation>& operations = history_.operations();
    for (uint32_t i = 0; i < operations.size(); ++i) {
      const Operation& op = operations[i];
      if (!MayBeStale(history_, op)) {
        Sweep(i, op);
      } else if ((op.need != 0 || IsBatch(op)) && !HasIndex(op) && ShowsState(history_, op)) {
        CheckNeed(i, op);
      }
    }
    return std::move(doubts_ == Doubts::kSkip || unknown_.empty() ? findings_ : unknown_).Take();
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
    if (HasOwnIndex(history_, op)) {
      if (op.index <= floor_.index) ReportOrder(i, op);
      place.index = op.index;
    } else if (op.function == Function::kScan) {
      if (Ok(op) && HasIndex(op) && history_.details(op).max_staleness == 0)
        place.index = NamedPlace(i, op);
    } else if (HasSteps(op)) {
      if ((Ok(op) || ObservedFailure(op)) && HasIndex(op)) place.index = NamedPlace(i, op);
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

  // Returns the lowest log index, at or after `floor_`, of a version that `op` may have found from
  // `op.need` on, which constrains later operations least. If there is none, reports `op` and
  // returns `floor_`.
  uint64_t FirstPlace(uint32_t i, const Operation& op) {
    const uint64_t from = std::max(floor_.index, op.need);
    const std::span<const Version> versions = log_.From(op.key, from);
    for (const Version& version : versions) {
      const bool is_later = version.index > from;
      if (is_later && BeganAfter(version, i)) break;
      if (!model_.Apply(op, version.state)) continue;
      if (is_later && !doubt_) doubt_ = unplaced_.Explains(op);
      if (doubts_ == Doubts::kSkip && std::exchange(doubt_, std::nullopt)) return floor_.index;
      return std::max(floor_.index, version.index);
    }
    ReportNoPlace(i, op, versions.front());
    return floor_.index;
  }

  // Returns whether the writer of `version` was invoked after operation `i` had returned, so that
  // `i` cannot have seen this version or a later one.
  bool BeganAfter(const Version& version, uint32_t i) const {
    return version.operation != kNone && Before(history_, i, version.operation);
  }

  // Reports a read that may be stale and names no index, unless it fits the state at some index
  // from `op.need` on. Tries the newest state first, because most reads are nearly up to date.
  void CheckNeed(uint32_t i, const Operation& op) {
    if (!IsBatch(op) && log_.Explains(op, log_.From(op.key, op.need).front())) return;
    const absl::flat_hash_set<TextId> in_doubt = unplaced_.KeysInDoubt(op);
    uint64_t index = IsBatch(op) ? UINT64_MAX : LastVisible(i, op.key);
    for (const TxnStep& step : StepsOf(history_, op))
      index = std::min(index, LastVisible(i, step.key));
    uint64_t since = 0;  // the keys have not changed from here to the index that was last tried
    const auto fits_at = [&](uint64_t at) {
      since = 0;
      const auto held = [&](TextId key) {
        const Version& version = log_.From(key, at).front();
        since = std::max(since, version.index);
        return in_doubt.contains(key) ? kUnknown : version.state;
      };
      return IsBatch(op) ? model_.ApplyTxn(op, held).has_value()
                         : model_.Apply(op, held(op.key)).has_value();
    };
    // Try where the values were written, so that a very stale read does not walk the whole log.
    uint64_t written = IsBatch(op) ? 0 : log_.LastWith(op.key, op.value);
    for (const TxnStep& step : StepsOf(history_, op))
      written = std::max(written, log_.LastWith(step.key, step.value));
    if (written <= index && fits_at(std::max(written, op.need))) return;
    while (true) {
      if (fits_at(index)) return;
      if (since <= op.need) break;
      index = since - 1;
    }
    Report(i, op, std::nullopt, [&] {
      return Compose(Describe(history_, i), " asked for index ", op.need,
                     " or later, but cannot have had this result at any such index");
    });
  }

  // Returns an upper bound on the log index at which operation `i` has read `key`.
  uint64_t LastVisible(uint32_t i, TextId key) {
    const uint64_t from = std::max(history_.operations()[i].need, ended_.index);
    for (const Version& version : log_.From(key, from).subspan(1)) {
      if (BeganAfter(version, i)) return version.index - 1;
    }
    return UINT64_MAX;
  }

  void ReportInconsistency(const LogOrder::Inconsistency& inconsistency) {
    const Operation& op = history_.operations()[inconsistency.operation];
    if (inconsistency.why == LogOrder::Inconsistency::Why::kSameIndex) {
      findings_.Add("linearizability", inconsistency.operation, [&] {
        return Compose(Describe(history_, inconsistency.operation), " and ",
                       Describe(history_, inconsistency.other), " have the same place in the log");
      });
    } else {
      Report(inconsistency.operation, op, inconsistency.cause, [&] {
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
    const std::optional<uint32_t> cause = unplaced_.Explains(op);
    Report(i, op, cause ? cause : doubt_, [&] {
      return Compose(Describe(history_, i), " found a value that ", KeyText(history_, op.key),
                     " did not have at any time during the operation", Found(held.operation),
                     floor_.operation == kNone ? "" : "; it had begun after the end of ",
                     FloorText());
    });
  }

  // Reports operation `i`. The finding is inconclusive if an unplaced update may be its `cause`.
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
  const Doubts doubts_;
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
  std::vector<Violation> found;
  if (const std::optional<uint32_t> blind = WithoutIndex(history)) {
    found = {BlameFirst(
        "unknown",
        Compose(Describe(history, *blind),
                " was acknowledged without an index, so its place in the log is not known"))};
  } else {
    found = WitnessChecker(history, Doubts::kReport).Run();
  }
  if (found.empty() || found[0].check != "unknown") return found;
  // The search that decides next ignores indexes and reads that may be stale. So look for
  // violations that remain wherever the unplaced updates belong.
  std::vector<Violation> certain = WitnessChecker(history, Doubts::kSkip).Run();
  return certain.empty() ? found : certain;
}

}  // namespace tidemark::check
