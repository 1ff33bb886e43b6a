// Numbers and paths as people type and paste them.
#ifndef TIDEMARK_COMMON_PROCESS_TYPED_VALUES_H_
#define TIDEMARK_COMMON_PROCESS_TYPED_VALUES_H_

#include <string>
#include <string_view>

namespace tidemark {

// Rewrites an integer of 64 bits in plain decimal digits. It may be written as in TOML (10_000,
// 0x10, 0o20, 0b10000) or have leading zeros. Returns what is wrong, or an empty string.
std::string MakeDecimal(std::string* number, bool is_signed);

// Names the first character that web pages and word processors put in place of a blank or a quote,
// or hide in a text: "a no-break space". Returns an empty string if there is none.
std::string_view PastedCharacterIn(std::string_view text);

struct PathWarning {
  std::string text;      // empty: the path means what it seems to mean
  bool refused = false;  // otherwise the text is a warning
};

// Looks for what makes a path name another place than was meant, such as ~ or curly quotes. Nothing
// is expanded, because the data would then move with the environment. A doubtful name that exists
// may hold data, so it is not refused.
PathWarning WarningAbout(std::string_view path);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_TYPED_VALUES_H_
