#include "harness/check/findings.h"

#include "common/base/concat.h"

namespace tidemark::check {

std::vector<Violation> Findings::Take() && {
  for (const auto& [check, wrong] : wrong_)
    CountUntold(check, {wrong.begin(), wrong.end()}, &reported_);
  return std::move(reported_);
}

size_t Findings::CountOne(std::string_view check, size_t wrong) {
  for (auto& [name, operations] : wrong_) {
    if (name != check) continue;
    operations.push_back(wrong);
    return operations.size();
  }
  wrong_.emplace_back(check, std::vector{wrong});
  return 1;
}

void CountUntold(const std::string& check, std::set<size_t> wrong,
                 std::vector<Violation>* violations) {
  for (const Violation& told : *violations) {
    if (told.check != check) continue;
    for (const size_t operation : told.wrong) wrong.erase(operation);
  }
  if (wrong.empty()) return;
  violations->push_back({.check = check,
                         .text = Concat("and ", wrong.size(), " more like these"),
                         .omitted = {wrong.begin(), wrong.end()}});
}

}  // namespace tidemark::check
