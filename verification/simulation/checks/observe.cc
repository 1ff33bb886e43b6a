// Checks each step of a node by what it has changed.
#include <algorithm>
#include <iterator>
#include <variant>

#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {
namespace {

// States are only compared at every 16th index, because hashing one visits all writers.
constexpr uint64_t kStateCompareInterval = 16;

}  // namespace

void Simulation::ObserveStep(Machine* machine, const server::Output& out) {
  // Leaders are checked first: if a node leads that must not, then that is the cause, and what it
  // writes is only a symptom.
  ObserveLeader(*machine);
  const Index previous_last_index = machine->last_observed.last_index();
  for (const server::Record& record : out.records) {
    std::visit(
        Overloaded{[&](const raft::NewIncarnation& new_incarnation) {
                     machine->last_observed.new_incarnation = new_incarnation;
                   },
                   [&](const raft::EntryRef& entry) { ObserveAppend(machine, entry); },
                   [&](const raft::LogBase& base) {
                     machine->last_observed.base_index = base.position.index;
                     machine->last_observed.base_term = base.position.term;
                     machine->last_observed.entry_terms.clear();
                     machine->last_observed.last_config_index = {};
                   },
                   [&](const raft::HardState& state) { ObserveVote(*machine, state); },
                   // No safety check concerns these.
                   [](const server::WriterRegistrationRecord&) {},
                   [](const server::QuarantineRecord&) {}, [](const server::CommitHint&) {},
                   [](const server::RollbackRecord&) {}, [](const server::RemovalRecord&) {}},
        record);
  }
  machine->last_observed.term = machine->server->raft().term();
  machine->last_observed.is_leader = machine->server->raft().is_leader();
  if (has_diverged_states_) ObserveQuarantine(machine);
  ObserveCommits(machine, previous_last_index);
  if (machine->server->raft().removal_index() && !safety_checker_.WasRemoved(machine->member())) {
    safety_checker_.RecordViolation(
        "Removal", Concat(machine->id,
                          " takes itself for removed, but no committed configuration "
                          "says so"));
  }
}

void Simulation::RecordStep(const Machine& machine) {
  const raft::Raft& raft = machine.server->raft();
  recorder_->OnStep(now_us_, machine.number,
                    {raft.term().value(), raft.is_leader(), raft.commit_index().value(),
                     machine.server->applied_index().value()});
}

// Compares with what is on disk, because that was promised, whatever the node remembers of it.
void Simulation::ObserveVote(const Machine& machine, const raft::HardState& state) {
  // If the node has become another incarnation since, it has not voted yet.
  if (machine.last_observed.new_incarnation != machine.disk.durable().new_incarnation) return;
  const raft::HardState& durable_state = machine.disk.durable().hard_state;
  const bool changes_vote = state.term == durable_state.term &&
                            !durable_state.voted_for.id.empty() &&
                            state.voted_for != durable_state.voted_for;
  if (state.term >= durable_state.term && !changes_vote) return;
  safety_checker_.RecordViolation(
      "One Vote", Concat(machine.id, " voted for ", durable_state.voted_for.id, " in term ",
                         durable_state.term.value(), " and then for ", state.voted_for.id,
                         " in term ", state.term.value()));
}

void Simulation::ObserveAppend(Machine* machine, const raft::EntryRef& entry) {
  Machine::ObservedState& observed = machine->last_observed;
  const Index index = entry->position.index;
  const raft::Raft& raft = machine->server->raft();
  const bool appends_as_leader = machine->last_observed.is_leader && raft.is_leader() &&
                                 raft.term() == machine->last_observed.term;
  if (appends_as_leader) safety_checker_.OnLeaderAppend(machine->id, index, observed.last_index());
  if (index <= observed.base_index || index > observed.last_index().Next()) {
    return safety_checker_.RecordViolation(
        "Log Matching",
        Concat(machine->id, " left a gap before index ", index.value(), " of its log"));
  }
  safety_checker_.OnAppend(machine->id, entry, observed.TermAt(index.Prev()));
  observed.entry_terms.resize(index.value() - observed.base_index.value() - 1);
  observed.entry_terms.push_back(entry->position.term);
  if (ConfigurationIn(*entry) != nullptr) observed.last_config_index = index;
}

void Simulation::ObserveLeader(const Machine& machine) {
  const raft::Raft& raft = machine.server->raft();
  const Machine::ObservedState& observed = machine.last_observed;
  const bool was_elected =
      raft.is_leader() && !(observed.is_leader && observed.term == raft.term());
  if (observed.is_leader != raft.is_leader() && MustKeepLeader()) {
    FailUnstableLeader(Concat(machine.id, was_elected ? " is elected" : " loses its leadership"));
  }
  if (!was_elected) return;
  ++result_.election_count;
  safety_checker_.OnElected(machine.member(), raft.term(), raft.log());
  const raft::Configuration* configuration = raft.log().configuration();
  if (configuration == nullptr) {
    return safety_checker_.RecordViolation("Durable Votes",
                                           Concat(machine.id, " leads without a configuration"));
  }
  const bool is_bootstrap = raft.log().last_index() == Index(1);
  if (is_bootstrap && std::ssize(configuration->members) != plan_.founder_count) {
    return safety_checker_.RecordViolation(
        "Bootstrap", Concat(machine.id, " bootstraps a cluster of ", configuration->members.size(),
                            " nodes and not of all"));
  }
  const auto has_voted = [&](const Member& member) {
    return IsVoteOnDisk(member, machine.member(), raft.term());
  };
  if (safety::IsMajority(*configuration, has_voted)) return;
  safety_checker_.RecordViolation(
      "Durable Votes",
      Concat(machine.id, " leads in term ", raft.term().value(), " with the durable votes of ",
             safety::FormatVoterCount(*configuration, has_voted)));
}

void Simulation::ObserveCommits(Machine* machine, Index previous_last_index) {
  const raft::Raft& raft = machine->server->raft();
  Machine::ObservedState& observed = machine->last_observed;
  bool has_new_commit = false;
  // The entries in a snapshot were already seen as committed where the snapshot was taken.
  const Index compacted_index = raft.log().first_index().Prev();
  if (observed.commit_index < compacted_index && observed.commit_index < raft.commit_index()) {
    safety_checker_.OnCommitBySnapshot(machine->id, compacted_index);
    observed.commit_index = compacted_index;
  }
  for (; observed.commit_index < raft.commit_index();
       observed.commit_index = observed.commit_index.Next()) {
    const raft::EntryRef& entry = raft.log().At(observed.commit_index.Next());
    if (!safety_checker_.OnCommit(machine->id, entry)) continue;
    has_new_commit = true;
    clients_.OnCommitted(entry->position.index.value(), reference_executor_.Commit(entry));
  }
  if (has_new_commit) {
    CheckDurableCommit(*machine, safety_checker_.committed().back()->position, previous_last_index);
    CheckCommitOfOwnTerm(*machine, safety_checker_.committed().back()->position);
  }
  const Index applied_index = machine->server->applied_index();
  if (applied_index == observed.applied_index) return;
  observed.applied_index = applied_index;
  // After an installation the state is compared too, whatever its index is.
  const bool was_installed = applied_index == raft.log().base().index;
  const bool is_comparable = machine->server->has_keys() && !IsDiverged(*machine);
  if ((was_installed || applied_index.value() % kStateCompareInterval == 0) && is_comparable) {
    safety_checker_.OnApplied(machine->id, applied_index, machine->server->machine().Hash());
  }
}

// A leader counts by the latest configuration in its log, committed or not. It may have appended
// one in this step, after it had counted.
void Simulation::CheckDurableCommit(const Machine& machine, raft::LogPosition position,
                                    Index previous_last_index) {
  const raft::Log& log = machine.server->raft().log();
  const raft::Configuration* const latest_configuration = log.configuration();
  if (latest_configuration == nullptr) {
    return safety_checker_.RecordViolation("Durable Commit",
                                           "an entry is committed before any configuration is");
  }
  const Index index_before_step =
      std::clamp(previous_last_index, log.base().index, log.last_index());
  const raft::Configuration* const previous_configuration = log.ConfigurationAt(index_before_step);
  const auto has_entry_on_disk = [&](const Member& member) {
    return IsEntryOnDisk(member, position);
  };
  if (safety::IsMajority(*latest_configuration, has_entry_on_disk)) return;
  if (previous_configuration != nullptr &&
      safety::IsMajority(*previous_configuration, has_entry_on_disk)) {
    return;
  }
  safety_checker_.RecordViolation(
      "Durable Commit", Concat(machine.id, " takes index ", position.index.value(), " of term ",
                               position.term.value(), " for committed; it is on the disks of ",
                               safety::FormatVoterCount(*latest_configuration, has_entry_on_disk)));
}

// A leader may only commit entries of its own term by counting (§5.4.2, figure 8).
void Simulation::CheckCommitOfOwnTerm(const Machine& machine, raft::LogPosition position) {
  const raft::Raft& raft = machine.server->raft();
  if (!raft.is_leader() || raft.term() == position.term) return;
  safety_checker_.RecordViolation(
      "Commit of Own Term",
      Concat(machine.id, " leads in term ", raft.term().value(), " but commits index ",
             position.index.value(), " of term ", position.term.value(), " by counting copies"));
}

bool Simulation::IsEntryOnDisk(const Member& member, raft::LogPosition position) const {
  for (const Machine& machine : machines_) {
    if (machine.member() == member) return machine.disk.Contains(position);
  }
  return std::ranges::any_of(lost_disks_, [&](const auto& lost_disk) {
    return lost_disk.first == member && lost_disk.second.Contains(position);
  });
}

bool Simulation::IsVoteOnDisk(const Member& voter, const Member& leader, Term term) const {
  const auto has_voted = [&](const SimulatedDisk& disk) {
    const raft::HardState& state = disk.durable().hard_state;
    return state.term > term || (state.term == term && state.voted_for == leader);
  };
  for (const Machine& machine : machines_) {
    if (machine.member() == voter) return has_voted(machine.disk);
  }
  return std::ranges::any_of(lost_disks_, [&](const auto& lost_disk) {
    return lost_disk.first == voter && has_voted(lost_disk.second);
  });
}

}  // namespace tidemark::simulation
