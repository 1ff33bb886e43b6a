// A checker's finding.
#ifndef TIDEMARK_HARNESS_CHECK_VIOLATION_H_
#define TIDEMARK_HARNESS_CHECK_VIOLATION_H_

#include <cstddef>
#include <string>
#include <vector>

namespace tidemark::check {

struct Violation {
  // The guarantee that was broken, by its name in docs/histories.md or
  // verification/simulation/checks/README.md: "read-your-writes", "linearizability",
  // "Election Safety", … "unknown" if the checker could not finish.
  std::string check;
  std::string text;  // for the user: what was seen, and why it is wrong
  // The operations that `text` mentions, in order and without duplicates.
  std::vector<size_t> operations = {};
  std::vector<size_t> offenders = {};  // the subset of `operations` with wrong results
  // For an "and N more" summary: the offending operations that it counts.
  std::vector<size_t> omitted_offenders = {};
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_VIOLATION_H_
