// A node of an explored cluster: the core itself, its disk, and what waits for the disk. Nodes can
// be copied, so a search can continue each copy in another way.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_NODE_H_
#define TIDEMARK_VERIFICATION_EXPLORE_NODE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "common/base/time.h"
#include "node/raft/raft.h"
#include "protocol/membership.h"
#include "verification/explore/durable_state.h"
#include "verification/explore/options.h"

namespace tidemark::explore {

// Returns, for example, "n1" for 0.
NodeId NodeNameOf(size_t node);
// Returns 0 for "n1".
size_t NodeNumberOf(const NodeId& name);
Member MemberOf(size_t node);
// Returns the member with the incarnation that it has after losing its disk `wipes` times.
Member MemberOf(size_t node, size_t wipes);

// What a node sends in one step, and the reads that it confirms.
struct StepOutput {
  std::vector<raft::Message> messages;
  std::vector<Index> confirmed_reads;
  std::optional<std::string> durability_violation;
};

// How often a node was restarted. Each start uses other random numbers than the one before it.
struct StartCounts {
  uint8_t restarts = 0;
  uint8_t wipes = 0;

  StartCounts Restarted() const { return {static_cast<uint8_t>(restarts + 1), wipes}; }
  StartCounts Wiped() const { return {restarts, static_cast<uint8_t>(wipes + 1)}; }
};

class Node {
 public:
  // Creates a node with what `disk` has. Start must be called first.
  Node(size_t number, const WorldOptions& options, DurableState disk,
       StartCounts start_counts = {});
  Node(const Node& other);
  Node& operator=(const Node&) = delete;

  // Moves the clock forward. The core notices that in the next event.
  void WaitUntil(Time moment);

  // --- Events. Each is one step of the node; what it sends is added to `out` ---------------------

  void Start(StepOutput* out) { ProcessReady(out); }
  void Bootstrap(StepOutput* out);
  void Deliver(const raft::Message& message, StepOutput* out);
  // The same, after its leader has been silent for so long that the node would vote for another.
  void DeliverAfterSilence(const raft::Message& message, StepOutput* out);
  // Delivers an answer to a message that the leader sent an election timeout ago, just before the
  // leader checks whether a majority has answered since then. REQUIRES: raft().is_leader().
  void DeliverTooLate(const raft::Message& message, StepOutput* out);
  // Lets the next deadline pass. A leader that hears nothing from a majority steps down. REQUIRES:
  // has_deadline().
  void TimeOut(StepOutput* out);
  // Times out, twice if the node leads, and is granted every pre-vote at once. Pre-votes promise
  // nothing, so no rule depends on who grants them.
  void Campaign(StepOutput* out);
  // The next five require raft().is_leader(), and Propose that it does not hand its leadership
  // over.
  void SendHeartbeat(StepOutput* out);
  void Propose(raft::Payload command, StepOutput* out);
  void StartRead(StepOutput* out);
  void StartReadFor(const Node& follower, StepOutput* out);
  void TransferLeadership(size_t to, StepOutput* out);
  // The disk finishes the oldest step that it has not stored yet. REQUIRES: pending_steps() > 0.
  void Sync(StepOutput* out);
  // Returns the disk after a crash. Of the records that wait for the disk, the first
  // `surviving_records` were stored.
  DurableState DiskAfterCrash(size_t surviving_records) const;

  // --- State -------------------------------------------------------------------------------------

  size_t number() const { return number_; }
  Time now() const { return now_; }
  StartCounts start_counts() const { return start_counts_; }
  const raft::Raft& raft() const { return raft_; }
  const DurableState& disk() const { return disk_; }
  size_t pending_steps() const { return pending_steps_.size(); }
  size_t pending_records() const;
  bool has_deadline() const { return raft_.deadline() != Time::Never(); }
  bool IsSticky() const { return raft_.HasRecentLeaderContact(now_); }
  // The members that this leader was told to aim at; null if there are none yet.
  const Membership* target_membership() const;
  // Equal for nodes that behave alike from now on.
  uint64_t Fingerprint() const;

 private:
  // A step that is not on disk yet, and the messages that may be sent once it is.
  struct PendingStep {
    std::vector<Record> records;
    std::vector<raft::Message> durable_messages;
    // Like a server, the node times one step at a time. The other steps have Time::Never().
    Time started_at;
  };

  // Restarts the random numbers. This is done in each step, so what a node draws depends only on
  // its name and on how often it was restarted.
  void Reseed();
  // Does what the owner of a core must do after each call.
  void ProcessReady(StepOutput* out);
  void GrantPreVote(const raft::Message& request);
  bool AnnounceMembership();
  void QueueForDisk(raft::Ready ready, StepOutput* out);
  void SendMessages(std::vector<raft::Message>* messages, StepOutput* out);

  size_t number_;
  StartCounts start_counts_;
  DiskKind disk_kind_;
  bool has_member_changes_;
  raft::Options options_;
  Random random_;
  Time now_;  // its own clock, which moves only when a step says so
  raft::Raft raft_;
  DurableState disk_;
  std::vector<PendingStep> pending_steps_;
  // What the core was told last, and in which term. It has the same, so this makes no two nodes
  // different.
  Membership announced_membership_;
  Term announced_term_;
};

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_NODE_H_
