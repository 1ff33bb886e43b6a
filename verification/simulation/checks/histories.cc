// Follows each machine's log through the tree of all histories, in runs that have programs.
#include <variant>

#include "absl/strings/str_cat.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {

void Simulation::TraceStart(Machine* machine, const server::Recovered& recovered) {
  TraceBase(machine, recovered.log_base.index, *recovered.machine);
  for (const raft::EntryRef& entry : recovered.log) TraceEntry(machine, entry);
}

void Simulation::TraceStep(Machine* machine, const server::Output& out) {
  for (const server::Record& record : out.records) {
    if (const auto* entry = std::get_if<raft::EntryRef>(&record)) TraceEntry(machine, *entry);
    if (const auto* base = std::get_if<raft::LogBase>(&record)) {
      TraceBase(machine, base->position.index, machine->server->machine());
    }
  }
}

// The log goes on after `base`, and `state` is that of a snapshot which reaches at least so far.
void Simulation::TraceBase(Machine* machine, Index base, const kv::StateMachine& state) {
  machine->history = {};
  if (!base) return;
  if (const auto place = histories_.Find(state.history().At(base.value()))) {
    machine->history = *place;
    return;
  }
  safety_checker_.Fail("Log Matching",
                       absl::StrCat("the snapshot of ", machine->id, " up to index ", base.value(),
                                    " belongs to no history"));
}

void Simulation::TraceEntry(Machine* machine, const raft::EntryRef& entry) {
  if (const auto place = histories_.Append(machine->history, entry)) {
    machine->history = *place;
    return;
  }
  safety_checker_.Fail(
      "Log Matching", absl::StrCat(machine->id, " has spliced two histories: the leader of term ",
                                   entry->at.term.value(), " wrote index ", entry->at.index.value(),
                                   " after other entries"));
}

}  // namespace tidemark::simulation
