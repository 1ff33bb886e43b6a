#include "verification/explore/model.h"

#include <string>
#include <variant>

#include "common/base/assert.h"
#include "verification/explore/commands.h"
#include "verification/explore/digest.h"
#include "verification/explore/node_rules.h"

namespace tidemark::explore {
namespace {

template <typename At>
Marks MarksOf(size_t size, At at) {
  Marks marks;
  Digest digest;
  for (size_t i = 0; i < size; ++i) {
    const raft::EntryRef& entry = at(i);
    marks.push_back({entry->at.term, digest.Add(entry).value()});
  }
  return marks;
}

std::vector<QuorumRule> QuorumRuleOf(const raft::Log& log) {
  std::vector<QuorumRule> quorum_rule;
  for (Index i(1); i <= log.last_index(); i = i.Next()) {
    const raft::ConfigurationEntry* const entry = ConfigurationIn(*log.At(i));
    if (entry != nullptr) quorum_rule.push_back(QuorumRuleIn(i, entry->configuration));
  }
  return quorum_rule;
}

bool IsSettled(const raft::Raft& raft) {
  if (!raft.leads() || !raft.term_has_begun()) return false;
  const raft::Configuration& configuration = *raft.log().configuration();
  const raft::ConfiguredMember* const self = configuration.Find(raft.self().id);
  return self != nullptr && self->node == raft.self() && self->votes() &&
         WantedIn(raft.log(), raft.commit_index()).AgreeWith(configuration);
}

KnownNode Know(std::unique_ptr<const Node> node, uint64_t fingerprint, bool members_change) {
  const raft::Raft& raft = node->raft();
  KnownNode known;
  known.fingerprint = fingerprint;
  known.term = raft.term();
  known.leads = raft.leads();
  known.transfers = raft.transfers();
  known.sticky_follower = !raft.leads() && node->Sticky();
  known.has_deadline = node->has_deadline();
  known.pending_steps = node->pending_steps();
  known.pending_records = node->pending_records();
  known.commit = raft.commit_index().value();
  known.log = MarksOf(raft.log().last_index().value(),
                      [&](size_t i) { return raft.log().At(Index(i + 1)); });
  known.disk = MarksOf(node->disk().log.size(), [&](size_t i) { return node->disk().log[i]; });
  known.quorum_rule = QuorumRuleOf(raft.log());
  known.incarnation = raft.self().incarnation;
  known.settled = members_change && IsSettled(raft);
  known.node = std::move(node);
  return known;
}

bool AnswersLeader(const raft::Body& body) {
  return std::holds_alternative<raft::AppendReply>(body) ||
         std::holds_alternative<raft::InstallReply>(body) ||
         std::holds_alternative<raft::Pong>(body) || std::holds_alternative<raft::NewerTerm>(body);
}

bool Delivers(Action action) {
  return action == Action::kDeliver || action == Action::kDeliverAfterSilence ||
         action == Action::kDeliverTooLate;
}

// Applies `event` to `node`, for which `options` hold. Crashes, wipes and whole elections are
// handled elsewhere, since they are more than one step of a node.
void Happen(Event event, const WorldOptions& options, const InternTable<KnownMessage>& messages,
            const InternTable<KnownNode>& nodes, Node* node, StepOutput* out) {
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
      return node->Heartbeat(out);
    case Action::kPropose:
      return node->Propose(WriteCommand(event.argument), out);
    case Action::kChange:
      return node->Propose(ChangeCommand(event.argument, options.changes[event.argument]), out);
    case Action::kRead:
      return node->Read(out);
    case Action::kAsk:
      return;  // the question is kept in the world's past
    case Action::kAnswer:
      return node->ReadFor(*nodes[event.argument].node, out);
    case Action::kCampaign:
      return node->Campaign(out);
    case Action::kBootstrap:
      return node->Bootstrap(out);
    case Action::kTransfer:
      return node->Transfer(event.argument, out);
    case Action::kCrash:
    case Action::kWipe:
    case Action::kElect:
      TM_ASSERT(false);
  }
}

std::unique_ptr<Node> NextBootId(const Node& before, Event event, const WorldOptions& options) {
  if (event.action == Action::kCrash) {
    return std::make_unique<Node>(before.number(), options, before.AfterCrash(event.argument),
                                  before.start_counts().Restarted());
  }
  if (event.action != Action::kWipe) return nullptr;
  return std::make_unique<Node>(before.number(), options, DurableState(),
                                before.start_counts().Wiped());
}

}  // namespace

uint32_t Model::Add(const Node& node) {
  const uint64_t fingerprint = node.Fingerprint();
  return nodes_.Intern(fingerprint, [&] {
    return Know(std::make_unique<const Node>(node), fingerprint, options_.members_change);
  });
}

uint32_t Model::Add(const raft::Message& message) {
  const uint64_t fingerprint = Digest().Add(message).value();
  return messages_.Intern(fingerprint, [&] {
    return KnownMessage{message, fingerprint, NumberOf(message.header.to.id),
                        std::holds_alternative<raft::RequestVote>(message.body),
                        AnswersLeader(message.body)};
  });
}

const Step& Model::StepOf(uint32_t node, Event event) {
  const uint64_t argument =
      Delivers(event.action) ? messages_[event.argument].fingerprint : event.argument;
  const uint64_t key = Digest()
                           .Add(nodes_[node].fingerprint)
                           .Add(static_cast<uint64_t>(event.action))
                           .Add(argument)
                           .value();
  if (const std::optional<uint32_t> known = steps_.Find(key)) return steps_[*known];
  // The step runs without the table's lock, because if an assertion fails in the core, the report
  // runs other steps. Two threads may run the same step, with the same result.
  Step step = Run(*nodes_[node].node, event);
  return steps_[steps_.Intern(key, [&] { return std::move(step); })];
}

const raft::Message* Model::DeliveredBy(Event event) const {
  return Delivers(event.action) ? &messages_[event.argument].message : nullptr;
}

Step Model::Run(const Node& before, Event event) {
  StepOutput out;
  std::unique_ptr<Node> after = NextBootId(before, event, options_);
  if (after != nullptr) {
    after->Start(&out);
  } else {
    after = std::make_unique<Node>(before);
    Happen(event, options_, messages_, nodes_, after.get(), &out);
  }
  Step step;
  const Happened happened{event.action, DeliveredBy(event)};
  std::optional<check::Violation> broken = CheckStep(before, *after, happened, out);
  if (broken && options_.Checks(broken->check)) {
    step.violation = std::make_unique<const check::Violation>(std::move(*broken));
  }
  step.node = Add(*after);
  for (const raft::Message& message : out.messages) step.sent.push_back(Add(message));
  for (const Index index : out.confirmed_reads) {
    step.confirmed_reads.push_back(index.value());
  }
  return step;
}

}  // namespace tidemark::explore
