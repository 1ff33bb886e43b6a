#include "verification/mutants/seeds.h"

#include <string>

#include "absl/status/status.h"
#include "verification/simulation/campaign/minimise.h"
#include "verification/simulation/transcript.h"

namespace tidemark::mutants {
namespace {

absl::Status WriteMinimisedRun(simulation::Settings settings, const simulation::SeedRun& run,
                               const std::string& path) {
  constexpr int kMaxRuns = 300;
  settings.seed = run.seed;
  settings.reseeds = run.result.reseeds;
  const simulation::MinimisedRun minimised =
      simulation::Minimise(settings, run.result, kMaxRuns, simulation::RunIsolated);
  return WriteTranscript(minimised.settings, minimised.result.violation->text, path);
}

}  // namespace

CatchResult SearchSeeds(const simulation::SeedBatch& batch, const std::string& transcript_path) {
  CatchResult result;
  simulation::SeedRun failing_run;
  absl::Status status = RunBatch(batch, [&](const simulation::SeedRun& run) {
    // Futures of a seed are reported before it ends.
    result.seeds_tried += run.seed == result.seed ? 0 : 1;
    result.seed = run.seed;
    result.simulated_seconds += static_cast<double>(SimulatedUs(run)) / 1e6;
    if (run.result.violation) {
      result.caught_by = run.result.violation->check;
      result.message = run.result.violation->text;
      failing_run = run;
    }
    return result.caught_by.empty();
  });
  if (status.ok() && !result.caught_by.empty() && !transcript_path.empty()) {
    status = WriteMinimisedRun(batch.settings, failing_run, transcript_path);
  }
  if (!status.ok()) {
    result.caught_by = "no hunt";
    result.message = std::string(status.message());
  }
  return result;
}

}  // namespace tidemark::mutants
