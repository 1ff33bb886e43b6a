#include "common/process/names.h"

#include <array>
#include <cerrno>
#include <cstddef>
#include <string_view>

#include "common/text/one_line.h"

namespace tidemark {
namespace {

// The programs' names, indexed by the Program enum.
std::array<const char*, 3> names = {"client_cli", "node", "harness"};

}  // namespace

void NameThisProgram(Program program) {
  static const auto& own = *new std::string(OneLine(program_invocation_short_name, 100));
  if (own.starts_with("tidemark")) names = {"tidemark", "tidemark-node", "tidemark-harness"};
  if (!own.empty()) names[static_cast<size_t>(program)] = own.c_str();
}

const char* NameOf(Program program) { return names[static_cast<size_t>(program)]; }

std::string NodePrefix() {
  const std::string_view name = NameOf(Program::kNode);
  return std::string(name == "node" ? "tidemark" : name);
}

}  // namespace tidemark
