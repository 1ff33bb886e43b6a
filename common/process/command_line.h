// What holds for the values of flags in all our programs. It has no source of its own, because each
// source that includes CLI11 takes the compiler several seconds.
#ifndef TIDEMARK_COMMON_PROCESS_COMMAND_LINE_H_
#define TIDEMARK_COMMON_PROCESS_COMMAND_LINE_H_

#include <cstdlib>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "CLI/CLI.hpp"
#include "common/base/concat.h"
#include "common/process/help_text.h"
#include "common/process/program.h"
#include "common/process/typed_values.h"
#include "common/process/units.h"
#include "common/text/one_line.h"

namespace tidemark {

using WarningHandler = std::function<void(const std::string&)>;

// CLI11 reads 010 as 8, and -1 as the largest size. It knows no units either.
inline void ReadNumbersAsDecimal(CLI::App* app) {
  for (CLI::Option* option : app->get_options()) {
    const std::string type = Concat(":", option->get_type_name());  // ":MIN MAX:INT in [1 - 9]"
    const bool is_signed = type.find(":INT") != std::string::npos;
    if (!is_signed && type.find(":UINT") == std::string::npos && type != ":BYTES") continue;
    const bool may_wrap = option->check_lname("seed");  // any bits will do
    const std::optional<BaseUnit> unit = UnitOfFlag(option->get_single_name());
    const auto rewrite = [=](std::string& text) {
      if (std::string problem = unit ? RemoveUnit(&text, *unit) : ""; !problem.empty())
        return problem;
      const bool wraps = may_wrap && text.starts_with('-');
      std::string problem = MakeDecimal(&text, is_signed || wraps);
      // CLI11 2.4 would refuse the sign.
      if (wraps && problem.empty()) text = Concat(std::strtoull(text.c_str(), nullptr, 0));
      return problem;
    };
    option->transform(CLI::Validator(rewrite, ""));
  }
  for (CLI::App* command : app->get_subcommands({})) ReadNumbersAsDecimal(command);
}

// Throws CLI::ValidationError. This is no validator, because CLI11 2.4 ignores a variable whose
// value a validator refuses.
inline void CheckPaths(const CLI::App& app, const WarningHandler& warn) {
  for (const CLI::Option* option : app.get_options()) {
    const std::string type = option->get_type_name();
    const bool is_path = type.starts_with("FILE") || type.starts_with("DIR") || type == "PATH";
    // The other arguments name what must exist anyway.
    if (!is_path || !option->nonpositional()) continue;
    for (const std::string& path : option->results()) {
      const PathWarning doubt = WarningAbout(path);
      if (doubt.refused) throw CLI::ValidationError(option->get_name(), doubt.text);
      if (!doubt.text.empty()) warn(Concat(option->get_name(), ": ", doubt.text));
    }
  }
  for (const CLI::App* command : app.get_subcommands()) CheckPaths(*command, warn);
}

// CLI11's own help shows its checks as "INT:INT in [1 - 9]=3", and wraps no line.
class HelpFormatter final : public CLI::Formatter {
 public:
  std::string make_option(const CLI::Option* option, bool is_positional) const override {
    const std::string type = option->get_items_expected_max() == 0 ? "" : option->get_type_name();
    return HelpEntry({.names = make_option_name(option, is_positional),
                      .type = is_positional && type == "TEXT" ? "" : type,
                      .description = option->get_description(),
                      .default_value = option->get_default_str(),
                      .variable = option->get_envname(),
                      .is_required = option->get_required() && !is_positional});
  }
  std::string make_subcommand(const CLI::App* command) const override {
    return HelpEntry(command->get_display_name(true), command->get_description());
  }
};

inline void FormatHelp(CLI::App* app) {
  app->formatter(std::make_shared<HelpFormatter>());
  for (CLI::App* command : app->get_subcommands({})) FormatHelp(command);
}

// To be called when `app` has all its options and commands. Its parse then reads integers with
// RemoveUnit and MakeDecimal, checks the flags whose type is FILE, DIR or PATH with WarningAbout,
// and has errors that are safe to print. Its help is laid out by HelpFormatter.
inline void GuardValues(CLI::App* app, const WarningHandler& warn = WarnOnStderr) {
  ReadNumbersAsDecimal(app);
  FormatHelp(app);
  app->parse_complete_callback([app, warn] { CheckPaths(*app, warn); });
  app->failure_message([](const CLI::App* failed, const CLI::Error& error) {
    return CLI::FailureMessage::simple(failed, CLI::Error(error.get_name(), OneLine(error.what())));
  });
}

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_COMMAND_LINE_H_
