// The states in which explorations begin.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_STARTS_H_
#define TIDEMARK_VERIFICATION_EXPLORE_STARTS_H_

#include <string>
#include <vector>

#include "verification/explore/world.h"

namespace tidemark::explore {

//   bootstrapped      n1 has bootstrapped the cluster and leads in term 1; nothing is under way
//   restarted         the same, then all nodes have restarted: none leads or knows a leader
//   figure8           figure 8 of the paper, as far as three nodes show it: n1 is elected in term 4
//                     and has an uncommitted entry of term 2; n3 has one of term 3 at the same
//                     index, and n2 has neither; what n1 sent as a leader is under way. Needs
//                     three nodes.
//   heartbeats        as bootstrapped, with a heartbeat of n1 under way to each other node
//   restarted_leader  the same, and then n1 has restarted
//   reelected, restarted_and_reelected
//                     the same two, and then n2 has elected n1, which costs one election; the old
//                     heartbeats are still under way
//   put_back          n1 was elected in term 2, and its entry of that term reached no other node;
//                     the others are in term 2 too, with a heartbeat of n1 under way to each. Then
//                     n1's disk was put back to what it had before it stood, and n1 started again.
//   unbootstrapped    nodes with empty disks, and no cluster
//   members           as bootstrapped, and the nodes that are no founders have become learners and
//                     caught up. For explorations in which members change.
//   asked             the same, and all requests of the operators are committed, but the leader has
//                     changed nothing yet
std::vector<std::string> StartNames();

// Returns the world in which an exploration with the options of `world_store` begins.
World MakeStartWorld(WorldStore* world_store);

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_STARTS_H_
