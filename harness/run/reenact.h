// Writes the random requests and faults that led to a violation as a checked transcript.
#ifndef TIDEMARK_HARNESS_RUN_REENACT_H_
#define TIDEMARK_HARNESS_RUN_REENACT_H_

#include <string>

#include "harness/workload/trial.h"

namespace tidemark::run {

// Keeps the keys and clients of the violation, and the faults around it. With `other_writes`, a
// burst stands for the writes that it leaves out.
std::string Reenact(const workload::Result& failed, bool other_writes);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_REENACT_H_
