// The harness without `simulate` and `explore`. Replaying and recording transcripts need neither
// the simulator nor the model checker, so a user need not wait for the compiler to get through
// them.
#include "harness/start.h"

int main(int argc, char** argv) {
  const auto add_nothing = [](CLI::App* /*app*/, int* /*exit_status*/) {};
  return tidemark::RunHarness(argc, argv,
                              {.add_explore = add_nothing, .add_simulate = add_nothing});
}
