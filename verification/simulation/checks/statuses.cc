// Compares the answers to `status` with what the node was before and after the step.
#include <algorithm>
#include <variant>

#include "common/base/concat.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {

Machine::LogProgress Simulation::LogProgressOf(const Machine& machine) {
  const raft::Raft& raft = machine.server->raft();
  return {raft.term(), raft.log().last_index(), raft.commit_index(),
          machine.server->applied_index()};
}

// The request may have been any of the step's inputs.
void Simulation::CheckStatus(const Machine& machine, const server::Output& out,
                             const protocol::StatusOk& status) {
  const Machine::LogProgress& before = machine.progress_before_step;
  const Machine::LogProgress after = LogProgressOf(machine);
  const auto check_in_range = [&](const char* name, auto reported, auto low, auto high) {
    if (reported >= low && reported <= high) return;
    safety_checker_.RecordViolation(
        "status is true", Concat(machine.id, " says that its ", name, " is ", reported.value(),
                                 ", but it was from ", low.value(), " to ", high.value()));
  };
  Index min_last_index = before.last_index;
  Index max_last_index = std::max(before.last_index, after.last_index);
  bool is_new_incarnation = false;
  for (const server::Record& record : out.records) {
    if (const auto* entry = std::get_if<raft::EntryRef>(&record)) {
      min_last_index = std::min(min_last_index, (*entry)->position.index);
      max_last_index = std::max(max_last_index, (*entry)->position.index);
    }
    if (const auto* base = std::get_if<raft::LogBase>(&record)) {
      min_last_index = std::min(min_last_index, base->position.index);
    }
    is_new_incarnation = is_new_incarnation || std::holds_alternative<raft::NewIncarnation>(record);
  }
  if (!is_new_incarnation) check_in_range("term", status.term, before.term, after.term);
  check_in_range("last_index", status.last_index, min_last_index, max_last_index);
  check_in_range("commit_index", status.commit_index, before.commit_index, after.commit_index);
  check_in_range("applied_index", status.applied_index, before.applied_index, after.applied_index);
  check_in_range("snapshot_index", status.snapshot_index, Index(), after.applied_index);
  for (const protocol::PeerProgress& peer : status.peers) {
    check_in_range("match_index of a peer", peer.match_index, Index(), status.last_index);
  }
}

}  // namespace tidemark::simulation
