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

// A letter alone is no unit, because 1M is 1000 kB for Kubernetes and 1024 KiB for Docker.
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
  constexpr size_t kMaxDigits = 19;  // all such numbers fit into 64 bits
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
  // Zero often means "no limit", so nothing is rounded down to it.
  if (bytes > std::numeric_limits<uint64_t>::max() || (bytes == 0 && digits > 0)) {
    return std::nullopt;
  }
  return static_cast<uint64_t>(bytes);
}

// `rest` may have further parts, as in 1h30m.
std::optional<uint64_t> ParseSpan(const std::string& number, const std::string& rest,
                                  absl::Duration unit) {
  const bool in_days = rest == "d";
  absl::Duration span;
  if (!absl::ParseDuration(number + (in_days ? "h" : rest), &span)) return std::nullopt;
  if (in_days) span *= 24;
  const int64_t count = span / unit;
  if (span == absl::InfiniteDuration() || count < 0 || count * unit != span) return std::nullopt;
  return count;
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
  text = Trimmed(text);
  if (unit == BaseUnit::kBytesPerSecond && text.ends_with("/s")) text.remove_suffix(2);
  std::string number(text.substr(0, text.find_first_not_of("0123456789._")));
  const std::string rest(Trimmed(text.substr(number.size())));
  if (rest.find_first_of("0123456789.") == 0) return std::nullopt;  // "1 5s" is not 15s
  // Links are sold in bits, so 10Mb may well mean an eighth of 10MB.
  if (unit == BaseUnit::kBytesPerSecond && rest.ends_with('b')) return std::nullopt;
  std::erase(number, '_');
  switch (unit) {
    case BaseUnit::kBytes:
    case BaseUnit::kBytesPerSecond:
      return ParseSize(std::move(number), rest);
    case BaseUnit::kMicroseconds:
      return ParseSpan(number, rest, absl::Microseconds(1));
    case BaseUnit::kMilliseconds:
      return ParseSpan(number, rest, absl::Milliseconds(1));
    case BaseUnit::kSeconds:
      break;
  }
  return ParseSpan(number, rest, absl::Seconds(1));
}

absl::StatusOr<uint64_t> ParseQuantity(std::string_view text, BaseUnit unit) {
  std::string digits(text);
  std::string problem = RemoveUnit(&digits, unit);
  if (problem.empty()) problem = MakeDecimal(&digits, /*is_signed=*/false);
  uint64_t number = 0;
  if (problem.empty() && absl::SimpleAtoi(digits, &number)) return number;
  return absl::InvalidArgumentError(problem);
}

std::string RemoveUnit(std::string* text, BaseUnit unit) {
  std::string bare = *text;
  if (std::ranges::none_of(bare, absl::ascii_isalpha) ||
      MakeDecimal(&bare, /*is_signed=*/false).empty()) {  // 0x1B has no unit
    return "";
  }
  const std::optional<uint64_t> number = ParseWithUnit(*text, unit);
  if (!number) {
    return Concat("\"", OneLine(*text, 100), "\" is not a whole number of ", ExamplesOf(unit));
  }
  *text = Concat(*number);
  return "";
}

}  // namespace tidemark
