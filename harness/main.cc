// The harness: replays transcripts against real nodes, simulates whole clusters, explores every
// execution of small ones, checks histories of clients, and draws what happened.
#include "harness/commands.h"
#include "harness/workspace_path.h"
#include "node/process/program.h"
#include "node/process/standard_streams.h"

int main(int argc, char** argv) {
  tidemark::BeginProgram("harness");
  tidemark::ReturnToTypingFolder();
  return tidemark::FinishStdout("harness", tidemark::RunCommand(argc, argv));
}
