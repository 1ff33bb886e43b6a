// The path of the fake node's program, for tests that have it in their `data`.
#ifndef TIDEMARK_CLUSTER_TESTING_FAKE_NODE_PATH_H_
#define TIDEMARK_CLUSTER_TESTING_FAKE_NODE_PATH_H_

#include <string>

namespace tidemark::testing {

inline std::string FakeNode() { return "cluster/testing/fake_node"; }

}  // namespace tidemark::testing

#endif  // TIDEMARK_CLUSTER_TESTING_FAKE_NODE_PATH_H_
