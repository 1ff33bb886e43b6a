// Makes clients of the connections in recordings of `node serve`.
#ifndef TIDEMARK_HARNESS_RECORDING_CONNECTIONS_H_
#define TIDEMARK_HARNESS_RECORDING_CONNECTIONS_H_

#include "harness/recording/timeline.h"

namespace tidemark::recording {

// Such a node knows a client by the bytes of its connection's number, and a request by its place in
// a table. Names the connections c1, c2 and so on, and replaces the places by Event::number.
void NameConnections(Timeline* timeline);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_CONNECTIONS_H_
