// Formats the lines of the log.
#ifndef TIDEMARK_NODE_LOGGING_LINE_H_
#define TIDEMARK_NODE_LOGGING_LINE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "node/logging/notice.h"
#include "node/logging/repetition_limiter.h"

namespace tidemark::logging {

enum class Format { kText, kJson };

// Longer log messages are truncated to this size.
inline constexpr size_t kMaxTextBytes = 2000;

// Returns "debug", "info", "warning" or "error".
std::string_view EnumName(Level level);

// Formats `logged` as one line, newline included. `unix_ms` is the time in milliseconds since 1970
// (UTC). `node` is the node that logs; empty if it has no name yet.
std::string FormatLine(Format format, int64_t unix_ms, std::string_view node,
                       const LoggedNotice& logged);

}  // namespace tidemark::logging

#endif  // TIDEMARK_NODE_LOGGING_LINE_H_
