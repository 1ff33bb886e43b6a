// Takes the arguments of a command apart.
#ifndef TIDEMARK_CLIENT_CLI_PARSE_ARGUMENTS_H_
#define TIDEMARK_CLIENT_CLI_PARSE_ARGUMENTS_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <initializer_list>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "client/client.h"
#include "client/token.h"
#include "client_cli/parse/commands.h"
#include "client_cli/parse/help.h"
#include "client_cli/parse/words.h"
#include "common/process/units.h"

namespace tidemark::cli {

// The arguments of a command, taken one by one. The first error is remembered and returned by
// Finish, so a parser needs no checks in between.
class Arguments {
 public:
  Arguments(const CommandHelp& help, std::vector<Word> words)
      : help_(help),
        words_(std::make_move_iterator(words.begin()), std::make_move_iterator(words.end())) {}

  bool empty() const { return words_.empty(); }
  size_t size() const { return words_.size(); }
  const Word* Peek() const { return words_.empty() ? nullptr : &words_.front(); }

  // If nothing follows the first `count` words but these options with their values, the first ones
  // are no options, whatever they look like. So a script can pass any key and value.
  void KeepAsValues(size_t count, std::initializer_list<std::string_view> options);

  // Takes the option `name` from any position. A quoted word is a value, not an option.
  bool TakeFlag(std::string_view name);
  // These take `name` and the word after it, or the word `name=VALUE`.
  std::optional<uint64_t> TakeNumberOption(std::string_view name, std::string_view what,
                                           uint64_t max, std::optional<BaseUnit> unit = {});
  std::optional<std::chrono::milliseconds> TakeTimeOption(std::string_view name);  // 30s
  std::optional<client::Json> TakeKeyOption(std::string_view name);
  std::optional<std::string> TakeTextOption(std::string_view name, std::string_view what);
  // An argument that begins with -- and was not taken is a typing error, not a value.
  void RefuseOtherOptions();
  // Otherwise an output such as s3://bucket would silently become a local folder.
  void RefuseRemotePath(const std::string& path);

  // Takes a name or another text that cannot be empty. It may be in quotes.
  std::string Text(std::string_view what);
  // Takes the beginning of keys, which is a string even if it looks like a number.
  std::string Prefix();
  client::Json Value(std::string_view what);
  // With a `unit`, the number is a size or a duration, and may be typed in other units too.
  uint64_t Number(std::string_view what, std::string_view kind, uint64_t max = client::kMaxIndex,
                  std::optional<BaseUnit> unit = {});
  int64_t Integer(std::string_view what);
  // Takes a time with its unit, which follows `name`.
  std::chrono::milliseconds Time(std::string_view name);
  // Takes the word -- and all words after it, which stay as they are. To be called first.
  std::vector<std::string> TakeProgram();

  void ReportError(std::string what);
  absl::StatusOr<Command> Finish(Command command);

 private:
  Word TakeWord();
  std::optional<Word> TakeOption(std::string_view name, std::string_view what);
  std::optional<Word> TakeJoinedOption(std::string_view name);
  std::string ToText(Word word);
  // Returns an empty string after an error.
  json::Json ToValue(const Word& word);
  std::optional<std::chrono::milliseconds> ToTime(const std::string& text, std::string_view name);
  uint64_t ToNumber(const std::string& text, std::string_view what, uint64_t max,
                    std::optional<BaseUnit> unit);

  const CommandHelp& help_;
  std::deque<Word> words_;
  std::string wrong_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_PARSE_ARGUMENTS_H_
