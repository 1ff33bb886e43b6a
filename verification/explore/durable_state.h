// What an explored node finds on its disk after a crash.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_DURABLE_STATE_H_
#define TIDEMARK_VERIFICATION_EXPLORE_DURABLE_STATE_H_

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "node/raft/messages.h"
#include "node/raft/snapshot.h"
#include "node/raft/types.h"
#include "verification/explore/options.h"

namespace tidemark::explore {

// Nothing is compacted during an exploration, so no log begins with a snapshot.
using Record = std::variant<raft::HardState, raft::EntryRef, raft::LogBase, raft::NewIncarnation>;

struct DurableState {
  raft::NewIncarnation new_incarnation;
  raft::HardState hard_state;
  std::vector<raft::EntryRef> log;
  Index removal_index;  // as Raft::removal_index()

  void Write(const Record& record);
  // Removes what a disk of this kind loses in a crash. An honest one loses nothing that was
  // written.
  void Crash(DiskKind kind);
};

// Returns what `message` promises in its sender's name that would be broken if the sender crashed
// now. Returns nullopt if the message promises nothing, or if the sender's disk has what it
// promises.
std::optional<std::string> DurabilityViolation(const raft::Message& message,
                                               const DurableState& disk);

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_DURABLE_STATE_H_
