// What a trial does, in which order. Each kind of fault is first caused on purpose, at the moment
// at which it shows a wrong node, and only then at random.
#ifndef TIDEMARK_HARNESS_RUN_SCHEDULE_H_
#define TIDEMARK_HARNESS_RUN_SCHEDULE_H_

#include <cstdint>

#include "harness/run/client_pool.h"
#include "harness/run/trial.h"

namespace tidemark::run {

// How far a trial came. If it is not kTested, the testbed's trouble says why.
enum class Reached : uint8_t {
  kNotStarted,  // a node did not answer init
  kNoWrite,     // the first writes brought no acknowledgement, or trouble
  kBadToken,    // trouble came during the request with a session token
  kNotOffered,  // the node writes, but lacks something else that the workload needs
  kTested,
};

Reached RunSchedule(Trial* trial, const Dialect& dialect);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_SCHEDULE_H_
