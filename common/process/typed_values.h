// Parses and checks numbers and paths that users type or paste.
#ifndef TIDEMARK_COMMON_PROCESS_TYPED_VALUES_H_
#define TIDEMARK_COMMON_PROCESS_TYPED_VALUES_H_

#include <string>
#include <string_view>

namespace tidemark {

// Rewrites a 64-bit integer as plain decimal digits. The input may use TOML's notations (10_000,
// 0x10, 0o20, 0b10000) or leading zeros. Returns an error message, or an empty string.
std::string MakeDecimal(std::string* number, bool is_signed);

// Describes the first typographic space, curly quote or invisible character in `text`, as pasted
// from web pages and word processors: "a no-break space". Returns an empty string if there is none.
std::string_view PastedCharacterIn(std::string_view text);

struct PathWarning {
  std::string text;      // the problem; empty if the path looks fine
  bool refused = false;  // true for an error, false for a warning
};

// Checks `path` for likely mistakes, such as an unexpanded ~ or curly quotes. Nothing is expanded,
// because the data's location would then depend on the environment. A suspicious path that exists
// may hold data, so it gets only a warning.
PathWarning WarningAbout(std::string_view path);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_TYPED_VALUES_H_
