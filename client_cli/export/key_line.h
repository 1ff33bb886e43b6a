// A key as a line of an export: {"key": "a", "value": 1, "ttl_ms": 500}.
#ifndef TIDEMARK_CLIENT_CLI_EXPORT_KEY_LINE_H_
#define TIDEMARK_CLIENT_CLI_EXPORT_KEY_LINE_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "client/client.h"
#include "protocol/query.h"

namespace tidemark::cli {

// The line has no newline.
std::string ToKeyLine(const protocol::PageItem& item);
// The object may also have several lines. Errors: InvalidArgument, which says what is wrong.
absl::StatusOr<client::Write> ParseKeyLine(std::string_view line);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_EXPORT_KEY_LINE_H_
