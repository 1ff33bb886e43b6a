// Assigns client names to the connections in recordings of `node serve`.
#ifndef TIDEMARK_HARNESS_RECORDING_CONNECTIONS_H_
#define TIDEMARK_HARNESS_RECORDING_CONNECTIONS_H_

#include "harness/recording/timeline.h"

namespace tidemark::recording {

// Renames client connections to c1, c2 and so on, and numbers their requests in
// Event::request_number. `node serve` records a client as a binary connection id, and a request as
// a reusable table slot.
void NameConnections(Timeline* timeline);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_CONNECTIONS_H_
