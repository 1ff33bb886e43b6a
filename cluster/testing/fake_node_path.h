// The path of the fake node's program, for tests that have it in their `data`.
#ifndef TIDEMARK_CLUSTER_TESTING_FAKE_NODE_PATH_H_
#define TIDEMARK_CLUSTER_TESTING_FAKE_NODE_PATH_H_

#include <string>

namespace tidemark::cluster {

inline std::string FakeNodePath() { return "cluster/testing/fake_node"; }

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_TESTING_FAKE_NODE_PATH_H_
