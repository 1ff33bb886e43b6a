#include "harness/transcript/script/pattern.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <utility>

#include "absl/strings/ascii.h"
#include "common/base/concat.h"
#include "harness/transcript/script/regex.h"

namespace tidemark::transcript {
namespace {

using json::Json;

enum class PatternKind { kLiteral, kAny, kAnyOrder, kRange, kRegex, kCapture, kEscaped };

bool IsNameCharacter(char c) { return absl::ascii_isalnum(c) || c == '_'; }

// Returns whether `text` is a decimal number such as -5, 5 or 5.25.
bool IsDecimalNumber(std::string_view text) {
  if (!text.empty() && text.front() == '-') text.remove_prefix(1);
  const size_t point = std::min(text.find('.'), text.size());
  const std::string_view whole = text.substr(0, point);
  const std::string_view fraction = text.substr(std::min(point + 1, text.size()));
  return !whole.empty() && std::ranges::all_of(whole, absl::ascii_isdigit) &&
         fraction.empty() == (point == text.size()) &&
         std::ranges::all_of(fraction, absl::ascii_isdigit);
}

struct Range {
  std::string_view from;
  std::string_view to;
};

// Returns both sides of the ".." in "<FROM..TO>"; both are empty if `text` is something else.
Range SplitRange(std::string_view text) {
  if (text.size() < 4 || text.front() != '<' || text.back() != '>') return {};
  text = text.substr(1, text.size() - 2);
  const size_t dots = text.find("..");
  if (dots == std::string_view::npos) return {};
  return {text.substr(0, dots), text.substr(dots + 2)};
}

// Returns whether either limit is a number. The text is then meant as a range, even if the other
// limit is malformed.
bool LooksLikeRange(const Range& range) {
  return IsDecimalNumber(range.from) || IsDecimalNumber(range.to);
}
bool IsValidRange(const Range& range) {
  return LooksLikeRange(range) && (IsDecimalNumber(range.from) || range.from.empty()) &&
         (IsDecimalNumber(range.to) || range.to.empty());
}

// Parses a number as long double, whose 64-bit mantissa holds every 64-bit integer exactly.
long double ToLongDouble(std::string_view text) {
  return std::strtold(std::string(text).c_str(), nullptr);
}

// The parts of a capture reference such as "$term+1": the name "term" and the offset "+1".
struct CaptureReference {
  std::string_view name;
  std::string_view offset;  // "+1", "-1" or empty
};

CaptureReference SplitCapture(std::string_view text) {
  const size_t sign = std::min(text.find_first_of("+-"), text.size());
  return {text.substr(1, sign - 1), text.substr(sign)};
}

bool IsCapture(std::string_view text) {
  if (text.size() < 2 || text[0] != '$' || absl::ascii_isdigit(text[1])) return false;
  const auto [name, offset] = SplitCapture(text);
  constexpr size_t kMaxOffsetLength = 10;  // so that it fits into 64 bits
  return !name.empty() && std::ranges::all_of(name, IsNameCharacter) && offset.size() != 1 &&
         offset.size() <= kMaxOffsetLength &&
         (offset.empty() || std::all_of(offset.begin() + 1, offset.end(), absl::ascii_isdigit));
}

bool IsRegex(std::string_view text) {
  return text.size() > 4 && text.substr(0, 2) == "</" && text.substr(text.size() - 2) == "/>";
}
std::string_view RegexSourceOf(std::string_view text) { return text.substr(2, text.size() - 4); }

PatternKind KindIgnoringEscape(std::string_view text) {
  if (text == "<any>") return PatternKind::kAny;
  if (text == "<any_order>") return PatternKind::kAnyOrder;
  if (IsCapture(text)) return PatternKind::kCapture;
  if (IsRegex(text)) return PatternKind::kRegex;
  return LooksLikeRange(SplitRange(text)) ? PatternKind::kRange : PatternKind::kLiteral;
}

PatternKind PatternKindOf(std::string_view text) {
  if (text.size() < 2 || (text[0] != '<' && text[0] != '$')) return PatternKind::kLiteral;
  const size_t prefix_length = std::min(text.find_first_not_of(text[0]), text.size());
  const PatternKind kind = KindIgnoringEscape(text.substr(prefix_length - 1));
  return kind != PatternKind::kLiteral && prefix_length > 1 ? PatternKind::kEscaped : kind;
}

bool IsInRange(const Range& range, const Json& actual) {
  if (!actual.is_number()) return false;
  const long double number = ToLongDouble(actual.number_text());
  return (range.from.empty() || ToLongDouble(range.from) <= number) &&
         (range.to.empty() || number <= ToLongDouble(range.to));
}

bool MatchOrBindCapture(std::string_view text, const Json& actual, Captures* captures) {
  if (captures == nullptr) return true;
  const auto [name, offset] = SplitCapture(text);
  if (!offset.empty()) return EvaluateCapture(text, *captures) == actual;
  return captures->emplace(name, actual).first->second == actual;
}

}  // namespace

bool IsPattern(std::string_view text) { return PatternKindOf(text) != PatternKind::kLiteral; }

bool IsAny(const Json& expected) {
  return expected.is_string() && PatternKindOf(expected.string_value()) == PatternKind::kAny;
}

bool IsAnyOrderList(const Json& expected) {
  return expected.is_array() && !expected.items().empty() && expected.items()[0].is_string() &&
         PatternKindOf(expected.items()[0].string_value()) == PatternKind::kAnyOrder;
}

absl::Status CheckPattern(std::string_view text) {
  const auto make_error = [text](std::string_view problem) {
    return absl::InvalidArgumentError(Concat("\"", text, "\" ", problem,
                                             "; if it should stand for itself, write \"",
                                             text.substr(0, 1), text, "\""));
  };
  if (PatternKindOf(text) == PatternKind::kRegex) {
    const Regex regex(RegexSourceOf(text));
    if (!regex.error().empty()) {
      return make_error(
          Concat("is not a regular expression in the syntax of `grep -E`: ", regex.error()));
    }
  }
  if (PatternKindOf(text) == PatternKind::kAnyOrder) {
    return make_error("must be the first item of a list");
  }
  if (PatternKindOf(text) != PatternKind::kRange) return absl::OkStatus();
  const Range range = SplitRange(text);
  if (!IsValidRange(range)) {
    return make_error("is not a range: write \"<1..50>\", \"<1..>\" or \"<..50>\"");
  }
  if (!range.from.empty() && !range.to.empty() &&
      ToLongDouble(range.from) > ToLongDouble(range.to)) {
    return make_error("is a range without any number: write the smaller limit first");
  }
  return absl::OkStatus();
}

std::string_view CaptureName(std::string_view text) {
  return PatternKindOf(text) == PatternKind::kCapture ? SplitCapture(text).name : "";
}

std::optional<Json> EvaluateCapture(std::string_view capture, const Captures& captures) {
  const auto [name, offset] = SplitCapture(capture);
  const auto value = captures.find(name);
  if (value == captures.end()) return std::nullopt;
  if (offset.empty()) return value->second;
  const std::optional<int64_t> number = value->second.AsInt64();
  int64_t sum = 0;
  if (!number || __builtin_add_overflow(*number, std::stoll(std::string(offset)), &sum)) {
    return std::nullopt;
  }
  return Json::Number(sum);
}

void ForEachString(const Json& value, const std::function<void(const std::string&)>& visit) {
  if (value.is_string()) {
    visit(value.string_value());
  } else if (value.is_array()) {
    for (const Json& item : value.items()) ForEachString(item, visit);
  } else if (value.is_object()) {
    for (const auto& [key, member] : value.members()) ForEachString(member, visit);
  }
}

bool HasPattern(const Json& value) {
  bool has_pattern = false;
  ForEachString(value,
                [&](const std::string& text) { has_pattern = has_pattern || IsPattern(text); });
  return has_pattern;
}

Captures CapturesUsedBy(const Json& expected, const Captures& captures) {
  Captures used_captures;
  ForEachString(expected, [&](const std::string& text) {
    if (const auto capture = captures.find(CaptureName(text)); capture != captures.end()) {
      used_captures.insert(*capture);
    }
  });
  return used_captures;
}

bool MatchesEveryText(std::string_view text) {
  if (PatternKindOf(text) != PatternKind::kRegex) return false;
  std::string printable;
  for (char c = ' '; c <= '~'; ++c) printable += c;
  const Regex regex(RegexSourceOf(text));
  return regex.Matches("") && regex.Matches("x") && regex.Matches(printable + "\u00e9" + printable);
}

bool MatchesPattern(std::string_view pattern, const Json& actual, Captures* captures) {
  switch (PatternKindOf(pattern)) {
    case PatternKind::kAny:
      return true;
    case PatternKind::kRange:
      return IsInRange(SplitRange(pattern), actual);
    case PatternKind::kRegex:
      return Regex(RegexSourceOf(pattern))
          .Matches(actual.is_string() ? actual.string_value() : actual.ToMessageText());
    case PatternKind::kCapture:
      return MatchOrBindCapture(pattern, actual, captures);
    case PatternKind::kAnyOrder:
      return false;  // MatchesJson compares such lists as a whole
    case PatternKind::kEscaped:
    case PatternKind::kLiteral:
      return actual.is_string() && actual.string_value() == UnescapeLiteral(pattern);
  }
  return false;
}

std::string EscapeLiteral(std::string text) {
  if (IsPattern(text)) text.insert(0, 1, text[0]);
  return text;
}

Json EscapeLiteral(Json value) {
  if (value.is_string()) return Json::String(EscapeLiteral(value.string_value()));
  if (value.is_array()) {
    for (Json& item : value.mutable_items()) item = EscapeLiteral(std::move(item));
  } else if (value.is_object()) {
    for (auto& [key, member] : value.mutable_members()) member = EscapeLiteral(std::move(member));
  }
  return value;
}

std::string_view UnescapeLiteral(std::string_view literal) {
  return literal.substr(PatternKindOf(literal) == PatternKind::kEscaped ? 1 : 0);
}

}  // namespace tidemark::transcript
