#include "common/process/flags.h"

#include <cstdlib>
#include <string>
#include <variant>
#include <vector>

#include "CLI/CLI.hpp"

namespace tidemark {

void ReadPlainFlags(const char* description, const std::vector<PlainFlag>& flags, int argc,
                    char** argv) {
  CLI::App app(description);
  for (const PlainFlag& flag : flags) {
    CLI::Option* const option = std::visit(
        [&](auto* value) { return app.add_option(flag.name, *value, flag.help); }, flag.value);
    if (std::holds_alternative<std::vector<std::string>*>(flag.value)) continue;
    option->take_last()->capture_default_str();
  }
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    std::exit(app.exit(error));
  }
}

}  // namespace tidemark
