// Runs a function in a process of its own, because it may end in an assertion.
#ifndef TIDEMARK_VERIFICATION_MUTANTS_CHILD_H_
#define TIDEMARK_VERIFICATION_MUTANTS_CHILD_H_

#include <string>

#include "absl/functional/function_ref.h"

namespace tidemark::mutants {

struct ChildResult {
  int status = 0;      // as returned by waitpid
  std::string output;  // what it wrote to stdout and stderr
};

// Runs `body`, which returns an exit status, and kills it after `timeout_seconds`.
ChildResult RunInChild(unsigned timeout_seconds, absl::FunctionRef<int()> body);

}  // namespace tidemark::mutants

#endif  // TIDEMARK_VERIFICATION_MUTANTS_CHILD_H_
