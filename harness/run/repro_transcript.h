// Turns the random requests and faults that led to a violation into a replayable transcript.
#ifndef TIDEMARK_HARNESS_RUN_REPRO_TRANSCRIPT_H_
#define TIDEMARK_HARNESS_RUN_REPRO_TRANSCRIPT_H_

#include <string>

#include "harness/workload/trial.h"

namespace tidemark::run {

// Returns a transcript with only the violation's keys and clients, and the faults around it; "" if
// the violation names no request. With `adds_write_burst`, one `burst` directive replaces the
// omitted writes.
std::string MakeReproTranscript(const workload::TrialResult& failed_trial, bool adds_write_burst);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_REPRO_TRANSCRIPT_H_
