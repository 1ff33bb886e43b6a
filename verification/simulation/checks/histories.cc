// Follows each machine's log through the tree of all histories, in runs that have programs.
#include <variant>

#include "common/base/concat.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {

void Simulation::TrackRecoveredLog(Machine* machine, const server::RecoveredState& recovered) {
  TrackLogBase(machine, recovered.log_base.index, *recovered.machine);
  for (const raft::EntryRef& entry : recovered.log) TrackLogEntry(machine, entry);
}

void Simulation::TrackLogChanges(Machine* machine, const server::Output& out) {
  for (const server::Record& record : out.records) {
    if (const auto* entry = std::get_if<raft::EntryRef>(&record)) TrackLogEntry(machine, *entry);
    if (const auto* base = std::get_if<raft::LogBase>(&record)) {
      TrackLogBase(machine, base->position.index, machine->server->machine());
    }
  }
}

// The log goes on after `base`, and `state` is that of a snapshot which reaches at least so far.
void Simulation::TrackLogBase(Machine* machine, Index base, const kv::StateMachine& state) {
  machine->log_end_in_history = {};
  if (!base) return;
  if (const auto position = history_tree_.Find(state.history().TokenAt(base.value()))) {
    machine->log_end_in_history = *position;
    return;
  }
  safety_checker_.RecordViolation(
      "Log Matching", Concat("the snapshot of ", machine->id, " up to index ", base.value(),
                             " belongs to no history"));
}

void Simulation::TrackLogEntry(Machine* machine, const raft::EntryRef& entry) {
  if (const auto position = history_tree_.Append(machine->log_end_in_history, entry)) {
    machine->log_end_in_history = *position;
    return;
  }
  safety_checker_.RecordViolation(
      "Log Matching", Concat(machine->id, " has spliced two histories: the leader of term ",
                             entry->position.term.value(), " wrote index ",
                             entry->position.index.value(), " after other entries"));
}

}  // namespace tidemark::simulation
