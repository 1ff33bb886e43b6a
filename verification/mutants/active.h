// Knows which mutant is active. Only the copies of the product's files that verification/mutants
// generates use this.
#ifndef TIDEMARK_VERIFICATION_MUTANTS_ACTIVE_H_
#define TIDEMARK_VERIFICATION_MUTANTS_ACTIVE_H_

#include <cstdint>

namespace tidemark::mutants {

// The mutant's number; 0 stands for the product without a mutant.
inline uint32_t active = 0;

inline bool IsActive(uint32_t number) { return active == number; }

}  // namespace tidemark::mutants

#endif  // TIDEMARK_VERIFICATION_MUTANTS_ACTIVE_H_
