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

Observation ObservationOf(const KeyIndex& version) {
  return {version.index != 0, kMissing, version.index};
}

class VersionChecker {
 public:
  explicit VersionChecker(const History& history) : history_(history), log_(history) {
    for (uint32_t i = 0; i < history.operations().size(); ++i) {
      const Operation& op = history.operations()[i];
      if (!IsUpdate(op) || !Ok(op)) continue;
      Shown& then = acknowledged_[op.returned];
      if (op.index > then.index) then = {op.index, i};
    }
    for (TextId id = 1; id < history.texts(); ++id) {
      if (IntegerIn(history.Text(id)) == 0) zeros_.push_back(id);
    }
    Shown highest;
    for (auto& [time, then] : acknowledged_) {
      if (then.index > highest.index) highest = then;
      then = highest;
    }
  }

  std::vector<Violation> Run() {
    const std::vector<Operation>& operations = history_.operations();
    LearnChanges(history_, &log_, &findings_);
    for (uint32_t i = 0; i < operations.size(); ++i) Take(i, operations[i]);
    // The remaining checks run last, because they need the expiries that the reads above revealed.
    CheckNoneComesBack();
    CheckChanges(history_, log_, &findings_);
    return std::move(findings_).Take();
  }

 private:
  void Take(uint32_t i, const Operation& op) {
    if (IsUpdate(op)) {
      if (Ok(op) && op.index != 0) {
        const uint64_t seen = ChangedNothing(history_, op) ? op.index : op.index - 1;
        CheckConditions(i, op, seen);
        CheckResults(i, op, seen);
      }
      if (op.outcome == Outcome::kFailed && history_.details(op).found) CheckRefusal(i, op);
      return;
    }
    if (HasIndex(op) && ShowsState(history_, op)) CheckAge(i, op);
    if (op.function == Function::kScan && Ok(op)) CheckPage(history_, i, &log_, &findings_);
    if (const std::optional<TextId> reported = ReportedValue(op)) {
      CheckRead(i, op.key, *reported, history_.details(op).found);
    }
    if (!IsBatch(op) || !Ok(op)) return;
    for (const TxnStep& step : StepsOf(history_, op)) {
      const KeyIndex found{step.key, static_cast<uint64_t>(step.number)};
      CheckRead(i, step.key, step.value, found.index != 0 ? std::optional(found) : std::nullopt);
    }
  }

  // Returns the highest log index among updates acknowledged more than `age` before `op` was
  // invoked.
  Shown AcknowledgedBefore(const Operation& op, int64_t age) const {
    if (op.invoked < INT64_MIN + age) return {};
    const auto after = acknowledged_.lower_bound(op.invoked - age);
    return after == acknowledged_.begin() ? Shown() : std::prev(after)->second;
  }
  Shown MustInclude(const Operation& op) const {
    const std::optional<int64_t> age =
        op.function == Function::kRead ? 0 : history_.details(op).max_staleness;
    return age ? AcknowledgedBefore(op, *age) : Shown();
  }

  void CheckAge(uint32_t i, const Operation& op) {
    const Shown due = MustInclude(op);
    if (op.function != Function::kRead && op.index < due.index) ReportStale(i, due);
  }

  void CheckRead(uint32_t i, TextId key, TextId value, const std::optional<KeyIndex>& found) {
    const Operation& op = history_.operations()[i];
    const Observation observation = {value != kMissing, value, found ? found->index : 0};
    if (found && observation.present != (found->index != 0)) {
      return Report("versions", i, " has a mod_index that contradicts its value: 0 means missing");
    }
    const Shown due = MustInclude(op);
    const MatchResult fit =
        HasIndex(op) ? log_.See(i, key, observation, op.index)
                     : log_.Judge(i, key, observation, std::max(op.need, due.index), kAnyIndex);
    if (fit.fits()) return;
    if (fit.kind == MatchResult::Kind::kExpiredEarly) {
      return Report("expiry", i, " found the key gone", log_.EarlyText(*fit.update));
    }
    const bool bounded = !HasIndex(op) && history_.details(op).max_staleness;
    if (bounded && log_.Judge(i, key, observation, op.need, kAnyIndex).fits()) {
      return ReportStale(i, due);
    }
    // Report only expiry and version errors. CheckWitness and SearchOrder find other wrong values.
    if (fit.update->kind == Item::Kind::kExpire) {
      Report("expiry", i, " found the key again: ", log_.UpdateText(fit));
    } else if (found) {
      Report("versions", i,
             " names a version that the key did not have then: ", log_.UpdateText(fit));
    }
  }

  void CheckConditions(uint32_t i, const Operation& op, uint64_t seen) {
    for (const KeyIndex& condition : history_.details(op).conditions) {
      const MatchResult fit = log_.See(i, condition.key, ObservationOf(condition), seen);
      if (fit.kind == MatchResult::Kind::kExpiredEarly) {
        Report("expiry", i, " found the key gone", log_.EarlyText(*fit.update));
      } else if (!fit.fits()) {
        Report("versions", i, " took effect although ", KeyText(history_, condition.key),
               " did not have the mod_index ", condition.index, ": ", log_.UpdateText(fit));
      }
    }
  }

  // Checks what a transaction's first step on each key implies about expiry. CheckWitness checks
  // the values.
  void CheckResults(uint32_t i, const Operation& op, uint64_t seen) {
    std::set<TextId> keys;
    for (const TxnStep& step : StepsOf(history_, op)) {
      if (OnlyReads(step) || !keys.insert(step.key).second || !IsExact(step)) continue;
      bool present = step.value != kMissing;
      if (step.kind == TxnStep::Kind::kAdd && IntegerIn(history_.Text(step.value)) == step.number) {
        const auto was = [&](TextId zero) {
          return log_.Judge(i, step.key, {true, zero}, seen, seen).fits();
        };
        if (std::ranges::any_of(zeros_, was)) continue;
        present = false;
      }
      const MatchResult fit = log_.See(i, step.key, {present}, seen);
      if (fit.kind == MatchResult::Kind::kExpiredEarly) {
        Report("expiry", i, " found the key gone", log_.EarlyText(*fit.update));
      } else if (!fit.fits() && fit.update->kind == Item::Kind::kExpire) {
        Report("expiry", i, " found the key again: ", log_.UpdateText(fit));
      }
    }
  }

  void CheckRefusal(uint32_t i, const Operation& op) {
    const Details& details = history_.details(op);
    const KeyIndex& found = *details.found;
    const bool justified = std::any_of(
        details.conditions.begin(), details.conditions.end(), [&](const KeyIndex& asked) {
          return asked.key == found.key && asked.index != found.index;
        });
    if (!justified) return Report("versions", i, " was refused although its condition held");
    const MatchResult fit =
        log_.Judge(i, found.key, ObservationOf(found), AcknowledgedBefore(op, 0).index, kAnyIndex);
    if (fit.kind == MatchResult::Kind::kExpiredEarly) {
      Report("expiry", i, " found the key gone", log_.EarlyText(*fit.update));
    } else if (!fit.fits()) {
      Report("versions", i, " was refused for a version that the key did not have meanwhile: ",
             log_.UpdateText(fit));
    }
  }

  void CheckNoneComesBack() {
    for (const KeyUpdates* updates : log_.In(KeyRange())) {
      for (const auto& [index, write] : updates->placed) {
        if (!write.first_missed || write.last_seen.index < write.first_missed->index) continue;
        Report("expiry", write.last_seen.operation, " found ", KeyText(history_, updates->key),
               " again, which had expired for ", Describe(history_, write.first_missed->operation));
      }
    }
  }

  void ReportStale(uint32_t i, const Shown& due) {
    Report("bounded staleness", i, " does not include ", Describe(history_, due.operation),
           ", which was acknowledged longer ago than its bound");
  }
  template <typename... Words>
  void Report(std::string_view check, uint32_t i, const Words&... words) {
    findings_.Add(check, i, [&] { return Compose(Describe(history_, i), words...); });
  }

  const History& history_;
  KeyLog log_;
  std::map<int64_t, Shown> acknowledged_;  // by time: the highest index acknowledged so far
  // The ids of the history's strings that parse as the integer 0. UINT32_MAX stands for a zero that
  // is not in the history, because an unanswered `add` produced it.
  std::vector<TextId> zeros_ = {UINT32_MAX};
  Findings findings_;
};

}  // namespace

std::vector<Violation> CheckVersions(const History& history) {
  return VersionChecker(history).Run();
}

}  // namespace tidemark::check
