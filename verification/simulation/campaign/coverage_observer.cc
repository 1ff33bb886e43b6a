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

size_t Number(When when) { return static_cast<size_t>(when); }

Relation RelationOf(std::optional<Term> of_message, Term of_node) {
  if (!of_message) return Relation::kNone;
  if (*of_message == of_node) return Relation::kSame;
  return *of_message < of_node ? Relation::kOlder : Relation::kNewer;
}

// Returns the first index at which `out` overwrites an entry of `seen`; nullopt if it overwrites
// none.
std::optional<Index> CutBy(const server::Output& out, const Machine::Seen& seen) {
  for (const server::Record& record : out.records) {
    if (std::holds_alternative<raft::LogBase>(record)) return std::nullopt;
    const auto* entry = std::get_if<raft::EntryRef>(&record);
    if (entry == nullptr) continue;
    const Index index = (*entry)->at.index;
    if (index <= seen.last() && index > seen.base) return index;
    return std::nullopt;
  }
  return std::nullopt;
}

// Returns whether any coverage point of When::kSteps can have been reached. Most steps of followers
// store and tell nothing.
bool IsOfInterest(const Machine& machine, size_t inputs, const server::Output& out) {
  return inputs > 1 || machine.seen.leads || machine.server->raft().leads() ||
         !out.records.empty() || !out.events.empty() || !out.replies.empty() || out.slice ||
         out.rolled_back;
}

StepOutcome OutcomeOf(const Machine& machine, Role role_before, const server::Output& out) {
  const raft::Raft& raft = machine.server->raft();
  if (raft.leads() && role_before != Role::kLeader) return StepOutcome::kLed;
  if (raft.role() == Role::kFollower && role_before != Role::kFollower)
    return StepOutcome::kDeposed;
  if (raft.term() > machine.seen.term) return StepOutcome::kTermRose;
  if (raft.commit_index() > machine.seen.commit_index) return StepOutcome::kCommitted;
  if (!out.records.empty() || !out.snapshot_chunks.empty()) return StepOutcome::kWrote;
  const bool answers = !out.send_now.empty() || !out.send_durable.empty() || !out.replies.empty();
  return answers || !out.snapshot_reads.empty() ? StepOutcome::kAnswered : StepOutcome::kNothing;
}

server::RywDecision RowOf(const protocol::Explanation& explanation) {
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
      return explanation.applied_index >= explanation.need ? Row::kServeAsLeader : Row::kConfirm;
    case Decision::kNoLeader:
      return Row::kWaitForLeader;
  }
  TM_ASSERT(false && "every decision is one of these");
  return Row::kRefuse;
}

const protocol::Served* ServedIn(const protocol::ReplyBody& body) {
  using Served = const protocol::Served*;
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

CoverageObserver::CoverageObserver(const Observables& around) : around_(around) {
  const absl::Span<const CoveragePoint> coverage_points = CoveragePoints();
  TM_ASSERT(coverage_points.size() <= kMaxCoveragePoints);
  for (size_t i = 0; i < coverage_points.size(); ++i) {
    const CoveragePoint& coverage_point = coverage_points[i];
    const bool arrives = coverage_point.when == When::kArrives;
    (arrives ? arriving_[coverage_point.body] : waiting_[Number(coverage_point.when)])
        .push_back({i, coverage_point.holds});
  }
}

Observation CoverageObserver::ObservationAt(const Machine& machine) const {
  return {around_, machine, notes_[static_cast<size_t>(machine.number)], role_before_, inputs_};
}

// A coverage point that was reached is not checked again in this run.
void CoverageObserver::Look(std::vector<Awaited>* awaited, const Observation& observation) {
  std::vector<Awaited>& waiting = *awaited;
  for (size_t i = 0; i < waiting.size();) {
    if (!waiting[i].holds(observation)) {
      ++i;
      continue;
    }
    reached_.coverage_points.set(waiting[i].number);
    news_.set(waiting[i].number);
    waiting[i] = waiting.back();
    waiting.pop_back();
  }
}

CoveragePointSet CoverageObserver::TakeNodeEvents() { return std::exchange(news_, {}); }

void CoverageObserver::Started(const Machine& machine, uint64_t boot_id) {
  Notes& notes = NotesOf(machine);
  notes.boot_id = boot_id;
  notes.led_before.insert(notes.led_before.end(), notes.led.begin(), notes.led.end());
  notes.led.clear();
  notes.takes_snapshot_at.reset();
  notes.is_sent.reset();
  notes.sends_snapshot_in = {};
  notes.proved = {};
  notes.was_in_doubt = false;
  role_before_ = Role::kFollower;
  inputs_ = 0;
  place_.reset();
  Look(Number(When::kStarts), ObservationAt(machine));
}

void CoverageObserver::Stops(const Machine& machine) {
  if (!machine.up()) return;
  Look(Number(When::kStops), ObservationAt(machine));
  NotesOf(machine).last_when_stopped = machine.seen.last();
}

void CoverageObserver::LostItsDisk(const Machine& machine) {
  Notes& notes = NotesOf(machine);
  notes = {};
  notes.came_back_empty = true;
}

void CoverageObserver::BeforeStep(const Machine& machine, absl::Span<const server::Input> inputs) {
  const raft::Raft& raft = machine.server->raft();
  role_before_ = raft.role();
  NotesOf(machine).transfers = raft.transfers();
  inputs_ = inputs.size();
  place_.reset();
  snapshot_taken_ = false;
  if (inputs.size() != 1) return;
  const auto* taken = std::get_if<server::SnapshotTaken>(&inputs[0]);
  snapshot_taken_ = taken != nullptr && taken->snapshot;
  const auto* message = std::get_if<server::PeerMessage>(&inputs[0]);
  if (message == nullptr) return;
  place_ = StepPlace{role_before_, KindOf(*message), RelationOf(TermOf(*message), raft.term())};
  Observation observation = ObservationAt(machine);
  observation.message = message;
  Look(&arriving_[NumberOfBody(*message)], observation);
  const auto* install = RaftBody<raft::InstallSnapshot>(*message);
  if (install == nullptr || install->term < raft.term()) return;
  Notes& notes = NotesOf(machine);
  notes.is_sent = install->chunk.snapshot.last_included.index;
  notes.is_sent_by = message->header.from.id;
  notes.is_sent_in = install->term;
}

void CoverageObserver::AfterStep(const Machine& machine, const server::Output& out) {
  if (place_) {
    place_->outcome = OutcomeOf(machine, role_before_, out);
    reached_.steps.set(NumberOf(*place_));
  }
  Observation observation = ObservationAt(machine);
  observation.out = &out;
  NoteSnapshots(machine, out, observation);
  NoteRole(machine, observation);
  if (!out.replies.empty()) NoteReplies(out, observation);
  if (const std::optional<Index> cut = CutBy(out, machine.seen)) {
    observation.cut_from = *cut;
    Look(Number(When::kCut), observation);
  }
  if (IsOfInterest(machine, inputs_, out)) Look(Number(When::kSteps), observation);
}

void CoverageObserver::NoteRole(const Machine& machine, const Observation& observation) {
  const raft::Raft& raft = machine.server->raft();
  const Machine::Seen& seen = machine.seen;
  const bool same = raft.leads() && seen.leads && raft.term() == seen.term;
  if (same || (!raft.leads() && !seen.leads)) return;
  if (seen.leads) Look(Number(When::kDeposed), observation);
  if (!raft.leads()) return;
  Look(Number(When::kElected), observation);
  Notes& notes = NotesOf(machine);
  notes.led.push_back(raft.term());
  notes.elected_us = around_.now_us;
}

void CoverageObserver::NoteSnapshots(const Machine& machine, const server::Output& out,
                                     const Observation& observation) {
  Notes& notes = NotesOf(machine);
  for (const server::Record& record : out.records) {
    const auto* base = std::get_if<raft::LogBase>(&record);
    if (base == nullptr) continue;
    Look(Number(When::kInstalled), observation);
    notes.is_sent.reset();
  }
  if (snapshot_taken_) notes.takes_snapshot_at.reset();
  if (out.slice && out.slice->abandoned) notes.takes_snapshot_at.reset();
  if (out.slice && out.slice->first) {
    notes.takes_snapshot_at = out.slice->snapshot.last_included.index;
  }
  if (!out.snapshot_reads.empty()) notes.sends_snapshot_in = machine.server->raft().term();
}

void CoverageObserver::NoteReplies(const server::Output& out, Observation observation) {
  Notes& notes = NotesOf(observation.machine);
  for (const protocol::Reply& reply : out.replies) {
    // Coverage points need the call.
    if (IsProgram(reply.to) || IsFromReplica(reply.to)) continue;
    if (IsGreedyReader(reply.to) || IsMemoryGuard(reply.to)) continue;
    NoteReply(reply);
    observation.reply = &reply;
    Look(Number(When::kReplies), observation);
    const auto* error = std::get_if<protocol::Error>(&reply.body);
    if (error != nullptr && error->reason == protocol::Reason::kStateDiverged) {
      notes.was_in_doubt = !observation.raft().quarantined();
    }
    const protocol::Served* served = ServedIn(reply.body);
    const auto* follower =
        served == nullptr ? nullptr : std::get_if<protocol::ServedByFollower>(served);
    if (follower == nullptr || !follower->proved_index) continue;
    notes.proved = std::max(notes.proved, *follower->proved_index);
  }
}

void CoverageObserver::NoteReply(const protocol::Reply& reply) {
  using Row = server::RywDecision;
  if (const auto* error = std::get_if<protocol::Error>(&reply.body)) {
    reached_.told.set(NumberOf(error->code));
    if (error->reason) reached_.told.set(NumberOf(*error->reason));
    const Call& call = *around_.clients.attempt(static_cast<uint32_t>(reply.to.request)).call;
    if (RefusesSession(*error) && call.function == check::Function::kRywRead) {
      reached_.told.set(NumberOf(Row::kRefuse));
    }
  }
  if (reply.explanation) reached_.told.set(NumberOf(RowOf(*reply.explanation)));
  const protocol::Served* served = ServedIn(reply.body);
  if (served == nullptr) return;
  const auto reach = [this](auto what) { reached_.told.set(NumberOf(what)); };
  std::visit(Overloaded{[&](const protocol::ServedByLeader& leader) {
                          reach(leader.reason);
                          if (leader.reason == protocol::Reason::kFollowerBehind)
                            reach(Row::kForwardBehind);
                          if (leader.reason == protocol::Reason::kLeaderPreferred)
                            reach(Row::kForwardPreferred);
                        },
                        [&](const protocol::ServedByFollower& follower) {
                          if (follower.proved_index) reach(protocol::Reason::kProvedByToken);
                        }},
             *served);
}

}  // namespace tidemark::simulation
