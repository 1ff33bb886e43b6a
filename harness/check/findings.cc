#include "harness/check/findings.h"

#include "common/base/concat.h"

namespace tidemark::check {

std::vector<Violation> Findings::TakeViolations() && {
  for (const auto& [check, offenders] : offenders_by_check_) {
    AppendOmittedCount(check, {offenders.begin(), offenders.end()}, &described_violations_);
  }
  return std::move(described_violations_);
}

size_t Findings::RecordViolation(std::string_view check, size_t offender) {
  for (auto& [name, operations] : offenders_by_check_) {
    if (name != check) continue;
    operations.push_back(offender);
    return operations.size();
  }
  offenders_by_check_.emplace_back(check, std::vector{offender});
  return 1;
}

void AppendOmittedCount(const std::string& check, std::set<size_t> offenders,
                        std::vector<Violation>* violations) {
  for (const Violation& described : *violations) {
    if (described.check != check) continue;
    for (const size_t operation : described.offenders) offenders.erase(operation);
  }
  if (offenders.empty()) return;
  violations->push_back({.check = check,
                         .text = Concat("and ", offenders.size(), " more like these"),
                         .omitted_offenders = {offenders.begin(), offenders.end()}});
}

}  // namespace tidemark::check
