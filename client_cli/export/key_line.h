// Formats and parses the lines of an export, such as {"key": "a", "value": 1, "ttl_ms": 500}.
#ifndef TIDEMARK_CLIENT_CLI_EXPORT_KEY_LINE_H_
#define TIDEMARK_CLIENT_CLI_EXPORT_KEY_LINE_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "client/client.h"
#include "protocol/query.h"

namespace tidemark::cli {

// Returns the export line for `item`, without a newline.
std::string ToKeyLine(const protocol::PageItem& item);
// Parses one object, which may span several lines. Errors: InvalidArgument, with the cause.
absl::StatusOr<client::Write> ParseKeyLine(std::string_view line);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_EXPORT_KEY_LINE_H_
