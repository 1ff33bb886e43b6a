// Keeps a recorded status from failing with a later release, which has another version and may have
// more fields.
#ifndef TIDEMARK_HARNESS_RECORDING_STATUS_WILDCARDS_H_
#define TIDEMARK_HARNESS_RECORDING_STATUS_WILDCARDS_H_

#include "common/json/json.h"

namespace tidemark::recording {

// Takes an expected line. A status_ok gets "<any>" as its version, and its body and the objects in
// it may have further members. Any other line is returned as it is.
json::Json WithStatusWildcards(json::Json expected);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_STATUS_WILDCARDS_H_
