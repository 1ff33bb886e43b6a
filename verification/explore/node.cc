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
  raft::Options out;
  out.max_entries_per_message = options.entries_per_message;
  out.may_bootstrap = number < options.Founders();
  out.fast_reads = options.fast_reads;
  // Waiting longer would only need more steps.
  out.heartbeats_to_catch_up = 1;
  out.readmit_interval = Duration();
  out.any_probe_counts = true;  // as with `serve`
  return out;
}

uint64_t SeedOf(size_t number, StartCounts start_counts) {
  return number + 1 + 16 * (start_counts.restarts + 16 * start_counts.wipes);
}

raft::Identity IdentityOf(size_t number, StartCounts start_counts, size_t founders,
                          const raft::NewIncarnation& new_incarnation) {
  raft::Identity identity{
      MemberOf(number, start_counts.wipes), {}, raft::BootId(SeedOf(number, start_counts))};
  if (new_incarnation.incarnation) identity.self.incarnation = new_incarnation.incarnation;
  if (number >= founders) identity.node_ids.push_back(NameOf(number));
  for (size_t i = 0; number < founders && i < founders; ++i) {
    identity.node_ids.push_back(NameOf(i));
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

NodeId NameOf(size_t node) { return Concat("n", node + 1); }
size_t NumberOf(const NodeId& name) {
  size_t node = 0;
  while (node < kMaxNodes && NameOf(node) != name) ++node;
  TM_ASSERT(node < kMaxNodes);
  return node;
}
Member MemberOf(size_t node) { return MemberOf(node, 0); }
Member MemberOf(size_t node, size_t wipes) {
  return {NameOf(node), Incarnation(11 * (node + 1) + 100 * wipes)};
}

Node::Node(size_t number, const WorldOptions& options, DurableState disk, StartCounts start_counts)
    : number_(number),
      start_counts_(start_counts),
      disk_kind_(options.disk),
      members_change_(options.members_change),
      options_(RaftOptions(number, options)),
      random_(SeedOf(number, start_counts)),
      raft_(IdentityOf(number, start_counts, options.Founders(), disk.new_incarnation), options_,
            raft::Restored{disk.hard_state, {}, {}, disk.log, {}, disk.removed_at}, &random_, now_),
      disk_(std::move(disk)) {}

Node::Node(const Node& other)
    : number_(other.number_),
      start_counts_(other.start_counts_),
      disk_kind_(other.disk_kind_),
      members_change_(other.members_change_),
      options_(other.options_),
      random_(other.random_),
      now_(other.now_),
      raft_(CopyOf(other.raft_, &random_)),
      disk_(other.disk_),
      pending_(other.pending_),
      reported_(other.reported_),
      told_in_(other.told_in_) {}

void Node::Reseed() { random_ = Random(SeedOf(number_, start_counts_)); }

void Node::WaitUntil(Time moment) { now_ = std::max(now_, moment); }

void Node::Bootstrap(StepOutput* out) {
  Reseed();
  raft_.Bootstrap(now_);
  Finish(out);
}

void Node::Deliver(const raft::Message& message, StepOutput* out) {
  Reseed();
  if (raft_.Admit(now_, message.header, &message.body) == raft::Admission::kAdmitted) {
    raft_.Receive(now_, message.header, message.body);
  }
  Finish(out);
}

void Node::DeliverAfterSilence(const raft::Message& message, StepOutput* out) {
  do {
    now_ = now_ + options_.election_timeout_min;
  } while (!raft_.leads() && Sticky());
  Deliver(message, out);
}

void Node::DeliverTooLate(const raft::Message& message, StepOutput* out) {
  now_ = now_ + LeaderTimeoutOf(raft_, now_);
  Deliver(message, out);
  raft_.PassDeadlines(now_);
  Finish(out);
}

void Node::TimeOut(StepOutput* out) {
  Reseed();
  WaitUntil(raft_.leads() ? now_ + LeaderTimeoutOf(raft_, now_) : raft_.deadline());
  raft_.PassDeadlines(now_);
  Finish(out);
}

void Node::Campaign(StepOutput* out) {
  if (raft_.leads()) TimeOut(out);
  StepOutput asked;
  TimeOut(&asked);
  // A candidate whose timeouts have grown since its election began only extends its deadline.
  if (asked.messages.empty() && raft_.role() == raft::Raft::Role::kCandidate) TimeOut(&asked);
  for (const raft::Message& message : asked.messages) GrantPreVote(message);
  Finish(out);
}

// Answers this node's request with a granted pre-vote, in the name of the node that was asked.
void Node::GrantPreVote(const raft::Message& request) {
  const auto* asked = std::get_if<raft::RequestVote>(&request.body);
  const bool stands = raft_.role() == raft::Raft::Role::kCandidate;
  if (!stands || asked == nullptr || asked->election_kind != raft::ElectionKind::kPreVote) return;
  const raft::Header header{request.header.to, request.header.from, request.header.cluster};
  const raft::Body vote = raft::Vote{raft_.term(), asked->election_kind, asked->term, true};
  if (raft_.Admit(now_, header, &vote) != raft::Admission::kAdmitted) return;
  raft_.Receive(now_, header, vote);
}

void Node::Heartbeat(StepOutput* out) {
  Reseed();
  WaitUntil(raft_.deadline());
  raft_.PassDeadlines(now_);
  Finish(out);
}

void Node::Propose(raft::Payload command, StepOutput* out) {
  Reseed();
  raft_.Propose(std::move(command));
  Finish(out);
}

void Node::Read(StepOutput* out) {
  Reseed();
  raft_.StartRead(now_);
  Finish(out);
}

void Node::ReadFor(const Node& follower, StepOutput* out) {
  Reseed();
  const raft::Header header = follower.raft().HeaderFor(NameOf(number_));
  if (raft_.Admit(now_, header, nullptr) == raft::Admission::kAdmitted) {
    raft_.StartReadFor(now_, header.from.id, *follower.raft().follower_state());
  }
  Finish(out);
}

void Node::Transfer(size_t to, StepOutput* out) {
  Reseed();
  raft_.TransferLeadership(now_, NameOf(to));
  Finish(out);
}

void Node::Sync(StepOutput* out) {
  TM_ASSERT(!pending_.empty());
  Reseed();
  Pending step = std::move(pending_.front());
  pending_.erase(pending_.begin());
  for (const Record& record : step.records) disk_.Write(record);
  if (disk_kind_ == DiskKind::kAnswersTooSoon) return;
  Depart(&step.durable_messages, out);
  if (step.began != Time::Never()) raft_.SyncTook(now_, now_ - step.began);
  raft_.Persisted(now_, raft_.persisted_sequence() + 1);
  Finish(out);
}

DurableState Node::AfterCrash(size_t surviving) const {
  DurableState disk = disk_;
  for (const Pending& step : pending_) {
    for (const Record& record : step.records) {
      if (surviving-- == 0) {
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
  for (const Pending& step : pending_) count += step.records.size();
  return count;
}

uint64_t Node::Fingerprint() const {
  Digest digest;
  digest.Add(FingerprintOf(raft_, now_, members_change_));
  // A Pong that is under way has a time of this clock.
  digest.Add(static_cast<uint64_t>(now_.us));
  digest.Add(disk_.new_incarnation).Add(disk_.hard_state);
  digest.Add(disk_.log);
  digest.Add(uint64_t{start_counts_.restarts}).Add(uint64_t{start_counts_.wipes});
  digest.Add(uint64_t{pending_.size()});
  for (const Pending& step : pending_) {
    digest.Add(uint64_t{step.records.size()}).Add(step.durable_messages);
    digest.Add(static_cast<uint64_t>(step.began.us));
    for (const Record& record : step.records) {
      digest.Add(uint64_t{record.index()});
      std::visit([&digest](const auto& one) { digest.Add(one); }, record);
    }
  }
  return digest.value();
}

void Node::Finish(StepOutput* out) {
  for (bool more = true; more;) {
    raft::Ready ready = std::exchange(
        *raft_.CollectReady(raft_.persisted_sequence() + pending_.size() + 1), raft::Ready());
    more = !ready.empty();
    Hold(std::move(ready), out);
    if (members_change_ && AnnounceMembership()) more = true;
  }
  disk_.removed_at = raft_.removed_at();
}

const Membership* Node::wanted() const {
  const bool reported = raft_.leads() && told_in_ == raft_.term();
  return reported ? &reported_ : nullptr;
}

// Does what a server does once it has applied everything that is committed. Returns whether there
// was anything new to tell.
bool Node::AnnounceMembership() {
  if (!raft_.leads() || !raft_.term_has_begun()) return false;
  Membership membership = MembershipIn(raft_.log(), raft_.commit_index());
  if (told_in_ == raft_.term() && membership == reported_) return false;
  reported_ = std::move(membership);
  told_in_ = raft_.term();
  raft_.SetMembership(now_, reported_);
  return true;
}

void Node::Hold(raft::Ready ready, StepOutput* out) {
  Depart(&ready.send_now, out);
  for (const raft::ConfirmedRead& read : ready.confirmed_reads) {
    out->confirmed_reads.push_back(read.read_index);
  }
  if (!ready.records.empty()) {
    const bool another_is_timed =
        std::any_of(pending_.begin(), pending_.end(),
                    [](const Pending& step) { return step.began != Time::Never(); });
    pending_.push_back({std::move(ready.records), {}, another_is_timed ? Time::Never() : now_});
  }
  const bool at_once = pending_.empty() || disk_kind_ == DiskKind::kAnswersTooSoon;
  if (at_once) {
    Depart(&ready.send_durable, out);
  } else {
    MoveAppend(&ready.send_durable, &pending_.back().durable_messages);
  }
  if (disk_kind_ == DiskKind::kAnswersTooSoon && !pending_.empty()) {
    raft_.Persisted(now_, raft_.persisted_sequence() + pending_.size());
  }
}

void Node::Depart(std::vector<raft::Message>* messages, StepOutput* out) {
  if (disk_kind_ == DiskKind::kHonest) {
    for (const raft::Message& message : *messages) {
      if (!out->durability_violation)
        out->durability_violation = DurabilityViolation(message, disk_);
    }
  }
  MoveAppend(messages, &out->messages);
}

}  // namespace tidemark::explore
