#include "node/flags/timestamp.h"

#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "common/base/concat.h"
#include "common/text/one_line.h"

namespace tidemark::flags {

std::optional<absl::Time> ParseTimestamp(const std::string& text) {
  // The position of the T between date and time. `date --rfc-3339` prints a space there instead.
  constexpr size_t kDateLength = sizeof "2030-01-31" - 1;
  std::string normalized = text;
  if (normalized.find(' ') == kDateLength) normalized[kDateLength] = 'T';
  // Remove a space before the time zone, which git prints.
  normalized = absl::StrReplaceAll(normalized, {{" +", "+"}, {" -", "-"}});
  absl::Time time;
  // Require a four-digit year, because Abseil also accepts "infinite-future" and years of any
  // length.
  if (text.find_first_not_of("0123456789") != 4 ||
      !absl::ParseTime(absl::RFC3339_full, normalized, &time, nullptr)) {
    return std::nullopt;
  }
  return time;
}

std::string ProblemWithTimestamp(const std::string& text) {
  if (ParseTimestamp(text)) return "";
  return Concat("\"", OneLine(text, 100),
                "\" is not a date with a time and a zone (RFC 3339). An hour from now is ",
                TimestampInAnHour());
}

std::string TimestampInAnHour() {
  return absl::FormatTime("%Y-%m-%dT%H:%M:00Z", absl::Now() + absl::Hours(1), absl::UTCTimeZone());
}

}  // namespace tidemark::flags
