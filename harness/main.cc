// The harness: replays transcripts against real nodes, simulates whole clusters, explores every
// execution of small ones, checks histories of clients, and draws what happened.
#include "harness/start.h"
#include "verification/commands/explore_command.h"
#include "verification/commands/simulate_command.h"

int main(int argc, char** argv) {
  return tidemark::RunHarness(
      argc, argv,
      {.add_explore = tidemark::AddExploreCommand, .add_simulate = tidemark::AddSimulateCommand});
}
