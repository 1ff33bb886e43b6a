// Tries to catch a mutant with a test that plays a schedule message by message.
#ifndef TIDEMARK_VERIFICATION_MUTANTS_SCRIPT_H_
#define TIDEMARK_VERIFICATION_MUTANTS_SCRIPT_H_

#include <string>

#include "verification/mutants/catch_result.h"

namespace tidemark::mutants {

// Returns whether this program has a test with that name, as gtest spells it.
bool HasScript(const std::string& name);

// Runs the test in a process of its own. It catches the mutant if one of its expectations or an
// assertion of the product fails. The test is killed after a minute; if it ends in any other way,
// CatchResult::caught_by is "no script".
CatchResult PlayScript(const std::string& name);

}  // namespace tidemark::mutants

#endif  // TIDEMARK_VERIFICATION_MUTANTS_SCRIPT_H_
