// The harness without `simulate` and `explore`. It builds faster, because replaying and recording
// need neither the simulator nor the model checker.
#include "harness/start.h"

int main(int argc, char** argv) {
  const auto add_nothing = [](CLI::App* /*app*/, int* /*exit_status*/) {};
  return tidemark::RunHarness(argc, argv,
                              {.add_explore = add_nothing, .add_simulate = add_nothing});
}
