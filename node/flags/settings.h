// Where the value of an option comes from: the command line, the environment, the file that
// --config names, or its default; the first that has it counts.
#ifndef TIDEMARK_NODE_FLAGS_SETTINGS_H_
#define TIDEMARK_NODE_FLAGS_SETTINGS_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "node/logging/log.h"

namespace tidemark::flags {

class Settings {
 public:
  // Adds --config and --print-config to `app`, which has all its other options by now and outlives
  // this object. So does `log`, which these options may set: warnings are logged in its way.
  explicit Settings(CLI::App* app, const logging::Options* log = nullptr);

  // As app->parse, with what the environment has beside `arguments`, in their order: for --data-dir
  // that is TIDEMARK_DATA_DIR. An empty variable counts as not set. Throws CLI::ParseError, as that
  // does. Prints warnings on stderr, also before it throws. To be called once.
  void Parse(std::vector<std::string> arguments);

  // --print-config was given.
  bool prints() const { return prints_; }
  // Each option with its value and where that comes from, in the form of a file for --config.
  std::string Text() const;
  // Where `flag`, such as "--id", was set: "the command line", a variable, or the file's path.
  // Returns nullopt if it has its default.
  std::optional<std::string> SourceOf(const std::string& flag) const;

 private:
  void ParseInOurWords(std::vector<std::string> arguments);
  void LogWarnings() const;
  std::string SourceOf(const CLI::Option& option) const;

  CLI::App* const app_;
  const logging::Options* const log_;  // null: the defaults
  bool prints_ = false;
  std::vector<std::string> warnings_;
  std::map<const CLI::Option*, std::string> sources_;  // of those that the two first give
};

}  // namespace tidemark::flags

#endif  // TIDEMARK_NODE_FLAGS_SETTINGS_H_
