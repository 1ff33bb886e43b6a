// Says which values of EDN are equal. Where EDN leaves that open, Clojure decides, in which
// Jepsen's checkers are written: 5N is 5, and 1.0M is 1.00M.
#ifndef TIDEMARK_HARNESS_CHECK_FORMATS_EDN_EQUALITY_H_
#define TIDEMARK_HARNESS_CHECK_FORMATS_EDN_EQUALITY_H_

#include <string>

#include "harness/check/formats/edn_reader.h"

namespace tidemark::check {

// Returns a text that two values share exactly if they are equal. It is canonical JSON for nil,
// booleans, integers, strings and lists, and like EDN for the others. Its brackets and quotes are
// paired, as list_text.h needs it. Numbers of JSON stay as they are spelled, as in a node.
std::string Canonical(const Edn& edn);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FORMATS_EDN_EQUALITY_H_
