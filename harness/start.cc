#include "harness/start.h"

#include <cstdlib>
#include <string_view>

#include "common/process/interrupt.h"
#include "common/process/names.h"
#include "common/process/program.h"
#include "common/process/standard_streams.h"
#include "common/process/workspace_path.h"
#include "common/text/shell_word.h"

namespace tidemark {
namespace {

// Makes suggested command lines begin with `started_as` (argv[0]), because the bare name may not be
// in PATH. Does nothing for an installed harness, under Bazel, or if HARNESS_COMMAND is set.
void SetHarnessCommandFromArgv(const char* started_as, std::string_view name) {
  if (HarnessCommand() != name || name.starts_with("tidemark")) return;
  setenv("HARNESS_COMMAND", ShellWord(started_as).c_str(), 0);
}

}  // namespace

int RunHarness(int argc, char** argv, const VerificationCommands& verification) {
  NameThisProgram(Program::kHarness);
  const char* const name = NameOf(Program::kHarness);
  BeginProgram(name);
  if (argc > 0) SetHarnessCommandFromArgv(argv[0], name);
  ReturnToTypingFolder();
  const int status = RunCommand(argc, argv, verification);
  return DieIfInterrupted(FinishStdout(name, status));
}

}  // namespace tidemark
