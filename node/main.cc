// The node's entry point.
#include <string>

#include "common/process/names.h"
#include "common/process/program.h"
#include "node/commands/command_line.h"

int main(int argc, char** argv) {
  tidemark::NameThisProgram(tidemark::Program::kNode);
  static const auto& prefix = *new std::string(tidemark::NodePrefix() + " error");
  tidemark::BeginProgram(prefix.c_str());
  return tidemark::RunCommandLine(argc, argv);
}
