// A checker's finding.
#ifndef TIDEMARK_HARNESS_CHECK_VIOLATION_H_
#define TIDEMARK_HARNESS_CHECK_VIOLATION_H_

#include <cstddef>
#include <string>
#include <vector>

namespace tidemark::check {

struct Violation {
  // The guarantee that was broken, by its name in docs/histories.md or
  // docs/internals/simulation.md: "read-your-writes", "linearizability", "Election Safety", …
  // "unknown" if the checker could not finish.
  std::string check;
  std::string text;  // for the user: what was seen, and why it is wrong
  // The operations of the history that `text` names, in its order and each once.
  std::vector<size_t> operations = {};
  std::vector<size_t> wrong = {};    // those of `operations` whose results are wrong
  std::vector<size_t> omitted = {};  // if not empty, `text` only counts these wrong operations
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_VIOLATION_H_
