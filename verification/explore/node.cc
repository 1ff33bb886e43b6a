#include "verification/explore/node.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "verification/explore/commands.h"
#include "verification/explore/digest.h"
#include "verification/explore/fingerprint.h"

namespace tidemark::explore {
namespace {

raft::Options RaftOptions(size_t number, const WorldOptions& options) {
  raft::Options raft_options;
  raft_options.max_entries_per_message = options.entries_per_message;
  raft_options.may_bootstrap = number < options.FounderCount();
  raft_options.fast_reads = options.fast_reads;
  // Waiting longer would only need more steps.
  raft_options.heartbeats_to_catch_up = 1;
  raft_options.readmit_interval = Duration();
  raft_options.accept_any_probe_reply = true;  // as with `serve`
  return raft_options;
}

uint64_t SeedOf(size_t number, StartCounts start_counts) {
  return number + 1 + 16 * (start_counts.restarts + 16 * start_counts.wipes);
}

raft::Identity IdentityOf(size_t number, StartCounts start_counts, size_t founder_count,
                          const raft::NewIncarnation& new_incarnation) {
  raft::Identity identity{
      MemberOf(number, start_counts.wipes), {}, raft::BootId(SeedOf(number, start_counts))};
  if (new_incarnation.incarnation) identity.self.incarnation = new_incarnation.incarnation;
  if (number >= founder_count) identity.node_ids.push_back(NodeNameOf(number));
  for (size_t i = 0; number < founder_count && i < founder_count; ++i) {
    identity.node_ids.push_back(NodeNameOf(i));
  }
  return identity;
}

template <typename T>
void MoveAppend(std::vector<T>* from, std::vector<T>* to) {
  to->insert(to->end(), std::make_move_iterator(from->begin()),
             std::make_move_iterator(from->end()));
  from->clear();
}

}  // namespace

NodeId NodeNameOf(size_t node) { return Concat("n", node + 1); }
size_t NodeNumberOf(const NodeId& name) {
  size_t node = 0;
  while (node < kMaxNodes && NodeNameOf(node) != name) ++node;
  TM_ASSERT(node < kMaxNodes);
  return node;
}
Member MemberOf(size_t node) { return MemberOf(node, 0); }
Member MemberOf(size_t node, size_t wipes) {
  return {NodeNameOf(node), Incarnation(11 * (node + 1) + 100 * wipes)};
}

Node::Node(size_t number, const WorldOptions& options, DurableState disk, StartCounts start_counts)
    : number_(number),
      start_counts_(start_counts),
      disk_kind_(options.disk_kind),
      has_member_changes_(options.has_member_changes),
      options_(RaftOptions(number, options)),
      random_(SeedOf(number, start_counts)),
      raft_(IdentityOf(number, start_counts, options.FounderCount(), disk.new_incarnation),
            options_,
            raft::RestoredState{disk.hard_state, {}, {}, disk.log, {}, disk.removal_index},
            &random_, now_),
      disk_(std::move(disk)) {}

Node::Node(const Node& other)
    : number_(other.number_),
      start_counts_(other.start_counts_),
      disk_kind_(other.disk_kind_),
      has_member_changes_(other.has_member_changes_),
      options_(other.options_),
      random_(other.random_),
      now_(other.now_),
      raft_(CopyOf(other.raft_, &random_)),
      disk_(other.disk_),
      pending_steps_(other.pending_steps_),
      announced_membership_(other.announced_membership_),
      announced_term_(other.announced_term_) {}

void Node::Reseed() { random_ = Random(SeedOf(number_, start_counts_)); }

void Node::WaitUntil(Time moment) { now_ = std::max(now_, moment); }

void Node::Bootstrap(StepOutput* out) {
  Reseed();
  raft_.Bootstrap(now_);
  ProcessReady(out);
}

void Node::Deliver(const raft::Message& message, StepOutput* out) {
  Reseed();
  if (raft_.AdmitMessage(now_, message.header, &message.body) ==
      raft::MessageAdmission::kAdmitted) {
    raft_.HandleMessage(now_, message.header, message.body);
  }
  ProcessReady(out);
}

void Node::DeliverAfterSilence(const raft::Message& message, StepOutput* out) {
  do {
    now_ = now_ + options_.election_timeout_min;
  } while (!raft_.is_leader() && IsSticky());
  Deliver(message, out);
}

void Node::DeliverTooLate(const raft::Message& message, StepOutput* out) {
  now_ = now_ + LeaderTimeoutOf(raft_, now_);
  Deliver(message, out);
  raft_.ProcessTimeouts(now_);
  ProcessReady(out);
}

void Node::TimeOut(StepOutput* out) {
  Reseed();
  WaitUntil(raft_.is_leader() ? now_ + LeaderTimeoutOf(raft_, now_) : raft_.deadline());
  raft_.ProcessTimeouts(now_);
  ProcessReady(out);
}

void Node::Campaign(StepOutput* out) {
  if (raft_.is_leader()) TimeOut(out);
  StepOutput pre_votes;
  TimeOut(&pre_votes);
  // A candidate whose timeouts have grown since its election began only extends its deadline.
  if (pre_votes.messages.empty() && raft_.role() == raft::Raft::Role::kCandidate) {
    TimeOut(&pre_votes);
  }
  for (const raft::Message& message : pre_votes.messages) GrantPreVote(message);
  ProcessReady(out);
}

// Answers this node's request with a granted pre-vote, in the name of the node that was asked.
void Node::GrantPreVote(const raft::Message& request) {
  const auto* vote_request = std::get_if<raft::RequestVote>(&request.body);
  const bool is_candidate = raft_.role() == raft::Raft::Role::kCandidate;
  if (!is_candidate || vote_request == nullptr ||
      vote_request->election_kind != raft::ElectionKind::kPreVote) {
    return;
  }
  const raft::Header header{request.header.to, request.header.from, request.header.cluster};
  const raft::Body vote =
      raft::Vote{raft_.term(), vote_request->election_kind, vote_request->term, true};
  if (raft_.AdmitMessage(now_, header, &vote) != raft::MessageAdmission::kAdmitted) return;
  raft_.HandleMessage(now_, header, vote);
}

void Node::SendHeartbeat(StepOutput* out) {
  Reseed();
  WaitUntil(raft_.deadline());
  raft_.ProcessTimeouts(now_);
  ProcessReady(out);
}

void Node::Propose(raft::Payload command, StepOutput* out) {
  Reseed();
  raft_.Propose(std::move(command));
  ProcessReady(out);
}

void Node::StartRead(StepOutput* out) {
  Reseed();
  raft_.StartRead(now_);
  ProcessReady(out);
}

void Node::StartReadFor(const Node& follower, StepOutput* out) {
  Reseed();
  const raft::Header header = follower.raft().HeaderFor(NodeNameOf(number_));
  if (raft_.AdmitMessage(now_, header, nullptr) == raft::MessageAdmission::kAdmitted) {
    raft_.StartReadForPeer(now_, header.from.id, *follower.raft().follower_state());
  }
  ProcessReady(out);
}

void Node::TransferLeadership(size_t to, StepOutput* out) {
  Reseed();
  raft_.TransferLeadership(now_, NodeNameOf(to));
  ProcessReady(out);
}

void Node::Sync(StepOutput* out) {
  TM_ASSERT(!pending_steps_.empty());
  Reseed();
  PendingStep step = std::move(pending_steps_.front());
  pending_steps_.erase(pending_steps_.begin());
  for (const Record& record : step.records) disk_.Write(record);
  if (disk_kind_ == DiskKind::kAnswersTooSoon) return;
  SendMessages(&step.durable_messages, out);
  if (step.started_at != Time::Never()) raft_.RecordSyncLatency(now_, now_ - step.started_at);
  raft_.OnPersisted(now_, raft_.persisted_batch_number() + 1);
  ProcessReady(out);
}

DurableState Node::DiskAfterCrash(size_t surviving_records) const {
  DurableState disk = disk_;
  for (const PendingStep& step : pending_steps_) {
    for (const Record& record : step.records) {
      if (surviving_records-- == 0) {
        disk.Crash(disk_kind_);
        return disk;
      }
      disk.Write(record);
    }
  }
  disk.Crash(disk_kind_);
  return disk;
}

size_t Node::pending_records() const {
  size_t count = 0;
  for (const PendingStep& step : pending_steps_) count += step.records.size();
  return count;
}

uint64_t Node::Fingerprint() const {
  Digest digest;
  digest.Add(FingerprintOf(raft_, now_, has_member_changes_));
  // A Pong that is under way has a time of this clock.
  digest.Add(static_cast<uint64_t>(now_.us));
  digest.Add(disk_.new_incarnation).Add(disk_.hard_state);
  digest.Add(disk_.log);
  digest.Add(uint64_t{start_counts_.restarts}).Add(uint64_t{start_counts_.wipes});
  digest.Add(uint64_t{pending_steps_.size()});
  for (const PendingStep& step : pending_steps_) {
    digest.Add(uint64_t{step.records.size()}).Add(step.durable_messages);
    digest.Add(static_cast<uint64_t>(step.started_at.us));
    for (const Record& record : step.records) {
      digest.Add(uint64_t{record.index()});
      std::visit([&digest](const auto& body) { digest.Add(body); }, record);
    }
  }
  return digest.value();
}

void Node::ProcessReady(StepOutput* out) {
  for (bool has_more_work = true; has_more_work;) {
    raft::Ready ready = std::exchange(
        *raft_.CollectReady(raft_.persisted_batch_number() + pending_steps_.size() + 1),
        raft::Ready());
    has_more_work = !ready.empty();
    QueueForDisk(std::move(ready), out);
    if (has_member_changes_ && AnnounceMembership()) has_more_work = true;
  }
  disk_.removal_index = raft_.removal_index();
}

const Membership* Node::target_membership() const {
  const bool is_announced = raft_.is_leader() && announced_term_ == raft_.term();
  return is_announced ? &announced_membership_ : nullptr;
}

// Does what a server does once it has applied everything that is committed. Returns whether there
// was anything new to tell.
bool Node::AnnounceMembership() {
  if (!raft_.is_leader() || !raft_.has_committed_in_term()) return false;
  Membership membership = MembershipIn(raft_.log(), raft_.commit_index());
  if (announced_term_ == raft_.term() && membership == announced_membership_) return false;
  announced_membership_ = std::move(membership);
  announced_term_ = raft_.term();
  raft_.SetTargetMembership(now_, announced_membership_);
  return true;
}

void Node::QueueForDisk(raft::Ready ready, StepOutput* out) {
  SendMessages(&ready.immediate_messages, out);
  for (const raft::ConfirmedRead& read : ready.confirmed_reads) {
    out->confirmed_reads.push_back(read.read_index);
  }
  if (!ready.records.empty()) {
    const bool another_is_timed = std::ranges::any_of(
        pending_steps_, [](const PendingStep& step) { return step.started_at != Time::Never(); });
    pending_steps_.push_back(
        {std::move(ready.records), {}, another_is_timed ? Time::Never() : now_});
  }
  const bool sends_at_once = pending_steps_.empty() || disk_kind_ == DiskKind::kAnswersTooSoon;
  if (sends_at_once) {
    SendMessages(&ready.durable_messages, out);
  } else {
    MoveAppend(&ready.durable_messages, &pending_steps_.back().durable_messages);
  }
  if (disk_kind_ == DiskKind::kAnswersTooSoon && !pending_steps_.empty()) {
    raft_.OnPersisted(now_, raft_.persisted_batch_number() + pending_steps_.size());
  }
}

void Node::SendMessages(std::vector<raft::Message>* messages, StepOutput* out) {
  if (disk_kind_ == DiskKind::kHonest) {
    for (const raft::Message& message : *messages) {
      if (!out->durability_violation) {
        out->durability_violation = DurabilityViolation(message, disk_);
      }
    }
  }
  MoveAppend(messages, &out->messages);
}

}  // namespace tidemark::explore
