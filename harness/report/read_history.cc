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
int64_t SaturatingDifference(int64_t from, int64_t to) {
  return from < 0 && to > INT64_MAX + from ? INT64_MAX : to - from;
}

// Guesses the unit of the timestamps: microseconds, unless the store would then be implausibly fast
// or slow.
TimeUnit GuessUnit(const History& history) {
  constexpr int64_t kMinPlausibleUs = 100;
  constexpr int64_t kMaxPlausibleUs = 10'000;
  constexpr int64_t kHourUs = 3'600'000'000;
  int64_t shortest_latency = INT64_MAX;
  int64_t longest_latency = 0;
  int64_t total_span = 0;
  for (const check::Operation& operation : history.operations()) {
    if (operation.returned == check::kNever) continue;
    shortest_latency =
        std::min(shortest_latency, SaturatingDifference(operation.invoked, operation.returned));
    longest_latency =
        std::max(longest_latency, SaturatingDifference(operation.invoked, operation.returned));
    total_span = std::max(
        total_span, SaturatingDifference(history.operations().front().invoked, operation.returned));
  }
  if (shortest_latency >= kMaxPlausibleUs && total_span > kHourUs) return TimeUnit::kNanos;
  return shortest_latency <= longest_latency && longest_latency < kMinPlausibleUs
             ? TimeUnit::kMillis
             : TimeUnit::kMicros;
}

// Converts the times of a history to microseconds from its beginning.
class TimeConverter {
 public:
  TimeConverter(const History& history, TimeUnit unit)
      : unit_(unit == TimeUnit::kGuessed ? GuessUnit(history) : unit),
        origin_(history.operations().empty() ? 0 : history.operations().front().invoked) {}

  int64_t ToMicros(int64_t time) const {
    const int64_t elapsed = SaturatingDifference(origin_, time);
    if (unit_ == TimeUnit::kMillis) return MillisToMicros(elapsed);
    return unit_ == TimeUnit::kNanos ? elapsed / 1000 : std::min(elapsed, kMaxTimeUs);
  }

 private:
  const TimeUnit unit_;
  const int64_t origin_;
};

std::vector<std::string> KeysIn(const History& history, const check::Operation& operation) {
  if (operation.function == Function::kScan || operation.function == Function::kChanges) {
    std::vector<std::string> listed_keys;
    for (const check::ListingItem& item : history.details(operation).items) {
      listed_keys.push_back(check::KeyText(history, item.key));
    }
    return listed_keys;
  }
  if (operation.txn_id == 0) {
    return {check::KeyText(history, operation.key)};
  }
  std::vector<std::string> keys;
  for (const check::TxnStep& step : history.txn(operation.txn_id - 1)) {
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
      return Operation::Outcome::kIndeterminate;
  }
  return Operation::Outcome::kIndeterminate;
}

Operation Convert(const History& history, size_t index, const TimeConverter& converter) {
  const check::Operation& history_op = history.operations()[index];
  Operation operation;
  operation.invoked_us = converter.ToMicros(history_op.invoked);
  if (history_op.returned != check::kNever) {
    operation.returned_us = converter.ToMicros(history_op.returned);
  }
  operation.outcome = OutcomeOf(history_op.outcome);
  // OperationText includes the reply, so `operation.reply_text` stays empty.
  operation.request_text = ShortenMiddle(check::OperationText(history, index), 100);
  operation.keys = KeysIn(history, history_op);
  operation.is_write =
      history_op.function == Function::kWrite || history_op.function == Function::kCas ||
      history_op.function == Function::kDelete || history_op.function == Function::kTxn;
  // Omit the required log index for a partial reply to `changes`. Such a reply may validly end
  // below that index, and should not be drawn as stale.
  operation.min_index = history.details(history_op).complete ? history_op.min_index : 0;
  operation.reply_index = history_op.index;
  return operation;
}

// Rewrites the times that a violation's text gives for an operation as they are on the page's axis.
void ConvertTimes(const check::Operation& history_op, const Operation& drawn_op, bool has_times,
                  std::string* text) {
  const auto format_time = [has_times](int64_t us) {
    return has_times ? FormatMillis(us) : Concat("step ", us / 1000);
  };
  const bool has_returned = history_op.returned != check::kNever;
  absl::StrReplaceAll(
      {{Concat(", time ", history_op.invoked,
               has_returned ? Concat(" to ", history_op.returned) : "", ")"),
        Concat(", ", format_time(drawn_op.invoked_us),
               has_returned ? " to " + format_time(drawn_op.returned_us) : "", ")")}},
      text);
}

Problem Convert(const check::Violation& violation, const History& history, Run* run) {
  Problem problem = {violation.check, violation.text, kNone, {}};
  for (const size_t index : violation.operations) {
    if (index >= run->operations.size()) continue;
    problem.operations.push_back(index);
    Operation& operation = run->operations[index];
    ConvertTimes(history.operations()[index], operation, run->has_times, &problem.text);
    operation.is_wrong |= std::ranges::count(violation.offenders, index) > 0;
    problem.time_us = std::max({problem.time_us, operation.invoked_us, operation.returned_us});
  }
  return problem;
}

}  // namespace

Run FromHistory(const History& history, const std::vector<check::Violation>& violations,
                bool has_times, TimeUnit unit) {
  Run run;
  run.has_times = has_times;
  // Without timestamps, each event takes 1 ms.
  const TimeConverter converter(history, has_times ? unit : TimeUnit::kMillis);
  std::map<uint64_t, int64_t> lane_by_session;
  for (const check::Operation& operation : history.operations()) {
    lane_by_session[operation.session] = kNone;
  }
  for (auto& [session, lane] : lane_by_session) {
    lane = static_cast<int64_t>(run.lanes.size());
    run.lanes.push_back({Concat("session ", session), false});
  }
  for (size_t i = 0; i < history.operations().size(); ++i) {
    run.operations.push_back(Convert(history, i, converter));
    run.operations.back().lane = lane_by_session[history.operations()[i].session];
  }
  for (const check::Violation& violation : violations) {
    run.problems.push_back(Convert(violation, history, &run));
  }
  return run;
}

}  // namespace tidemark::report
