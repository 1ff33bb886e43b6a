#include "common/process/typed_values.h"

#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cstdint>
#include <limits>
#include <system_error>

#include "common/base/concat.h"
#include "common/text/character.h"
#include "common/text/one_line.h"
#include "common/text/trimmed.h"

namespace tidemark {
namespace {

// Removes a 0x, 0o or 0b prefix and returns the base. A leading zero alone does not mean octal.
int TakeBase(std::string* digits) {
  constexpr int kBases[] = {16, 16, 8, 2};
  if (digits->size() < 2 || digits->front() != '0') return 10;
  const size_t letter = std::string_view("xXob").find((*digits)[1]);
  if (letter == std::string_view::npos) return 10;
  digits->erase(0, 2);
  return kBases[letter];
}

bool HasVariable(std::string_view name) {
  const auto begins_variable = [](char sign, unsigned char next) {
    return sign == '$' && (std::isalpha(next) != 0 || next == '_' || next == '{' || next == '(');
  };
  return std::ranges::adjacent_find(name, begins_variable) != name.end();
}

// Returns what is suspicious about the path component `name`, or "". `first` and `last` give its
// position in the path.
std::string_view OddityOf(std::string_view name, bool first, bool last) {
  if (name.empty()) return "";
  if (first && name.front() == '~') return "a ~, which is not expanded";
  if (first && !last && name.back() == ':') return "a scheme or a host, but only local paths work";
  if (HasVariable(name)) return "a variable, which is not expanded";
  if (const std::string_view pasted = PastedCharacterIn(name); !pasted.empty()) return pasted;
  if (OneLine(name) != name) return "a control character, or bytes that are not UTF-8";
  // Look for a space or quote around the path. Files of environment variables keep those as part
  // of a value.
  const auto wraps = [](char c) { return c == ' ' || c == '"' || c == '\'' || c == '`'; };
  if (first && wraps(name.front())) return "a blank or a quote at its beginning";
  return last && wraps(name.back()) ? "a blank or a quote at its end" : "";
}

}  // namespace

std::string MakeDecimal(std::string* number, bool is_signed) {
  std::string digits(Trimmed(*number));
  const bool negative = digits.starts_with('-');
  if (negative || digits.starts_with('+')) digits.erase(0, 1);
  const int base = TakeBase(&digits);
  std::erase(digits, '_');
  uint64_t size = 0;
  const char* const end = digits.data() + digits.size();
  const auto [read, error] = std::from_chars(digits.data(), end, size, base);
  const std::string shown = OneLine(*number, 100);
  if (read != end || digits.empty()) return Concat("\"", shown, "\" is not a whole number");
  const uint64_t max_signed = uint64_t{std::numeric_limits<int64_t>::max()} + (negative ? 1 : 0);
  if (error != std::errc() || (is_signed && size > max_signed)) {
    return Concat(shown, " is not in range: it has too many digits");
  }
  const bool below_zero = negative && size > 0;
  if (below_zero && !is_signed) return Concat(shown, " is not in range: it cannot be negative");
  *number = Concat(below_zero ? "-" : "", size);
  return "";
}

std::string_view PastedCharacterIn(std::string_view text) {
  while (!text.empty()) {
    const uint32_t code = TakeCharacter(&text).code;
    if (code == 0xA0 || code == 0x2007 || code == 0x202F) return "a no-break space";
    if ((code >= 0x2000 && code <= 0x200A) || code == 0x3000) return "a typographic space";
    if ((code >= 0x2018 && code <= 0x201F) || code == 0xAB || code == 0xBB || code == 0x2033) {
      return "a curly quote";
    }
    if (code == 0xAD || code == 0x200B || code == 0x2060 || code == 0xFEFF) {
      return "an invisible character";
    }
  }
  return "";
}

PathWarning WarningAbout(std::string_view path) {
  std::string_view oddity;
  std::string odd_part;  // the path up to its last suspicious component
  for (size_t begin = 0, end = 0; begin < path.size(); begin = end + 1) {
    end = std::min(path.find('/', begin), path.size());
    const std::string_view found =
        OddityOf(path.substr(begin, end - begin), begin == 0, end == path.size());
    if (found.empty()) continue;
    if (oddity.empty()) oddity = found;
    odd_part = path.substr(0, end);
  }
  if (oddity.empty()) return {};
  const bool exists = access(odd_part.c_str(), F_OK) == 0;
  if (!exists && errno == EACCES) return {};  // the later access will report this error
  return {.text = Concat("\"", OneLine(path, 500), "\" has ", oddity,
                         exists ? ". That name exists, so the path is used as it stands"
                                : ". Correct the path: such a name is used only if it exists"),
          .refused = !exists};
}

}  // namespace tidemark
