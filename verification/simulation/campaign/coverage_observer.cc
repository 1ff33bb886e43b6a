#include "verification/simulation/campaign/coverage_observer.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "verification/simulation/campaign/coverage_points.h"
#include "verification/simulation/clients/program_counters.h"
#include "verification/simulation/replicas/replica_counters.h"

namespace tidemark::simulation {
namespace {

using Role = raft::Raft::Role;

size_t IndexOf(CheckMoment moment) { return static_cast<size_t>(moment); }

TermRelation RelationOf(std::optional<Term> message_term, Term node_term) {
  if (!message_term) return TermRelation::kNone;
  if (*message_term == node_term) return TermRelation::kSame;
  return *message_term < node_term ? TermRelation::kOlder : TermRelation::kNewer;
}

// Returns the first index at which `out` overwrites an entry of `observed`; nullopt if it
// overwrites none.
std::optional<Index> FirstOverwrittenIndex(const server::Output& out,
                                           const Machine::ObservedState& observed) {
  for (const server::Record& record : out.records) {
    if (std::holds_alternative<raft::LogBase>(record)) return std::nullopt;
    const auto* entry = std::get_if<raft::EntryRef>(&record);
    if (entry == nullptr) continue;
    const Index index = (*entry)->position.index;
    if (index <= observed.last_index() && index > observed.base_index) return index;
    return std::nullopt;
  }
  return std::nullopt;
}

// Returns whether any coverage point of CheckMoment::kAfterStep can have been reached. Most steps
// of followers store and tell nothing.
bool MayReachStepPoint(const Machine& machine, size_t input_count, const server::Output& out) {
  return input_count > 1 || machine.last_observed.is_leader || machine.server->raft().is_leader() ||
         !out.records.empty() || !out.events.empty() || !out.replies.empty() ||
         out.snapshot_slice || out.is_rolled_back;
}

StepOutcome OutcomeOf(const Machine& machine, Role role_before, const server::Output& out) {
  const raft::Raft& raft = machine.server->raft();
  if (raft.is_leader() && role_before != Role::kLeader) return StepOutcome::kElected;
  if (raft.role() == Role::kFollower && role_before != Role::kFollower) {
    return StepOutcome::kDeposed;
  }
  if (raft.term() > machine.last_observed.term) return StepOutcome::kTermAdvanced;
  if (raft.commit_index() > machine.last_observed.commit_index) return StepOutcome::kCommitted;
  if (!out.records.empty() || !out.snapshot_chunks.empty()) return StepOutcome::kWrote;
  const bool sends_anything =
      !out.immediate_messages.empty() || !out.durable_messages.empty() || !out.replies.empty();
  return sends_anything || !out.snapshot_reads.empty() ? StepOutcome::kSent : StepOutcome::kNothing;
}

server::RywDecision DecisionOf(const protocol::Explanation& explanation) {
  using Decision = protocol::Explanation::Decision;
  using Row = server::RywDecision;
  switch (explanation.decision) {
    case Decision::kServe:
      return Row::kServeAsFollower;
    case Decision::kProve:
      return Row::kServeProved;
    case Decision::kWait:
      return Row::kWaitForEntries;
    case Decision::kRedirect:
      return Row::kForwardBehind;
    case Decision::kLeaderPreferred:
      return Row::kForwardPreferred;
    case Decision::kLead:
      return explanation.applied_index >= explanation.min_index ? Row::kServeAsLeader
                                                                : Row::kConfirmWithQuorum;
    case Decision::kNoLeader:
      return Row::kWaitForLeader;
  }
  TM_ASSERT(false && "every decision is one of these");
  return Row::kRefuseSession;
}

const protocol::ServedByNode* FindServedInfo(const protocol::ReplyBody& body) {
  using Served = const protocol::ServedByNode*;
  return std::visit(Overloaded{[](const protocol::RywReadOk& ok) -> Served { return &ok.served; },
                               [](const protocol::Error& error) -> Served {
                                 return error.served ? &*error.served : nullptr;
                               },
                               [](const protocol::ScanOk& ok) -> Served { return &ok.served; },
                               [](const protocol::ChangesOk& ok) -> Served { return &ok.served; },
                               [](const protocol::BackupOk&) -> Served { return nullptr; },
                               [](const protocol::FeedOk&) -> Served { return nullptr; },
                               [](const protocol::FreshnessOk&) -> Served { return nullptr; },
                               [](const protocol::SetLimitOk&) -> Served { return nullptr; },
                               [](const protocol::ReadOk&) -> Served { return nullptr; },
                               [](const protocol::WriteOk&) -> Served { return nullptr; },
                               [](const protocol::CasOk&) -> Served { return nullptr; },
                               [](const protocol::DeleteOk&) -> Served { return nullptr; },
                               [](const protocol::TxnOk&) -> Served { return nullptr; },
                               [](const protocol::OpenOk&) -> Served { return nullptr; },
                               [](const protocol::FateOk&) -> Served { return nullptr; },
                               [](const protocol::ChangeMemberOk&) -> Served { return nullptr; },
                               [](const protocol::TransferOk&) -> Served { return nullptr; },
                               [](const protocol::MembersOk&) -> Served { return nullptr; },
                               [](const protocol::EchoOk&) -> Served { return nullptr; },
                               [](const protocol::StatusOk&) -> Served { return nullptr; }},
                    body);
}

}  // namespace

CoverageObserver::CoverageObserver(const SimulationView& view) : view_(view) {
  const std::span<const CoveragePoint> coverage_points = CoveragePoints();
  TM_ASSERT(coverage_points.size() <= kMaxCoveragePoints);
  for (size_t i = 0; i < coverage_points.size(); ++i) {
    const CoveragePoint& coverage_point = coverage_points[i];
    const bool is_arrival_point = coverage_point.moment == CheckMoment::kMessageArrives;
    (is_arrival_point ? unreached_by_body_type_[coverage_point.body_type_index]
                      : unreached_by_moment_[IndexOf(coverage_point.moment)])
        .push_back({i, coverage_point.is_reached});
  }
}

Observation CoverageObserver::ObservationAt(const Machine& machine) const {
  return {view_, machine, notes_[static_cast<size_t>(machine.number)], role_before_, input_count_};
}

// A coverage point that was reached is not checked again in this run.
void CoverageObserver::EvaluatePoints(std::vector<UnreachedPoint>* points,
                                      const Observation& observation) {
  std::vector<UnreachedPoint>& unreached = *points;
  for (size_t i = 0; i < unreached.size();) {
    if (!unreached[i].is_reached(observation)) {
      ++i;
      continue;
    }
    coverage_.coverage_points.set(unreached[i].point_index);
    new_points_.set(unreached[i].point_index);
    unreached[i] = unreached.back();
    unreached.pop_back();
  }
}

CoveragePointSet CoverageObserver::TakeNewCoveragePoints() {
  return std::exchange(new_points_, {});
}

void CoverageObserver::OnNodeStarted(const Machine& machine, uint64_t raft_boot_id) {
  MachineNotes& notes = NotesOf(machine);
  notes.raft_boot_id = raft_boot_id;
  notes.terms_led_in_earlier_boots.append_range(notes.terms_led);
  notes.terms_led.clear();
  notes.snapshot_in_progress_index.reset();
  notes.incoming_snapshot_index.reset();
  notes.outgoing_snapshot_term = {};
  notes.highest_token_proved_index = {};
  notes.has_reported_suspected_divergence = false;
  role_before_ = Role::kFollower;
  input_count_ = 0;
  step_kind_.reset();
  EvaluatePoints(IndexOf(CheckMoment::kNodeStarted), ObservationAt(machine));
}

void CoverageObserver::BeforeStop(const Machine& machine) {
  if (!machine.is_up()) return;
  EvaluatePoints(IndexOf(CheckMoment::kNodeStopping), ObservationAt(machine));
  NotesOf(machine).last_index_at_stop = machine.last_observed.last_index();
}

void CoverageObserver::OnDiskLost(const Machine& machine) {
  MachineNotes& notes = NotesOf(machine);
  notes = {};
  notes.has_lost_disk = true;
}

void CoverageObserver::BeforeStep(const Machine& machine, std::span<const server::Input> inputs) {
  const raft::Raft& raft = machine.server->raft();
  role_before_ = raft.role();
  NotesOf(machine).was_transferring_leadership = raft.is_transferring();
  input_count_ = inputs.size();
  step_kind_.reset();
  was_snapshot_taken_ = false;
  if (inputs.size() != 1) return;
  const auto* taken = std::get_if<server::SnapshotTaken>(&inputs[0]);
  was_snapshot_taken_ = taken != nullptr && taken->snapshot;
  const auto* message = std::get_if<server::PeerMessage>(&inputs[0]);
  if (message == nullptr) return;
  step_kind_ = StepKind{role_before_, KindOf(*message), RelationOf(TermOf(*message), raft.term())};
  Observation observation = ObservationAt(machine);
  observation.message = message;
  EvaluatePoints(&unreached_by_body_type_[BodyTypeIndexOf(*message)], observation);
  const auto* install = RaftBodyOrNull<raft::InstallSnapshot>(*message);
  if (install == nullptr || install->term < raft.term()) return;
  MachineNotes& notes = NotesOf(machine);
  notes.incoming_snapshot_index = install->chunk.snapshot.last_included.index;
  notes.incoming_snapshot_sender = message->header.from.id;
  notes.incoming_snapshot_term = install->term;
}

void CoverageObserver::AfterStep(const Machine& machine, const server::Output& out) {
  if (step_kind_) {
    step_kind_->outcome = OutcomeOf(machine, role_before_, out);
    coverage_.steps.set(CoverageIndexOf(*step_kind_));
  }
  Observation observation = ObservationAt(machine);
  observation.out = &out;
  ObserveSnapshots(machine, out, observation);
  ObserveRole(machine, observation);
  if (!out.replies.empty()) ObserveReplies(out, observation);
  if (const std::optional<Index> overwritten_index =
          FirstOverwrittenIndex(out, machine.last_observed)) {
    observation.truncated_from = *overwritten_index;
    EvaluatePoints(IndexOf(CheckMoment::kLogTruncated), observation);
  }
  if (MayReachStepPoint(machine, input_count_, out)) {
    EvaluatePoints(IndexOf(CheckMoment::kAfterStep), observation);
  }
}

void CoverageObserver::ObserveRole(const Machine& machine, const Observation& observation) {
  const raft::Raft& raft = machine.server->raft();
  const Machine::ObservedState& observed = machine.last_observed;
  const bool stays_leader = raft.is_leader() && observed.is_leader && raft.term() == observed.term;
  if (stays_leader || (!raft.is_leader() && !observed.is_leader)) return;
  if (observed.is_leader) EvaluatePoints(IndexOf(CheckMoment::kDeposed), observation);
  if (!raft.is_leader()) return;
  EvaluatePoints(IndexOf(CheckMoment::kElected), observation);
  MachineNotes& notes = NotesOf(machine);
  notes.terms_led.push_back(raft.term());
  notes.elected_at_us = view_.now_us;
}

void CoverageObserver::ObserveSnapshots(const Machine& machine, const server::Output& out,
                                        const Observation& observation) {
  MachineNotes& notes = NotesOf(machine);
  for (const server::Record& record : out.records) {
    const auto* base = std::get_if<raft::LogBase>(&record);
    if (base == nullptr) continue;
    EvaluatePoints(IndexOf(CheckMoment::kSnapshotInstalled), observation);
    notes.incoming_snapshot_index.reset();
  }
  if (was_snapshot_taken_) notes.snapshot_in_progress_index.reset();
  if (out.snapshot_slice && out.snapshot_slice->is_abandoned)
    notes.snapshot_in_progress_index.reset();
  if (out.snapshot_slice && out.snapshot_slice->is_first) {
    notes.snapshot_in_progress_index = out.snapshot_slice->snapshot.last_included.index;
  }
  if (!out.snapshot_reads.empty()) notes.outgoing_snapshot_term = machine.server->raft().term();
}

void CoverageObserver::ObserveReplies(const server::Output& out, Observation observation) {
  MachineNotes& notes = NotesOf(observation.machine);
  for (const protocol::Reply& reply : out.replies) {
    // Coverage points need the call.
    if (IsProgram(reply.to) || IsFromReplica(reply.to)) continue;
    if (IsGreedyReader(reply.to) || IsMemoryGuard(reply.to)) continue;
    RecordReplyKind(reply);
    observation.reply = &reply;
    EvaluatePoints(IndexOf(CheckMoment::kReplySent), observation);
    const auto* error = std::get_if<protocol::Error>(&reply.body);
    if (error != nullptr && error->reason == protocol::Reason::kStateDiverged) {
      notes.has_reported_suspected_divergence = !observation.raft().is_quarantined();
    }
    const protocol::ServedByNode* served = FindServedInfo(reply.body);
    const auto* follower =
        served == nullptr ? nullptr : std::get_if<protocol::ServedByFollower>(served);
    if (follower == nullptr || !follower->proved_index) continue;
    notes.highest_token_proved_index =
        std::max(notes.highest_token_proved_index, *follower->proved_index);
  }
}

void CoverageObserver::RecordReplyKind(const protocol::Reply& reply) {
  using Row = server::RywDecision;
  if (const auto* error = std::get_if<protocol::Error>(&reply.body)) {
    coverage_.replies.set(CoverageIndexOf(error->code));
    if (error->reason) coverage_.replies.set(CoverageIndexOf(*error->reason));
    const Call& call = *view_.clients.attempt(static_cast<uint32_t>(reply.to.msg_id)).call;
    if (RefusesSession(*error) && call.function == check::Function::kRywRead) {
      coverage_.replies.set(CoverageIndexOf(Row::kRefuseSession));
    }
  }
  if (reply.explanation) coverage_.replies.set(CoverageIndexOf(DecisionOf(*reply.explanation)));
  const protocol::ServedByNode* served = FindServedInfo(reply.body);
  if (served == nullptr) return;
  const auto mark_reached = [this](auto kind) { coverage_.replies.set(CoverageIndexOf(kind)); };
  std::visit(Overloaded{[&](const protocol::ServedByLeader& leader) {
                          mark_reached(leader.reason);
                          if (leader.reason == protocol::Reason::kFollowerBehind) {
                            mark_reached(Row::kForwardBehind);
                          }
                          if (leader.reason == protocol::Reason::kLeaderPreferred) {
                            mark_reached(Row::kForwardPreferred);
                          }
                        },
                        [&](const protocol::ServedByFollower& follower) {
                          if (follower.proved_index) mark_reached(protocol::Reason::kProvedByToken);
                        }},
             *served);
}

}  // namespace tidemark::simulation
