#include "verification/mutants/seeds.h"

#include <string>

#include "absl/status/status.h"
#include "verification/simulation/campaign/minimise.h"
#include "verification/simulation/transcript.h"

namespace tidemark::mutants {
namespace {

absl::Status WriteSmallRun(simulation::Settings settings, const simulation::SeedRun& run,
                           const std::string& path) {
  constexpr int kMaxRuns = 300;
  settings.seed = run.seed;
  settings.reseeds = run.result.reseeds;
  const simulation::Minimised small =
      simulation::Minimise(settings, run.result, kMaxRuns, simulation::RunIsolated);
  return WriteTranscript(small.settings, small.result.violation->text, path);
}

}  // namespace

Found SearchSeeds(const simulation::Batch& batch, const std::string& transcript) {
  Found found;
  simulation::SeedRun caught;
  absl::Status status = RunBatch(batch, [&](const simulation::SeedRun& run) {
    found.tried += run.seed == found.seed ? 0 : 1;  // futures of a seed are reported before it ends
    found.seed = run.seed;
    found.simulated_seconds += static_cast<double>(SimulatedUs(run)) / 1e6;
    if (run.result.violation) {
      found.by = run.result.violation->check;
      found.what = run.result.violation->text;
      caught = run;
    }
    return found.by.empty();
  });
  if (status.ok() && !found.by.empty() && !transcript.empty()) {
    status = WriteSmallRun(batch.settings, caught, transcript);
  }
  if (!status.ok()) {
    found.by = "no hunt";
    found.what = std::string(status.message());
  }
  return found;
}

}  // namespace tidemark::mutants
