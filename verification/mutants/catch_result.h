// The result of running a mutant.
#ifndef TIDEMARK_VERIFICATION_MUTANTS_CATCH_RESULT_H_
#define TIDEMARK_VERIFICATION_MUTANTS_CATCH_RESULT_H_

#include <cstdint>
#include <string>

namespace tidemark::mutants {

struct CatchResult {
  std::string caught_by;         // the check or the test that caught it; empty if nothing did
  std::string message;           // what that printed
  uint64_t seed = 0;             // the seed that caught it, or the last one tried; 0 if none was
  uint64_t seeds_tried = 0;      // the number of seeds, including that one
  double simulated_seconds = 0;  // in all runs until then, including futures
};

}  // namespace tidemark::mutants

#endif  // TIDEMARK_VERIFICATION_MUTANTS_CATCH_RESULT_H_
