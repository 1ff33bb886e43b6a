#include "harness/report/read_history.h"

#include <algorithm>
#include <map>
#include <string>

#include "absl/strings/str_replace.h"
#include "common/base/concat.h"
#include "harness/check/describe.h"
#include "harness/report/message_summary.h"
#include "harness/report/time_scale.h"

namespace tidemark::report {
namespace {

using check::Function;
using check::History;

// Returns `to - from`, but at most INT64_MAX.
// REQUIRES: `from` <= `to`.
int64_t Between(int64_t from, int64_t to) {
  return from < 0 && to > INT64_MAX + from ? INT64_MAX : to - from;
}

// Guesses the unit of the timestamps: microseconds, unless the store would then be implausibly fast
// or slow.
TimeUnit GuessUnit(const History& history) {
  constexpr int64_t kTooFast = 100;
  constexpr int64_t kTooSlow = 10'000;
  constexpr int64_t kHour = 3'600'000'000;
  int64_t shortest = INT64_MAX;
  int64_t longest = 0;
  int64_t span = 0;
  for (const check::Operation& operation : history.operations()) {
    if (operation.returned == check::kNever) continue;
    shortest = std::min(shortest, Between(operation.invoked, operation.returned));
    longest = std::max(longest, Between(operation.invoked, operation.returned));
    span = std::max(span, Between(history.operations().front().invoked, operation.returned));
  }
  if (shortest >= kTooSlow && span > kHour) return TimeUnit::kNanos;
  return shortest <= longest && longest < kTooFast ? TimeUnit::kMillis : TimeUnit::kMicros;
}

// Converts the times of a history to microseconds from its beginning.
class Clock {
 public:
  Clock(const History& history, TimeUnit unit)
      : unit_(unit == TimeUnit::kGuessed ? GuessUnit(history) : unit),
        first_(history.operations().empty() ? 0 : history.operations().front().invoked) {}

  int64_t Us(int64_t time) const {
    const int64_t since = Between(first_, time);
    if (unit_ == TimeUnit::kMillis) return UsOfMs(since);
    return unit_ == TimeUnit::kNanos ? since / 1000 : std::min(since, kLatestUs);
  }

 private:
  const TimeUnit unit_;
  const int64_t first_;
};

std::vector<std::string> KeysIn(const History& history, const check::Operation& operation) {
  if (operation.function == Function::kScan || operation.function == Function::kChanges) {
    std::vector<std::string> listed;
    for (const check::Item& item : history.details(operation).items) {
      listed.push_back(check::KeyText(history, item.key));
    }
    return listed;
  }
  if (operation.txn == 0) {
    return {check::KeyText(history, operation.key)};
  }
  std::vector<std::string> keys;
  for (const check::TxnStep& step : history.txn(operation.txn - 1)) {
    keys.push_back(check::KeyText(history, step.key));
  }
  return keys;
}

Operation::Outcome OutcomeOf(check::Outcome outcome) {
  switch (outcome) {
    case check::Outcome::kOk:
      return Operation::Outcome::kOk;
    case check::Outcome::kFailed:
      return Operation::Outcome::kFailed;
    case check::Outcome::kIndeterminate:
      return Operation::Outcome::kOpen;
  }
  return Operation::Outcome::kOpen;
}

Operation Convert(const History& history, size_t number, const Clock& clock) {
  const check::Operation& from = history.operations()[number];
  Operation operation;
  operation.invoked_us = clock.Us(from.invoked);
  if (from.returned != check::kNever) operation.returned_us = clock.Us(from.returned);
  operation.outcome = OutcomeOf(from.outcome);
  // OperationText includes the reply, so `operation.answered` stays empty.
  operation.asked = Shortened(check::OperationText(history, number), 100);
  operation.keys = KeysIn(history, from);
  operation.writes = from.function == Function::kWrite || from.function == Function::kCas ||
                     from.function == Function::kDelete || from.function == Function::kTxn;
  // Omit the required log index for a partial reply to `changes`. Such a reply may validly end
  // below that index, and should not be drawn as stale.
  operation.need = history.details(from).complete ? from.need : 0;
  operation.index = from.index;
  return operation;
}

// Rewrites the times that a violation's text gives for an operation as they are on the page's axis.
void ConvertTimes(const check::Operation& from, const Operation& to, bool has_times,
                  std::string* text) {
  const auto on_axis = [has_times](int64_t us) {
    return has_times ? MillisText(us) : Concat("step ", us / 1000);
  };
  const bool returned = from.returned != check::kNever;
  absl::StrReplaceAll(
      {{Concat(", time ", from.invoked, returned ? Concat(" to ", from.returned) : "", ")"),
        Concat(", ", on_axis(to.invoked_us), returned ? " to " + on_axis(to.returned_us) : "",
               ")")}},
      text);
}

Problem Convert(const check::Violation& violation, const History& history, Run* run) {
  Problem problem = {violation.check, violation.text, kNone, {}};
  for (const size_t number : violation.operations) {
    if (number >= run->operations.size()) continue;
    problem.operations.push_back(number);
    Operation& operation = run->operations[number];
    ConvertTimes(history.operations()[number], operation, run->has_times, &problem.text);
    operation.wrong |= std::ranges::count(violation.wrong, number) > 0;
    problem.at_us = std::max({problem.at_us, operation.invoked_us, operation.returned_us});
  }
  return problem;
}

}  // namespace

Run FromHistory(const History& history, const std::vector<check::Violation>& violations,
                bool has_times, TimeUnit unit) {
  Run run;
  run.has_times = has_times;
  // Without timestamps, each event takes 1 ms.
  const Clock clock(history, has_times ? unit : TimeUnit::kMillis);
  std::map<uint64_t, int64_t> lanes;
  for (const check::Operation& operation : history.operations()) lanes[operation.session] = kNone;
  for (auto& [session, lane] : lanes) {
    lane = static_cast<int64_t>(run.lanes.size());
    run.lanes.push_back({Concat("session ", session), false});
  }
  for (size_t i = 0; i < history.operations().size(); ++i) {
    run.operations.push_back(Convert(history, i, clock));
    run.operations.back().lane = lanes[history.operations()[i].session];
  }
  for (const check::Violation& violation : violations) {
    run.problems.push_back(Convert(violation, history, &run));
  }
  return run;
}

}  // namespace tidemark::report
