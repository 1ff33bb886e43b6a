#include "node/flags/typed_lists.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <sstream>

#include "absl/strings/ascii.h"
#include "common/base/concat.h"
#include "common/process/units.h"

namespace tidemark::flags {
namespace {

constexpr std::string_view kNumberCharacters = "0123456789._ ";

std::optional<uint64_t> MicrosecondsPerUnit(std::string_view unit) {
  if (unit.empty()) return std::nullopt;
  return ParseWithUnit(Concat("1", unit), BaseUnit::kMicroseconds);
}

// Returns whether `next_part` is a further part of `duration`, as "500ms" is of "1s". That is so if
// its first unit is smaller than the last unit of `duration`.
bool ContinuesDuration(std::string_view duration, std::string_view next_part) {
  next_part.remove_prefix(
      std::min(next_part.size(), next_part.find_first_not_of(kNumberCharacters)));
  const auto last_unit_us =
      MicrosecondsPerUnit(duration.substr(duration.find_last_of(kNumberCharacters) + 1));
  const auto next_unit_us =
      MicrosecondsPerUnit(next_part.substr(0, next_part.find_first_of(kNumberCharacters)));
  return last_unit_us && next_unit_us && *next_unit_us < *last_unit_us;
}

// Splits `text` at white space, but keeps a unit with its number: "1 s 2s" gives "1 s" and "2s".
std::vector<std::string> SplitNumbersWithUnits(std::string text) {
  std::erase_if(text, [](char c) { return c == '"' || c == '\''; });
  std::vector<std::string> parts;
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    if (parts.empty() || !absl::ascii_isalpha(word.front())) {
      parts.push_back(word);
    } else {
      ConcatTo(&parts.back(), " ", word);
    }
  }
  return parts;
}

}  // namespace

size_t LengthOfBracketedAddress(std::string_view text) {
  if (!text.starts_with('[')) return 0;
  const size_t end = text.find_first_of("[],\"'\n", 1);
  if (end == text.npos || text[end] != ']') return 0;
  return std::ranges::count(text.substr(0, end), ':') >= 2 ? end + 1 : 0;
}

std::string ProtectBrackets(std::string_view list) {
  if (!list.starts_with('[') || !list.ends_with(']')) return std::string(list);
  if (LengthOfBracketedAddress(list) == 0) list = list.substr(1, list.size() - 2);
  return Concat(list, ",");  // the comma keeps CLI11 from stripping the brackets
}

std::vector<std::string> SplitDurations(std::string_view text) {
  std::vector<std::string> parts = SplitNumbersWithUnits(std::string(text));
  if (parts.size() <= 2) return parts;
  std::vector<std::string> durations;
  for (const std::string& part : parts) {
    if (!durations.empty() && ContinuesDuration(durations.back(), part)) {
      ConcatTo(&durations.back(), " ", part);
    } else {
      durations.push_back(part);
    }
  }
  return durations;
}

}  // namespace tidemark::flags
