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

enum class Form { kLiteral, kAny, kAnyOrder, kRange, kRegex, kCapture, kEscaped };

bool IsNameCharacter(char c) { return absl::ascii_isalnum(c) || c == '_'; }

// Returns whether `text` is a decimal number such as -5, 5 or 5.25.
bool IsLimit(std::string_view text) {
  if (!text.empty() && text.front() == '-') text.remove_prefix(1);
  const size_t point = std::min(text.find('.'), text.size());
  const std::string_view whole = text.substr(0, point);
  const std::string_view fraction = text.substr(std::min(point + 1, text.size()));
  return !whole.empty() && std::all_of(whole.begin(), whole.end(), absl::ascii_isdigit) &&
         fraction.empty() == (point == text.size()) &&
         std::all_of(fraction.begin(), fraction.end(), absl::ascii_isdigit);
}

struct Range {
  std::string_view from;
  std::string_view to;
};

// Returns both sides of the ".." in "<FROM..TO>"; both are empty if `text` is something else.
Range SidesOf(std::string_view text) {
  if (text.size() < 4 || text.front() != '<' || text.back() != '>') return {};
  text = text.substr(1, text.size() - 2);
  const size_t dots = text.find("..");
  if (dots == std::string_view::npos) return {};
  return {text.substr(0, dots), text.substr(dots + 2)};
}

// Returns whether either limit is a number. The text is then meant as a range, even if the other
// limit is malformed.
bool MeansRange(const Range& range) { return IsLimit(range.from) || IsLimit(range.to); }
bool IsRange(const Range& range) {
  return MeansRange(range) && (IsLimit(range.from) || range.from.empty()) &&
         (IsLimit(range.to) || range.to.empty());
}

// Parses a number as long double, whose 64-bit mantissa holds every 64-bit integer exactly.
long double NumberOf(std::string_view text) {
  return std::strtold(std::string(text).c_str(), nullptr);
}

// The parts of a capture reference such as "$term+1": the name "term" and the offset "+1".
struct Sum {
  std::string_view name;
  std::string_view added;  // "+1", "-1" or empty
};

Sum SumIn(std::string_view text) {
  const size_t sign = std::min(text.find_first_of("+-"), text.size());
  return {text.substr(1, sign - 1), text.substr(sign)};
}

bool IsCapture(std::string_view text) {
  if (text.size() < 2 || text[0] != '$' || absl::ascii_isdigit(text[1])) return false;
  const auto [name, added] = SumIn(text);
  constexpr size_t kMax = 10;  // limits the offset's length, so that it fits into 64 bits
  return !name.empty() && std::all_of(name.begin(), name.end(), IsNameCharacter) &&
         added.size() != 1 && added.size() <= kMax &&
         (added.empty() || std::all_of(added.begin() + 1, added.end(), absl::ascii_isdigit));
}

bool IsRegex(std::string_view text) {
  return text.size() > 4 && text.substr(0, 2) == "</" && text.substr(text.size() - 2) == "/>";
}
std::string_view RegexIn(std::string_view text) { return text.substr(2, text.size() - 4); }

Form SimpleFormOf(std::string_view text) {
  if (text == "<any>") return Form::kAny;
  if (text == "<any_order>") return Form::kAnyOrder;
  if (IsCapture(text)) return Form::kCapture;
  if (IsRegex(text)) return Form::kRegex;
  return MeansRange(SidesOf(text)) ? Form::kRange : Form::kLiteral;
}

Form FormOf(std::string_view text) {
  if (text.size() < 2 || (text[0] != '<' && text[0] != '$')) return Form::kLiteral;
  const size_t other = std::min(text.find_first_not_of(text[0]), text.size());
  const Form form = SimpleFormOf(text.substr(other - 1));
  return form != Form::kLiteral && other > 1 ? Form::kEscaped : form;
}

bool InRange(const Range& range, const Json& actual) {
  if (!actual.is_number()) return false;
  const long double number = NumberOf(actual.number_text());
  return (range.from.empty() || NumberOf(range.from) <= number) &&
         (range.to.empty() || number <= NumberOf(range.to));
}

bool Capture(std::string_view text, const Json& actual, Captures* captures) {
  if (captures == nullptr) return true;
  const auto [name, added] = SumIn(text);
  if (!added.empty()) return ValueOf(text, *captures) == actual;
  return captures->emplace(name, actual).first->second == actual;
}

}  // namespace

bool IsPattern(std::string_view text) { return FormOf(text) != Form::kLiteral; }

bool IsAny(const Json& expected) {
  return expected.is_string() && FormOf(expected.string_value()) == Form::kAny;
}

bool IsInAnyOrder(const Json& expected) {
  return expected.is_array() && !expected.items().empty() && expected.items()[0].is_string() &&
         FormOf(expected.items()[0].string_value()) == Form::kAnyOrder;
}

absl::Status CheckPattern(std::string_view text) {
  const auto wrong = [text](std::string_view what) {
    return absl::InvalidArgumentError(Concat("\"", text, "\" ", what,
                                             "; if it should stand for itself, write \"",
                                             text.substr(0, 1), text, "\""));
  };
  if (FormOf(text) == Form::kRegex) {
    const Regex regex(RegexIn(text));
    if (!regex.error().empty()) {
      return wrong(
          Concat("is not a regular expression in the syntax of `grep -E`: ", regex.error()));
    }
  }
  if (FormOf(text) == Form::kAnyOrder) return wrong("must be the first item of a list");
  if (FormOf(text) != Form::kRange) return absl::OkStatus();
  const Range range = SidesOf(text);
  if (!IsRange(range)) return wrong("is not a range: write \"<1..50>\", \"<1..>\" or \"<..50>\"");
  if (!range.from.empty() && !range.to.empty() && NumberOf(range.from) > NumberOf(range.to)) {
    return wrong("is a range without any number: write the smaller limit first");
  }
  return absl::OkStatus();
}

std::string_view CaptureName(std::string_view text) {
  return FormOf(text) == Form::kCapture ? SumIn(text).name : "";
}

std::optional<Json> ValueOf(std::string_view capture, const Captures& captures) {
  const auto [name, added] = SumIn(capture);
  const auto value = captures.find(name);
  if (value == captures.end()) return std::nullopt;
  if (added.empty()) return value->second;
  const std::optional<int64_t> number = value->second.AsInt64();
  int64_t sum = 0;
  if (!number || __builtin_add_overflow(*number, std::stoll(std::string(added)), &sum)) {
    return std::nullopt;
  }
  return Json::Number(sum);
}

void ForEachString(const Json& value, const std::function<void(const std::string&)>& take) {
  if (value.is_string()) {
    take(value.string_value());
  } else if (value.is_array()) {
    for (const Json& item : value.items()) ForEachString(item, take);
  } else if (value.is_object()) {
    for (const auto& [key, member] : value.members()) ForEachString(member, take);
  }
}

bool HasPattern(const Json& value) {
  bool found = false;
  ForEachString(value, [&](const std::string& text) { found = found || IsPattern(text); });
  return found;
}

Captures CapturesIn(const Json& expected, const Captures& captures) {
  Captures named;
  ForEachString(expected, [&](const std::string& text) {
    if (const auto found = captures.find(CaptureName(text)); found != captures.end())
      named.insert(*found);
  });
  return named;
}

bool MatchesEveryText(std::string_view text) {
  if (FormOf(text) != Form::kRegex) return false;
  std::string printable;
  for (char c = ' '; c <= '~'; ++c) printable += c;
  const Regex regex(RegexIn(text));
  return regex.Matches("") && regex.Matches("x") && regex.Matches(printable + "\u00e9" + printable);
}

bool Fits(std::string_view pattern, const Json& actual, Captures* captures) {
  switch (FormOf(pattern)) {
    case Form::kAny:
      return true;
    case Form::kRange:
      return InRange(SidesOf(pattern), actual);
    case Form::kRegex:
      return Regex(RegexIn(pattern))
          .Matches(actual.is_string() ? actual.string_value() : actual.Spaced());
    case Form::kCapture:
      return Capture(pattern, actual, captures);
    case Form::kAnyOrder:
      return false;  // SameJson compares such lists as a whole
    case Form::kEscaped:
    case Form::kLiteral:
      return actual.is_string() && actual.string_value() == TextOf(pattern);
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

std::string_view TextOf(std::string_view literal) {
  return literal.substr(FormOf(literal) == Form::kEscaped ? 1 : 0);
}

}  // namespace tidemark::transcript
