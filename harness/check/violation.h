// A checker's finding.
#ifndef TIDEMARK_HARNESS_CHECK_VIOLATION_H_
#define TIDEMARK_HARNESS_CHECK_VIOLATION_H_

#include <string>

namespace tidemark::check {

struct Violation {
  // The guarantee that was broken, by its name in docs/histories.md or
  // docs/internals/simulation.md: "read-your-writes", "linearizability", "Election Safety", …
  // "unknown" if the checker could not finish.
  std::string check;
  std::string text;  // for the user: what was seen, and why it is wrong
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_VIOLATION_H_
