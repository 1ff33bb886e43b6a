#include "harness/check/report.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "common/base/concat.h"
#include "harness/check/describe.h"
#include "harness/check/exhaustive.h"
#include "harness/check/findings.h"
#include "harness/check/operation.h"
#include "harness/check/search.h"
#include "harness/check/sessions.h"
#include "harness/check/state.h"
#include "harness/check/transactions.h"
#include "harness/check/versions/versions.h"
#include "harness/check/witness.h"

namespace tidemark::check {
namespace {

template <typename Predicate>
bool AnyOperation(const History& history, Predicate predicate) {
  return std::ranges::any_of(history.operations(), predicate);
}

bool IsSessionGuarantee(std::string_view check) {
  return check == "read-your-writes" || check == "monotonic reads" || check == "monotonic writes" ||
         check == "writes-follow-reads";
}

// The search's step limit when a violation is already known, and the search would only improve the
// message.
constexpr uint64_t kMaxStepsForBetterMessage = 100'000;
// A long history gets few steps of the exhaustive search, so that its check stays fast.
constexpr size_t kMaxShortHistorySize = 12;
constexpr uint64_t kMaxStepsForLongHistory = 2'000;

class HistoryChecker {
 public:
  HistoryChecker(const History& history, const CheckOptions& options,
                 std::vector<std::string_view>* checks_run)
      : history_(history), options_(options), checks_run_(checks_run) {
    uses_session_guarantees_ = AnyOperation(history, [](const Operation& op) {
      return op.function == Function::kRywRead || IsListing(op) || IsBatchRead(op) ||
             op.min_index != 0;
    });
  }

  std::vector<Violation> RunChecks() {
    // CheckVersions runs first, because it gives the clearest message when a key has expired early.
    if (options_.check_versions && HasVersions()) {
      AddCheckResult("versions", CheckVersions(history_));
    }
    if (options_.check_indexes && uses_session_guarantees_ && AnyOperation(history_, HasIndex)) {
      AddCheckResult("indexes", CheckSessionIndexes(history_));
    }
    if (options_.check_values) AddCheckResult("values", CheckSessionValues(history_));
    if (options_.check_values && HasTransactions()) AddViolations(CheckTransactions(history_));
    if (options_.check_lists && HasTransactions()) AddCheckResult("lists", CheckLists(history_));
    if (CheckOrderable() && !TryWitnessCheck() && options_.search_for_order && !HasViolation()) {
      RunSearch();
    }
    // Without a check of the order, nothing else would report this read.
    if (first_stale_read_ && !CanCheckWitness() && !options_.search_for_order) {
      violations_.push_back(*first_stale_read_);
    }
    if (options_.search_exhaustively && !HasViolation()) RunExhaustiveSearch();
    return std::move(violations_);
  }

 private:
  bool HasTransactions() const { return AnyOperation(history_, HasSteps); }

  bool HasVersions() const {
    return history_.has_details() || AnyOperation(history_, [this](const Operation& op) {
             return IsListing(op) || IsBatchRead(op) ||
                    std::ranges::any_of(StepsOf(history_, op), SetsTtl);
           });
  }

  bool CheckOrderable() {
    if (!HasVersions() || !(options_.check_witness || options_.search_for_order)) return true;
    const std::optional<TextId> key = StoreModel(history_).FindExpiringList();
    if (!key) return true;
    violations_.push_back(
        {"unknown", Concat("no order was looked for, because ", KeyText(history_, *key),
                           " is a list that both expires and is appended to")});
    return false;
  }

  // Returns whether CheckWitness is enabled, and updates have the log indexes that it needs.
  bool CanCheckWitness() const {
    return options_.check_witness && AnyOperation(history_, [](const Operation& op) {
             return IsUpdate(op) && op.index != 0;
           });
  }

  // Runs CheckWitness if it can. Returns whether it reached a verdict, so that no search is needed.
  bool TryWitnessCheck() {
    if (!CanCheckWitness()) return false;
    std::vector<Violation> new_violations = CheckWitness(history_);
    const bool is_conclusive = std::ranges::none_of(
        new_violations, [](const Violation& v) { return v.check == "unknown"; });
    if (is_conclusive || !options_.search_for_order) {
      AddCheckResult("witness", std::move(new_violations));
    }
    return is_conclusive;
  }

  bool HasViolation() const {
    return std::ranges::any_of(violations_,
                               [](const Violation& v) { return v.check != "unknown"; });
  }

  void RunSearch() {
    const uint64_t max_steps = first_stale_read_
                                   ? std::min(options_.max_search_steps, kMaxStepsForBetterMessage)
                                   : options_.max_search_steps;
    std::optional<Violation> violation = SearchForOrder(history_, max_steps);
    if (violation && violation->check == "unknown" && first_stale_read_) {
      violation = first_stale_read_;
      violation->check = HasTransactions() ? "strict serializability" : "linearizability";
    }
    AddCheckResult("search", violation ? std::vector{*violation} : std::vector<Violation>());
  }

  void RunExhaustiveSearch() {
    const uint64_t limit =
        history_.operations().size() <= kMaxShortHistorySize ? INT64_MAX : kMaxStepsForLongHistory;
    const ExhaustiveResult result = SearchExhaustively(
        history_, {static_cast<int64_t>(std::min(options_.max_search_steps, limit))});
    if (!result.is_complete && result.offenders.empty()) return;
    violations_.clear();  // they are all "unknown"
    for (const uint32_t i : result.offenders) {
      violations_.push_back(MakeViolation(
          MayBeStale(history_, history_.operations()[i]) ? "session guarantees" : "linearizability",
          Compose(Describe(history_, i),
                  " cannot have had this result: no order of the operations explains it together "
                  "with the earlier replies")));
    }
    AddCheckResult("exhaustive", {});
  }

  void AddCheckResult(std::string_view name, std::vector<Violation> new_violations) {
    if (checks_run_ != nullptr) checks_run_->push_back(name);
    AddViolations(std::move(new_violations));
  }

  void AddViolations(std::vector<Violation> new_violations) {
    for (Violation& violation : new_violations) {
      if (uses_session_guarantees_ || !IsSessionGuarantee(violation.check)) {
        violations_.push_back(std::move(violation));
      } else if (!first_stale_read_) {
        first_stale_read_ = std::move(violation);
      }
    }
  }

  const History& history_;
  const CheckOptions& options_;
  std::vector<std::string_view>* const checks_run_;
  bool uses_session_guarantees_ = false;  // whether any operation relies on session guarantees
  // The first session-guarantee violation, set only if all reads in the history should be
  // linearizable. Such a violation proves that the history is not linearizable.
  std::optional<Violation> first_stale_read_;
  std::vector<Violation> violations_;
};

}  // namespace

std::vector<Violation> CheckHistory(const History& history, const CheckOptions& options,
                                    std::vector<std::string_view>* checks_run) {
  return HistoryChecker(history, options, checks_run).RunChecks();
}

std::vector<Violation> RemoveDuplicates(const std::vector<Violation>& violations) {
  std::vector<Violation> unique;
  std::map<std::string, std::set<size_t>> omitted_by_check;  // undescribed operations, by guarantee
  for (const Violation& violation : violations) {
    if (!violation.omitted_offenders.empty()) {
      omitted_by_check[violation.check].insert(violation.omitted_offenders.begin(),
                                               violation.omitted_offenders.end());
      continue;
    }
    const auto duplicate = std::ranges::find_if(unique, [&](const Violation& other) {
      return other.check == violation.check && other.offenders == violation.offenders &&
             !other.offenders.empty();
    });
    if (duplicate == unique.end()) {
      unique.push_back(violation);
    } else if (violation.operations.size() > duplicate->operations.size()) {
      *duplicate = violation;
    }
  }
  for (auto& [check, offenders] : omitted_by_check) {
    AppendOmittedCount(check, std::move(offenders), &unique);
  }
  return unique;
}

}  // namespace tidemark::check
