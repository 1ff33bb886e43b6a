// The events that can happen to one node in one step.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_EVENT_H_
#define TIDEMARK_VERIFICATION_EXPLORE_EVENT_H_

#include <cstdint>
#include <string>

#include "node/raft/messages.h"

namespace tidemark::explore {

enum class Action : uint8_t {
  kDeliver,              // argument: the message's number
  kDeliverAfterSilence,  // as above
  kDeliverTooLate,       // as above, at a leader that must step down directly afterwards
  kSync,                 // finishes the oldest step that waits for the disk
  kSyncAll,              // finishes all of them
  kTimeOut,
  kHeartbeat,
  kPropose,        // argument: the number of the write
  kChangeMembers,  // argument: the number of the operators' request
  kRead,
  kCrash,  // argument: how many of the records that wait for the disk survive
  kWipe,
  kCampaign,  // starts an election, with every pre-vote granted at once
  kElect,     // the same, with the whole election; argument: its voters, a bit for each
  kBootstrap,
  kTransfer,        // hands its leadership over; argument: the node that is to take over
  kAskLeader,       // a follower sends its leader a question for a read
  kAnswerFollower,  // that question arrives; argument: the number of the follower as it was then
};

struct Event {
  Action action = Action::kDeliver;
  uint32_t argument = 0;
};

// Describes a message: "AppendEntries n1→n2 term 2, after 3@1, entries 4@2, commit 3, round 7",
// where 4@2 is index 4 of term 2.
std::string TextOf(const raft::Message& message);

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_EVENT_H_
