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

Log TakeRestoredLog(RestoredState* restored) {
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
  return records.empty() && immediate_messages.empty() && durable_messages.empty() &&
         confirmed_reads.empty() && failed_reads.empty() && snapshot_chunks.empty() &&
         snapshot_reads.empty() && log_reads.empty() && !retained_snapshots &&
         !contradicted_index && events.empty();
}

Raft::Raft(Identity identity, const Options& options, RestoredState restored, Random* random,
           Time now)
    : identity_(std::move(identity)),
      options_(options),
      random_(random),
      hard_state_(std::move(restored.hard_state)),
      log_(TakeRestoredLog(&restored)),
      snapshot_(std::move(restored.snapshot)),
      removal_index_(restored.removal_index),
      timeouts_({options.election_timeout_min, options.election_timeout_max}) {
  TM_ASSERT(std::ranges::is_sorted(identity_.node_ids));
  TM_ASSERT(identity_.self.incarnation);
  TM_ASSERT(identity_.boot_id);
  TM_ASSERT(options_.election_timeout_min <= options_.election_timeout_max);
  // An entry proves that its term has begun, even if the node crashed before it stored the term.
  if (log_.last_position().term > hard_state_.term) SetHardState({log_.last_position().term, {}});
  if (hard_state_.term >= kMaxTerm) {
    ReportEvent(TermsExhausted{hard_state_.term});
  }
  durable_index_ = log_.last_index();
  commit_index_ = log_.base().index;
  if (snapshot_ && snapshot_index() >= commit_index_) {
    TM_ASSERT(log_.Matches(snapshot_->last_included));
    commit_index_ = snapshot_->last_included.index;
    // If the hashes differ, the node crashed while replacing a different log history with this
    // snapshot. Finish the replacement.
    if (HashesDiffer(log_.HashAt(commit_index_), restored.hashes.HashAt(commit_index_))) {
      RestoreFromSnapshot(*snapshot_, restored.hashes);
      restored.commit_index = commit_index_;
    }
  }
  TM_ASSERT(restored.commit_index <= log_.last_index());
  CommitUpTo(restored.commit_index);
  AdvanceReadableBase();
  if (!removal_index_) BecomeFollower({.election_deadline = RandomElectionDeadline(now)});
  if (MayCampaign() && is_sole_voter()) StartElection(now);
  if (needs_bootstrap() && identity_.node_ids.size() == 1) Bootstrap(now);
  ReportIfUnlisted();
  if (removal_index_) ReportEvent(RemovedFromCluster{cluster(), removal_index_});
  CheckInvariants(*this, &invariant_baseline_);
}

Raft::~Raft() = default;

MessageAdmission Raft::AdmitMessage(Time now, const Header& header, const Body* body) {
  if (lost_entry_ || removal_index_) return MessageAdmission::kRefused;
  // Never answer a refusal with a refusal, or two nodes would loop forever. A Ping needs no
  // refusal, because the heartbeat that accompanies it gets one.
  const bool may_reply =
      body == nullptr || (!IsRefusal(*body) && !std::holds_alternative<Ping>(*body));
  if (!SameText(header.to.id, self().id) || !IsKnownSender(header, body)) {
    return MessageAdmission::kRefused;
  }
  // A node without a log joins the cluster of any leader that contacts it.
  const bool is_joining = HasNoLogOrSnapshot() && body != nullptr && IsLeaderMessage(*body);
  const bool is_other_cluster =
      header.cluster && cluster() && header.cluster != cluster() && !is_joining;
  // Tell a removed sender of its removal, even if its message is addressed to an old identity
  // (incarnation) of this node. Otherwise, once every member has a new identity, no member would
  // ever tell the sender.
  if (!is_other_cluster && IsFromRemovedNode(header, body)) {
    // A node whose own state or log is in doubt must not tell another node that it was removed.
    if (may_reply && !is_quarantined_ && !was_commit_contradicted_) {
      Send(header.from, RemovalNotice{commit_index_, log_.RecentTermsAt(commit_index_)},
           &ready_.immediate_messages);
    }
    return MessageAdmission::kRefused;
  }
  if (header.to.incarnation && header.to.incarnation != self().incarnation) {
    // Refuse a message that was meant for this node before it lost its data (an earlier
    // incarnation), because it no longer has those votes and acknowledgements.
    if (may_reply) Send(header.from, WrongIncarnation{}, &ready_.immediate_messages);
    return MessageAdmission::kRefused;
  }
  if (is_other_cluster) {
    ReportEvent(RefusedOtherCluster{header.from.id, header.cluster, cluster()});
    if (may_reply) Send(header.from, WrongCluster{}, &ready_.immediate_messages);
    return MessageAdmission::kRefused;
  }
  if (header.cluster && log_.empty()) adopted_cluster_ = header.cluster;
  UpdateIncarnation(now, header.from);
  return MessageAdmission::kAdmitted;
}

// Returns whether to accept messages from the sender. Any node of this cluster is accepted, even an
// unknown one, because this node may lack the entry that added it. Such a node may need this node's
// vote, or be its leader.
bool Raft::IsKnownSender(const Header& header, const Body* body) const {
  if (!header.from.incarnation || SameText(header.from.id, self().id)) return false;
  const bool is_same_cluster = header.cluster && header.cluster == cluster();
  const bool is_first_leader =
      header.cluster && log_.empty() && body != nullptr && IsLeaderMessage(*body);
  return is_same_cluster || is_first_leader || IsPeer(header.from.id);
}

// Returns whether to refuse the sender because its removal is committed. A removed leader's
// messages are still accepted, so that it can hand over its leadership.
bool Raft::IsFromRemovedNode(const Header& header, const Body* body) const {
  const Configuration* committed_config = CommittedConfiguration();
  if (committed_config == nullptr || !committed_config->HasRemoved(header.from)) return false;
  return header.from != MemberFor(leader()) && (body == nullptr || !IsLeaderMessage(*body));
}

void Raft::HandleMessage(Time now, const Header& header, Body body) {
  if (!ValidateTerm(header, body)) return;
  std::visit(
      Overloaded{[&](AppendEntries& m) { HandleAppendEntries(now, header, m); },
                 [&](const CommitNotice& m) { HandleCommitNotice(now, header, m); },
                 [&](const AppendReply& m) { HandleAppendReply(now, header, m); },
                 [&](const RequestVote& m) { HandleRequestVote(now, header, m); },
                 [&](const Vote& m) { HandleVote(now, header, m); },
                 [&](const RequestBootstrap& m) { HandleRequestBootstrap(now, header, m); },
                 [&](const BootstrapWanted& m) { HandleBootstrapWanted(now, header, m); },
                 [&](InstallSnapshot& m) { HandleInstallSnapshot(now, header, m); },
                 [&](const InstallReply& m) { HandleInstallReply(now, header, m); },
                 [&](const NewerTerm& m) { HandleNewerTerm(now, m); },
                 [&](const UnlistedNotice& m) { HandleUnlistedNotice(now, header, m); },
                 [&](const RollbackNotice& m) { HandleRollbackNotice(now, header, m); },
                 [&](const TimeoutNow& m) { HandleTimeoutNow(now, header, m); },
                 [&](const Ping& m) { HandlePing(now, header, m); },
                 [&](const Pong& m) { HandlePong(now, header, m); },
                 [&](const RemovalNotice& m) {
                   // A removed node without a log can rejoin at once, with a new identity.
                   if (log_.empty()) return HandleUnlistedNotice(now, header, UnlistedNotice{});
                   HandleRemovalNotice(header, m);
                 },
                 [&](const WrongCluster&) { ReportEvent(RefusedByOtherCluster{header.from.id}); },
                 // The message carries only the sender's incarnation, which AdmitMessage has
                 // recorded.
                 [](const WrongIncarnation&) {}},
      body);
}

void Raft::ProcessTimeouts(Time now) {
  if (is_leader() && ReadRoundDeadline() <= now) {
    ConfirmReads(now);
    if (deadline() > now) return;
  }
  if (is_leader()) return ProcessLeaderTimeouts(now);
  if (deadline() <= now) OnElectionTimeout(now);
}

void Raft::OnPersisted(Time now, uint64_t batch_number) {
  persisted_batch_number_ = std::max(persisted_batch_number_, batch_number);
  while (!unpersisted_batches_.empty() &&
         unpersisted_batches_.front().batch_number <= batch_number) {
    durable_index_ = std::max(durable_index_, unpersisted_batches_.front().last_index);
    unpersisted_batches_.pop_front();
  }
  free_space_.OnPersisted(batch_number);
  if (std::holds_alternative<Candidate>(role_)) {
    if (std::get<Candidate>(role_).election_kind == ElectionKind::kBootstrap) {
      CountBootstrapVotes(now);
    } else {
      CountVotes(now);
    }
  }
  if (is_leader()) AdvanceCommit(now);
}

Ready* Raft::CollectReady(uint64_t batch_number) {
  if (is_leader()) ContinueConfigurationChange();
  if (is_leader()) SendAppends();
  DetectOwnRemoval();
  if (lost_entry_ || removal_index_) {
    ready_.immediate_messages.clear();
    ready_.durable_messages.clear();
  }
  if (has_hard_state_changed_ || has_incarnation_changed_) AddHardStateRecords(batch_number);
  if (has_log_changed_) {
    TM_ASSERT(unpersisted_batches_.empty() ||
              unpersisted_batches_.back().batch_number <= batch_number);
    unpersisted_batches_.push_back({batch_number, log_.last_index()});
    has_log_changed_ = false;
  }
  if (!ready_.records.empty()) {
    last_batch_number_ = batch_number;
    ReportIfUnlisted();
  }
  free_space_.EndBatch(batch_number);
  CompactLog();
  AdvanceReadableBase();
  UpdateRetainedSnapshots();
  ReportLeaderChange();
  if (auto* leader = std::get_if<Leader>(&role_); leader != nullptr && !leader->quorum_deadline) {
    leader->quorum_deadline = QuorumDeadline();
  }
  CheckInvariants(*this, &invariant_baseline_);
  return &ready_;
}

// Inserts the records of a new incarnation and of the hard state before this step's log records.
void Raft::AddHardStateRecords(uint64_t batch_number) {
  auto& records = ready_.records;
  if (std::exchange(has_hard_state_changed_, false)) {
    records.insert(records.begin(), hard_state_);
    auto* candidate = std::get_if<Candidate>(&role_);
    const bool has_voted_for_self =
        candidate != nullptr && candidate->election_kind != ElectionKind::kPreVote;
    if (has_voted_for_self) candidate->own_vote_batch_number = batch_number;
  }
  if (std::exchange(has_incarnation_changed_, false)) {
    records.insert(records.begin(), NewIncarnation{identity_.self.incarnation});
  }
}

void Raft::Send(const Member& to, Body&& body, std::vector<Message>* outbox) {
  outbox->emplace_back(self(), to, ClusterInHeaders(), std::move(body));
}

// Only a node with a log puts its cluster's id on messages.
ClusterId Raft::ClusterInHeaders() const {
  return log_.configuration() != nullptr ? cluster() : ClusterId();
}

void Raft::SendDurableReply(const Header& header, Body body) {
  Send(header.from, std::move(body), &ready_.durable_messages);
}

void Raft::SetHardState(HardState hard_state) {
  hard_state_ = std::move(hard_state);
  has_hard_state_changed_ = true;
}

// "If RPC request or response contains term T > currentTerm: set currentTerm = T, convert to
// follower" (figure 2).
void Raft::AdoptTerm(Time now, Term term) {
  TM_ASSERT(term > hard_state_.term);
  if (is_leader()) StepDown(now, SteppedDown::Reason::kNewerTerm);
  SetHardState({term, {}});
  // A follower keeps its election deadline, because the newer term may come from a candidate and
  // not from a leader.
  const Time deadline = std::holds_alternative<Follower>(role_)
                            ? std::get<Follower>(role_).election_deadline
                            : RandomElectionDeadline(now);
  BecomeFollower({.election_deadline = deadline});
}

void Raft::FollowLeader(Time now, const NodeId& leader) {
  timeouts_.OnLeaderFound();
  is_blocking_election_ = false;
  const TimeoutRange range = timeouts_.ContactTimeout(now);
  BecomeFollower({.leader = leader,
                  .refuse_votes_until = now + range.min,
                  .election_deadline = RandomDeadline(now, range)});
}

void Raft::StepDown(Time now, SteppedDown::Reason reason) {
  for (const PendingRead& read : std::get<Leader>(role_).pending_reads) {
    ready_.failed_reads.push_back(read.id);
  }
  ReportEvent(SteppedDown{hard_state_.term, reason});
  BecomeFollower({.election_deadline = RandomElectionDeadline(now)});
}

void Raft::BecomeFollower(Follower follower) { role_ = std::move(follower); }

Time Raft::RandomElectionDeadline(Time now) {
  return RandomDeadline(now, timeouts_.ContactTimeout(now));
}

Time Raft::RandomDeadline(Time from, TimeoutRange range) {
  return from + Duration{random_->Between(range.min.us, range.max.us)};
}

// A node at kMaxTerm may not campaign, because all nodes reject higher terms.
bool Raft::MayCampaign() const {
  return log_.configuration() != nullptr && IsNeededInElections() && !is_quarantined_ &&
         !removal_index_ && hard_state_.term < kMaxTerm;
}

// Returns whether the disk has space for a term's first entry.
bool Raft::HasSpaceToLead() const { return HasSpaceFor(DiskBytes(Entry{{}, NoOp{}})); }

// Returns whether this node could append any kind of command as leader, which needs disk space
// beyond kReservedDiskBytes. A leader with only that reserve would hand over again, and each new
// term would use up some of the reserve.
bool Raft::HasSpaceToTakeOver() const {
  return !has_command_filter() && HasSpaceForCommands(DiskBytes(Entry{{}, NoOp{}}));
}

// Returns whether disk space, backpressure and the command filter let this follower append `entry`.
// Commands of earlier terms may use kReservedDiskBytes, because the follower must store them before
// it can store the new leader's no-op.
bool Raft::HasSpaceToAccept(const Entry& entry) const {
  if (has_backpressure_ && std::holds_alternative<Payload>(entry.body)) return false;
  const bool is_new_command =
      std::holds_alternative<Payload>(entry.body) && entry.position.term == hard_state_.term;
  if (is_new_command && !PassesFilter(std::get<Payload>(entry.body))) return false;
  return is_new_command ? HasSpaceForCommands(DiskBytes(entry)) : HasSpaceFor(DiskBytes(entry));
}

// Returns whether some writes are not yet acknowledged by the disk.
bool Raft::HasUnpersistedWrites() const {
  return has_hard_state_changed_ || has_log_changed_ ||
         persisted_batch_number_ < last_batch_number_;
}

void Raft::SetFreeSpace(uint64_t batch_number, uint64_t bytes, bool is_disk_full) {
  free_space_.SetFreeBytes(batch_number, bytes, is_disk_full);
}

void Raft::EnterQuarantine(Time now) {
  is_quarantined_ = true;
  if (is_leader()) StepDown(now, SteppedDown::Reason::kStateDiffers);
  if (role() == Role::kCandidate) {
    BecomeFollower({.election_deadline = RandomElectionDeadline(now)});
  }
}

void Raft::MarkRolledBack(Time now, LogPosition lost_position) {
  TM_ASSERT(lost_position.index);
  if (is_leader()) StepDown(now, SteppedDown::Reason::kRolledBack);
  BecomeFollower({});
  incoming_snapshot_.reset();
  lost_entry_ = lost_position;
}

// Reports, once, that this node is not in the configuration. A removed node reports
// RemovedFromCluster instead. The condition can change only in a step that writes records.
void Raft::ReportIfUnlisted() {
  if (!is_unlisted() || log_.configuration()->HasRemoved(self())) {
    has_reported_unlisted_ = false;
    return;
  }
  if (std::exchange(has_reported_unlisted_, true)) return;
  ReportEvent(SelfIsUnlisted{cluster(), self().incarnation});
}

void Raft::ReportEvent(Event&& event) { ready_.events.push_back(std::move(event)); }

// Reports a change of leader by comparing the state after a step with the last report. So a leader
// that is lost and found again within one step is not reported, and nothing is reported twice.
void Raft::ReportLeaderChange() {
  // Return early if this node leads and this term's leader was already reported.
  const bool is_term_reported =
      reported_leader_.term == hard_state_.term && !reported_leader_.id.empty();
  if (is_term_reported && is_leader()) return;
  const NodeId& current_leader = leader();
  const bool is_same_leader = SameText(current_leader, reported_leader_.id);
  if (is_same_leader && (current_leader.empty() || reported_leader_.term == hard_state_.term)) {
    return;
  }
  // Skip this node's own leadership, which the events BecameLeader and SteppedDown report.
  const bool is_own_leadership =
      is_leader() || (current_leader.empty() && reported_leader_.id == self().id);
  if (!is_own_leadership) ReportLeader(current_leader);
  reported_leader_ = {current_leader, hard_state_.term};
}

void Raft::ReportLeader(const NodeId& leader) {
  const Term term = hard_state_.term;
  if (leader == reported_leader_.id) return ReportEvent(LeaderReelected{leader, term});
  if (!leader.empty()) return ReportEvent(StartedFollowing{leader, term});
  const bool is_newer_term = term > reported_leader_.term;
  ReportEvent(LostLeader{reported_leader_.id, is_newer_term ? std::optional(term) : std::nullopt});
}

Member Raft::MemberFor(const NodeId& id) const {
  if (auto it = incarnations_.find(id); it != incarnations_.end()) return {id, it->second};
  if (const Configuration* configuration = log_.configuration()) {
    if (const ConfiguredMember* member = configuration->Find(id)) return member->node;
  }
  return {id, Incarnation()};
}

}  // namespace tidemark::raft
