// Checks each step of a node by what it has changed.
#include <algorithm>
#include <iterator>
#include <variant>

#include "absl/strings/str_cat.h"
#include "common/base/overloaded.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {
namespace {

// States are only compared at every 16th index, because hashing one visits all writers.
constexpr uint64_t kCompareEvery = 16;

}  // namespace

void Simulation::Observe(Machine* machine, const server::Output& out) {
  // Leaders are checked first: if a node leads that must not, then that is the cause, and what it
  // writes is only a symptom.
  ObserveLeader(*machine);
  const Index last_before = machine->seen.last();
  for (const server::Record& record : out.records) {
    std::visit(Overloaded{[&](const raft::NewIncarnation& begun) {
                            machine->seen.new_incarnation = begun;
                          },
                          [&](const raft::EntryRef& entry) { ObserveAppend(machine, entry); },
                          [&](const raft::LogBase& base) {
                            machine->seen.base = base.position.index;
                            machine->seen.base_term = base.position.term;
                            machine->seen.log.clear();
                            machine->seen.last_configuration = {};
                          },
                          [&](const raft::HardState& state) { ObserveVote(*machine, state); },
                          // No safety check concerns these.
                          [](const server::WriterNumber&) {}, [](const server::Quarantine&) {},
                          [](const server::CommitHint&) {}, [](const server::RolledBack&) {},
                          [](const server::Removal&) {}},
               record);
  }
  machine->seen.term = machine->server->raft().term();
  machine->seen.leads = machine->server->raft().leads();
  if (odd_states_) ObserveQuarantine(machine);
  ObserveCommits(machine, last_before);
  if (machine->server->raft().removed_at() && !safety_checker_.WasRemoved(machine->member())) {
    safety_checker_.Fail("Removal",
                         absl::StrCat(machine->id,
                                      " takes itself for removed, but no committed configuration "
                                      "says so"));
  }
}

void Simulation::RecordStep(const Machine& machine) {
  const raft::Raft& raft = machine.server->raft();
  recorder_->Stepped(now_us_, machine.number,
                     {raft.term().value(), raft.leads(), raft.commit_index().value(),
                      machine.server->applied().value()});
}

// Compares with what is on disk, because that was promised, whatever the node remembers of it.
void Simulation::ObserveVote(const Machine& machine, const raft::HardState& state) {
  // If the node has become another incarnation since, it has not voted yet.
  if (machine.seen.new_incarnation != machine.disk.durable().new_incarnation) return;
  const raft::HardState& before = machine.disk.durable().hard_state;
  const bool again = state.term == before.term && !before.voted_for.id.empty() &&
                     state.voted_for != before.voted_for;
  if (state.term >= before.term && !again) return;
  safety_checker_.Fail(
      "One Vote",
      absl::StrCat(machine.id, " voted for ", before.voted_for.id, " in term ", before.term.value(),
                   " and then for ", state.voted_for.id, " in term ", state.term.value()));
}

void Simulation::ObserveAppend(Machine* machine, const raft::EntryRef& entry) {
  Machine::Seen& seen = machine->seen;
  const Index index = entry->at.index;
  const raft::Raft& raft = machine->server->raft();
  const bool own = machine->seen.leads && raft.leads() && raft.term() == machine->seen.term;
  if (own) safety_checker_.AppendAsLeader(machine->id, index, seen.last());
  if (index <= seen.base || index > seen.last().Next()) {
    return safety_checker_.Fail(
        "Log Matching",
        absl::StrCat(machine->id, " left a gap before index ", index.value(), " of its log"));
  }
  safety_checker_.Append(machine->id, entry, seen.TermAt(index.Prev()));
  seen.log.resize(index.value() - seen.base.value() - 1);
  seen.log.push_back(entry->at.term);
  if (ConfigurationIn(*entry) != nullptr) seen.last_configuration = index;
}

void Simulation::ObserveLeader(const Machine& machine) {
  const raft::Raft& raft = machine.server->raft();
  const Machine::Seen& seen = machine.seen;
  const bool elected = raft.leads() && !(seen.leads && seen.term == raft.term());
  if (seen.leads != raft.leads() && MustKeepLeader()) {
    FailSteadyLeader(absl::StrCat(machine.id, elected ? " is elected" : " loses its leadership"));
  }
  if (!elected) return;
  ++result_.elections;
  safety_checker_.Lead(machine.member(), raft.term(), raft.log());
  const raft::Configuration* configuration = raft.log().configuration();
  if (configuration == nullptr) {
    return safety_checker_.Fail("Durable Votes",
                                absl::StrCat(machine.id, " leads without a configuration"));
  }
  const bool bootstraps = raft.log().last_index() == Index(1);
  if (bootstraps && std::ssize(configuration->members) != plan_.founders) {
    return safety_checker_.Fail(
        "Bootstrap", absl::StrCat(machine.id, " bootstraps a cluster of ",
                                  configuration->members.size(), " nodes and not of all"));
  }
  const auto voted = [&](const Member& member) {
    return VoteOnDisk(member, machine.member(), raft.term());
  };
  if (safety::IsMajority(*configuration, voted)) return;
  safety_checker_.Fail(
      "Durable Votes",
      absl::StrCat(machine.id, " leads in term ", raft.term().value(),
                   " with the durable votes of ", safety::TallyText(*configuration, voted)));
}

void Simulation::ObserveCommits(Machine* machine, Index last_before) {
  const raft::Raft& raft = machine->server->raft();
  Machine::Seen& seen = machine->seen;
  bool is_new = false;
  // The entries in a snapshot were already seen as committed where the snapshot was taken.
  const Index in_log = raft.log().first_index().Prev();
  if (seen.commit_index < in_log && seen.commit_index < raft.commit_index()) {
    safety_checker_.CommitBySnapshot(machine->id, in_log);
    seen.commit_index = in_log;
  }
  for (; seen.commit_index < raft.commit_index(); seen.commit_index = seen.commit_index.Next()) {
    const raft::EntryRef& entry = raft.log().At(seen.commit_index.Next());
    if (!safety_checker_.Commit(machine->id, entry)) continue;
    is_new = true;
    clients_.Committed(entry->at.index.value(), reference_.Commit(entry));
  }
  if (is_new) {
    CheckDurableCommit(*machine, safety_checker_.committed().back()->at, last_before);
    CheckCommitOfOwnTerm(*machine, safety_checker_.committed().back()->at);
  }
  const Index applied = machine->server->applied();
  if (applied == seen.applied) return;
  seen.applied = applied;
  // After an installation the state is compared too, whatever its index is.
  const bool installed = applied == raft.log().base().index;
  const bool is_comparable = machine->server->has_keys() && !IsOdd(*machine);
  if ((installed || applied.value() % kCompareEvery == 0) && is_comparable) {
    safety_checker_.State(machine->id, applied, machine->server->machine().Hash());
  }
}

// A leader counts by the latest configuration in its log, committed or not. It may have appended
// one in this step, after it had counted.
void Simulation::CheckDurableCommit(const Machine& machine, raft::LogPosition at,
                                    Index last_before) {
  const raft::Log& log = machine.server->raft().log();
  const raft::Configuration* const now = log.configuration();
  if (now == nullptr) {
    return safety_checker_.Fail("Durable Commit",
                                "an entry is committed before any configuration is");
  }
  const Index then = std::clamp(last_before, log.base().index, log.last_index());
  const raft::Configuration* const before = log.ConfigurationAt(then);
  const auto has = [&](const Member& member) { return OnDisk(member, at); };
  if (safety::IsMajority(*now, has)) return;
  if (before != nullptr && safety::IsMajority(*before, has)) return;
  safety_checker_.Fail(
      "Durable Commit",
      absl::StrCat(machine.id, " takes index ", at.index.value(), " of term ", at.term.value(),
                   " for committed; it is on the disks of ", safety::TallyText(*now, has)));
}

// A leader may only commit entries of its own term by counting (§5.4.2, figure 8).
void Simulation::CheckCommitOfOwnTerm(const Machine& machine, raft::LogPosition at) {
  const raft::Raft& raft = machine.server->raft();
  if (!raft.leads() || raft.term() == at.term) return;
  safety_checker_.Fail(
      "Commit of Own Term",
      absl::StrCat(machine.id, " leads in term ", raft.term().value(), " but commits index ",
                   at.index.value(), " of term ", at.term.value(), " by counting copies"));
}

bool Simulation::OnDisk(const Member& member, raft::LogPosition at) const {
  for (const Machine& machine : machines_) {
    if (machine.member() == member) return machine.disk.Holds(at);
  }
  return std::any_of(lost_disks_.begin(), lost_disks_.end(), [&](const auto& lost) {
    return lost.first == member && lost.second.Holds(at);
  });
}

bool Simulation::VoteOnDisk(const Member& voter, const Member& leader, Term term) const {
  const auto voted = [&](const SimulatedDisk& disk) {
    const raft::HardState& state = disk.durable().hard_state;
    return state.term > term || (state.term == term && state.voted_for == leader);
  };
  for (const Machine& machine : machines_) {
    if (machine.member() == voter) return voted(machine.disk);
  }
  return std::any_of(lost_disks_.begin(), lost_disks_.end(),
                     [&](const auto& lost) { return lost.first == voter && voted(lost.second); });
}

}  // namespace tidemark::simulation
