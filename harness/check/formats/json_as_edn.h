// Converts Jepsen events written as JSON into Edn values, so that one parser handles both.
#ifndef TIDEMARK_HARNESS_CHECK_FORMATS_JSON_AS_EDN_H_
#define TIDEMARK_HARNESS_CHECK_FORMATS_JSON_AS_EDN_H_

#include <cstddef>

#include "common/json/json.h"
#include "harness/check/formats/edn_reader.h"

namespace tidemark::check {

// Converts `json` to Edn. `line` is the value's line number in its file.
Edn JsonToEdn(const json::Json& json, size_t line);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FORMATS_JSON_AS_EDN_H_
