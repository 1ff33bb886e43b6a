#include "client_cli/terminal/escapes.h"

#include <algorithm>

namespace tidemark::cli {
namespace {

bool IsBetween(char c, char low, char high) { return c >= low && c <= high; }

// Returns the normalized key. `parameters` is the text between ESC [ (or ESC O) and `final_byte`.
// `has_alt` means that another ESC came first.
std::string_view NormalizeKey(std::string_view parameters, char final_byte, bool has_alt) {
  const size_t semicolon = parameters.find(';');
  const std::string_view first_parameter = parameters.substr(0, semicolon);
  const bool is_numbered = std::string_view("~^$@").find(final_byte) != std::string_view::npos;
  // The modifier code is 1 for none and 2 for Shift.
  const std::string_view modifier = semicolon != std::string_view::npos
                                        ? parameters.substr(semicolon + 1)
                                        : parameters.substr(is_numbered ? parameters.size() : 0);
  const bool moves_by_word = has_alt || final_byte == '^' || modifier > "2" || modifier.size() > 1;
  if (is_numbered) {
    if (first_parameter == "1" || first_parameter == "7") return kHomeKey;
    if (first_parameter == "4" || first_parameter == "8") return kEndKey;
    if (first_parameter == "3") return moves_by_word ? kDeleteWordKey : kDeleteKey;
    if (first_parameter == "200") return kPasteStartMarker;
    return first_parameter == "201" ? kPasteEndMarker : "";
  }
  if (parameters.find_first_not_of("0123456789;") != std::string_view::npos) return "";
  switch (final_byte) {
    case 'A':
      return kUpKey;
    case 'B':
      return kDownKey;
    case 'C':
      return moves_by_word ? kWordRightKey : kRightKey;
    case 'D':
      return moves_by_word ? kWordLeftKey : kLeftKey;
    case 'H':
      return kHomeKey;
    case 'F':
      return kEndKey;
    case 'c':  // rxvt's modified arrow keys
      return parameters.empty() ? kWordRightKey : "";
    case 'd':
      return parameters.empty() ? kWordLeftKey : "";
    default:
      return "";
  }
}

// Parses a key sequence. REQUIRES: `input` begins with ESC [ or ESC O.
std::optional<EscapeSequence> ParseKeySequence(std::string_view input, bool has_alt) {
  if (input.starts_with("\033OM")) return EscapeSequence{3, "\r"};  // Enter on the keypad
  // The Linux console sends F1 to F5 with the longer prefix ESC [ [.
  const size_t begin = input.starts_with("\033[[") ? 3 : 2;
  for (size_t offset = begin; offset < input.size(); ++offset) {
    const std::string_view parameters = input.substr(begin, offset - begin);
    // In rxvt, $ ends a sequence. In other terminals, it can occur inside one.
    const bool is_rxvt_terminator =
        input[offset] == '$' && parameters.find_first_of(";?") == std::string_view::npos;
    if (is_rxvt_terminator || IsBetween(input[offset], '@', '~')) {
      return EscapeSequence{offset + 1,
                            begin == 3 ? "" : NormalizeKey(parameters, input[offset], has_alt)};
    }
    if (!IsBetween(input[offset], ' ', '?')) return EscapeSequence{offset};  // truncated
  }
  return std::nullopt;
}

// Parses a string with which the terminal replies to a query.
std::optional<EscapeSequence> ParseTerminalReport(std::string_view input) {
  const auto end = std::find_if(input.begin() + 2, input.end(),
                                [](char c) { return IsBetween(c, '\0', '\037'); });
  if (end == input.end()) return std::nullopt;
  // Consume a final BEL. A final ESC \ is parsed later, as its own sequence.
  return EscapeSequence{static_cast<size_t>(end - input.begin()) + (*end == '\a' ? 1 : 0)};
}

}  // namespace

std::optional<EscapeSequence> ParseEscapeSequence(std::string_view input) {
  const bool has_alt = input.starts_with("\033\033");
  if (input.size() < (has_alt ? 3U : 2U)) return std::nullopt;
  const char introducer = input[has_alt ? 2 : 1];
  if (introducer == '[' || introducer == 'O') {
    std::optional<EscapeSequence> escape = ParseKeySequence(input.substr(has_alt ? 1 : 0), has_alt);
    if (escape && has_alt) ++escape->length;
    return escape;
  }
  if (has_alt) return EscapeSequence{1};
  // The characters below start a longer sequence only if more input follows. Otherwise they were
  // typed with Alt.
  if (input.size() > 2) {
    if (std::string_view("]P_^X").find(introducer) != std::string_view::npos) {
      return ParseTerminalReport(input);
    }
    if (introducer == '(' || introducer == ')') {
      return EscapeSequence{IsBetween(input[2], '0', '~') ? 3U : 2U};
    }
  }
  if (IsBetween(introducer, ' ', '\177') || introducer == '\b') {
    return EscapeSequence{2, input.substr(0, 2)};
  }
  return EscapeSequence{1};  // drop only the ESC, so that a following Enter still works
}

}  // namespace tidemark::cli
