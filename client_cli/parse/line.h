// A command with the options of the client that come after it.
#ifndef TIDEMARK_CLIENT_CLI_PARSE_LINE_H_
#define TIDEMARK_CLIENT_CLI_PARSE_LINE_H_

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "client_cli/parse/commands.h"
#include "client_cli/parse/help.h"
#include "client_cli/parse/words.h"

namespace tidemark::cli {

struct Line {
  absl::StatusOr<Command> command;
  std::string suggestion = {};  // if there is no command: "did you mean get?"; may be empty
  // As the flags of these names, but for this command alone.
  bool json = false;
  bool raw = false;
  bool fail_on_missing = false;
  bool trace = false;
  std::string_view name = {};       // of the command, also if its arguments are wrong; may be empty
  std::string with_semicolon = {};  // a word without quotes that ends with one; may be empty
  std::string warning = {};         // the command may not mean what it seems to; may be empty
};

Line ParseLine(std::string_view text, Mode mode = Mode::kAny);
Line ParseLine(std::vector<Word> words, Mode mode = Mode::kAny);

// Returns how many words the option with this name takes; nullopt if there is no such option.
using ValuesOfOption = std::function<std::optional<size_t>(const std::string& name)>;

// Takes the options that come after the last argument out of a command, and returns them with
// their values. It takes none that the command needs: `write x --json` writes that text.
std::vector<std::string> TakeTrailingOptions(std::vector<Word>* words,
                                             const ValuesOfOption& values_of);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_PARSE_LINE_H_
