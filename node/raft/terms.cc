#include "node/raft/terms.h"

#include <optional>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "node/raft/raft.h"

namespace tidemark::raft {
namespace {

enum class MessageCategory {
  kFromLeader,  // a message that only leaders send
  kBootstrap,   // only nodes that take part in a bootstrap send it
  kRefusal,     // says that a message was refused
  kOther,
};

struct MessageTraits {
  Term term;
  MessageCategory category = MessageCategory::kOther;
};

MessageTraits Classify(const RequestVote& m) { return {m.term, MessageCategory::kOther}; }
MessageTraits Classify(const RequestBootstrap& m) { return {m.term, MessageCategory::kBootstrap}; }
MessageTraits Classify(const Vote& m) {
  return {m.term, m.election_kind == ElectionKind::kBootstrap ? MessageCategory::kBootstrap
                                                              : MessageCategory::kOther};
}
MessageTraits Classify(const AppendEntries& m) { return {m.term, MessageCategory::kFromLeader}; }
MessageTraits Classify(const AppendReply& m) { return {m.term, MessageCategory::kOther}; }
MessageTraits Classify(const BootstrapWanted&) { return {Term(), MessageCategory::kOther}; }
MessageTraits Classify(const WrongIncarnation&) { return {Term(), MessageCategory::kRefusal}; }
MessageTraits Classify(const WrongCluster&) { return {Term(), MessageCategory::kRefusal}; }
MessageTraits Classify(const InstallSnapshot& m) { return {m.term, MessageCategory::kFromLeader}; }
MessageTraits Classify(const InstallReply& m) { return {m.term, MessageCategory::kOther}; }
MessageTraits Classify(const NewerTerm& m) { return {m.term, MessageCategory::kOther}; }
MessageTraits Classify(const UnlistedNotice& m) { return {m.term, MessageCategory::kFromLeader}; }
MessageTraits Classify(const CommitNotice& m) { return {m.term, MessageCategory::kFromLeader}; }
MessageTraits Classify(const RollbackNotice& m) { return {m.term, MessageCategory::kFromLeader}; }
MessageTraits Classify(const TimeoutNow& m) { return {m.term, MessageCategory::kFromLeader}; }
MessageTraits Classify(const RemovalNotice&) { return {Term(), MessageCategory::kRefusal}; }
MessageTraits Classify(const Ping& m) { return {m.term, MessageCategory::kFromLeader}; }
MessageTraits Classify(const Pong& m) { return {m.term, MessageCategory::kOther}; }

MessageTraits ClassifyBody(const Body& body) {
  return std::visit([](const auto& m) { return Classify(m); }, body);
}

bool IsBootstrapMessage(const Body& body) {
  return ClassifyBody(body).category == MessageCategory::kBootstrap;
}

}  // namespace

Term TermOf(const Body& body) { return ClassifyBody(body).term; }

bool IsLeaderMessage(const Body& body) {
  return ClassifyBody(body).category == MessageCategory::kFromLeader;
}

bool IsRefusal(const Body& body) {
  return ClassifyBody(body).category == MessageCategory::kRefusal;
}

std::optional<RefusedTerm::Reason> ReasonToRefuseTerm(const Header& header, const Body& body,
                                                      Term own_term, bool has_log) {
  const Term term = TermOf(body);
  if (term > kMaxTerm) return RefusedTerm::Reason::kTooHigh;
  const bool is_too_far = term > own_term && term.value() - own_term.value() > kMaxTermJump;
  // A node without a log has no term to compare with, so it accepts any jump from a cluster's
  // leader.
  const bool may_jump = !has_log && header.cluster && IsLeaderMessage(body);
  return is_too_far && !may_jump ? std::optional(RefusedTerm::Reason::kTooFarAhead) : std::nullopt;
}

// Returns whether the message's term is acceptable. If not, the message must be ignored.
bool Raft::ValidateTerm(const Header& header, const Body& body) {
  if (const auto reason = ReasonToRefuseTerm(header, body, hard_state_.term, !log_.empty())) {
    RefuseTerm(header, TermOf(body), *reason);
  } else if (TermOf(body) <= hard_state_.term || header.cluster || MayRaiseTerm(header, body)) {
    return true;
  }
  const bool sender_has_no_log = !header.cluster && std::holds_alternative<NewerTerm>(body);
  if (sender_has_no_log) SendUnlistedNotice(header);
  return false;
}

// Returns whether a sender without a log (its header names no cluster) may raise this node's term.
// A voter may, and so may a RequestBootstrap. If this node has no configuration, only bootstrap
// messages may.
bool Raft::MayRaiseTerm(const Header& header, const Body& body) const {
  if (log_.configuration() == nullptr) return IsBootstrapMessage(body);
  return voter_set().Contains(header.from) || std::holds_alternative<RequestBootstrap>(body);
}

void Raft::RefuseTerm(const Header& header, Term term, RefusedTerm::Reason reason) {
  Term& reported_term = refused_terms_[header.from.id];
  if (std::exchange(reported_term, term) == term) return;
  ReportEvent(RefusedTerm{header.from.id, term, hard_state_.term, reason});
}

void Raft::SendUnlistedNotice(const Header& header) {
  if (!is_leader() || voter_set().Contains(header.from)) return;
  Send(header.from, UnlistedNotice{hard_state_.term}, &ready_.immediate_messages);
}

void Raft::HandleUnlistedNotice(Time now, const Header& header, const UnlistedNotice& notice) {
  const bool is_for_self = log_.empty() && header.cluster && header.to == self();
  if (is_for_self && notice.term < hard_state_.term) BecomeNewIncarnation(now);
}

// Resets this node's term to zero and gives it a new identity (incarnation). After the reset it may
// vote again in the same terms, which is safe only under a new identity. Nothing is lost, because
// the log is empty and the old identity's votes do not count.
void Raft::BecomeNewIncarnation(Time now) {
  TM_ASSERT(log_.empty() && !is_leader());
  TM_ASSERT(!commit_index_);
  const Term old_term = hard_state_.term;
  identity_.self.incarnation = Incarnation(random_->NextIdentity());
  has_incarnation_changed_ = true;
  hard_state_ = HardState();
  has_hard_state_changed_ = false;
  invariant_baseline_ = InvariantBaseline();
  BecomeFollower({.election_deadline = RandomElectionDeadline(now)});
  ReportEvent(IncarnationReset{old_term, self().incarnation});
}

}  // namespace tidemark::raft
