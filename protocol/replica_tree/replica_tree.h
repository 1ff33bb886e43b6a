// The reports of read replicas, arranged for an operator (docs/monitor.md, Replicas).
#ifndef TIDEMARK_PROTOCOL_REPLICA_TREE_REPLICA_TREE_H_
#define TIDEMARK_PROTOCOL_REPLICA_TREE_REPLICA_TREE_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/json/json.h"
#include "protocol/feed.h"

namespace tidemark::protocol {

struct ReplicaTree {
  struct Row {
    ReplicaReport report;
    uint64_t tier = 1;  // depth in the tree; 1 if the upstream has no row
  };
  struct UnlistedTotals {
    uint64_t replica_count = 0;
    uint64_t reads_per_second = 0;
    uint64_t forwarded_per_second = 0;
  };
  std::vector<Row> rows;  // depth-first: each replica precedes its downstream replicas
  UnlistedTotals unlisted;
};

// Builds the tree of replicas. `reports` may come from several nodes, and may name a replica more
// than once.
ReplicaTree BuildReplicaTree(std::vector<ReplicaReport> reports);

// Returns "ok", "loading", "stale" or "silent".
std::string_view ReplicaStateName(const ReplicaReport& report);

// Returns the tree as JSON fields. `unanswered_members` lists the members whose reports are
// missing.
std::vector<json::Json::Member> ReplicasAsJson(const ReplicaTree& tree,
                                               const std::vector<std::string>& unanswered_members);

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_REPLICA_TREE_REPLICA_TREE_H_
