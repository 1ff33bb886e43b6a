// Replaces the history that clients have seen: either all disks are put back to an old copy at
// once, or one survivor's disk becomes a new cluster's and the other nodes come back empty. Raft
// guarantees nothing in that case. What must hold are the promises to the clients, which continue
// with their tokens, client ids and open writes.
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/assert.h"
#include "node/storage/node_storage.h"
#include "verification/simulation/clients/programs.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {

// Only once in a run, and only if there is a history.
bool Simulation::MayReplaceHistory() const {
  return !former_ && copy_ == nullptr && laws_.configuration() != nullptr;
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
  copy_->laws = laws_;
  copy_->ledger = ledger_;
  Tell("all disks are copied");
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
  const uint64_t common = copy_->laws.committed().size();
  ReplaceHistory(std::move(copy_->laws), std::move(copy_->ledger), common);
  copy_.reset();
  Tell("all disks are put back to their copies");
  for (Machine& machine : machines_) Start(&machine);
}

// Exactly the entries that the survivor has count as committed.
void Simulation::DoForce(Machine* survivor) {
  if (!MayReplaceHistory() || survivor->was_odd) return;
  StopAll();
  std::string problem;
  const std::optional<server::Recovered> found =
      survivor->disk.Force(OwnerOf(*survivor), chance_.Next(), &problem);
  if (!problem.empty()) laws_.Fail("Durability", absl::StrCat(survivor->id, ": ", problem));
  if (found) {
    CountPlayed(kForced);
    const std::vector<raft::EntryRef>& committed = laws_.committed();
    safety::RaftLaws laws;
    safety::Ledger ledger(plan_.writers);
    Term prev_term;
    uint64_t common = 0;
    const auto add = [&](const raft::EntryRef& entry) {
      laws.Append(survivor->id, entry, prev_term);
      laws.Commit(survivor->id, entry);
      ledger.Commit(entry);
      prev_term = entry->at.term;
      const uint64_t index = entry->at.index.value();
      const bool shared = index <= committed.size() && committed[index - 1]->at == entry->at;
      if (shared && common == index - 1) common = index;
    };
    for (uint64_t i = 0; i < found->log_base.index.value(); ++i) add(committed[i]);
    for (const raft::EntryRef& entry : found->log) add(entry);
    ReplaceHistory(std::move(laws), std::move(ledger), common);
    for (uint64_t i = common + 1; i <= ledger_.last_index(); ++i) {
      if (ledger_.at(i).is_command) clients_.Committed(i, ledger_.at(i));
    }
    Tell(absl::StrCat("the disk of ", survivor->id,
                      " becomes a new cluster's, all others are emptied"));
    for (Machine& other : machines_) {
      if (&other == survivor) continue;
      other.disk = SimulatedDisk(plan_.segment_bytes);
      other.was_odd = false;
      onlooker_.LostItsDisk(other);
    }
  }
  for (Machine& machine : machines_) Start(&machine);
}

// Also removes the messages that are under way.
void Simulation::StopAll() {
  EndDirection();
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

void Simulation::ReplaceHistory(safety::RaftLaws&& laws, safety::Ledger&& ledger, uint64_t common) {
  TM_ASSERT(!former_);
  TM_ASSERT(common <= ledger.last_index());
  clients_.Close();
  if (laws_.violation()) return;
  former_ = clients_.history();
  laws_ = std::move(laws);
  ledger_ = std::move(ledger);
  clients_.HistoryReplaced(common);
  if (programs_ != nullptr) programs_->HistoryMayBeLost();
}

}  // namespace tidemark::simulation
