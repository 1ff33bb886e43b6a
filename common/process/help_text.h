// Lays out the entries of --help. It does not include CLI11, which is slow to compile.
#ifndef TIDEMARK_COMMON_PROCESS_HELP_TEXT_H_
#define TIDEMARK_COMMON_PROCESS_HELP_TEXT_H_

#include <string>
#include <string_view>

namespace tidemark {

// An option as CLI11 describes it.
struct OptionHelp {
  std::string names;  // "-h,--help"
  std::string type;   // with its checks, as in "INT:INT in [1 - 9]"; empty if it takes no value
  std::string description;
  std::string default_value;
  std::string variable;
  bool is_required = false;
};

// Returns its lines: "  --nodes N   how many nodes (from 1 to 9; default 3)".
std::string HelpEntry(const OptionHelp& option);

// Returns `left`, and `text` in a second column, wrapped.
std::string HelpEntry(std::string_view left, std::string_view text);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_HELP_TEXT_H_
