#include "node/raft/terms.h"

#include <optional>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "node/raft/raft.h"

namespace tidemark::raft {
namespace {

enum class Kind {
  kOfLeader,     // a message that only leaders send
  kOfBootstrap,  // only nodes that take part in a bootstrap send it
  kRefusal,      // says that a message was refused
  kOther,
};

struct Classified {
  Term term;
  Kind kind = Kind::kOther;
};

Classified Classify(const RequestVote& m) { return {m.term, Kind::kOther}; }
Classified Classify(const RequestBootstrap& m) { return {m.term, Kind::kOfBootstrap}; }
Classified Classify(const Vote& m) {
  return {m.term, m.election_kind == ElectionKind::kBootstrap ? Kind::kOfBootstrap : Kind::kOther};
}
Classified Classify(const AppendEntries& m) { return {m.term, Kind::kOfLeader}; }
Classified Classify(const AppendReply& m) { return {m.term, Kind::kOther}; }
Classified Classify(const BootstrapWanted&) { return {Term(), Kind::kOther}; }
Classified Classify(const WrongIncarnation&) { return {Term(), Kind::kRefusal}; }
Classified Classify(const WrongCluster&) { return {Term(), Kind::kRefusal}; }
Classified Classify(const InstallSnapshot& m) { return {m.term, Kind::kOfLeader}; }
Classified Classify(const InstallReply& m) { return {m.term, Kind::kOther}; }
Classified Classify(const NewerTerm& m) { return {m.term, Kind::kOther}; }
Classified Classify(const Unlisted& m) { return {m.term, Kind::kOfLeader}; }
Classified Classify(const CommitNotice& m) { return {m.term, Kind::kOfLeader}; }
Classified Classify(const Rollback& m) { return {m.term, Kind::kOfLeader}; }
Classified Classify(const TimeoutNow& m) { return {m.term, Kind::kOfLeader}; }
Classified Classify(const Removed&) { return {Term(), Kind::kRefusal}; }
Classified Classify(const Ping& m) { return {m.term, Kind::kOfLeader}; }
Classified Classify(const Pong& m) { return {m.term, Kind::kOther}; }

Classified ClassifyBody(const Body& body) {
  return std::visit([](const auto& m) { return Classify(m); }, body);
}

bool IsOfBootstrap(const Body& body) { return ClassifyBody(body).kind == Kind::kOfBootstrap; }

}  // namespace

Term TermOf(const Body& body) { return ClassifyBody(body).term; }

bool IsLeaders(const Body& body) { return ClassifyBody(body).kind == Kind::kOfLeader; }

bool IsRefusal(const Body& body) { return ClassifyBody(body).kind == Kind::kRefusal; }

std::optional<RefusedTerm::Why> WarningAbout(const Header& header, const Body& body, Term own,
                                             bool has_log) {
  const Term term = TermOf(body);
  if (term > kHighestTerm) return RefusedTerm::Why::kTooHigh;
  const bool far = term > own && term.value() - own.value() > kFarthestJump;
  // A node without a log has no term to compare with, so it accepts any jump from a cluster's
  // leader.
  const bool may_jump = !has_log && header.cluster && IsLeaders(body);
  return far && !may_jump ? std::optional(RefusedTerm::Why::kTooFar) : std::nullopt;
}

// Returns whether the message's term is acceptable. If not, the message must be ignored.
bool Raft::BelievesTerm(const Header& header, const Body& body) {
  if (const auto doubt = WarningAbout(header, body, hard_state_.term, !log_.empty())) {
    RefuseTerm(header, TermOf(body), *doubt);
  } else if (TermOf(body) <= hard_state_.term || header.cluster || MayRaiseTerm(header, body)) {
    return true;
  }
  const bool has_nothing = !header.cluster && std::holds_alternative<NewerTerm>(body);
  if (has_nothing) SendUnlisted(header);
  return false;
}

// Returns whether a sender without a log (its header names no cluster) may raise this node's term.
// A voter may, and so may a RequestBootstrap. If this node has no configuration, only bootstrap
// messages may.
bool Raft::MayRaiseTerm(const Header& header, const Body& body) const {
  if (log_.configuration() == nullptr) return IsOfBootstrap(body);
  return voter_set().Has(header.from) || std::holds_alternative<RequestBootstrap>(body);
}

void Raft::RefuseTerm(const Header& header, Term term, RefusedTerm::Why why) {
  Term& reported = refused_terms_[header.from.id];
  if (std::exchange(reported, term) == term) return;
  Report(RefusedTerm{header.from.id, term, hard_state_.term, why});
}

void Raft::SendUnlisted(const Header& header) {
  if (!leads() || voter_set().Has(header.from)) return;
  Send(header.from, Unlisted{hard_state_.term}, &ready_.send_now);
}

void Raft::HandleUnlisted(Time now, const Header& header, const Unlisted& unlisted) {
  const bool concerns_me = log_.empty() && header.cluster && header.to == self();
  if (concerns_me && unlisted.term < hard_state_.term) BecomeNewIncarnation(now);
}

// Resets this node's term to zero and gives it a new identity (incarnation). After the reset it may
// vote again in the same terms, which is safe only under a new identity. Nothing is lost, because
// the log is empty and the old identity's votes do not count.
void Raft::BecomeNewIncarnation(Time now) {
  TM_ASSERT(log_.empty() && !leads());
  TM_ASSERT(!commit_index_);
  const Term before = hard_state_.term;
  identity_.self.incarnation = Incarnation(random_->NextIdentity());
  incarnation_changed_ = true;
  hard_state_ = HardState();
  hard_state_changed_ = false;
  last_checked_ = CheckedState();
  BecomeFollower({.election_deadline = DrawElectionDeadline(now)});
  Report(IncarnationReset{before, self().incarnation});
}

}  // namespace tidemark::raft
