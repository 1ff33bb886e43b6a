#include "node/logging/line.h"

#include <algorithm>

#include "absl/time/time.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/text/one_line.h"

namespace tidemark::logging {
namespace {

// RFC 3339: 2026-11-28T19:24:46.123Z.
std::string FormatTimestamp(int64_t unix_ms) {
  const int64_t ms = std::max<int64_t>(unix_ms, 0);  // the clock may be set to a time before 1970
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(ms), absl::UTCTimeZone());
}

void AppendField(std::string_view name, std::string_view text, std::string* out) {
  ConcatTo(out, out->empty() ? "{\"" : ", \"", name, "\": ");
  json::AppendQuoted(OneLine(text, kMaxTextBytes), out);
}

std::string FormatJsonLine(int64_t unix_ms, std::string_view node, const LoggedNotice& logged) {
  std::string line;
  AppendField("time", FormatTimestamp(unix_ms), &line);
  AppendField("level", EnumName(logged.notice.level), &line);
  if (!node.empty()) AppendField("node", node, &line);
  AppendField("text", logged.notice.text, &line);
  if (logged.repeat_count > 0) {
    ConcatTo(&line, ", \"again\": ", logged.repeat_count,
             ", \"within_ms\": ", logged.repeat_period.ToMillis());
  }
  line.append("}\n");
  return line;
}

std::string FormatTextLine(int64_t unix_ms, const LoggedNotice& logged) {
  std::string line = Concat(FormatTimestamp(unix_ms), " tidemark ", EnumName(logged.notice.level),
                            ": ", OneLine(logged.notice.text, kMaxTextBytes));
  if (logged.repeat_count > 0) {
    ConcatTo(&line, " (again, ", logged.repeat_count, logged.repeat_count == 1 ? " time" : " times",
             " in the last ", (logged.repeat_period.us + 999'999) / 1'000'000, " s)");
  }
  line.push_back('\n');
  return line;
}

}  // namespace

std::string_view EnumName(Level level) {
  switch (level) {
    case Level::kDebug:
      return "debug";
    case Level::kInfo:
      return "info";
    case Level::kWarning:
      return "warning";
    case Level::kError:
      break;
  }
  return "error";
}

std::string FormatLine(Format format, int64_t unix_ms, std::string_view node,
                       const LoggedNotice& logged) {
  switch (format) {
    case Format::kText:
      break;
    case Format::kJson:
      return FormatJsonLine(unix_ms, node, logged);
  }
  return FormatTextLine(unix_ms, logged);
}

}  // namespace tidemark::logging
