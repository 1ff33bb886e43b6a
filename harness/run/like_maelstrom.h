// Emulates Maelstrom's lin-kv workload: how it launches nodes, its clients, and its message
// validation. Replies are not checked for consistency.
#ifndef TIDEMARK_HARNESS_RUN_LIKE_MAELSTROM_H_
#define TIDEMARK_HARNESS_RUN_LIKE_MAELSTROM_H_

#include "harness/run/options.h"
#include "harness/run/testbed.h"
#include "harness/run/verdict.h"

namespace tidemark::run {

// Runs the nodes, writes run.history to the results folder, and prints statistics as a JSON line.
// The verdict says whether Maelstrom would have accepted the nodes; stderr says why not.
WorkloadVerdict RunLikeMaelstrom(const RunOptions& options, const ClusterFolders& folders);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_LIKE_MAELSTROM_H_
