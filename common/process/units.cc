#include "common/process/units.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/numeric/int128.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/time/time.h"
#include "common/base/concat.h"
#include "common/process/typed_values.h"
#include "common/text/one_line.h"
#include "common/text/trimmed.h"

namespace tidemark {
namespace {

// Returns the size of `unit` in bytes. A bare prefix such as "M" is rejected, because 1M is 1000 kB
// for Kubernetes but 1024 KiB for Docker.
std::optional<uint64_t> BytesIn(const std::string& unit) {
  if (unit == "b") return 1;
  uint64_t decimal = 1;
  uint64_t binary = 1;
  for (const std::string prefix : {"k", "m", "g", "t"}) {
    decimal *= 1'000;
    binary *= 1'024;
    if (unit == prefix + "b") return decimal;
    if (unit == prefix + "ib" || unit == prefix + "i") return binary;
  }
  return std::nullopt;
}

std::optional<uint64_t> ParseSize(std::string number, const std::string& unit) {
  constexpr size_t kMaxDigits = 19;  // any number with this many digits fits into 64 bits
  const std::optional<uint64_t> factor = BytesIn(absl::AsciiStrToLower(unit));
  if (!factor || number.size() > kMaxDigits) return std::nullopt;
  uint64_t divisor = 1;
  if (const size_t point = number.find('.'); point != std::string::npos && *factor > 1) {
    number.erase(point, 1);
    for (size_t i = point; i < number.size(); ++i) divisor *= 10;
  }
  uint64_t digits = 0;
  if (!absl::SimpleAtoi(number, &digits)) return std::nullopt;
  const absl::uint128 bytes = absl::uint128(digits) * *factor / divisor;
  // Reject overflow, and a size that would round down to zero, which often means "no limit".
  if (bytes > std::numeric_limits<uint64_t>::max() || (bytes == 0 && digits > 0)) {
    return std::nullopt;
  }
  return static_cast<uint64_t>(bytes);
}

absl::Status Malformed() { return absl::InvalidArgumentError(""); }

// Returns the length of a time unit of Prometheus or systemd. Months and years are rejected,
// because the two disagree on the length of a year.
std::optional<absl::Duration> LengthOf(std::string_view unit) {
  const std::pair<absl::Duration, std::string_view> lengths[] = {
      {absl::Nanoseconds(1), " ns nsec "},
      {absl::Microseconds(1), " us usec \u00b5s \u03bcs "},
      {absl::Milliseconds(1), " ms msec "},
      {absl::Seconds(1), " s sec second seconds "},
      {absl::Minutes(1), " m min minute minutes "},
      {absl::Hours(1), " h hr hour hours "},
      {absl::Hours(24), " d day days "},
      {absl::Hours(7 * 24), " w week weeks "}};
  for (const auto& [length, spellings] : lengths) {
    if (spellings.contains(Concat(" ", unit, " "))) return length;
  }
  return std::nullopt;
}

bool IsMonthOrYear(std::string_view unit) {
  constexpr std::string_view kNames[] = {"M", "month", "months", "y", "year", "years"};
  return std::ranges::count(kNames, unit) > 0;
}

// Removes and returns the first `size` bytes of `*text`, and trims the rest.
std::string_view TakeFront(std::string_view* text, size_t size) {
  const std::string_view front = text->substr(0, size);
  *text = Trimmed(text->substr(front.size()));
  return front;
}

// Returns `number` times `length`, or nullopt if `number` is malformed. Uses Abseil's parser,
// because it is exact.
std::optional<absl::Duration> Times(std::string number, absl::Duration length) {
  std::erase(number, '_');
  const absl::Duration base = std::min(length, absl::Hours(1));  // Abseil cannot parse days
  absl::Duration span;
  if (!absl::ParseDuration(number + absl::FormatDuration(base).substr(1), &span)) {
    const bool overflows = !number.empty() && !number.contains('.');
    return overflows ? std::optional(absl::InfiniteDuration()) : std::nullopt;
  }
  return span * (length / base);
}

// Adds up parts such as 1h and 30min. Errors: OutOfRange, with the reason, if the duration is too
// long or has months or years; otherwise InvalidArgument.
absl::StatusOr<uint64_t> ParseSpan(std::string_view text, absl::Duration unit) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  if (text == "0") return 0;
  absl::Duration sum;
  bool has_m = false;
  do {
    const std::string number(TakeFront(&text, text.find_first_not_of("0123456789._")));
    const std::string_view name = TakeFront(&text, text.find_first_of("0123456789. \t"));
    const std::optional<absl::Duration> length = LengthOf(name);
    // Reject months and years. An "m" before days, as in 1m15d, probably means a month too.
    if (IsMonthOrYear(name) || (has_m && length >= absl::Hours(24))) {
      return absl::OutOfRangeError("months and years have no fixed length, so give days");
    }
    has_m |= name == "m";
    const std::optional<absl::Duration> part = length ? Times(number, *length) : std::nullopt;
    if (!part) return Malformed();
    sum += *part;
  } while (!text.empty());
  if (negative && sum != absl::ZeroDuration()) return Malformed();
  const int64_t count = sum / unit;
  if (count == std::numeric_limits<int64_t>::max()) return absl::OutOfRangeError("it is too long");
  if (count * unit != sum) return Malformed();
  return count;
}

absl::StatusOr<uint64_t> Convert(std::string_view text, BaseUnit unit) {
  text = Trimmed(text);
  switch (unit) {
    case BaseUnit::kMicroseconds:
      return ParseSpan(text, absl::Microseconds(1));
    case BaseUnit::kMilliseconds:
      return ParseSpan(text, absl::Milliseconds(1));
    case BaseUnit::kSeconds:
      return ParseSpan(text, absl::Seconds(1));
    case BaseUnit::kBytesPerSecond:
      if (text.ends_with("/s")) text = Trimmed(text.substr(0, text.size() - 2));
      // Reject a lower-case "b" in a rate, because 10Mb/s may well mean megabits.
      if (text.ends_with('b')) return Malformed();
      break;
    case BaseUnit::kBytes:
      break;
  }
  std::string number(TakeFront(&text, text.find_first_not_of("0123456789._")));
  std::erase(number, '_');
  const std::optional<uint64_t> bytes = ParseSize(std::move(number), std::string(text));
  if (!bytes) return Malformed();
  return *bytes;
}

const char* ExamplesOf(BaseUnit unit) {
  switch (unit) {
    case BaseUnit::kBytes:
    case BaseUnit::kBytesPerSecond:
      return "bytes, such as 65536, 500MB or 2GiB";
    case BaseUnit::kMicroseconds:
      return "microseconds, such as 500, 500us or 2ms";
    case BaseUnit::kMilliseconds:
      return "milliseconds, such as 200, 200ms, 1.5s, 5m, 2h or 7d";
    case BaseUnit::kSeconds:
      break;
  }
  return "seconds, such as 30, 30s, 5m or 2h";
}

}  // namespace

std::optional<BaseUnit> UnitOfFlag(std::string_view name) {
  if (name.ends_with("-bytes")) return BaseUnit::kBytes;
  if (name.ends_with("-bytes-per-s")) return BaseUnit::kBytesPerSecond;
  if (name.ends_with("-ms")) return BaseUnit::kMilliseconds;
  if (name.ends_with("-seconds")) return BaseUnit::kSeconds;
  return std::nullopt;
}

std::optional<uint64_t> ParseWithUnit(std::string_view text, BaseUnit unit) {
  const absl::StatusOr<uint64_t> number = Convert(text, unit);
  return number.ok() ? std::optional(*number) : std::nullopt;
}

absl::StatusOr<uint64_t> ParseQuantity(std::string_view text, BaseUnit unit) {
  std::string digits(text);
  std::string problem = RemoveUnit(&digits, unit);
  if (problem.empty()) problem = MakeDecimal(&digits, /*is_signed=*/false);
  uint64_t number = 0;
  if (problem.empty() && absl::SimpleAtoi(digits, &number)) return number;
  return absl::InvalidArgumentError(problem);
}

std::string RemarkOnDuration(std::string_view text, BaseUnit unit) {
  const absl::Status status = Convert(text, unit).status();
  return absl::IsOutOfRange(status) ? Concat(": ", std::string(status.message())) : "";
}

std::string RemoveUnit(std::string* text, BaseUnit unit) {
  std::string bare = *text;
  if (std::ranges::none_of(bare, absl::ascii_isalpha) ||
      MakeDecimal(&bare, /*is_signed=*/false).empty()) {  // the B in 0x1B is not a unit
    return "";
  }
  const absl::StatusOr<uint64_t> number = Convert(*text, unit);
  if (!number.ok()) {
    return Concat("\"", OneLine(*text, 100), "\" is not a whole number of ", ExamplesOf(unit),
                  RemarkOnDuration(*text, unit));
  }
  *text = Concat(*number);
  return "";
}

}  // namespace tidemark
