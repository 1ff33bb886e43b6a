// Runs a function in a process of its own, because it may end in an assertion.
#ifndef TIDEMARK_VERIFICATION_MUTANTS_CHILD_H_
#define TIDEMARK_VERIFICATION_MUTANTS_CHILD_H_

#include <string>

#include "absl/functional/function_ref.h"

namespace tidemark::mutants {

struct Ended {
  int status = 0;    // as returned by waitpid
  std::string said;  // what it wrote to stdout and stderr
};

// Runs `what`, which returns an exit status, and kills it after `seconds`.
Ended RunInChild(unsigned seconds, absl::FunctionRef<int()> what);

}  // namespace tidemark::mutants

#endif  // TIDEMARK_VERIFICATION_MUTANTS_CHILD_H_
