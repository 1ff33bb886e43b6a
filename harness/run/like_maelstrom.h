// Runs nodes as Maelstrom's lin-kv does: its launches, its clients, and what it refuses. The
// answers are not judged.
#ifndef TIDEMARK_HARNESS_RUN_LIKE_MAELSTROM_H_
#define TIDEMARK_HARNESS_RUN_LIKE_MAELSTROM_H_

#include "harness/run/options.h"
#include "harness/run/testbed.h"

namespace tidemark::run {

// Writes run.history into the store, and prints a line of JSON with figures. Returns whether
// Maelstrom would have accepted the nodes; stderr says why not.
bool RunLikeMaelstrom(const Options& options, const Place& place);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_LIKE_MAELSTROM_H_
