#include "harness/check/versions/versions.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "harness/check/describe.h"
#include "harness/check/findings.h"
#include "harness/check/operation.h"
#include "harness/check/state.h"
#include "harness/check/versions/key_log.h"
#include "harness/check/versions/listings.h"

namespace tidemark::check {
namespace {

KeyObservation ObservationOf(const KeyVersion& version) {
  return {version.index != 0, kMissing, version.index};
}

class VersionChecker {
 public:
  explicit VersionChecker(const History& history) : history_(history), key_log_(history) {
    for (uint32_t i = 0; i < history.operations().size(); ++i) {
      const Operation& op = history.operations()[i];
      if (!IsUpdate(op) || !Succeeded(op)) continue;
      IndexEvidence& acked = highest_acked_by_time_[op.returned];
      if (op.index > acked.index) acked = {op.index, i};
    }
    for (TextId id = 1; id < history.text_count(); ++id) {
      if (ParseInteger(history.Text(id)) == 0) zero_ids_.push_back(id);
    }
    IndexEvidence highest;
    for (auto& [time, acked] : highest_acked_by_time_) {
      if (acked.index > highest.index) highest = acked;
      acked = highest;
    }
  }

  std::vector<Violation> Run() {
    const std::vector<Operation>& operations = history_.operations();
    AddReportedChanges(history_, &key_log_, &findings_);
    for (uint32_t i = 0; i < operations.size(); ++i) CheckOperation(i, operations[i]);
    // The remaining checks run last, because they need the expiries that the reads above revealed.
    CheckExpiredKeysStayGone();
    CheckChanges(history_, key_log_, &findings_);
    return std::move(findings_).TakeViolations();
  }

 private:
  void CheckOperation(uint32_t i, const Operation& op) {
    if (IsUpdate(op)) {
      if (Succeeded(op) && op.index != 0) {
        const uint64_t seen_index = ChangedNothing(history_, op) ? op.index : op.index - 1;
        CheckConditions(i, op, seen_index);
        CheckTxnExpiries(i, op, seen_index);
      }
      if (op.outcome == Outcome::kFailed && history_.details(op).found_version) CheckRefusal(i, op);
      return;
    }
    if (HasIndex(op) && ShowsState(history_, op)) CheckStaleness(i, op);
    if (op.function == Function::kScan && Succeeded(op)) {
      CheckScanPage(history_, i, &key_log_, &findings_);
    }
    if (const std::optional<TextId> reported = ReportedValue(op)) {
      CheckRead(i, op.key, *reported, history_.details(op).found_version);
    }
    if (!IsBatchRead(op) || !Succeeded(op)) return;
    for (const TxnStep& step : StepsOf(history_, op)) {
      const KeyVersion found_version{step.key, static_cast<uint64_t>(step.operand)};
      CheckRead(i, step.key, step.value,
                found_version.index != 0 ? std::optional(found_version) : std::nullopt);
    }
  }

  // Returns the highest log index among updates acknowledged more than `age` before `op` was
  // invoked.
  IndexEvidence AcknowledgedBefore(const Operation& op, int64_t age) const {
    if (op.invoked < INT64_MIN + age) return {};
    const auto after = highest_acked_by_time_.lower_bound(op.invoked - age);
    return after == highest_acked_by_time_.begin() ? IndexEvidence() : std::prev(after)->second;
  }
  IndexEvidence RequiredUpdate(const Operation& op) const {
    const std::optional<int64_t> age =
        op.function == Function::kRead ? 0 : history_.details(op).max_staleness;
    return age ? AcknowledgedBefore(op, *age) : IndexEvidence();
  }

  void CheckStaleness(uint32_t i, const Operation& op) {
    const IndexEvidence required_update = RequiredUpdate(op);
    if (op.function != Function::kRead && op.index < required_update.index) {
      ReportStale(i, required_update);
    }
  }

  void CheckRead(uint32_t i, TextId key, TextId value,
                 const std::optional<KeyVersion>& found_version) {
    const Operation& op = history_.operations()[i];
    const KeyObservation observation = {value != kMissing, value,
                                        found_version ? found_version->index : 0};
    if (found_version && observation.is_present != (found_version->index != 0)) {
      return Report("versions", i, " has a mod_index that contradicts its value: 0 means missing");
    }
    const IndexEvidence required_update = RequiredUpdate(op);
    const MatchResult match =
        HasIndex(op) ? key_log_.MatchAndRecord(i, key, observation, op.index)
                     : key_log_.Match(i, key, observation,
                                      std::max(op.min_index, required_update.index), kAnyIndex);
    if (match.matches()) return;
    if (match.kind == MatchResult::Kind::kExpiredEarly) {
      return Report("expiry", i, " found the key gone",
                    key_log_.DescribeEarlyExpiry(*match.update));
    }
    const bool has_staleness_bound = !HasIndex(op) && history_.details(op).max_staleness;
    if (has_staleness_bound &&
        key_log_.Match(i, key, observation, op.min_index, kAnyIndex).matches()) {
      return ReportStale(i, required_update);
    }
    // Report only expiry and version errors. CheckWitness and SearchForOrder find other wrong
    // values.
    if (match.update->kind == ListingItem::Kind::kExpire) {
      Report("expiry", i, " found the key again: ", key_log_.DescribeMismatch(match));
    } else if (found_version) {
      Report("versions", i,
             " names a version that the key did not have then: ", key_log_.DescribeMismatch(match));
    }
  }

  void CheckConditions(uint32_t i, const Operation& op, uint64_t seen_index) {
    for (const KeyVersion& condition : history_.details(op).conditions) {
      const MatchResult match =
          key_log_.MatchAndRecord(i, condition.key, ObservationOf(condition), seen_index);
      if (match.kind == MatchResult::Kind::kExpiredEarly) {
        Report("expiry", i, " found the key gone", key_log_.DescribeEarlyExpiry(*match.update));
      } else if (!match.matches()) {
        Report("versions", i, " took effect although ", KeyText(history_, condition.key),
               " did not have the mod_index ", condition.index, ": ",
               key_log_.DescribeMismatch(match));
      }
    }
  }

  // Checks what a transaction's first step on each key implies about expiry. CheckWitness checks
  // the values.
  void CheckTxnExpiries(uint32_t i, const Operation& op, uint64_t seen_index) {
    std::set<TextId> keys;
    for (const TxnStep& step : StepsOf(history_, op)) {
      if (OnlyReads(step) || !keys.insert(step.key).second || !HasExactResult(step)) continue;
      bool is_present = step.value != kMissing;
      if (step.kind == TxnStep::Kind::kAdd &&
          ParseInteger(history_.Text(step.value)) == step.operand) {
        const auto had_value = [&](TextId zero) {
          return key_log_.Match(i, step.key, {true, zero}, seen_index, seen_index).matches();
        };
        if (std::ranges::any_of(zero_ids_, had_value)) continue;
        is_present = false;
      }
      const MatchResult match = key_log_.MatchAndRecord(i, step.key, {is_present}, seen_index);
      if (match.kind == MatchResult::Kind::kExpiredEarly) {
        Report("expiry", i, " found the key gone", key_log_.DescribeEarlyExpiry(*match.update));
      } else if (!match.matches() && match.update->kind == ListingItem::Kind::kExpire) {
        Report("expiry", i, " found the key again: ", key_log_.DescribeMismatch(match));
      }
    }
  }

  void CheckRefusal(uint32_t i, const Operation& op) {
    const OperationDetails& details = history_.details(op);
    const KeyVersion& found_version = *details.found_version;
    const bool is_justified =
        std::ranges::any_of(details.conditions, [&](const KeyVersion& condition) {
          return condition.key == found_version.key && condition.index != found_version.index;
        });
    if (!is_justified) return Report("versions", i, " was refused although its condition held");
    const MatchResult match = key_log_.Match(i, found_version.key, ObservationOf(found_version),
                                             AcknowledgedBefore(op, 0).index, kAnyIndex);
    if (match.kind == MatchResult::Kind::kExpiredEarly) {
      Report("expiry", i, " found the key gone", key_log_.DescribeEarlyExpiry(*match.update));
    } else if (!match.matches()) {
      Report("versions", i, " was refused for a version that the key did not have meanwhile: ",
             key_log_.DescribeMismatch(match));
    }
  }

  void CheckExpiredKeysStayGone() {
    for (const KeyUpdates* updates : key_log_.UpdatesInRange(KeyRange())) {
      for (const auto& [index, write] : updates->placed) {
        if (!write.first_seen_missing || write.last_seen.index < write.first_seen_missing->index) {
          continue;
        }
        Report("expiry", write.last_seen.operation, " found ", KeyText(history_, updates->key),
               " again, which had expired for ",
               Describe(history_, write.first_seen_missing->operation));
      }
    }
  }

  void ReportStale(uint32_t i, const IndexEvidence& required_update) {
    Report("bounded staleness", i, " does not include ",
           Describe(history_, required_update.operation),
           ", which was acknowledged longer ago than its bound");
  }
  template <typename... Pieces>
  void Report(std::string_view check, uint32_t i, const Pieces&... pieces) {
    findings_.Add(check, i, [&] { return Compose(Describe(history_, i), pieces...); });
  }

  const History& history_;
  KeyLog key_log_;
  std::map<int64_t, IndexEvidence> highest_acked_by_time_;
  // The ids of the history's strings that parse as the integer 0. UINT32_MAX stands for a zero that
  // is not in the history, because an unanswered `add` produced it.
  std::vector<TextId> zero_ids_ = {UINT32_MAX};
  Findings findings_;
};

}  // namespace

std::vector<Violation> CheckVersions(const History& history) {
  return VersionChecker(history).Run();
}

}  // namespace tidemark::check
