#include "node/log_messages/server_notices.h"

#include <type_traits>
#include <typeinfo>
#include <variant>

#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/process/names.h"
#include "node/log_messages/raft_notices.h"

namespace tidemark::log_messages {
namespace {

using logging::Level;
using logging::Notice;

// A visitor that returns the log message for each server event. `self` is the node where it
// happened.
struct ServerEventFormatter {
  const NodeId& self;

  Notice operator()(const raft::Event& e) const { return RaftNoticeFor(self, e); }

  Notice operator()(const server::DiskIsFull&) const {
    return {Level::kWarning,
            Concat("the disk of ", self, " is full: ", self,
                   " takes no more entries and does not stand for election. If it leads, it "
                   "refuses writes until it has handed over to a node with room; reads go "
                   "on. Free space on the disk of its data directory")};
  }
  Notice operator()(const server::DiskHasSpace&) const {
    return {Level::kWarning, Concat("the disk of ", self, " has room again")};
  }
  Notice operator()(const server::SnapshotNotWritten&) const {
    return {Level::kWarning,
            Concat(self,
                   " could not write a snapshot of its state: the disk is full. The log "
                   "grows until there is room; free some space")};
  }
  Notice operator()(const server::PreferredLeaderNotVoter& e) const {
    return {Level::kWarning,
            Concat("--prefer-leader names ", e.name, ", which is not a voter of this cluster. ",
                   self, " ignores that name until it is one")};
  }
  Notice operator()(const server::KeysExpiredInOutage& e) const {
    // In a busy cluster, some keys expire during each ordinary change of the leader.
    const int64_t ms = e.length.ToMillis();
    const bool is_brief = ms < 2'000;
    return {is_brief ? Level::kInfo : Level::kWarning,
            Concat(self, " has counted an outage of ", is_brief ? ms : ms / 1'000,
                   is_brief ? " ms" : " s", ", in which ", e.key_count,
                   e.key_count == 1 ? " key has expired" : " keys have expired")};
  }
  Notice operator()(const server::OwnLogUnreadable& e) const {
    return {Level::kError, Concat(self, " cannot read its log from entry ", e.first_index.value(),
                                  " on, and sends a new snapshot instead: ", e.problem)};
  }
  Notice operator()(const server::LoadingSnapshotInPlace& e) const {
    return {Level::kInfo,
            Concat(self,
                   " has no memory for two copies of the data, so it drops its own and "
                   "loads the snapshot at index ",
                   e.last_included.value(), " in place. It is not ready until then")};
  }
  Notice operator()(const server::LoadInPlaceFailed& e) const {
    return {Level::kError, Concat(self, " could not load the snapshot at index ",
                                  e.last_included.value(), " (", e.problem,
                                  "). It loads its own data again, and its leader sends the "
                                  "snapshot once more. Look for disk errors (dmesg)")};
  }
  Notice operator()(const server::OwnSnapshotDamaged& e) const {
    return {Level::kError,
            Concat("the snapshot at index ", e.last_included.value(), " on the disk of ", self,
                   " is damaged, so ", self,
                   " writes a new one from its memory. Look for disk errors (dmesg)")};
  }
  Notice operator()(const server::SnapshotDamaged& e) const {
    return {Level::kError,
            Concat("the snapshot at index ", e.last_included.value(), " that ", self,
                   " was sent is damaged (", e.problem,
                   "): it was dropped, and its leader sends it again. If this goes on, let "
                   "another node lead, which sends its own (",
                   NameOf(Program::kClient),
                   " transfer). Then stop "
                   "the former leader and check its directory (",
                   NameOf(Program::kNode), " check)")};
  }
  Notice operator()(const server::RegistrationNotOnDisk& e) const {
    return {Level::kError,
            Concat("the disk of ", self, " was rolled back: the log has a writer that ", self,
                   " opened as its number ", e.number_in_log, ", and its disk remembers ",
                   e.number_on_disk,
                   e.number_on_disk == e.number_in_log ? " as another one" : " as the last",
                   ". Its directory or volume was replaced by an older copy")};
  }

  Notice operator()(const server::PeerStateDiffers& e) const {
    return {Level::kWarning,
            Concat("the state of ", e.peer, " at index ", e.index.value(),
                   " is not the one that a majority has, ", self, " among it: from now on ", self,
                   " ignores what ", e.peer, " says about states. Replace ", e.peer)};
  }
  Notice operator()(const server::StateDiffers& e) const {
    return {Level::kError,
            Concat("a majority of the nodes has another state than ", self, " at index ",
                   e.index.value(), ": ", self,
                   " quarantines itself, serves nothing and does not lead any more. Stop it, "
                   "keep a copy of its directory to find the cause (memory? disk? a bug?), "
                   "and let it join again with an empty one")};
  }
  Notice operator()(const server::NoStateMajority& e) const {
    return {Level::kError,
            Concat("the nodes' states differ at index ", e.index.value(),
                   ", and no majority agrees on one: ", self,
                   " serves nothing until a majority does. Start the nodes that are down; if "
                   "that does not help, keep copies of all directories and look for what "
                   "differs (",
                   NameOf(Program::kNode), " dump)")};
  }
  Notice operator()(const server::StateMajorityFound& e) const {
    return {Level::kWarning, Concat("a majority has the same state as ", self, " at index ",
                                    e.index.value(), ": ", self, " serves again")};
  }

  Notice operator()(const server::ImpossibleWriteOutcome&) const {
    return {Level::kError,
            Concat(self,
                   " was told an outcome that its write cannot have; it ignored that, and "
                   "asks again. Check that all nodes run the same version")};
  }
};

// Calls `visitor` with the concrete event struct in `event`, unwrapping a nested raft::Event.
template <typename Visitor>
std::string_view VisitConcreteEvent(const server::Event& event, const Visitor& visitor) {
  const auto visit_raft_event = [&visitor](const raft::Event& inner) {
    return std::visit(visitor, inner);
  };
  return std::visit(Overloaded{visit_raft_event, visitor}, event);
}

template <typename Event, typename... Events>
constexpr bool kIsOneOf = (std::is_same_v<Event, Events> || ...);

// Returns the topic whose state an event of type `E` reports, such as "leader". Empty for one-off
// events.
template <typename E>
std::string_view SubjectOf(const E& /*event*/) {
  if (kIsOneOf<E, raft::WaitingForBootstrap, raft::BecameLeader, raft::SteppedDown,
               raft::StartedFollowing, raft::LeaderReelected, raft::LostLeader,
               raft::TransferStarted, raft::TransferFailed>) {
    return "leader";
  }
  if (kIsOneOf<E, server::DiskIsFull, server::SnapshotNotWritten, server::DiskHasSpace>) {
    return "room";
  }
  if (kIsOneOf<E, raft::TimeoutsLengthened, raft::TimeoutsRestored>) return "timeouts";
  if (kIsOneOf<E, server::NoStateMajority, server::StateMajorityFound, server::StateDiffers>) {
    return "audit";
  }
  return kIsOneOf<E, raft::ChangingMembers> ? "members" : "";
}

bool IsRecurring(const server::Event& event) {
  const auto* const raft_event = std::get_if<raft::Event>(&event);
  return raft_event != nullptr ? std::holds_alternative<raft::WaitingForBootstrap>(*raft_event)
                               : std::holds_alternative<server::SnapshotNotWritten>(event);
}

}  // namespace

Notice NoticeFor(const NodeId& node, const server::Event& event) {
  Notice notice = std::visit(ServerEventFormatter{node}, event);
  notice.subject = VisitConcreteEvent(event, [](const auto& e) { return SubjectOf(e); });
  notice.is_recurring = IsRecurring(event);
  return notice;
}

std::string_view RateLimitKindOf(const server::Event& event) {
  return VisitConcreteEvent(event,
                            [](const auto& e) { return std::string_view(typeid(e).name()); });
}

}  // namespace tidemark::log_messages
