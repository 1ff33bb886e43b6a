// Chooses which faults a seed has that involve several nodes, disks or clients at once.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_FAULTS_COMPOUND_FAULTS_H_
#define TIDEMARK_VERIFICATION_SIMULATION_FAULTS_COMPOUND_FAULTS_H_

#include "verification/simulation/plan.h"
#include "verification/simulation/settings.h"

namespace tidemark::simulation {

// Adds them to `plan`. Uses random numbers of its own, so that everything else that the seed draws
// stays the same.
void DrawCompoundFaults(const Settings& settings, Plan* plan);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_FAULTS_COMPOUND_FAULTS_H_
