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

bool LeadsOn(const raft::Raft& before, const raft::Raft& after) {
  return before.leads() && after.leads() && before.term() == after.term();
}

// Figure 3 of the paper: "a leader never overwrites or deletes entries in its log".
bool BreaksAppendOnly(const raft::Raft& before, const raft::Raft& after) {
  return LeadsOn(before, after) && !IsPrefix(before.log(), after.log());
}

// Figure 2 of the paper: matchIndex "increases monotonically".
bool LowersMatchIndex(const raft::Raft& before, const raft::Raft& after) {
  if (!LeadsOn(before, after)) return false;
  for (size_t i = 0; i < before.peers().size(); ++i) {
    const raft::Progress& was = before.peers()[i];
    const raft::Progress& is = after.peers()[i];
    if (was.peer() == is.peer() && is.match_index() < was.match_index()) return true;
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
bool LeadsUnheard(const raft::Raft& before, const raft::Raft& after, const Happened& happened) {
  return happened.action == Action::kDeliverTooLate && LeadsOn(before, after);
}

bool RaisedByStranger(const raft::Raft& before, const raft::Raft& after, const Happened& happened) {
  if (happened.message == nullptr || after.term() == before.term()) return false;
  const raft::Header& header = happened.message->header;
  const raft::Configuration* configuration = before.log().configuration();
  return !header.cluster && configuration != nullptr && !configuration->Names(header.from);
}

// The membership that the leader's state machine has, against that of the log.
bool WantsOthers(const Node& node) {
  if (node.wanted() == nullptr) return false;
  const raft::Raft& raft = node.raft();
  const safety::WantedMembers wanted = WantedIn(raft.log(), raft.commit_index());
  const auto& members = node.wanted()->members;
  return !std::equal(members.begin(), members.end(), wanted.members().begin(),
                     wanted.members().end(), [](const WantedMember& one, const auto& other) {
                       return one.node == other.first &&
                              (one.role == MemberRole::kVoter) == other.second.votes &&
                              one.replaced_by == other.second.replaced_by;
                     });
}

// Stands because of what the leader of an earlier term has said.
bool ObeysFormerLeader(const raft::Raft& before, const raft::Raft& after,
                       const Happened& happened) {
  if (happened.message == nullptr) return false;
  const auto* const timeout = std::get_if<raft::TimeoutNow>(&happened.message->body);
  return timeout != nullptr && timeout->term < before.term() && after.term() > before.term();
}

std::optional<check::Violation> CheckMessage(const std::string& name, const raft::Raft& before,
                                             const raft::Raft& after, const Happened& happened) {
  if (LeadsUnheard(before, after, happened)) {
    return check::Violation{
        "CheckQuorum",
        Concat(name, " continues to lead because of a late answer to an old message")};
  }
  if (ObeysFormerLeader(before, after, happened)) {
    return check::Violation{"Transfers end with their term",
                            Concat(name, " stands for election because a leader of term ",
                                   std::get<raft::TimeoutNow>(happened.message->body).term.value(),
                                   " has handed over to it")};
  }
  if (RaisedByStranger(before, after, happened)) {
    return check::Violation{
        "Named raise terms",
        Concat(name, " adopts term ", after.term().value(), " from an incarnation of ",
               happened.message->header.from.id, " that its configuration does not name")};
  }
  return std::nullopt;
}

}  // namespace

std::optional<check::Violation> CheckStep(const Node& before, const Node& after,
                                          const Happened& happened, const StepOutput& out) {
  // Another incarnation is not bound by what the former one has said.
  if (before.raft().self() != after.raft().self()) return std::nullopt;
  const std::string name = NameOf(before.number());
  if (BreaksAppendOnly(before.raft(), after.raft())) {
    return check::Violation{
        "Leader Append-Only",
        Concat(name, " overwrote its log while it led in term ", after.raft().term().value())};
  }
  if (LowersMatchIndex(before.raft(), after.raft())) {
    return check::Violation{"Match index", Concat(name, " forgot what a peer had acknowledged")};
  }
  const bool same = before.disk().new_incarnation == after.disk().new_incarnation;
  if (same && ChangesVote(before.disk().hard_state, after.disk().hard_state)) {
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
  if (WantsOthers(after)) {
    return check::Violation{"Wanted members",
                            Concat(name, " aims at other members than operators have asked for")};
  }
  return CheckMessage(name, before.raft(), after.raft(), happened);
}

}  // namespace tidemark::explore
