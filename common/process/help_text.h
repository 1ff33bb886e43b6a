// Lays out the entries of --help. It does not include CLI11, which is slow to compile.
#ifndef TIDEMARK_COMMON_PROCESS_HELP_TEXT_H_
#define TIDEMARK_COMMON_PROCESS_HELP_TEXT_H_

#include <string>
#include <string_view>

namespace tidemark {

// An option as CLI11 describes it.
struct OptionHelp {
  std::string names;  // for example, "-h,--help"
  // The value's type and checks, such as "INT:INT in [1 - 9]". Empty if the option takes no value.
  std::string type;
  std::string description;
  std::string default_value;
  std::string variable;
  bool is_required = false;
};

// Returns an option's help lines, such as "  --nodes N   how many nodes (from 1 to 9; default 3)".
std::string HelpEntry(const OptionHelp& option);

// Returns a two-column help entry: `left`, followed by `text` with word wrapping.
std::string HelpEntry(std::string_view left, std::string_view text);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_HELP_TEXT_H_
