#include "verification/explore/node_rules.h"

#include <algorithm>
#include <variant>

#include "common/base/concat.h"
#include "verification/explore/commands.h"

namespace tidemark::explore {
namespace {

bool IsPrefix(const raft::Log& prefix, const raft::Log& log) {
  if (prefix.last_index() > log.last_index()) return false;
  for (Index i(1); i <= prefix.last_index(); i = i.Next()) {
    if (prefix.At(i) != log.At(i)) return false;
  }
  return true;
}

bool StaysLeader(const raft::Raft& before, const raft::Raft& after) {
  return before.is_leader() && after.is_leader() && before.term() == after.term();
}

// Figure 3 of the paper: "a leader never overwrites or deletes entries in its log".
bool BreaksAppendOnly(const raft::Raft& before, const raft::Raft& after) {
  return StaysLeader(before, after) && !IsPrefix(before.log(), after.log());
}

// Figure 2 of the paper: matchIndex "increases monotonically".
bool LowersMatchIndex(const raft::Raft& before, const raft::Raft& after) {
  if (!StaysLeader(before, after)) return false;
  for (size_t i = 0; i < before.peers().size(); ++i) {
    const raft::Progress& peer_before = before.peers()[i];
    const raft::Progress& peer_after = after.peers()[i];
    if (peer_before.member() == peer_after.member() &&
        peer_after.match_index() < peer_before.match_index()) {
      return true;
    }
  }
  return false;
}

// A disk must never take back what it has stored about a term.
bool ChangesVote(const raft::HardState& before, const raft::HardState& after) {
  if (after.term != before.term) return after.term < before.term;
  return !before.voted_for.id.empty() && after.voted_for != before.voted_for;
}

// All of the leader's rounds began before the timeout that has just passed, so it should have
// stepped down.
bool LeadsWithoutQuorum(const raft::Raft& before, const raft::Raft& after, const StepCause& cause) {
  return cause.action == Action::kDeliverTooLate && StaysLeader(before, after);
}

bool AdoptsTermOfNonMember(const raft::Raft& before, const raft::Raft& after,
                           const StepCause& cause) {
  if (cause.message == nullptr || after.term() == before.term()) return false;
  const raft::Header& header = cause.message->header;
  const raft::Configuration* configuration = before.log().configuration();
  return !header.cluster && configuration != nullptr && !configuration->Contains(header.from);
}

// The membership that the leader's state machine has, against that of the log.
bool HasWrongTargetMembership(const Node& node) {
  if (node.target_membership() == nullptr) return false;
  const raft::Raft& raft = node.raft();
  const safety::TargetMembership target_membership =
      TargetMembershipIn(raft.log(), raft.commit_index());
  const auto& members = node.target_membership()->members;
  return !std::equal(members.begin(), members.end(), target_membership.members().begin(),
                     target_membership.members().end(),
                     [](const TargetMember& member, const auto& other) {
                       return member.node == other.first &&
                              (member.role == MemberRole::kVoter) == other.second.is_voter &&
                              member.replaced_by == other.second.replaced_by;
                     });
}

// Stands because of what the leader of an earlier term has said.
bool ObeysFormerLeader(const raft::Raft& before, const raft::Raft& after, const StepCause& cause) {
  if (cause.message == nullptr) return false;
  const auto* const timeout_now = std::get_if<raft::TimeoutNow>(&cause.message->body);
  return timeout_now != nullptr && timeout_now->term < before.term() &&
         after.term() > before.term();
}

std::optional<check::Violation> CheckMessage(const std::string& name, const raft::Raft& before,
                                             const raft::Raft& after, const StepCause& cause) {
  if (LeadsWithoutQuorum(before, after, cause)) {
    return check::Violation{
        "CheckQuorum",
        Concat(name, " continues to lead because of a late answer to an old message")};
  }
  if (ObeysFormerLeader(before, after, cause)) {
    return check::Violation{"Transfers end with their term",
                            Concat(name, " stands for election because a leader of term ",
                                   std::get<raft::TimeoutNow>(cause.message->body).term.value(),
                                   " has handed over to it")};
  }
  if (AdoptsTermOfNonMember(before, after, cause)) {
    return check::Violation{
        "Named raise terms",
        Concat(name, " adopts term ", after.term().value(), " from an incarnation of ",
               cause.message->header.from.id, " that its configuration does not name")};
  }
  return std::nullopt;
}

}  // namespace

std::optional<check::Violation> CheckStep(const Node& before, const Node& after,
                                          const StepCause& cause, const StepOutput& out) {
  // Another incarnation is not bound by what the former one has said.
  if (before.raft().self() != after.raft().self()) return std::nullopt;
  const std::string name = NodeNameOf(before.number());
  if (BreaksAppendOnly(before.raft(), after.raft())) {
    return check::Violation{
        "Leader Append-Only",
        Concat(name, " overwrote its log while it led in term ", after.raft().term().value())};
  }
  if (LowersMatchIndex(before.raft(), after.raft())) {
    return check::Violation{"Match index", Concat(name, " forgot what a peer had acknowledged")};
  }
  const bool is_same_incarnation = before.disk().new_incarnation == after.disk().new_incarnation;
  if (is_same_incarnation && ChangesVote(before.disk().hard_state, after.disk().hard_state)) {
    return check::Violation{
        "One vote a term",
        Concat("on ", name, "'s disk the vote of term ", before.disk().hard_state.term.value(),
               " for ", before.disk().hard_state.voted_for.id, " became one of term ",
               after.disk().hard_state.term.value(), " for ",
               after.disk().hard_state.voted_for.id)};
  }
  if (out.durability_violation) {
    return check::Violation{"Promises are durable", Concat(name, ": ", *out.durability_violation)};
  }
  if (HasWrongTargetMembership(after)) {
    return check::Violation{"Wanted members",
                            Concat(name, " aims at other members than operators have asked for")};
  }
  return CheckMessage(name, before.raft(), after.raft(), cause);
}

}  // namespace tidemark::explore
