// The rules that a node can break by itself.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_NODE_RULES_H_
#define TIDEMARK_VERIFICATION_EXPLORE_NODE_RULES_H_

#include <optional>

#include "harness/check/violation.h"
#include "verification/explore/event.h"
#include "verification/explore/node.h"

namespace tidemark::explore {

// An event and the message that it delivered; null if there was none.
struct StepCause {
  Action action = Action::kDeliver;
  const raft::Message* message = nullptr;
};

// Checks a step from `before` to `after` that sent `out`, and returns the rule that it broke:
//
//   Leader Append-Only     figure 3 of the paper
//   Match index            figure 2: it does not fall while its leader leads
//   One vote a term        on disk; a name with its incarnation has one disk
//   Promises are durable   what a message promises is on disk when the message is sent
//   CheckQuorum            a leader steps down if nobody has answered anything that it said within
//                          the last election timeout (dissertation §6.2)
//   Transfers end with their term
//                          a node does not stand because a leader of an earlier term handed over
//   Wanted members         the members that a leader aims at are those that operators have asked
//                          for; a request that is repeated counts once
//   Named raise terms      a message without a cluster's id raises the term of a node with a log
//                          only if the node's configuration names the sender's incarnation
std::optional<check::Violation> CheckStep(const Node& before, const Node& after,
                                          const StepCause& cause, const StepOutput& out);

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_NODE_RULES_H_
