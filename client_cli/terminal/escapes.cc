#include "client_cli/terminal/escapes.h"

#include <algorithm>

namespace tidemark::cli {
namespace {

bool IsBetween(char c, char low, char high) { return c >= low && c <= high; }

// Returns the normalized key. `numbers` is the text between ESC [ (or ESC O) and `last`. `alt`
// means that another ESC came first.
std::string_view KeyOf(std::string_view numbers, char last, bool alt) {
  const size_t semicolon = numbers.find(';');
  const std::string_view first = numbers.substr(0, semicolon);
  const bool is_numbered = std::string_view("~^$@").find(last) != std::string_view::npos;
  // The modifier code is 1 for none and 2 for Shift.
  const std::string_view modifier = semicolon != std::string_view::npos
                                        ? numbers.substr(semicolon + 1)
                                        : numbers.substr(is_numbered ? numbers.size() : 0);
  const bool by_word = alt || last == '^' || modifier > "2" || modifier.size() > 1;
  if (is_numbered) {
    if (first == "1" || first == "7") return kHomeKey;
    if (first == "4" || first == "8") return kEndKey;
    if (first == "3") return by_word ? kDeleteWordKey : kDeleteKey;
    if (first == "200") return kPasteBegins;
    return first == "201" ? kPasteEnds : "";
  }
  if (numbers.find_first_not_of("0123456789;") != std::string_view::npos) return "";
  switch (last) {
    case 'A':
      return kUpKey;
    case 'B':
      return kDownKey;
    case 'C':
      return by_word ? kWordRightKey : kRightKey;
    case 'D':
      return by_word ? kWordLeftKey : kLeftKey;
    case 'H':
      return kHomeKey;
    case 'F':
      return kEndKey;
    case 'c':  // rxvt's modified arrow keys
      return numbers.empty() ? kWordRightKey : "";
    case 'd':
      return numbers.empty() ? kWordLeftKey : "";
    default:
      return "";
  }
}

// Parses a key sequence. REQUIRES: `typed` begins with ESC [ or ESC O.
std::optional<Escape> ReadKeySequence(std::string_view typed, bool alt) {
  if (typed.starts_with("\033OM")) return Escape{3, "\r"};  // Enter on the keypad
  // The Linux console sends F1 to F5 with the longer prefix ESC [ [.
  const size_t begin = typed.starts_with("\033[[") ? 3 : 2;
  for (size_t at = begin; at < typed.size(); ++at) {
    const std::string_view numbers = typed.substr(begin, at - begin);
    // In rxvt, $ ends a sequence. In other terminals, it can occur inside one.
    const bool is_of_rxvt =
        typed[at] == '$' && numbers.find_first_of(";?") == std::string_view::npos;
    if (is_of_rxvt || IsBetween(typed[at], '@', '~')) {
      return Escape{at + 1, begin == 3 ? "" : KeyOf(numbers, typed[at], alt)};
    }
    if (!IsBetween(typed[at], ' ', '?')) return Escape{at};  // the sequence was truncated
  }
  return std::nullopt;
}

// Parses a string with which the terminal replies to a query.
std::optional<Escape> ReadReport(std::string_view typed) {
  const auto end = std::find_if(typed.begin() + 2, typed.end(),
                                [](char c) { return IsBetween(c, '\0', '\037'); });
  if (end == typed.end()) return std::nullopt;
  // Consume a final BEL. A final ESC \ is parsed later, as its own sequence.
  return Escape{static_cast<size_t>(end - typed.begin()) + (*end == '\a' ? 1 : 0)};
}

}  // namespace

std::optional<Escape> ReadEscape(std::string_view typed) {
  const bool alt = typed.starts_with("\033\033");
  if (typed.size() < (alt ? 3U : 2U)) return std::nullopt;
  const char kind = typed[alt ? 2 : 1];
  if (kind == '[' || kind == 'O') {
    std::optional<Escape> escape = ReadKeySequence(typed.substr(alt ? 1 : 0), alt);
    if (escape && alt) ++escape->length;
    return escape;
  }
  if (alt) return Escape{1};
  // The characters below start a longer sequence only if more input follows. Otherwise they were
  // typed with Alt.
  if (typed.size() > 2) {
    if (std::string_view("]P_^X").find(kind) != std::string_view::npos) return ReadReport(typed);
    if (kind == '(' || kind == ')') return Escape{IsBetween(typed[2], '0', '~') ? 3U : 2U};
  }
  if (IsBetween(kind, ' ', '\177') || kind == '\b') return Escape{2, typed.substr(0, 2)};
  return Escape{1};  // drop only the ESC, so that a following Enter still works
}

}  // namespace tidemark::cli
