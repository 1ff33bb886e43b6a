// Splits a JSON history into records: values that each begin on a new line, or the array items if
// the text begins with an array. A record may span several lines.
#ifndef TIDEMARK_HARNESS_CHECK_FORMATS_JSON_RECORDS_H_
#define TIDEMARK_HARNESS_CHECK_FORMATS_JSON_RECORDS_H_

#include <cstddef>
#include <functional>
#include <string_view>

#include "absl/status/status.h"
#include "common/json/json.h"

namespace tidemark::check {

using RecordHandler = std::function<absl::Status(const json::Json& record, size_t line)>;

// Calls `handler` for each record, up to the first error. Errors: those of `handler`;
// InvalidArgument, with the line and the byte in it.
absl::Status ForEachRecord(std::string_view text, const RecordHandler& handler);

// Returns the first JSON record of `text`, or JSON null if there is no valid one.
json::Json FirstRecord(std::string_view text);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FORMATS_JSON_RECORDS_H_
