// Compares the answers to `status` with what the node was before and after the step.
#include <algorithm>
#include <variant>

#include "absl/strings/str_cat.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {

Machine::Figures Simulation::FiguresOf(const Machine& machine) {
  const raft::Raft& raft = machine.server->raft();
  return {raft.term(), raft.log().last_index(), raft.commit_index(), machine.server->applied()};
}

// The request may have been any of the step's inputs.
void Simulation::CheckStatus(const Machine& machine, const server::Output& out,
                             const protocol::StatusOk& status) {
  const Machine::Figures& before = machine.before_step;
  const Machine::Figures after = FiguresOf(machine);
  const auto check = [&](const char* name, auto output, auto low, auto high) {
    if (output >= low && output <= high) return;
    safety_checker_.Fail("status is true",
                         absl::StrCat(machine.id, " says that its ", name, " is ", output.value(),
                                      ", but it was from ", low.value(), " to ", high.value()));
  };
  Index shortest = before.last;
  Index longest = std::max(before.last, after.last);
  bool is_reborn = false;
  for (const server::Record& record : out.records) {
    if (const auto* entry = std::get_if<raft::EntryRef>(&record)) {
      shortest = std::min(shortest, (*entry)->at.index);
      longest = std::max(longest, (*entry)->at.index);
    }
    if (const auto* base = std::get_if<raft::LogBase>(&record)) {
      shortest = std::min(shortest, base->position.index);
    }
    is_reborn = is_reborn || std::holds_alternative<raft::NewIncarnation>(record);
  }
  if (!is_reborn) check("term", status.term, before.term, after.term);
  check("last_index", status.last_index, shortest, longest);
  check("commit_index", status.commit_index, before.committed, after.committed);
  check("applied_index", status.applied_index, before.applied, after.applied);
  check("snapshot_index", status.snapshot_index, Index(), after.applied);
  for (const protocol::PeerProgress& peer : status.peers) {
    check("match_index of a peer", peer.match_index, Index(), status.last_index);
  }
}

}  // namespace tidemark::simulation
