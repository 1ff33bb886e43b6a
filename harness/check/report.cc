#include "harness/check/report.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "common/base/concat.h"
#include "harness/check/describe.h"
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
bool Any(const History& history, Predicate predicate) {
  return std::any_of(history.operations().begin(), history.operations().end(), predicate);
}

bool IsSessionGuarantee(std::string_view check) {
  return check == "read-your-writes" || check == "monotonic reads" || check == "monotonic writes" ||
         check == "writes-follow-reads";
}

// The search's step limit when a violation is already known, and the search would only improve the
// message.
constexpr uint64_t kStepsForBetterWords = 100'000;

class Report {
 public:
  Report(const History& history, const CheckOptions& options, std::vector<std::string_view>* ran)
      : history_(history), options_(options), ran_(ran) {
    sessions_ = Any(history, [](const Operation& op) {
      return op.function == Function::kRywRead || IsListing(op) || IsBatch(op) || op.need != 0;
    });
  }

  std::vector<Violation> Make() {
    // CheckVersions runs first, because it gives the clearest message when a key has expired early.
    if (options_.versions && HasVersions()) Add("versions", CheckVersions(history_));
    if (options_.indexes && sessions_ && Any(history_, HasIndex))
      Add("indexes", CheckSessionIndexes(history_));
    if (options_.values) Add("values", CheckSessionValues(history_));
    if (options_.values && HasTransactions()) Keep(CheckTransactions(history_));
    if (options_.lists && HasTransactions()) Add("lists", CheckLists(history_));
    if (CanBeOrdered() && !Witnessed() && options_.search && !Violated()) Search();
    // Without a check of the order, nothing else would report this read.
    if (stale_ && !HasWitness() && !options_.search) violations_.push_back(*stale_);
    return std::move(violations_);
  }

 private:
  bool HasTransactions() const { return Any(history_, HasSteps); }

  bool HasVersions() const {
    return history_.has_details() || Any(history_, [this](const Operation& op) {
             return IsListing(op) || IsBatch(op) ||
                    std::ranges::any_of(StepsOf(history_, op), SetsTtl);
           });
  }

  bool CanBeOrdered() {
    if (!HasVersions() || !(options_.witness || options_.search)) return true;
    const std::optional<TextId> key = Model(history_).ExpiringList();
    if (!key) return true;
    violations_.push_back(
        {"unknown", Concat("no order was looked for, because ", KeyText(history_, *key),
                           " is a list that both expires and is appended to")});
    return false;
  }

  // Returns whether CheckWitness is enabled, and updates have the log indexes that it needs.
  bool HasWitness() const {
    return options_.witness &&
           Any(history_, [](const Operation& op) { return IsUpdate(op) && op.index != 0; });
  }

  // Runs CheckWitness if it can. Returns whether it reached a verdict, so that no search is needed.
  bool Witnessed() {
    if (!HasWitness()) return false;
    std::vector<Violation> found = CheckWitness(history_);
    const bool known = std::none_of(found.begin(), found.end(),
                                    [](const Violation& v) { return v.check == "unknown"; });
    if (known || !options_.search) Add("witness", std::move(found));
    return known;
  }

  bool Violated() const {
    return std::any_of(violations_.begin(), violations_.end(),
                       [](const Violation& v) { return v.check != "unknown"; });
  }

  void Search() {
    const uint64_t steps = stale_ ? std::min(options_.steps, kStepsForBetterWords) : options_.steps;
    std::optional<Violation> violation = SearchOrder(history_, steps);
    if (violation && violation->check == "unknown" && stale_) {
      violation = stale_;
      violation->check = HasTransactions() ? "strict serializability" : "linearizability";
    }
    Add("search", violation ? std::vector{*violation} : std::vector<Violation>());
  }

  void Add(std::string_view name, std::vector<Violation> found) {
    if (ran_ != nullptr) ran_->push_back(name);
    Keep(std::move(found));
  }

  void Keep(std::vector<Violation> found) {
    for (Violation& violation : found) {
      if (sessions_ || !IsSessionGuarantee(violation.check)) {
        violations_.push_back(std::move(violation));
      } else if (!stale_) {
        stale_ = std::move(violation);
      }
    }
  }

  const History& history_;
  const CheckOptions& options_;
  std::vector<std::string_view>* const ran_;
  bool sessions_ = false;  // whether any operation relies on session guarantees
  // The first session-guarantee violation, set only if all reads in the history should be
  // linearizable. Such a violation proves that the history is not linearizable.
  std::optional<Violation> stale_;
  std::vector<Violation> violations_;
};

}  // namespace

std::vector<Violation> CheckHistory(const History& history, const CheckOptions& options,
                                    std::vector<std::string_view>* ran) {
  return Report(history, options, ran).Make();
}

std::vector<Violation> WithoutRepeats(const std::vector<Violation>& violations) {
  std::vector<Violation> kept;
  std::map<std::string, std::set<size_t>> omitted;  // undescribed operations, by guarantee
  for (const Violation& violation : violations) {
    if (!violation.omitted.empty()) {
      omitted[violation.check].insert(violation.omitted.begin(), violation.omitted.end());
      continue;
    }
    const auto same = std::ranges::find_if(kept, [&](const Violation& other) {
      return other.check == violation.check && other.wrong == violation.wrong &&
             !other.wrong.empty();
    });
    if (same == kept.end()) {
      kept.push_back(violation);
    } else if (violation.operations.size() > same->operations.size()) {
      *same = violation;
    }
  }
  for (auto& [check, wrong] : omitted) CountUntold(check, std::move(wrong), &kept);
  return kept;
}

}  // namespace tidemark::check
