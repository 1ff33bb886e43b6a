#include "verification/explore/model.h"

#include <string>
#include <variant>

#include "common/base/assert.h"
#include "verification/explore/commands.h"
#include "verification/explore/digest.h"
#include "verification/explore/node_rules.h"

namespace tidemark::explore {
namespace {

template <typename EntryAt>
LogPrefixHashes PrefixHashesOf(size_t size, EntryAt entry_at) {
  LogPrefixHashes prefix_hashes;
  Digest digest;
  for (size_t i = 0; i < size; ++i) {
    const raft::EntryRef& entry = entry_at(i);
    prefix_hashes.push_back({entry->position.term, digest.Add(entry).value()});
  }
  return prefix_hashes;
}

std::vector<QuorumRule> QuorumRulesOf(const raft::Log& log) {
  std::vector<QuorumRule> quorum_rules;
  for (Index i(1); i <= log.last_index(); i = i.Next()) {
    const raft::ConfigurationEntry* const entry = ConfigurationIn(*log.At(i));
    if (entry != nullptr) quorum_rules.push_back(MakeQuorumRule(i, entry->configuration));
  }
  return quorum_rules;
}

bool HasTargetMembers(const raft::Raft& raft) {
  if (!raft.is_leader() || !raft.has_committed_in_term()) return false;
  const raft::Configuration& configuration = *raft.log().configuration();
  const raft::ConfiguredMember* const self = configuration.Find(raft.self().id);
  return self != nullptr && self->node == raft.self() && self->is_voter() &&
         TargetMembershipIn(raft.log(), raft.commit_index()).Matches(configuration);
}

NodeSummary Summarize(std::unique_ptr<const Node> node, uint64_t fingerprint,
                      bool has_member_changes) {
  const raft::Raft& raft = node->raft();
  NodeSummary summary;
  summary.fingerprint = fingerprint;
  summary.term = raft.term();
  summary.is_leader = raft.is_leader();
  summary.is_transferring = raft.is_transferring();
  summary.is_sticky_follower = !raft.is_leader() && node->IsSticky();
  summary.has_deadline = node->has_deadline();
  summary.pending_steps = node->pending_steps();
  summary.pending_records = node->pending_records();
  summary.commit_index = raft.commit_index().value();
  summary.log = PrefixHashesOf(raft.log().last_index().value(),
                               [&](size_t i) { return raft.log().At(Index(i + 1)); });
  summary.durable_log =
      PrefixHashesOf(node->disk().log.size(), [&](size_t i) { return node->disk().log[i]; });
  summary.quorum_rules = QuorumRulesOf(raft.log());
  summary.incarnation = raft.self().incarnation;
  summary.has_target_members = has_member_changes && HasTargetMembers(raft);
  summary.node = std::move(node);
  return summary;
}

bool AnswersLeader(const raft::Body& body) {
  return std::holds_alternative<raft::AppendReply>(body) ||
         std::holds_alternative<raft::InstallReply>(body) ||
         std::holds_alternative<raft::Pong>(body) || std::holds_alternative<raft::NewerTerm>(body);
}

bool IsDelivery(Action action) {
  return action == Action::kDeliver || action == Action::kDeliverAfterSilence ||
         action == Action::kDeliverTooLate;
}

// Applies `event` to `node`, for which `options` hold. Crashes, wipes and whole elections are
// handled elsewhere, since they are more than one step of a node.
void ApplyEvent(Event event, const WorldOptions& options,
                const InternTable<MessageSummary>& messages, const InternTable<NodeSummary>& nodes,
                Node* node, StepOutput* out) {
  switch (event.action) {
    case Action::kDeliver:
      return node->Deliver(messages[event.argument].message, out);
    case Action::kDeliverAfterSilence:
      return node->DeliverAfterSilence(messages[event.argument].message, out);
    case Action::kDeliverTooLate:
      return node->DeliverTooLate(messages[event.argument].message, out);
    case Action::kSync:
      return node->Sync(out);
    case Action::kSyncAll:
      while (node->pending_steps() > 0) node->Sync(out);
      return;
    case Action::kTimeOut:
      return node->TimeOut(out);
    case Action::kHeartbeat:
      return node->SendHeartbeat(out);
    case Action::kPropose:
      return node->Propose(WriteCommand(event.argument), out);
    case Action::kChangeMembers:
      return node->Propose(ChangeCommand(event.argument, options.member_changes[event.argument]),
                           out);
    case Action::kRead:
      return node->StartRead(out);
    case Action::kAskLeader:
      return;  // the question is kept in the world's history
    case Action::kAnswerFollower:
      return node->StartReadFor(*nodes[event.argument].node, out);
    case Action::kCampaign:
      return node->Campaign(out);
    case Action::kBootstrap:
      return node->Bootstrap(out);
    case Action::kTransfer:
      return node->TransferLeadership(event.argument, out);
    case Action::kCrash:
    case Action::kWipe:
    case Action::kElect:
      TM_ASSERT(false);
  }
}

std::unique_ptr<Node> MaybeRebootNode(const Node& before, Event event,
                                      const WorldOptions& options) {
  if (event.action == Action::kCrash) {
    return std::make_unique<Node>(before.number(), options, before.DiskAfterCrash(event.argument),
                                  before.start_counts().Restarted());
  }
  if (event.action != Action::kWipe) return nullptr;
  return std::make_unique<Node>(before.number(), options, DurableState(),
                                before.start_counts().Wiped());
}

}  // namespace

uint32_t Model::Intern(const Node& node) {
  const uint64_t fingerprint = node.Fingerprint();
  return nodes_.Intern(fingerprint, [&] {
    return Summarize(std::make_unique<const Node>(node), fingerprint, options_.has_member_changes);
  });
}

uint32_t Model::Intern(const raft::Message& message) {
  const uint64_t fingerprint = Digest().Add(message).value();
  return messages_.Intern(fingerprint, [&] {
    return MessageSummary{message, fingerprint, NodeNumberOf(message.header.to.id),
                          std::holds_alternative<raft::RequestVote>(message.body),
                          AnswersLeader(message.body)};
  });
}

const StepResult& Model::StepOf(uint32_t node, Event event) {
  const uint64_t argument =
      IsDelivery(event.action) ? messages_[event.argument].fingerprint : event.argument;
  const uint64_t key = Digest()
                           .Add(nodes_[node].fingerprint)
                           .Add(static_cast<uint64_t>(event.action))
                           .Add(argument)
                           .value();
  if (const std::optional<uint32_t> cached_step = steps_.Find(key)) return steps_[*cached_step];
  // The step runs without the table's lock, because if an assertion fails in the core, the report
  // runs other steps. Two threads may run the same step, with the same result.
  StepResult step = RunStep(*nodes_[node].node, event);
  return steps_[steps_.Intern(key, [&] { return std::move(step); })];
}

const raft::Message* Model::MessageDeliveredBy(Event event) const {
  return IsDelivery(event.action) ? &messages_[event.argument].message : nullptr;
}

StepResult Model::RunStep(const Node& before, Event event) {
  StepOutput out;
  std::unique_ptr<Node> after = MaybeRebootNode(before, event, options_);
  if (after != nullptr) {
    after->Start(&out);
  } else {
    after = std::make_unique<Node>(before);
    ApplyEvent(event, options_, messages_, nodes_, after.get(), &out);
  }
  StepResult step;
  const StepCause cause{event.action, MessageDeliveredBy(event)};
  std::optional<check::Violation> violation = CheckStep(before, *after, cause, out);
  if (violation && options_.IsRuleChecked(violation->check)) {
    step.violation = std::make_unique<const check::Violation>(std::move(*violation));
  }
  step.node = Intern(*after);
  for (const raft::Message& message : out.messages) step.sent_messages.push_back(Intern(message));
  for (const Index index : out.confirmed_reads) {
    step.confirmed_reads.push_back(index.value());
  }
  return step;
}

}  // namespace tidemark::explore
