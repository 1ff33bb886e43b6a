// Starts a cluster in which no busy machine or slow disk causes an election.
#ifndef TIDEMARK_TESTS_NETWORK_LASTING_LEADER_H_
#define TIDEMARK_TESTS_NETWORK_LASTING_LEADER_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cluster/testing/served_cluster.h"
#include "common/base/concat.h"

namespace tidemark::network {

// Starts the voters n1, n2 and n3. n1 leads until it hands its leadership over. The other two join
// n1's cluster, because a bootstrap repeats a lost message only after an election timeout.
inline absl::Status StartWithLastingLeader(cluster::ServedCluster* nodes,
                                           std::vector<std::string> args = {}) {
  args.insert(args.end(), {"--election-timeout-ms", "1h", "2h"});
  for (const char* name : {"n2", "n3"}) nodes->Start(name, args);
  args.insert(args.end(), {"--bootstrap", "--cluster", nodes->ClusterFlagFor({"n1"})});
  nodes->Start("n1", args);
  for (const char* name : {"n2", "n3"}) {
    const auto added = nodes->Ask("n1", Concat(R"("type": "add_member", "node": ")", name, "\""));
    if (!added.ok()) return added.status();
  }
  return nodes->AwaitMembers({"n1", "n2", "n3"});
}

}  // namespace tidemark::network

#endif  // TIDEMARK_TESTS_NETWORK_LASTING_LEADER_H_
