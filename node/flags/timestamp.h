// Parses an RFC 3339 timestamp from a flag. Returns nullopt if it is invalid.
#ifndef TIDEMARK_NODE_FLAGS_TIMESTAMP_H_
#define TIDEMARK_NODE_FLAGS_TIMESTAMP_H_

#include <optional>
#include <string>

#include "absl/time/time.h"

namespace tidemark::flags {

std::optional<absl::Time> ParseTimestamp(const std::string& text);
// Returns why ParseTimestamp refuses `text`, or an empty string.
std::string ProblemWithTimestamp(const std::string& text);
// Returns a value for --bootstrap-until that a message can suggest.
std::string TimestampInAnHour();

}  // namespace tidemark::flags

#endif  // TIDEMARK_NODE_FLAGS_TIMESTAMP_H_
