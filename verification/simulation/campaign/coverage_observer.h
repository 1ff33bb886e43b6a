// Observes a run from outside the nodes and records which steps, answers to clients and coverage
// points (coverage_points.h) it reaches. It changes nothing and draws no random numbers.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_COVERAGE_OBSERVER_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_COVERAGE_OBSERVER_H_

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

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

// The observer reads the simulation through this view. The referenced objects must outlive it.
struct SimulationView {
  const std::vector<Machine>& machines;
  const EventQueue& events;
  const Slots<server::PeerMessage>& messages_in_flight;
  const Network& network;
  const Clients& clients;
  const int64_t& now_us;
  const Plan& plan;

  // Returns whether `predicate(message)` holds for some message in flight. Visits all pending
  // events.
  template <typename Predicate>
  bool AnyInFlight(const Predicate& predicate) const {
    return events.AnyMatches([&](const Event& event) {
      return event.kind == EventKind::kMessage && predicate(messages_in_flight.at(event.argument));
    });
  }
};

// The observer remembers these facts about each machine from one step to the next.
struct MachineNotes {
  uint64_t raft_boot_id = 0;  // This is the node's raft::BootId, not Machine::boot_id.
  // The node has led in these terms since it started, including the current term.
  std::vector<Term> terms_led;
  // The node led in these terms in earlier boots on the same disk.
  std::vector<Term> terms_led_in_earlier_boots;
  bool has_lost_disk = false;  // This stays set across restarts.
  int64_t elected_at_us = 0;
  Index last_index_at_stop;
  // This is the last index of the snapshot that the node is taking, if any.
  std::optional<Index> snapshot_in_progress_index;
  // The next three fields describe the snapshot that the node is receiving, if any.
  std::optional<Index> incoming_snapshot_index;
  NodeId incoming_snapshot_sender;
  Term incoming_snapshot_term;
  // This is the last term in which the node read snapshot chunks to send them to a peer.
  Term outgoing_snapshot_term;
  // A leadership transfer was in progress when the current step began.
  bool was_transferring_leadership = false;
  // The node was not quarantined when it last replied with kStateDiverged in this boot.
  bool has_reported_suspected_divergence = false;
  // A session token can prove to a follower that an index is committed. This is the highest such
  // index at which the node has served a read in this boot.
  Index highest_token_proved_index;
};

// A coverage point is evaluated on an observation of one machine. `machine.last_observed` is the
// state before the step, and `machine.server` is the current state. The two are equal for
// CheckMoment::kMessageArrives.
struct Observation {
  const SimulationView& view;
  const Machine& machine;
  const MachineNotes& notes;
  raft::Raft::Role role_before = raft::Raft::Role::kFollower;
  size_t input_count = 0;                        // The step had this many inputs.
  const server::PeerMessage* message = nullptr;  // This is set for CheckMoment::kMessageArrives.
  const server::Output* out = nullptr;
  const protocol::Reply* reply = nullptr;  // This is set for CheckMoment::kReplySent.
  Index truncated_from;                    // This is set for CheckMoment::kLogTruncated.

  const raft::Raft& raft() const { return machine.server->raft(); }
};

class CoverageObserver {
 public:
  explicit CoverageObserver(const SimulationView& view);

  // Call this after the node on `machine` starts and before its first step.
  void OnNodeStarted(const Machine& machine, uint64_t raft_boot_id);
  // Call this before any of the node's state is dropped.
  void BeforeStop(const Machine& machine);
  void OnDiskLost(const Machine& machine);
  void BeforeStep(const Machine& machine, std::span<const server::Input> inputs);
  // Call this before `machine.last_observed` is updated.
  void AfterStep(const Machine& machine, const server::Output& out);

  const RunCoverage& coverage() const { return coverage_; }
  // Returns the coverage points that were reached since the last call.
  CoveragePointSet TakeNewCoveragePoints();

 private:
  static constexpr size_t kCheckMomentCount = 9;
  struct UnreachedPoint {
    size_t point_index = 0;  // This indexes the list of all coverage points.
    bool (*is_reached)(const Observation& observation) = nullptr;
  };

  MachineNotes& NotesOf(const Machine& machine) {
    return notes_[static_cast<size_t>(machine.number)];
  }
  Observation ObservationAt(const Machine& machine) const;
  void EvaluatePoints(std::vector<UnreachedPoint>* points, const Observation& observation);
  void EvaluatePoints(size_t moment_index, const Observation& observation) {
    EvaluatePoints(&unreached_by_moment_[moment_index], observation);
  }
  void ObserveRole(const Machine& machine, const Observation& observation);
  void ObserveSnapshots(const Machine& machine, const server::Output& out,
                        const Observation& observation);
  void ObserveReplies(const server::Output& out, Observation observation);
  void RecordReplyKind(const protocol::Reply& reply);

  const SimulationView view_;
  std::array<MachineNotes, kMaxNodes> notes_;
  // The points not yet reached are grouped by the moment at which they are evaluated.
  std::array<std::vector<UnreachedPoint>, kCheckMomentCount> unreached_by_moment_;
  // The points for CheckMoment::kMessageArrives are grouped by the type of the message's body.
  std::array<std::vector<UnreachedPoint>, kBodyTypeCount> unreached_by_body_type_;
  RunCoverage coverage_;
  CoveragePointSet new_points_;

  // The remaining fields describe the current step.
  raft::Raft::Role role_before_ = raft::Raft::Role::kFollower;
  size_t input_count_ = 0;
  // This is set if the step handles a single message. Its outcome is not known until the step ends.
  std::optional<StepKind> step_kind_;
  bool was_snapshot_taken_ = false;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_COVERAGE_OBSERVER_H_
