// Replaces the history that clients have seen: either all disks are put back to an old copy at
// once, or one survivor's disk becomes a new cluster's and the other nodes come back empty. Raft
// guarantees nothing in that case. What must hold are the guarantees to the clients, which continue
// with their tokens, client ids and open writes.
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/assert.h"
#include "node/storage/node_storage.h"
#include "verification/simulation/clients/programs.h"
#include "verification/simulation/replicas/replicas.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {

// Only once in a run, and only if there is a history.
bool Simulation::MayReplaceHistory() const {
  return !former_ && copy_ == nullptr && safety_checker_.configuration() != nullptr;
}

// Copies what all machines would find on their disks if they crashed now.
void Simulation::CopyDisks(uint32_t ordinal, int64_t span_us) {
  if (!MayReplaceHistory()) return;
  copy_ = std::make_unique<Copy>();
  for (const Machine& machine : machines_) {
    copy_->disks.push_back(machine.disk.Copy(&chance_));
    copy_->was_odd.push_back(machine.was_odd);
  }
  copy_->lost_disks = lost_disks_.size();
  copy_->safety_checker = safety_checker_;
  copy_->reference = reference_;
  Emit("all disks are copied");
  UndoAfter(span_us, ordinal);
}

void Simulation::RestoreDisks() {
  if (copy_ == nullptr || former_) return;
  StopAll();
  CountPlayed(kRestored);
  for (Machine& machine : machines_) {
    const auto number = static_cast<size_t>(machine.number);
    machine.disk = std::move(copy_->disks[number]);
    machine.was_odd = copy_->was_odd[number];
  }
  lost_disks_.erase(lost_disks_.begin() + static_cast<std::ptrdiff_t>(copy_->lost_disks),
                    lost_disks_.end());
  const uint64_t common = copy_->safety_checker.committed().size();
  ReplaceHistory(std::move(copy_->safety_checker), std::move(copy_->reference), common);
  copy_.reset();
  Emit("all disks are put back to their copies");
  for (Machine& machine : machines_) Start(&machine);
}

// Exactly the entries that the survivor has count as committed.
void Simulation::DoForce(Machine* survivor) {
  if (!MayReplaceHistory() || survivor->was_odd) return;
  StopAll();
  std::string problem;
  const std::optional<server::Recovered> found =
      survivor->disk.Force(OwnerOf(*survivor), chance_.Next(), &problem);
  if (!problem.empty())
    safety_checker_.Fail("Durability", absl::StrCat(survivor->id, ": ", problem));
  if (found) {
    CountPlayed(kForced);
    const std::vector<raft::EntryRef>& committed = safety_checker_.committed();
    safety::SafetyChecker safety_checker;
    safety::ReferenceExecutor reference(plan_.writers);
    Term prev_term;
    uint64_t common = 0;
    const auto add = [&](const raft::EntryRef& entry) {
      safety_checker.Append(survivor->id, entry, prev_term);
      safety_checker.Commit(survivor->id, entry);
      reference.Commit(entry);
      prev_term = entry->at.term;
      const uint64_t index = entry->at.index.value();
      const bool shared = index <= committed.size() && committed[index - 1]->at == entry->at;
      if (shared && common == index - 1) common = index;
    };
    for (uint64_t i = 0; i < found->log_base.index.value(); ++i) add(committed[i]);
    for (const raft::EntryRef& entry : found->log) add(entry);
    ReplaceHistory(std::move(safety_checker), std::move(reference), common);
    for (uint64_t i = common + 1; i <= reference_.last_index(); ++i) {
      if (reference_.at(i).is_command) clients_.Committed(i, reference_.at(i));
    }
    Emit(absl::StrCat("the disk of ", survivor->id,
                      " becomes a new cluster's, all others are emptied"));
    for (Machine& other : machines_) {
      if (&other == survivor) continue;
      other.disk = SimulatedDisk(plan_.segment_bytes);
      other.was_odd = false;
      coverage_observer_.LostItsDisk(other);
    }
  }
  for (Machine& machine : machines_) Start(&machine);
}

// Also removes the messages that are under way.
void Simulation::StopAll() {
  EndFaultScript();
  for (Machine& machine : machines_) {
    if (machine.up()) Stop(&machine);
    machine.hung_until_us = 0;
    machine.disk.Free();
  }
  events_.Drop([this](const Event& event) {
    if (event.kind == EventKind::kMessage) post_.Take(event.what);
    if (event.kind == EventKind::kReply) answers_.Take(event.what);
    return event.kind == EventKind::kMessage || event.kind == EventKind::kReply ||
           event.kind == EventKind::kArrival;
  });
}

void Simulation::ReplaceHistory(safety::SafetyChecker&& safety_checker,
                                safety::ReferenceExecutor&& reference, uint64_t common) {
  TM_ASSERT(!former_);
  TM_ASSERT(common <= reference.last_index());
  clients_.Close();
  if (safety_checker_.violation()) return;
  former_ = clients_.history();
  replaced_at_us_ = now_us_;
  if (replicas_ != nullptr) replicas_->HistoryIsReplaced();
  safety_checker_ = std::move(safety_checker);
  reference_ = std::move(reference);
  clients_.HistoryReplaced(common);
  if (programs_ != nullptr) programs_->HistoryMayBeLost();
}

}  // namespace tidemark::simulation
