// The harness: replays transcripts against real nodes, simulates whole clusters, explores every
// execution of small ones, checks histories of clients, and draws what happened.
#include "common/process/names.h"
#include "common/process/program.h"
#include "common/process/standard_streams.h"
#include "common/process/workspace_path.h"
#include "harness/commands.h"
#include "verification/commands/explore_command.h"
#include "verification/commands/simulate_command.h"

int main(int argc, char** argv) {
  tidemark::NameThisProgram(tidemark::Program::kHarness);
  const char* const name = tidemark::NameOf(tidemark::Program::kHarness);
  tidemark::BeginProgram(name);
  tidemark::ReturnToTypingFolder();
  const tidemark::VerificationCommands verification = {
      .add_explore = tidemark::AddExploreCommand, .add_simulate = tidemark::AddSimulateCommand};
  return tidemark::FinishStdout(name, tidemark::RunCommand(argc, argv, verification));
}
