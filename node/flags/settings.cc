#include "node/flags/settings.h"

#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <istream>
#include <memory>
#include <sstream>
#include <string_view>
#include <system_error>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/process/command_line.h"
#include "common/text/one_line.h"
#include "node/flags/config_file.h"
#include "node/flags/typed_lists.h"
#include "node/logging/journal.h"
#include "node/logging/line.h"
#include "protocol/environment.h"

namespace tidemark::flags {
namespace {

std::string LongNameOf(const CLI::Option& option) {
  return option.get_lnames().empty() ? "" : option.get_lnames().front();
}

// Returns whether the option's default can be written into a config file without changing behavior.
// Three options are excluded, because setting them at all replaces an adaptive value with a fixed
// one.
bool DefaultCanBeSaved(const CLI::Option& option) {
  return !option.get_default_str().empty() && LongNameOf(option) != "follower-wait-ms" &&
         LongNameOf(option) != "change-history-bytes" && LongNameOf(option) != "max-open-bytes";
}

std::string EnvVariableFor(const std::string& name) {
  std::string variable = "TIDEMARK_";
  for (const char c : name) {
    variable += c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  }
  return variable;
}

bool HasFlag(const std::vector<std::string>& arguments, const std::string& name) {
  const std::string flag = Concat("--", name);
  return std::ranges::any_of(arguments, [&](const std::string& argument) {
    return argument == flag || argument.starts_with(Concat(flag, "="));
  });
}

bool IsList(const CLI::Option* option) {
  return option != nullptr && option->get_delimiter() == ',';
}

bool IsRangeOfDurations(const CLI::Option* option) {
  return option != nullptr && option->get_items_expected_max() == 2 &&
         UnitOfFlag(LongNameOf(*option)) == BaseUnit::kMilliseconds;
}

// Applies ProtectBrackets to the values of list options. All arguments between a list option and
// the next flag are values of that option.
void ProtectBracketsInLists(const CLI::App& app, std::vector<std::string>* arguments) {
  bool in_list = false;
  for (std::string& argument : *arguments) {
    size_t value_offset = 0;
    if (argument.starts_with('-')) {
      const size_t equals = argument.find('=');
      in_list = IsList(app.get_option_no_throw(argument.substr(0, equals)));
      value_offset = equals == argument.npos ? argument.size() : equals + 1;
    }
    if (!in_list) continue;
    argument = argument.substr(0, value_offset) + ProtectBrackets(argument.substr(value_offset));
  }
}

// Sets the option from an environment variable, in which multiple values are separated by spaces.
// CLI11 then does not look for the option's value among the arguments.
void SetFromEnvironment(const std::string& name, const std::string& value, CLI::Option* option) {
  if (option->get_items_expected_max() == 0) {
    option->add_result(option->get_flag_value(name, value));
  } else if (option->get_items_expected_max() == 1) {
    option->add_result(value);
  } else if (IsRangeOfDurations(option)) {
    option->add_result(SplitDurations(value));
  } else {
    std::istringstream words(IsList(option) ? ProtectBrackets(value) : value);
    for (std::string word; words >> word;) {
      option->add_result(IsList(option) ? ProtectBrackets(word) : word);
    }
  }
}

std::string FormatValue(const CLI::Option& option) {
  const std::vector<std::string>& results = option.results();
  if (results.empty()) {
    const std::string value = option.get_default_str();
    return value.starts_with('[') ? value : QuotedForConfig(value);  // a list is not quoted
  }
  if (results.size() == 1) return QuotedForConfig(results.front());
  std::string list;
  for (const std::string& result : results) {
    ConcatTo(&list, list.empty() ? "[" : ", ", QuotedForConfig(result));
  }
  return list + "]";
}

// Rewords CLI11's error for an unknown name in a config file, which names neither the file nor the
// problem.
CLI::ConfigError RewordConfigError(const CLI::ConfigError& error, const std::string& file) {
  constexpr std::string_view kUnknownOptionPrefix = "INI was not able to parse ";
  const std::string_view message = error.what();
  if (!message.starts_with(kUnknownOptionPrefix)) return error;
  return CLI::ConfigError(Concat(
      file, ": there is no option \"", OneLine(message.substr(kUnknownOptionPrefix.size()), 100),
      "\"; the names are those of the flags, without --, as in data-dir"));
}

// Replaces CLI11's config file parser. That parser treats a read error as the end of the file, so a
// node would start without some of its options. It also cuts "/srv/db#1" at the #, and ignores the
// second of two lines with the same name.
class ConfigFileParser final : public CLI::ConfigTOML {
 public:
  ConfigFileParser(const CLI::App* app, std::vector<std::string>* warnings)
      : app_(app), warnings_(warnings) {}

  // Throws std::system_error if `input` cannot be read, and CLI::ConfigError if it is malformed.
  std::vector<CLI::ConfigItem> from_config(std::istream& input) const override {
    std::string text;
    char buffer[4'096];
    while (input.read(buffer, sizeof buffer) || input.gcount() > 0) {
      text.append(buffer, static_cast<size_t>(input.gcount()));
    }
    if (input.bad()) throw std::system_error(errno, std::generic_category());
    constexpr std::string_view kMessagePrefix = "the configuration file, ";
    std::vector<std::string> warnings;
    absl::StatusOr<std::vector<ConfigEntry>> entries = ParseConfig(text, &warnings);
    for (const std::string& warning : warnings) {
      warnings_->push_back(Concat(kMessagePrefix, warning));
    }
    if (!entries.ok()) {
      throw CLI::ConfigError(Concat(kMessagePrefix, std::string(entries.status().message())));
    }
    std::vector<CLI::ConfigItem> config_items;
    for (ConfigEntry& entry : *entries) {
      const CLI::Option* const option = app_->get_option_no_throw("--" + entry.name);
      if (IsList(option)) {
        if (entry.values.empty()) continue;
        for (std::string& value : entry.values) value = ProtectBrackets(value);
      } else if (IsRangeOfDurations(option) && entry.values.size() == 1) {
        entry.values = SplitDurations(entry.values.front());
      }
      CLI::ConfigItem& item = config_items.emplace_back();
      item.name = std::move(entry.name);
      item.inputs = std::move(entry.values);
    }
    return config_items;
  }

  // Rejects a flag with an empty value, which CLI11 would treat as true.
  std::string to_flag(const CLI::ConfigItem& item) const override {
    std::string value = CLI::ConfigTOML::to_flag(item);
    if (!value.empty()) return value;
    throw CLI::ConfigError(Concat("the configuration file gives ", item.name,
                                  " no value: give it one, or leave it out"));
  }

 private:
  const CLI::App* const app_;
  std::vector<std::string>* const warnings_;
};

}  // namespace

Settings::Settings(CLI::App* app, const logging::Options* log) : app_(app), log_options_(log) {
  TM_ASSERT(app_ != nullptr);
  app_->set_config("--config", "",
                   "read options from FILE, which is TOML: data-dir = \"/var/lib/tidemark\". "
                   "Each can also be set in the environment, as TIDEMARK_DATA_DIR. The command "
                   "line overrides the environment, which overrides the file")
      ->type_name("FILE");
  app_->config_formatter(std::make_shared<ConfigFileParser>(app_, &warnings_));
  app_->allow_config_extras(CLI::config_extras_mode::error);
  app_->add_flag("--print-config", should_print_config_,
                 "print all options, their values and where each was set, and exit; with status 2 "
                 "if a start would refuse them")
      ->configurable(false);
  GuardValues(app_, [this](const std::string& warning) { warnings_.push_back(warning); });
}

void Settings::Parse(std::vector<std::string> arguments) {
  warnings_ = protocol::UnknownVariableWarnings(protocol::ProgramKind::kNode);
  for (CLI::Option* option : app_->get_options()) {
    const std::string name = LongNameOf(*option);
    if (name.empty() || name == "help") continue;
    if (HasFlag(arguments, name)) {
      sources_by_option_[option] = "the command line";
      continue;
    }
    // Ignore TIDEMARK_NODES without --dev. Client applications use that variable too, and it must
    // not stop a real node in the same environment.
    if (name == "nodes" && !HasFlag(arguments, "dev")) continue;
    const char* const value = std::getenv(EnvVariableFor(name).c_str());
    if (value == nullptr || *value == 0) continue;
    SetFromEnvironment(name, value, option);
    if (option->count() > 0) sources_by_option_[option] = EnvVariableFor(name);
  }
  ProtectBracketsInLists(*app_, &arguments);
  std::ranges::reverse(arguments);  // the order that CLI11 expects
  try {
    ParseAndRewordErrors(std::move(arguments));
  } catch (const CLI::ParseError&) {
    LogWarnings();  // a warning may explain the error
    throw;
  }
  LogWarnings();
}

void Settings::ParseAndRewordErrors(std::vector<std::string> arguments) {
  try {
    app_->parse(std::move(arguments));
  } catch (const CLI::FileError&) {
    CheckPaths(*app_, [](const std::string&) {});  // report an unexpanded ~ in the path instead
    throw;
  } catch (const CLI::ConfigError& error) {
    throw RewordConfigError(error, app_->get_config_ptr()->as<std::string>());
  } catch (const std::system_error& error) {
    throw CLI::ConfigError(Concat("cannot read ", app_->get_config_ptr()->as<std::string>(), ": ",
                                  error.code().message()));
  }
}

// Writes the warnings directly to stderr, because the node's logger does not exist yet, and never
// will if the options are wrong.
void Settings::LogWarnings() const {
  const logging::Options options = log_options_ != nullptr ? *log_options_ : logging::Options();
  if (options.min_level > logging::Level::kWarning) return;
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  for (const std::string& warning : warnings_) {
    const std::string line =
        logging::FormatLine(options.format, now / std::chrono::milliseconds(1), "",
                            {.notice = {logging::Level::kWarning, warning}});
    std::fputs(logging::WithJournalPriority(STDERR_FILENO, logging::Level::kWarning, line).c_str(),
               stderr);
  }
}

std::string Settings::SourceOf(const CLI::Option& option) const {
  const auto source = sources_by_option_.find(&option);
  if (source != sources_by_option_.end()) return source->second;
  return option.count() > 0 ? app_->get_config_ptr()->as<std::string>() : "default";
}

std::optional<std::string> Settings::SourceOf(const std::string& flag) const {
  const CLI::Option& option = *app_->get_option(flag);
  return option.count() > 0 ? std::optional(SourceOf(option)) : std::nullopt;
}

std::optional<std::string> Settings::GivenValueOf(const std::string& flag) const {
  const CLI::Option& option = *app_->get_option(flag);
  return option.count() > 0 ? std::optional(option.results().back()) : std::nullopt;
}

std::string Settings::FormatAsConfig() const {
  std::string text;
  for (const CLI::Option* option : std::as_const(*app_).get_options()) {
    if (!option->get_configurable() || option == app_->get_config_ptr()) continue;
    const bool is_unset = option->count() == 0 && !DefaultCanBeSaved(*option);
    ConcatTo(&text, is_unset ? "# " : "", LongNameOf(*option), " = ", FormatValue(*option), "  # ",
             OneLine(SourceOf(*option)), "\n");
  }
  return text;
}

}  // namespace tidemark::flags
