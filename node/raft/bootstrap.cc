// Bootstrapping a cluster (docs/internals/consensus.md, bootstrap): an election that needs the vote
// of every node, each with an empty log. So no two bootstraps can both succeed.
#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "node/raft/raft.h"
#include "node/raft/terms.h"

namespace tidemark::raft {

// Returns the node that bootstraps and first leads a new cluster: the first node that is not a
// learner. If all are learners, returns the first node, because a cluster needs a voter.
const NodeId& Raft::Founder() const {
  const auto is_learner = [this](const NodeId& id) {
    return std::binary_search(options_.learners.begin(), options_.learners.end(), id);
  };
  const auto first =
      std::find_if_not(identity_.node_ids.begin(), identity_.node_ids.end(), is_learner);
  return first != identity_.node_ids.end() ? *first : identity_.node_ids.front();
}

void Raft::Bootstrap(Time now) {
  if (!log_.empty() || !options_.may_bootstrap) return;
  if (!HasSpaceToLead()) return;
  const NodeId& founder = Founder();
  if (!IsFounder()) {
    bootstrap_answers_.Begin(now, {founder});
    ReportMissingVotes(now);
    const bool heard = incarnations_.contains(founder);
    if (options_.silent_until_contacted && !heard) return;
    Send(MemberFor(founder), BootstrapWanted{identity_.node_ids}, &ready_.send_now);
    return;
  }
  if (!unbootstrapped() || hard_state_.term >= kHighestTerm) return;
  std::vector<NodeId> others = identity_.node_ids;
  std::erase(others, self().id);
  bootstrap_answers_.Begin(now, std::move(others));
  ReportMissingVotes(now);
  const auto* candidate = std::get_if<Candidate>(&role_);
  if (candidate == nullptr || candidate->election_kind != ElectionKind::kBootstrap) {
    role_ = Candidate{.election_kind = ElectionKind::kBootstrap};
    SetHardState({hard_state_.term.Next(), self()});
    // Measure the votes' latency only in setups where all nodes start at once. Elsewhere a vote may
    // be late because its node was not running yet.
    if (options_.silent_until_contacted) own_election_ = {hard_state_.term, now, now};
  }
  AskForBootstrap();
}

std::vector<NodeId> Raft::bootstrap_awaits() const {
  if (!log_.empty() || HasALeader()) return {};
  std::set<NodeId> awaited = bootstrap_answers_.silent();
  awaited.insert(bootstrap_answers_.refusing().begin(), bootstrap_answers_.refusing().end());
  return {awaited.begin(), awaited.end()};
}

// Returns whether this node knows a leader or is installing a snapshot. If so, a cluster exists and
// will bring this node up to date.
bool Raft::HasALeader() const { return !leader().empty() || InstallsSnapshot(); }

void Raft::ReportMissingVotes(Time now) {
  if (HasALeader() || !bootstrap_answers_.ReportIsDue(now)) return;
  const std::set<NodeId>& silent = bootstrap_answers_.silent();
  const std::set<NodeId>& refusing = bootstrap_answers_.refusing();
  Report(AwaitsBootstrap{identity_.node_ids,
                         {silent.begin(), silent.end()},
                         {refusing.begin(), refusing.end()},
                         Founder()});
}

// Sends RequestBootstrap to the nodes that have not voted yet. The requests go out only after this
// node's own vote is on disk.
void Raft::AskForBootstrap() {
  const auto& votes = std::get<Candidate>(role_).votes;
  for (const NodeId& id : identity_.node_ids) {
    const bool voted = std::any_of(votes.begin(), votes.end(),
                                   [&](const Member& voter) { return voter.id == id; });
    if (id == self().id || voted) continue;
    Send(MemberFor(id), RequestBootstrap{hard_state_.term, identity_.node_ids},
         &ready_.send_durable);
  }
}

void Raft::HandleRequestBootstrap(Time now, const Header& header, const RequestBootstrap& request) {
  bool grants = AgreesToBootstrap(header, request) && request.term >= hard_state_.term;
  if (grants && request.term > hard_state_.term) AdoptTerm(now, request.term);
  grants = grants && GrantsVote(header.from, LogPosition{});
  if (grants) {
    CastVote(header.from);
    // Forget any cluster id learned from messages, because this node has none of that cluster's
    // entries.
    adopted_cluster_ = ClusterId();
  }
  if (log_.empty() && header.from.id == Founder()) {
    bootstrap_answers_.Answered(header.from.id, true);
  }
  Reply(header, Vote{hard_state_.term, ElectionKind::kBootstrap, request.term, grants});
}

// Returns whether this node agrees to bootstrap a new cluster. A node with a log refuses and
// ignores the sender's term: its cluster already exists, so the sender has probably lost its data.
bool Raft::AgreesToBootstrap(const Header& header, const RequestBootstrap& request) {
  if (!log_.empty()) {
    // Refuse without a warning if the sender is already a member, because this may be a duplicate
    // of its original bootstrap request. (Only a faulty peer can cause a log without a
    // configuration.)
    const Configuration* configuration = log_.configuration();
    if (configuration != nullptr && configuration->Names(header.from)) return false;
    Report(EmptiedFounder{header.from.id});
    return false;
  }
  if (!options_.may_bootstrap || InstallsSnapshot()) return false;
  if (request.node_ids != identity_.node_ids) {
    Report(NodeIdsDiffer{header.from.id, request.node_ids, identity_.node_ids});
    return false;
  }
  return header.from.id == Founder();
}

void Raft::HandleBootstrapWanted(Time now, const Header& header, const BootstrapWanted& wanted) {
  if (!IsFounder() || !unbootstrapped()) return;
  if (wanted.node_ids != identity_.node_ids) {
    Report(NodeIdsDiffer{header.from.id, wanted.node_ids, identity_.node_ids});
    return;
  }
  Bootstrap(now);
}

// Drops the bootstrap vote of a node that has lost its data, or has disconnected and may return
// without it. Otherwise the first configuration could list a member whose data no longer exists.
// The next RequestBootstrap asks the node again.
void Raft::ForgetBootstrapVote(const NodeId& voter) {
  auto* candidate = std::get_if<Candidate>(&role_);
  if (candidate == nullptr || candidate->election_kind != ElectionKind::kBootstrap) return;
  const size_t forgotten =
      std::erase_if(candidate->votes, [&](const Member& one) { return one.id == voter; });
  if (forgotten > 0) bootstrap_answers_.Forget(voter);
}

// Returns `member` as a voter, with the addresses that it has last announced.
ConfiguredMember Raft::Described(const Member& member) const {
  ConfiguredMember described(member);
  if (member == self()) {
    described.peer_address = options_.peer_address;
    described.client_address = options_.client_address;
  } else if (const auto info = peer_infos_.find(member.id); info != peer_infos_.end()) {
    described.peer_address = info->second.peer_address;
    described.client_address = info->second.client_address;
  }
  return described;
}

void Raft::CountBootstrapVotes(Time now) {
  auto& candidate = std::get<Candidate>(role_);
  std::vector<Member> members = candidate.votes;
  if (HasOwnVoteOnDisk()) members.push_back(self());
  std::sort(members.begin(), members.end());
  std::vector<NodeId> voters;
  for (const Member& member : members) voters.push_back(member.id);
  if (voters != identity_.node_ids || !log_.empty()) return;
  Configuration configuration{ClusterId(random_->NextIdentity32()), {}, options_.limits};
  configuration.level = options_.newest_level;
  for (const Member& member : members) {
    configuration.level =
        std::max(std::min(configuration.level, LevelKnownBy(member)), kFirstLevel);
    configuration.members.push_back(Described(member));
    const bool learns =
        std::binary_search(options_.learners.begin(), options_.learners.end(), member.id);
    if (learns && member != self()) configuration.members.back().role = MemberRole::kLearner;
  }
  Report(BootstrapsCluster{configuration.cluster, identity_.node_ids});
  BeginLeading(
      now,
      Entry{{}, ConfigurationEntry{std::move(configuration), Stamp(random_->NextIdentity32())}});
}

}  // namespace tidemark::raft
