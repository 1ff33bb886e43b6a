#include "verification/simulation/campaign/repeat.h"

#include "common/base/concat.h"
#include "verification/simulation/campaign/ranges.h"
#include "verification/simulation/campaign/reseeds.h"
#include "verification/simulation/faults/fault_names.h"

namespace tidemark::simulation {

std::string RepeatCommand(const Settings& settings) {
  const Settings defaults;
  std::string command =
      Concat("bazel run --config=opt //harness -- simulate --seed=", settings.seed,
             " --sim-seconds=", settings.sim_seconds);
  if (settings.node_count != defaults.node_count) {
    ConcatTo(&command, " --nodes=", settings.node_count);
  }
  if (settings.operations_per_second != defaults.operations_per_second) {
    ConcatTo(&command, " --operations-per-second=", settings.operations_per_second);
  }
  if (settings.session_count != defaults.session_count) {
    ConcatTo(&command, " --sessions=", settings.session_count);
  }
  if (settings.max_operations != defaults.max_operations) {
    ConcatTo(&command, " --operations=", settings.max_operations);
  }
  if (settings.fault_mask != defaults.fault_mask) {
    ConcatTo(&command, " --faults=", FormatFaults(settings.fault_mask));
  }
  if (settings.workload == Workload::kRegisters) command += " --workload=registers";
  if (settings.workload == Workload::kStore) command += " --workload=store";
  if (settings.workload == Workload::kReplicas) command += " --workload=replicas";
  if (settings.serve_options == true) command += " --serve-options";
  if (settings.serve_options == false) command += " --no-serve-options";
  if (settings.forces_storm) command += " --storm";
  if (!settings.checks_liveness) command += " --no-liveness";
  if (!settings.reseeds.empty()) {
    ConcatTo(&command, " --reseed=", FormatReseeds(settings.reseeds));
  }
  const std::string faults = FormatRanges(settings.omitted_faults);
  if (!faults.empty()) ConcatTo(&command, " --without-faults=", faults);
  const std::string operations = FormatRanges(settings.omitted_operations);
  if (!operations.empty()) ConcatTo(&command, " --without-operations=", operations);
  return command;
}

}  // namespace tidemark::simulation
