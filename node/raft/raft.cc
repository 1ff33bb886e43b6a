#include "node/raft/raft.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "common/base/short_text.h"
#include "node/raft/terms.h"

namespace tidemark::raft {

namespace {

Log LogOf(Restored* restored) {
  std::optional<Configuration> configuration = std::move(restored->configuration);
  if (!configuration && restored->snapshot) configuration = restored->snapshot->configuration;
  return Log(std::move(restored->log), restored->base, std::move(configuration), restored->hashes);
}

}  // namespace

Ready::Ready() = default;
Ready::Ready(const Ready&) = default;
Ready::Ready(Ready&&) noexcept = default;
Ready& Ready::operator=(const Ready&) = default;
Ready& Ready::operator=(Ready&&) noexcept = default;
Ready::~Ready() = default;

bool Ready::empty() const {
  return records.empty() && send_now.empty() && send_durable.empty() && confirmed_reads.empty() &&
         lost_reads.empty() && snapshot_chunks.empty() && snapshot_reads.empty() &&
         log_reads.empty() && !kept_snapshots && !contradicted && events.empty();
}

Raft::Raft(Identity identity, const Options& options, Restored restored, Random* random, Time now)
    : identity_(std::move(identity)),
      options_(options),
      random_(random),
      hard_state_(std::move(restored.hard_state)),
      log_(LogOf(&restored)),
      snapshot_(std::move(restored.snapshot)),
      removed_at_(restored.removed_at),
      timeouts_({options.election_timeout_min, options.election_timeout_max}) {
  TM_ASSERT(std::is_sorted(identity_.node_ids.begin(), identity_.node_ids.end()));
  TM_ASSERT(identity_.self.incarnation);
  TM_ASSERT(identity_.boot_id);
  TM_ASSERT(options_.election_timeout_min <= options_.election_timeout_max);
  // An entry proves that its term has begun, even if the node crashed before it stored the term.
  if (log_.last().term > hard_state_.term) SetHardState({log_.last().term, {}});
  if (hard_state_.term >= kHighestTerm) {
    Report(TermsExhausted{hard_state_.term});
  }
  durable_index_ = log_.last_index();
  commit_index_ = log_.base().index;
  if (snapshot_ && snapshot_index() >= commit_index_) {
    TM_ASSERT(log_.Matches(snapshot_->last_included));
    commit_index_ = snapshot_->last_included.index;
    // If the hashes differ, the node crashed while replacing a different log history with this
    // snapshot. Finish the replacement.
    if (Differ(log_.HashAt(commit_index_), restored.hashes.At(commit_index_))) {
      Replace(*snapshot_, restored.hashes);
      restored.committed = commit_index_;
    }
  }
  TM_ASSERT(restored.committed <= log_.last_index());
  CommitUpTo(restored.committed);
  AdvanceReadableBase();
  if (!removed_at_) BecomeFollower({.election_deadline = DrawElectionDeadline(now)});
  if (MayCampaign() && alone()) StartElection(now);
  if (unbootstrapped() && identity_.node_ids.size() == 1) Bootstrap(now);
  ReportIfUnlisted();
  if (removed_at_) Report(WasRemoved{cluster(), removed_at_});
  CheckInvariants(*this, &last_checked_);
}

Raft::~Raft() = default;

Admission Raft::Admit(Time now, const Header& header, const Body* body) {
  if (lost_entry_ || removed_at_) return Admission::kRefused;
  // Never answer a refusal with a refusal, or two nodes would loop forever. A Ping needs no
  // refusal, because the heartbeat that accompanies it gets one.
  const bool may_answer =
      body == nullptr || (!IsRefusal(*body) && !std::holds_alternative<Ping>(*body));
  if (!SameText(header.to.id, self().id) || !Knows(header, body)) return Admission::kRefused;
  // A node without a log joins the cluster of any leader that contacts it.
  const bool joins = HasNothing() && body != nullptr && IsLeaders(*body);
  const bool foreign = header.cluster && cluster() && header.cluster != cluster() && !joins;
  // Tell a removed sender of its removal, even if its message is addressed to an old identity
  // (incarnation) of this node. Otherwise, once every member has a new identity, no member would
  // ever tell the sender.
  if (!foreign && RefusesRemoved(header, body)) {
    // A node whose own state or log is in doubt must not tell another node that it was removed.
    if (may_answer && !quarantined_ && !contradicted_) {
      Send(header.from, Removed{commit_index_, log_.RecentTermsAt(commit_index_)},
           &ready_.send_now);
    }
    return Admission::kRefused;
  }
  if (header.to.incarnation && header.to.incarnation != self().incarnation) {
    // Refuse a message that was meant for this node before it lost its data (an earlier
    // incarnation), because it no longer has those votes and acknowledgements.
    if (may_answer) Send(header.from, WrongIncarnation{}, &ready_.send_now);
    return Admission::kRefused;
  }
  if (foreign) {
    Report(RefusedOtherCluster{header.from.id, header.cluster, cluster()});
    if (may_answer) Send(header.from, WrongCluster{}, &ready_.send_now);
    return Admission::kRefused;
  }
  if (header.cluster && log_.empty()) adopted_cluster_ = header.cluster;
  UpdateIncarnation(now, header.from);
  return Admission::kAdmitted;
}

// Returns whether to accept messages from the sender. Any node of this cluster is accepted, even an
// unknown one, because this node may lack the entry that added it. Such a node may need this node's
// vote, or be its leader.
bool Raft::Knows(const Header& header, const Body* body) const {
  if (!header.from.incarnation || SameText(header.from.id, self().id)) return false;
  const bool of_cluster = header.cluster && header.cluster == cluster();
  const bool leads_here = header.cluster && log_.empty() && body != nullptr && IsLeaders(*body);
  return of_cluster || leads_here || IsPeer(header.from.id);
}

// Returns whether to refuse the sender because its removal is committed. A removed leader's
// messages are still accepted, so that it can hand over its leadership.
bool Raft::RefusesRemoved(const Header& header, const Body* body) const {
  const Configuration* committed = CommittedConfiguration();
  if (committed == nullptr || !committed->HasRemoved(header.from)) return false;
  return header.from != MemberFor(leader()) && (body == nullptr || !IsLeaders(*body));
}

void Raft::Receive(Time now, const Header& header, Body body) {
  if (!BelievesTerm(header, body)) return;
  std::visit(Overloaded{[&](AppendEntries& m) { HandleAppendEntries(now, header, m); },
                        [&](const CommitNotice& m) { HandleCommitNotice(now, header, m); },
                        [&](const AppendReply& m) { HandleAppendReply(now, header, m); },
                        [&](const RequestVote& m) { HandleRequestVote(now, header, m); },
                        [&](const Vote& m) { HandleVote(now, header, m); },
                        [&](const RequestBootstrap& m) { HandleRequestBootstrap(now, header, m); },
                        [&](const BootstrapWanted& m) { HandleBootstrapWanted(now, header, m); },
                        [&](InstallSnapshot& m) { HandleInstallSnapshot(now, header, m); },
                        [&](const InstallReply& m) { HandleInstallReply(now, header, m); },
                        [&](const NewerTerm& m) { HandleNewerTerm(now, m); },
                        [&](const Unlisted& m) { HandleUnlisted(now, header, m); },
                        [&](const Rollback& m) { HandleRollback(now, header, m); },
                        [&](const TimeoutNow& m) { HandleTimeoutNow(now, header, m); },
                        [&](const Ping& m) { HandlePing(now, header, m); },
                        [&](const Pong& m) { HandlePong(now, header, m); },
                        [&](const Removed& m) {
                          // A removed node without a log can rejoin at once, with a new identity.
                          if (log_.empty()) return HandleUnlisted(now, header, Unlisted{});
                          HandleRemoved(header, m);
                        },
                        [&](const WrongCluster&) { Report(RefusedByOtherCluster{header.from.id}); },
                        // The message carries only the sender's incarnation, which Admit has
                        // recorded.
                        [](const WrongIncarnation&) {}},
             body);
}

void Raft::PassDeadlines(Time now) {
  if (leads() && ReadRoundDeadline() <= now) {
    ConfirmReads(now);
    if (deadline() > now) return;
  }
  if (leads()) return PassLeaderDeadlines(now);
  if (deadline() <= now) PassElectionDeadline(now);
}

void Raft::Persisted(Time now, uint64_t sequence) {
  persisted_sequence_ = std::max(persisted_sequence_, sequence);
  while (!unpersisted_.empty() && unpersisted_.front().sequence <= sequence) {
    durable_index_ = std::max(durable_index_, unpersisted_.front().last_index);
    unpersisted_.pop_front();
  }
  free_space_.Persisted(sequence);
  if (std::holds_alternative<Candidate>(role_)) {
    if (std::get<Candidate>(role_).election_kind == ElectionKind::kBootstrap) {
      CountBootstrapVotes(now);
    } else {
      CountVotes(now);
    }
  }
  if (leads()) AdvanceCommit(now);
}

Ready* Raft::CollectReady(uint64_t sequence) {
  if (leads()) ContinueChange();
  if (leads()) SendAppends();
  NoticeRemoval();
  if (lost_entry_ || removed_at_) {
    ready_.send_now.clear();
    ready_.send_durable.clear();
  }
  if (hard_state_changed_ || incarnation_changed_) RecordIdentity(sequence);
  if (log_changed_) {
    TM_ASSERT(unpersisted_.empty() || unpersisted_.back().sequence <= sequence);
    unpersisted_.push_back({sequence, log_.last_index()});
    log_changed_ = false;
  }
  if (!ready_.records.empty()) {
    written_sequence_ = sequence;
    ReportIfUnlisted();
  }
  free_space_.EndStep(sequence);
  CompactLog();
  AdvanceReadableBase();
  UpdateKeptSnapshots();
  ReportLeaderChange();
  if (auto* leader = std::get_if<Leader>(&role_); leader != nullptr && !leader->quorum_deadline) {
    leader->quorum_deadline = QuorumDeadline();
  }
  CheckInvariants(*this, &last_checked_);
  return &ready_;
}

// Inserts the records of a new incarnation and of the hard state before this step's log records.
void Raft::RecordIdentity(uint64_t sequence) {
  auto& records = ready_.records;
  if (std::exchange(hard_state_changed_, false)) {
    records.insert(records.begin(), hard_state_);
    auto* candidate = std::get_if<Candidate>(&role_);
    const bool voted = candidate != nullptr && candidate->election_kind != ElectionKind::kPreVote;
    if (voted) candidate->own_vote_sequence = sequence;
  }
  if (std::exchange(incarnation_changed_, false)) {
    records.insert(records.begin(), NewIncarnation{identity_.self.incarnation});
  }
}

void Raft::Send(const Member& to, Body&& body, std::vector<Message>* out) {
  out->emplace_back(self(), to, ClusterInHeaders(), std::move(body));
}

// Only a node with a log puts its cluster's id on messages.
ClusterId Raft::ClusterInHeaders() const {
  return log_.configuration() != nullptr ? cluster() : ClusterId();
}

void Raft::Reply(const Header& header, Body body) {
  Send(header.from, std::move(body), &ready_.send_durable);
}

void Raft::SetHardState(HardState hard_state) {
  hard_state_ = std::move(hard_state);
  hard_state_changed_ = true;
}

// "If RPC request or response contains term T > currentTerm: set currentTerm = T, convert to
// follower" (figure 2).
void Raft::AdoptTerm(Time now, Term term) {
  TM_ASSERT(term > hard_state_.term);
  if (leads()) StepDown(now, SteppedDown::Why::kNewerTerm);
  SetHardState({term, {}});
  // A follower keeps its election deadline, because the newer term may come from a candidate and
  // not from a leader.
  const Time deadline = std::holds_alternative<Follower>(role_)
                            ? std::get<Follower>(role_).election_deadline
                            : DrawElectionDeadline(now);
  BecomeFollower({.election_deadline = deadline});
}

void Raft::FollowLeader(Time now, const NodeId& leader) {
  timeouts_.LeaderFound();
  blocks_election_ = false;
  const TimeoutRange range = timeouts_.ForSilence(now);
  BecomeFollower({.leader = leader,
                  .sticky_until = now + range.min,
                  .election_deadline = DrawDeadline(now, range)});
}

void Raft::StepDown(Time now, SteppedDown::Why why) {
  for (const PendingRead& read : std::get<Leader>(role_).reads) {
    ready_.lost_reads.push_back(read.id);
  }
  Report(SteppedDown{hard_state_.term, why});
  BecomeFollower({.election_deadline = DrawElectionDeadline(now)});
}

void Raft::BecomeFollower(Follower follower) { role_ = std::move(follower); }

Time Raft::DrawElectionDeadline(Time now) { return DrawDeadline(now, timeouts_.ForSilence(now)); }

Time Raft::DrawDeadline(Time from, TimeoutRange range) {
  return from + Duration{random_->Between(range.min.us, range.max.us)};
}

// A node at kHighestTerm may not campaign, because all nodes reject higher terms.
bool Raft::MayCampaign() const {
  return log_.configuration() != nullptr && IsNeededInElections() && !quarantined_ &&
         !removed_at_ && hard_state_.term < kHighestTerm;
}

// Returns whether the disk has space for a term's first entry.
bool Raft::HasSpaceToLead() const { return HasSpaceFor(DiskBytes(Entry{{}, NoOp{}})); }

// Returns whether this node could append any kind of command as leader, which needs disk space
// beyond kReservedSpace. A leader with only that reserve would hand over again, and each new term
// would use up some of the reserve.
bool Raft::HasSpaceToTakeOver() const {
  return !filters_commands() && HasSpaceForCommands(DiskBytes(Entry{{}, NoOp{}}));
}

// Returns whether disk space, backpressure and the command filter let this follower append `entry`.
// Commands of earlier terms may use kReservedSpace, because the follower must store them before it
// can store the new leader's no-op.
bool Raft::HasSpaceToAccept(const Entry& entry) const {
  if (backpressure_ && std::holds_alternative<Payload>(entry.body)) return false;
  const bool is_new_command =
      std::holds_alternative<Payload>(entry.body) && entry.at.term == hard_state_.term;
  if (is_new_command && !PassesFilter(std::get<Payload>(entry.body))) return false;
  return is_new_command ? HasSpaceForCommands(DiskBytes(entry)) : HasSpaceFor(DiskBytes(entry));
}

// Returns whether some writes are not yet acknowledged by the disk.
bool Raft::DiskIsBehind() const {
  return hard_state_changed_ || log_changed_ || persisted_sequence_ < written_sequence_;
}

void Raft::SetSpace(uint64_t sequence, uint64_t bytes, bool full) {
  free_space_.Set(sequence, bytes, full);
}

void Raft::Quarantine(Time now) {
  quarantined_ = true;
  if (leads()) StepDown(now, SteppedDown::Why::kStateDiffers);
  if (role() == Role::kCandidate) {
    BecomeFollower({.election_deadline = DrawElectionDeadline(now)});
  }
}

void Raft::MarkRolledBack(Time now, LogPosition lost) {
  TM_ASSERT(lost.index);
  if (leads()) StepDown(now, SteppedDown::Why::kRolledBack);
  BecomeFollower({});
  incoming_.reset();
  lost_entry_ = lost;
}

// Reports, once, that this node is not in the configuration. A removed node reports WasRemoved
// instead. The condition can change only in a step that writes records.
void Raft::ReportIfUnlisted() {
  if (!unlisted() || log_.configuration()->HasRemoved(self())) {
    reported_unlisted_ = false;
    return;
  }
  if (std::exchange(reported_unlisted_, true)) return;
  Report(IsUnlisted{cluster(), self().incarnation});
}

void Raft::Report(Event&& event) { ready_.events.push_back(std::move(event)); }

// Reports a change of leader by comparing the state after a step with the last report. So a leader
// that is lost and found again within one step is not reported, and nothing is reported twice.
void Raft::ReportLeaderChange() {
  // Return early if this node leads and this term's leader was already reported.
  const bool known = reported_leader_.term == hard_state_.term && !reported_leader_.id.empty();
  if (known && leads()) return;
  const NodeId& now = leader();
  const bool same = SameText(now, reported_leader_.id);
  if (same && (now.empty() || reported_leader_.term == hard_state_.term)) return;
  // Skip this node's own leadership, which the events BecameLeader and SteppedDown report.
  const bool own = leads() || (now.empty() && reported_leader_.id == self().id);
  if (!own) ReportLeader(now);
  reported_leader_ = {now, hard_state_.term};
}

void Raft::ReportLeader(const NodeId& leader) {
  const Term term = hard_state_.term;
  if (leader == reported_leader_.id) return Report(LeaderReelected{leader, term});
  if (!leader.empty()) return Report(FollowsLeader{leader, term});
  const bool newer_term = term > reported_leader_.term;
  Report(LostLeader{reported_leader_.id, newer_term ? std::optional(term) : std::nullopt});
}

Member Raft::MemberFor(const NodeId& id) const {
  if (auto it = incarnations_.find(id); it != incarnations_.end()) return {id, it->second};
  if (const Configuration* configuration = log_.configuration()) {
    if (const ConfiguredMember* member = configuration->Find(id)) return member->node;
  }
  return {id, Incarnation()};
}

}  // namespace tidemark::raft
