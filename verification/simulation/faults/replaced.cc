// Replaces the history that clients have seen: either all disks are put back to an old copy at
// once, or one survivor's disk becomes a new cluster's and the other nodes come back empty. Raft
// guarantees nothing in that case. What must hold are the guarantees to the clients, which continue
// with their tokens, client ids and pending writes.
#include <memory>
#include <string>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/storage/node_storage.h"
#include "verification/simulation/clients/programs.h"
#include "verification/simulation/replicas/replicas.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {

// Only once in a run, and only if there is a history.
bool Simulation::MayReplaceHistory() const {
  return !replaced_history_ && cluster_copy_ == nullptr &&
         safety_checker_.configuration() != nullptr;
}

// Copies what all machines would find on their disks if they crashed now.
void Simulation::CopyDisks(uint32_t ordinal, int64_t duration_us) {
  if (!MayReplaceHistory()) return;
  cluster_copy_ = std::make_unique<ClusterCopy>();
  for (const Machine& machine : machines_) {
    cluster_copy_->disks.push_back(machine.disk.CrashedCopy(&random_));
    cluster_copy_->has_diverged.push_back(machine.has_diverged);
  }
  cluster_copy_->lost_disk_count = lost_disks_.size();
  cluster_copy_->safety_checker = safety_checker_;
  cluster_copy_->reference = reference_executor_;
  RecordFaultEvent("all disks are copied");
  ScheduleFaultTimer(duration_us, ordinal);
}

void Simulation::RestoreDisks() {
  if (cluster_copy_ == nullptr || replaced_history_) return;
  StopAllNodes();
  CountFault(kRestoredDisks);
  for (Machine& machine : machines_) {
    const auto number = static_cast<size_t>(machine.number);
    machine.disk = std::move(cluster_copy_->disks[number]);
    machine.has_diverged = cluster_copy_->has_diverged[number];
  }
  lost_disks_.erase(
      lost_disks_.begin() + static_cast<std::ptrdiff_t>(cluster_copy_->lost_disk_count),
      lost_disks_.end());
  const uint64_t common_index = cluster_copy_->safety_checker.committed().size();
  ReplaceHistory(std::move(cluster_copy_->safety_checker), std::move(cluster_copy_->reference),
                 common_index);
  cluster_copy_.reset();
  RecordFaultEvent("all disks are put back to their copies");
  for (Machine& machine : machines_) StartNode(&machine);
}

// Exactly the entries that the survivor has count as committed.
void Simulation::InjectForcedCluster(Machine* survivor) {
  if (!MayReplaceHistory() || survivor->has_diverged) return;
  StopAllNodes();
  std::string problem;
  const std::optional<server::RecoveredState> recovered =
      survivor->disk.ForceNewCluster(OwnerOf(*survivor), random_.Next(), &problem);
  if (!problem.empty()) {
    safety_checker_.RecordViolation("Durability", Concat(survivor->id, ": ", problem));
  }
  if (recovered) {
    CountFault(kForcedCluster);
    const std::vector<raft::EntryRef>& committed = safety_checker_.committed();
    safety::SafetyChecker safety_checker;
    safety::ReferenceExecutor reference(plan_.writer_limits);
    Term prev_term;
    uint64_t common_index = 0;
    const auto commit_entry = [&](const raft::EntryRef& entry) {
      safety_checker.OnAppend(survivor->id, entry, prev_term);
      safety_checker.OnCommit(survivor->id, entry);
      reference.Commit(entry);
      prev_term = entry->position.term;
      const uint64_t index = entry->position.index.value();
      const bool is_shared =
          index <= committed.size() && committed[index - 1]->position == entry->position;
      if (is_shared && common_index == index - 1) common_index = index;
    };
    for (uint64_t i = 0; i < recovered->log_base.index.value(); ++i) commit_entry(committed[i]);
    for (const raft::EntryRef& entry : recovered->log) commit_entry(entry);
    ReplaceHistory(std::move(safety_checker), std::move(reference), common_index);
    for (uint64_t i = common_index + 1; i <= reference_executor_.last_index(); ++i) {
      if (reference_executor_.at(i).is_command) clients_.OnCommitted(i, reference_executor_.at(i));
    }
    RecordFaultEvent(
        Concat("the disk of ", survivor->id, " becomes a new cluster's, all others are emptied"));
    for (Machine& other : machines_) {
      if (&other == survivor) continue;
      other.disk = SimulatedDisk(plan_.segment_bytes);
      other.has_diverged = false;
      coverage_observer_.OnDiskLost(other);
    }
  }
  for (Machine& machine : machines_) StartNode(&machine);
}

// Also removes the messages that are under way.
void Simulation::StopAllNodes() {
  EndFaultScript();
  for (Machine& machine : machines_) {
    if (machine.is_up()) StopNode(&machine);
    machine.disk_hung_until_us = 0;
    machine.disk.Unfill();
  }
  events_.RemoveIf([this](const Event& event) {
    if (event.kind == EventKind::kMessage) messages_in_flight_.Take(event.argument);
    if (event.kind == EventKind::kReplyArrival) replies_in_flight_.Take(event.argument);
    return event.kind == EventKind::kMessage || event.kind == EventKind::kReplyArrival ||
           event.kind == EventKind::kRequestArrival;
  });
}

void Simulation::ReplaceHistory(safety::SafetyChecker&& safety_checker,
                                safety::ReferenceExecutor&& reference, uint64_t common_index) {
  TM_ASSERT(!replaced_history_);
  TM_ASSERT(common_index <= reference.last_index());
  clients_.CompleteHistory();
  if (safety_checker_.violation()) return;
  replaced_history_ = clients_.history();
  replaced_at_us_ = now_us_;
  if (replicas_ != nullptr) replicas_->BeforeHistoryReplaced();
  safety_checker_ = std::move(safety_checker);
  reference_executor_ = std::move(reference);
  clients_.OnHistoryReplaced(common_index);
  if (programs_ != nullptr) programs_->AllowSessionRefusals();
}

}  // namespace tidemark::simulation
