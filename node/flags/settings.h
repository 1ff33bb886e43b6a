// Resolves the value of each option. In order of precedence: the command line, the environment, the
// file that --config names, and the default.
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
  // Adds --config and --print-config to `app`, which must already have all its other options. `log`
  // gives the level and format of warnings, and may itself be set by the options. `app` and `log`
  // must outlive this object.
  explicit Settings(CLI::App* app, const logging::Options* log = nullptr);

  // Parses `arguments`, given in their normal order, and the environment (TIDEMARK_DATA_DIR for
  // --data-dir). An empty variable counts as not set. Throws CLI::ParseError, like app->parse.
  // Prints warnings on stderr, even if it throws. Call it once.
  void Parse(std::vector<std::string> arguments);

  // Returns whether --print-config was given.
  bool should_print_config() const { return should_print_config_; }
  // Returns each option with its value and its source, formatted as a file for --config.
  std::string FormatAsConfig() const;
  // Returns where `flag`, such as "--id", was set: "the command line", an environment variable's
  // name, or the config file's path. Returns nullopt if the flag was not set.
  std::optional<std::string> SourceOf(const std::string& flag) const;
  // Returns the value of `flag`, which takes one value, or nullopt if the flag was not set.
  std::optional<std::string> GivenValueOf(const std::string& flag) const;

 private:
  void ParseAndRewordErrors(std::vector<std::string> arguments);
  void LogWarnings() const;
  std::string SourceOf(const CLI::Option& option) const;

  CLI::App* const app_;
  const logging::Options* const log_options_;  // if null, the default options apply
  bool should_print_config_ = false;
  std::vector<std::string> warnings_;
  // The source of each option that was set on the command line or in the environment.
  std::map<const CLI::Option*, std::string> sources_by_option_;
};

}  // namespace tidemark::flags

#endif  // TIDEMARK_NODE_FLAGS_SETTINGS_H_
