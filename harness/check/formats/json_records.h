// Finds the records of a history in JSON: values that begin on lines of their own, or, if the text
// begins with an array, the items of arrays. A record may take several lines.
#ifndef TIDEMARK_HARNESS_CHECK_FORMATS_JSON_RECORDS_H_
#define TIDEMARK_HARNESS_CHECK_FORMATS_JSON_RECORDS_H_

#include <cstddef>
#include <functional>
#include <string_view>

#include "absl/status/status.h"
#include "common/json/json.h"

namespace tidemark::check {

using RecordHandler = std::function<absl::Status(const json::Json& record, size_t line)>;

// Calls `take` for each record, up to the first error. Errors: those of `take`; InvalidArgument,
// with the line and the byte in it.
absl::Status ForEachRecord(std::string_view text, const RecordHandler& take);

// Returns null if the text does not begin with a record.
json::Json FirstRecord(std::string_view text);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FORMATS_JSON_RECORDS_H_
