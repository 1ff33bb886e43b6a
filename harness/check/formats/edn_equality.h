// Defines equality of EDN values. Where EDN's specification is silent, equality follows Clojure,
// the language of Jepsen's checkers: 5N equals 5, and 1.0M equals 1.00M.
#ifndef TIDEMARK_HARNESS_CHECK_FORMATS_EDN_EQUALITY_H_
#define TIDEMARK_HARNESS_CHECK_FORMATS_EDN_EQUALITY_H_

#include <string>

#include "harness/check/formats/edn_reader.h"

namespace tidemark::check {

// Returns a string that is the same for two values exactly if they are equal: canonical JSON for
// nil, booleans, integers, strings and lists, and EDN-like text for the rest. Brackets and quotes
// are balanced, as list_text.h requires. Numbers from JSON keep their spelling, because a node
// compares them by spelling too.
std::string CanonicalText(const Edn& edn);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FORMATS_EDN_EQUALITY_H_
