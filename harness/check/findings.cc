#include "harness/check/findings.h"

#include "common/base/concat.h"

namespace tidemark::check {

std::vector<Violation> Findings::Take() && {
  for (const auto& [check, count] : counts_) {
    if (count <= kTold) continue;
    const size_t omitted = count - kTold;
    told_.push_back(
        {.check = check, .text = Concat("and ", omitted, " more like these"), .omitted = omitted});
  }
  return std::move(told_);
}

size_t Findings::CountOne(std::string_view check) {
  for (auto& [name, count] : counts_) {
    if (name == check) return ++count;
  }
  counts_.emplace_back(check, 1);
  return 1;
}

}  // namespace tidemark::check
