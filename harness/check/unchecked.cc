#include "harness/check/unchecked.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "harness/check/describe.h"
#include "harness/check/findings.h"
#include "harness/check/key_range.h"
#include "harness/check/operation.h"
#include "harness/check/versions/listings.h"

namespace tidemark::check {
namespace {

// Returns whether any reply depends on the data, as that to a plain write does not.
bool SawData(const History& history) {
  const bool serves = std::ranges::any_of(history.operations(), Ok);
  return std::ranges::any_of(history.operations(), [&](const Operation& op) {
    const Details& details = history.details(op);
    if (ObservedFailure(op) || details.found) return true;
    // A history does not keep whether an update failed because of its condition.
    if (!details.conditions.empty()) return serves && !Indeterminate(op);
    if (!Ok(op) || op.function == Function::kWrite) return false;
    return op.function != Function::kTxn ||
           std::ranges::any_of(StepsOf(history, op), [](const TxnStep& step) {
             return OnlyReads(step) || IsExact(step);
           });
  });
}

// Returns the keys that `op` reads, or with `changed` those that it may change.
std::vector<TextId> KeysTouched(const History& history, const Operation& op, bool changed) {
  if (!HasSteps(op)) return {op.key};
  std::vector<TextId> keys;
  for (const TxnStep& step : StepsOf(history, op)) {
    if (OnlyReads(step) != changed) keys.push_back(step.key);
  }
  return keys;
}

using TimedOperations = std::vector<std::pair<int64_t, uint32_t>>;

// Calls `report(read, update)` for each of `reads` that covers the key of one of `updates` whose
// time is not after its own.
template <typename Callback>
void ForEachCovering(const History& history, TimedOperations reads, TimedOperations updates,
                     const Callback& report) {
  if (reads.empty()) return;
  std::ranges::sort(reads);
  std::ranges::sort(updates);
  std::map<std::string, uint32_t> by_rank;
  auto next = updates.begin();
  for (const auto& [time, read] : reads) {
    for (; next != updates.end() && next->first <= time; ++next) {
      for (const TextId key : KeysTouched(history, history.operations()[next->second], true))
        by_rank[RankOf(history.Text(key))] = next->second;
    }
    const Operation& op = history.operations()[read];
    auto covered = by_rank.end();
    if (IsListing(op)) {
      const KeyRange range = RangeOf(history, op);
      covered = by_rank.lower_bound(range.low());
      if (covered != by_rank.end() && !range.HasRank(covered->first)) covered = by_rank.end();
    } else {
      for (const TextId key : KeysTouched(history, op, false)) {
        if (covered == by_rank.end()) covered = by_rank.find(RankOf(history.Text(key)));
      }
    }
    if (covered != by_rank.end()) report(read, covered->second);
  }
}

std::vector<Violation> UnplacedReads(const History& history) {
  // A listing may show an update as soon as that has begun. A staleness bound demands an update
  // only once it has been acknowledged for longer than the bound.
  TimedOperations listings, bounded, begun, acknowledged;
  for (uint32_t i = 0; i < history.operations().size(); ++i) {
    const Operation& op = history.operations()[i];
    const std::optional<int64_t> bound = history.details(op).max_staleness;
    if (IsUpdate(op)) {
      if (!Ok(op) || op.index != 0 || ChangedNothing(history, op)) continue;
      begun.emplace_back(op.invoked, i);
      acknowledged.emplace_back(op.returned, i);
    } else if (IsListing(op)) {
      if (Ok(op)) listings.emplace_back(op.returned, i);
    } else if (bound && MayBeStale(history, op) && ShowsState(history, op) &&
               op.invoked > INT64_MIN + *bound) {
      bounded.emplace_back(op.invoked - *bound - 1, i);
    }
  }
  Findings findings;
  const auto report = [&](uint32_t read, uint32_t update) {
    findings.Add("unknown", read, [&] {
      return Compose(Describe(history, read), " cannot be judged, because ",
                     Describe(history, update),
                     " has no log index. Record the index of each update, or leave `versions` out "
                     "of --checks");
    });
  };
  ForEachCovering(history, std::move(listings), std::move(begun), report);
  ForEachCovering(history, std::move(bounded), std::move(acknowledged), report);
  return std::move(findings).Take();
}

}  // namespace

std::vector<Violation> FindUnjudged(const History& history,
                                    const std::vector<std::string_view>& ran) {
  if (ran.empty()) return {{"unknown", "no check has run. Name others with --checks, or omit it"}};
  if (!SawData(history)) {
    return {{"unknown", "there was nothing to judge, because no read was served"}};
  }
  return std::ranges::count(ran, "versions") > 0 ? UnplacedReads(history)
                                                 : std::vector<Violation>();
}

}  // namespace tidemark::check
