// Observes a run from outside the nodes and notes which steps, answers to clients and coverage
// points (coverage_points.h) it reaches. It changes nothing and draws no random numbers.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_COVERAGE_OBSERVER_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_COVERAGE_OBSERVER_H_

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/types/span.h"
#include "node/raft/raft.h"
#include "node/server/io.h"
#include "verification/simulation/campaign/run_coverage.h"
#include "verification/simulation/clients/clients.h"
#include "verification/simulation/event_queue.h"
#include "verification/simulation/machines/machine.h"
#include "verification/simulation/machines/network.h"
#include "verification/simulation/plan.h"
#include "verification/simulation/slots.h"

namespace tidemark::simulation {

// Everything that can be observed. What it refers to must outlive it.
struct Observables {
  const std::vector<Machine>& machines;
  const EventQueue& events;
  const Slots<server::PeerMessage>& post;
  const Network& network;
  const Clients& clients;
  const int64_t& now_us;
  const Plan& plan;

  // Returns whether `holds(message)` for some message that is under way. Visits all events that are
  // still to come.
  template <typename Holds>
  bool AnyInFlight(const Holds& holds) const {
    return events.Any([&](const Event& event) {
      return event.kind == EventKind::kMessage && holds(post.at(event.what));
    });
  }
};

// What the observer remembers about one machine.
struct Notes {
  uint64_t boot_id = 0;   // the id that its node uses for this boot
  std::vector<Term> led;  // terms in which it has led in this boot, including the current one
  std::vector<Term> led_before;  // the same for earlier boots on the same disk
  bool came_back_empty = false;  // in this boot or an earlier one
  int64_t elected_us = 0;
  Index last_when_stopped;
  std::optional<Index> takes_snapshot_at;  // the snapshot is being read out slice by slice
  // The snapshot that the node is being sent.
  std::optional<Index> is_sent;
  NodeId is_sent_by;
  Term is_sent_in;
  Term sends_snapshot_in;     // the last term in which it read chunks of one to send them
  bool transfers = false;     // it handed its leadership over when the step began
  bool was_in_doubt = false;  // it told a client so in this boot
  Index proved;               // the highest index that it has served by a proof in this boot
};

// A moment at a machine. `machine.seen` is the state before the step, `machine.server` the state
// now. For When::kArrives they are equal.
struct Observation {
  const Observables& around;
  const Machine& machine;
  const Notes& notes;
  raft::Raft::Role role_before = raft::Raft::Role::kFollower;
  size_t inputs = 0;                             // of this step
  const server::PeerMessage* message = nullptr;  // for When::kArrives
  const server::Output* out = nullptr;
  const protocol::Reply* reply = nullptr;  // for When::kReplies
  Index cut_from;                          // for When::kCut

  const raft::Raft& raft() const { return machine.server->raft(); }
};

class CoverageObserver {
 public:
  explicit CoverageObserver(const Observables& around);

  // To be called when `machine` has a new node that has not taken a step yet. `boot_id` is the id
  // that the node uses.
  void Started(const Machine& machine, uint64_t boot_id);
  // To be called before any of its state is dropped.
  void Stops(const Machine& machine);
  void LostItsDisk(const Machine& machine);
  void BeforeStep(const Machine& machine, absl::Span<const server::Input> inputs);
  // To be called before `machine.seen` is updated.
  void AfterStep(const Machine& machine, const server::Output& out);

  const RunCoverage& reached() const { return reached_; }
  // Returns the coverage points that were reached since the last call.
  CoveragePointSet TakeNodeEvents();

 private:
  static constexpr size_t kWhens = 9;
  struct Awaited {
    size_t number = 0;  // of the coverage point
    bool (*holds)(const Observation& observation) = nullptr;
  };

  Notes& NotesOf(const Machine& machine) { return notes_[static_cast<size_t>(machine.number)]; }
  Observation ObservationAt(const Machine& machine) const;
  void Look(std::vector<Awaited>* awaited, const Observation& observation);
  void Look(size_t when, const Observation& observation) { Look(&waiting_[when], observation); }
  void NoteRole(const Machine& machine, const Observation& observation);
  void NoteSnapshots(const Machine& machine, const server::Output& out,
                     const Observation& observation);
  void NoteReplies(const server::Output& out, Observation observation);
  void NoteReply(const protocol::Reply& reply);

  const Observables around_;
  std::array<Notes, kMaxNodes> notes_;
  // The coverage points that were not reached yet, by the moment at which they are checked.
  std::array<std::vector<Awaited>, kWhens> waiting_;
  std::array<std::vector<Awaited>, kBodies> arriving_;  // for When::kArrives, by the message's body
  RunCoverage reached_;
  CoveragePointSet news_;

  // About the current step.
  raft::Raft::Role role_before_ = raft::Raft::Role::kFollower;
  size_t inputs_ = 0;
  std::optional<StepPlace> place_;  // for a single message; its outcome is not known yet
  bool snapshot_taken_ = false;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_COVERAGE_OBSERVER_H_
