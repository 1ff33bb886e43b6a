// Prints what catches each mutant.
#ifndef TIDEMARK_VERIFICATION_MUTANTS_REPORT_H_
#define TIDEMARK_VERIFICATION_MUTANTS_REPORT_H_

#include <cstdint>
#include <string>
#include <vector>

#include "verification/mutants/catch_result.h"
#include "verification/mutants/mutant.h"

namespace tidemark::mutants {

struct MutantResult {
  Mutant mutant;
  CatchResult catch_result;
  int64_t elapsed_ms = 0;
  bool was_expected = false;  // its row names the test or check that caught it
};

// Returns Markdown: a row for each mutant, sorted by name; a line that counts them; and the checks
// and invariants that were not the first to fire for any mutant.
std::string FormatReport(std::vector<MutantResult> results);

}  // namespace tidemark::mutants

#endif  // TIDEMARK_VERIFICATION_MUTANTS_REPORT_H_
