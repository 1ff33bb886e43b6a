#include "verification/mutants/explored.h"

#include <sys/wait.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/assert.h"
#include "verification/explore/explorer.h"
#include "verification/explore/options.h"
#include "verification/explore/report.h"
#include "verification/explore/searches.h"
#include "verification/mutants/child.h"

namespace tidemark::mutants {
namespace {

constexpr unsigned kMaxSearch = 300;
constexpr int kBroken = 1;

// Prints the rule that is broken and how it was broken, each on a line.
int Explore(const explore::Search& search) {
  explore::SearchLimits limits;
  limits.depth = search.depth;
  const explore::Report report = explore::Explore(search.world, limits, nullptr);
  if (!report.violation) return 0;
  std::printf("%s\n%s, in %zu steps\n", report.violation->check.c_str(),
              report.violation->text.c_str(), report.path.size());
  return kBroken;
}

}  // namespace

bool HasSearch(const std::string& name) { return explore::SearchNamed(name).has_value(); }

Found FindBySearch(const std::string& name) {
  const auto search = explore::SearchNamed(name);
  TM_ASSERT(search.has_value());
  const Ended ended = RunInChild(kMaxSearch, [&] { return Explore(*search); });
  if (WIFEXITED(ended.status) && WEXITSTATUS(ended.status) == 0) return {};
  if (WIFSIGNALED(ended.status) && WTERMSIG(ended.status) == SIGABRT) {
    return {"assertion", ended.said, 0, 0};
  }
  if (WIFEXITED(ended.status) && WEXITSTATUS(ended.status) == kBroken) {
    const size_t end = ended.said.find('\n');
    const std::string rule = ended.said.substr(0, end);
    const auto& rules = search->rules;
    const bool expected = std::find(rules.begin(), rules.end(), rule) != rules.end();
    return {expected ? name : rule, ended.said.substr(end + 1), 0, 0};
  }
  return {"no search", absl::StrCat(name, " ended with status ", ended.status, ": ", ended.said), 0,
          0};
}

}  // namespace tidemark::mutants
