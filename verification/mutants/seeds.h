// Tries to catch a mutant by running seeds of the simulator.
#ifndef TIDEMARK_VERIFICATION_MUTANTS_SEEDS_H_
#define TIDEMARK_VERIFICATION_MUTANTS_SEEDS_H_

#include <string>

#include "verification/mutants/catch_result.h"
#include "verification/simulation/campaign/isolated.h"

namespace tidemark::mutants {

// Tries the seeds of `batch` one after the other until something is found. If the seeds cannot be
// run, CatchResult::caught_by is "no hunt". If `transcript_path` is not empty, makes the run that
// found it smaller, and writes what happened in it to this file (docs/transcripts.md).
CatchResult SearchSeeds(const simulation::SeedBatch& batch, const std::string& transcript_path);

}  // namespace tidemark::mutants

#endif  // TIDEMARK_VERIFICATION_MUTANTS_SEEDS_H_
