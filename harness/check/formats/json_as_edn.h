// Jepsen's events may also be written as JSON. This makes them what the reader of EDN returns.
#ifndef TIDEMARK_HARNESS_CHECK_FORMATS_JSON_AS_EDN_H_
#define TIDEMARK_HARNESS_CHECK_FORMATS_JSON_AS_EDN_H_

#include <cstddef>

#include "common/json/json.h"
#include "harness/check/formats/edn_reader.h"

namespace tidemark::check {

// `line` is where the value stands in its file.
Edn AsEdn(const json::Json& json, size_t line);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FORMATS_JSON_AS_EDN_H_
