// Tries to catch a mutant by exploring every execution of a small cluster.
#ifndef TIDEMARK_VERIFICATION_MUTANTS_EXPLORED_H_
#define TIDEMARK_VERIFICATION_MUTANTS_EXPLORED_H_

#include <string>

#include "verification/mutants/catch_result.h"

namespace tidemark::mutants {

// Returns whether there is a search with that name (verification/explore/searches.h).
bool HasSearch(const std::string& name);

// Runs the search in a process of its own. CatchResult::caught_by is the search if a rule that it
// looks at was broken. Otherwise it is the rule that was broken, or "assertion", or "no search" if
// the process ended in another way.
CatchResult FindBySearch(const std::string& name);

}  // namespace tidemark::mutants

#endif  // TIDEMARK_VERIFICATION_MUTANTS_EXPLORED_H_
