// The harness: replays transcripts against real nodes, simulates whole clusters, explores every
// execution of small ones, checks histories of clients, and draws what happened.
#include <cstdlib>
#include <string_view>

#include "common/process/interrupt.h"
#include "common/process/names.h"
#include "common/process/program.h"
#include "common/process/standard_streams.h"
#include "common/process/workspace_path.h"
#include "common/text/shell_word.h"
#include "harness/commands.h"
#include "verification/commands/explore_command.h"
#include "verification/commands/simulate_command.h"

namespace {

// The harness prints commands for the user to paste. Unless it was installed, its bare name is not
// in PATH, so these commands repeat the path by which it was started.
void AdviseWithPath(const char* started_as, std::string_view name) {
  if (tidemark::HarnessCommand() != name || name.starts_with("tidemark")) return;
  setenv("HARNESS_COMMAND", tidemark::ShellWord(started_as).c_str(), 0);
}

}  // namespace

int main(int argc, char** argv) {
  tidemark::NameThisProgram(tidemark::Program::kHarness);
  const char* const name = tidemark::NameOf(tidemark::Program::kHarness);
  tidemark::BeginProgram(name);
  if (argc > 0) AdviseWithPath(argv[0], name);
  tidemark::ReturnToTypingFolder();
  const tidemark::VerificationCommands verification = {
      .add_explore = tidemark::AddExploreCommand, .add_simulate = tidemark::AddSimulateCommand};
  const int status = tidemark::RunCommand(argc, argv, verification);
  return tidemark::DieIfInterrupted(tidemark::FinishStdout(name, status));
}
