// Turns the data of one surviving node into a new cluster, for when the majority of the old one is
// lost for good or a backup has been restored.
#ifndef TIDEMARK_NODE_STORAGE_FORCE_NEW_CLUSTER_H_
#define TIDEMARK_NODE_STORAGE_FORCE_NEW_CLUSTER_H_

#include "absl/status/status.h"
#include "common/base/random.h"
#include "node/raft/types.h"
#include "node/server/records.h"
#include "node/storage/node_storage.h"

namespace tidemark::storage {

// The cluster that the log and the snapshot belong to; zero if they name none.
ClusterId ClusterOf(const server::Recovered& recovered);

// Appends a configuration to the log of `storage`, which must just have been opened. Its only
// member is this node, its cluster id and stamp are drawn from `random`, it names cluster
// `replaced` as its predecessor, and it copies everything else from the old configuration. The
// entry begins a new term in which the node has voted for itself. When this returns, entry and vote
// are on disk and in `recovered`, and a notice describes what was done.
//
// The node then becomes leader without asking anyone. Everything in its log is committed, even
// entries that only a minority of the old cluster had. What was acknowledged but never reached this
// node is lost. Sessions of the old cluster are refused.
//
// If the directory belongs to another cluster than `replaced`, this only adds a notice: the new
// cluster was forced at an earlier start, or the flag is meant for another directory.
//
// Errors: InvalidArgument (`replaced` is zero; says which value to use), FailedPrecondition (the
// directory names no cluster, or the last term is the highest possible one), ResourceExhausted (the
// disk is full), and those of LogStore::Sync.
absl::Status ForceNewCluster(const NodeId& node_id, ClusterId replaced, Random* random,
                             NodeStorage* storage);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_FORCE_NEW_CLUSTER_H_
