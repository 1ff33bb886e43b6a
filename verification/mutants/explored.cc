#include "verification/mutants/explored.h"

#include <sys/wait.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <string>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "verification/explore/explorer.h"
#include "verification/explore/options.h"
#include "verification/explore/report.h"
#include "verification/explore/searches.h"
#include "verification/mutants/child.h"

namespace tidemark::mutants {
namespace {

constexpr unsigned kMaxSearchSeconds = 300;
constexpr int kRuleBrokenExitCode = 1;

// Prints the rule that is broken and how it was broken, each on a line.
int Explore(const explore::Search& search) {
  explore::SearchLimits limits;
  limits.max_depth = search.depth;
  const explore::Report report = explore::Explore(search.world, limits, nullptr);
  if (!report.violation) return 0;
  std::printf("%s\n%s, in %zu steps\n", report.violation->check.c_str(),
              report.violation->text.c_str(), report.violation_path.size());
  return kRuleBrokenExitCode;
}

}  // namespace

bool HasSearch(const std::string& name) { return explore::FindSearch(name).has_value(); }

CatchResult FindBySearch(const std::string& name) {
  const auto search = explore::FindSearch(name);
  TM_ASSERT(search.has_value());
  const ChildResult child = RunInChild(kMaxSearchSeconds, [&] { return Explore(*search); });
  if (WIFEXITED(child.status) && WEXITSTATUS(child.status) == 0) return {};
  if (WIFSIGNALED(child.status) && WTERMSIG(child.status) == SIGABRT) {
    return {"assertion", child.output, 0, 0};
  }
  if (WIFEXITED(child.status) && WEXITSTATUS(child.status) == kRuleBrokenExitCode) {
    const size_t first_line_end = child.output.find('\n');
    const std::string rule = child.output.substr(0, first_line_end);
    const auto& rules = search->rules;
    const bool is_expected_rule = std::ranges::contains(rules, rule);
    return {is_expected_rule ? name : rule, child.output.substr(first_line_end + 1), 0, 0};
  }
  return {"no search", Concat(name, " ended with status ", child.status, ": ", child.output), 0, 0};
}

}  // namespace tidemark::mutants
