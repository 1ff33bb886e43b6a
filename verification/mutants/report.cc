#include "verification/mutants/report.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "common/base/concat.h"

namespace tidemark::mutants {
namespace {

std::string CatcherText(const CatchResult& catch_result) {
  if (catch_result.caught_by.empty()) return "nothing";
  return catch_result.seed > 0 ? catch_result.caught_by : Concat("`", catch_result.caught_by, "`");
}

std::string FormatRow(const MutantResult& result) {
  const std::string seeds_tried =
      result.catch_result.seed > 0 ? Concat(result.catch_result.seeds_tried) : "";
  return Concat("| ", result.mutant.name, " | ", CatcherText(result.catch_result), " | ",
                seeds_tried, " | ", result.elapsed_ms, " |\n");
}

std::string FormatSummary(const std::vector<MutantResult>& results) {
  std::vector<uint64_t> seed_counts;
  size_t unexpected_count = 0;
  size_t caught_count = 0;
  for (const MutantResult& result : results) {
    unexpected_count += result.was_expected ? 0 : 1;
    if (result.catch_result.caught_by.empty()) continue;
    ++caught_count;
    if (result.catch_result.seed > 0) seed_counts.push_back(result.catch_result.seeds_tried);
  }
  std::ranges::sort(seed_counts);
  std::string text = Concat(caught_count, " of ", results.size(), " caught");
  if (!seed_counts.empty()) {
    ConcatTo(&text, ", ", seed_counts.size(),
             " of them by seeds: ", seed_counts[(seed_counts.size() - 1) / 2], " in the median, ",
             seed_counts.back(), " at most");
  }
  if (unexpected_count > 0) {
    ConcatTo(&text, "; ", unexpected_count, " not by what was expected");
  }
  return Concat(text, "\n");
}

// Lists those of `names` that were not the first to fire for any mutant. `fired_first` says whether
// a name was the first for a given one.
template <typename Fired>
std::string ListNeverFirst(const std::vector<MutantResult>& results,
                           const std::vector<std::string>& names, const Fired& fired_first) {
  std::string text;
  for (const std::string& name : names) {
    const bool never_fired_first = std::none_of(
        results.begin(), results.end(),
        [&](const MutantResult& result) { return fired_first(result.catch_result, name); });
    if (never_fired_first) ConcatTo(&text, "- `", name, "`\n");
  }
  return text.empty() ? "- none\n" : text;
}

std::string FormatNeverFirst(const std::vector<MutantResult>& results) {
  const auto by_check = [](const CatchResult& catch_result, const std::string& name) {
    return catch_result.seed > 0 && catch_result.caught_by == name;
  };
  const auto by_invariant = [](const CatchResult& catch_result, const std::string& condition) {
    return absl::StrContains(catch_result.message, condition);
  };
  return Concat("\nChecks that were the first to fire for no mutant:\n\n",
                ListNeverFirst(results, AllChecks(), by_check),
                "\nInvariants that were the first to fire for no mutant:\n\n",
                ListNeverFirst(results, AllInvariants(), by_invariant));
}

}  // namespace

std::string FormatReport(std::vector<MutantResult> results) {
  std::ranges::sort(results, [](const MutantResult& a, const MutantResult& b) {
    return a.mutant.name < b.mutant.name;
  });
  std::string table = "| mutant | caught by | seeds tried | ms |\n|---|---|--:|--:|\n";
  for (const MutantResult& result : results) ConcatTo(&table, FormatRow(result));
  return Concat(table, "\n", FormatSummary(results), FormatNeverFirst(results));
}

}  // namespace tidemark::mutants
