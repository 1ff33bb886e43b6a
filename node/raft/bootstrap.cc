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
    return std::ranges::binary_search(options_.learners, id);
  };
  const auto first_voter = std::ranges::find_if_not(identity_.node_ids, is_learner);
  return first_voter != identity_.node_ids.end() ? *first_voter : identity_.node_ids.front();
}

void Raft::Bootstrap(Time now) {
  if (!log_.empty() || !options_.may_bootstrap) return;
  if (!HasSpaceToLead()) return;
  const NodeId& founder = Founder();
  if (!IsFounder()) {
    bootstrap_votes_.StartWaiting(now, {founder});
    ReportMissingVotes(now);
    const bool has_founder_contact = incarnations_.contains(founder);
    if (options_.silent_until_contacted && !has_founder_contact) return;
    Send(MemberFor(founder), BootstrapWanted{identity_.node_ids}, &ready_.immediate_messages);
    return;
  }
  if (!needs_bootstrap() || hard_state_.term >= kMaxTerm) return;
  std::vector<NodeId> other_nodes = identity_.node_ids;
  std::erase(other_nodes, self().id);
  bootstrap_votes_.StartWaiting(now, std::move(other_nodes));
  ReportMissingVotes(now);
  const auto* candidate = std::get_if<Candidate>(&role_);
  if (candidate == nullptr || candidate->election_kind != ElectionKind::kBootstrap) {
    role_ = Candidate{.election_kind = ElectionKind::kBootstrap};
    SetHardState({hard_state_.term.Next(), self()});
    // Measure the votes' latency only in setups where all nodes start at once. Elsewhere a vote may
    // be late because its node was not running yet.
    if (options_.silent_until_contacted) own_election_ = {hard_state_.term, now, now};
  }
  RequestBootstrapVotes();
}

std::vector<NodeId> Raft::bootstrap_awaited_nodes() const {
  if (!log_.empty() || KnowsExistingCluster()) return {};
  std::set<NodeId> awaited = bootstrap_votes_.silent_nodes();
  awaited.insert(bootstrap_votes_.refusing_nodes().begin(),
                 bootstrap_votes_.refusing_nodes().end());
  return {awaited.begin(), awaited.end()};
}

// Returns whether this node knows a leader or is installing a snapshot. If so, a cluster exists and
// will bring this node up to date.
bool Raft::KnowsExistingCluster() const { return !leader().empty() || IsInstallingSnapshot(); }

void Raft::ReportMissingVotes(Time now) {
  if (KnowsExistingCluster() || !bootstrap_votes_.TakeDueReport(now)) return;
  const std::set<NodeId>& silent = bootstrap_votes_.silent_nodes();
  const std::set<NodeId>& refusing = bootstrap_votes_.refusing_nodes();
  ReportEvent(WaitingForBootstrap{identity_.node_ids,
                                  {silent.begin(), silent.end()},
                                  {refusing.begin(), refusing.end()},
                                  Founder()});
}

// Sends RequestBootstrap to the nodes that have not voted yet. The requests go out only after this
// node's own vote is on disk.
void Raft::RequestBootstrapVotes() {
  const auto& votes = std::get<Candidate>(role_).votes;
  for (const NodeId& id : identity_.node_ids) {
    const bool has_voted = std::ranges::contains(votes, id, &Member::id);
    if (id == self().id || has_voted) continue;
    Send(MemberFor(id), RequestBootstrap{hard_state_.term, identity_.node_ids},
         &ready_.durable_messages);
  }
}

void Raft::HandleRequestBootstrap(Time now, const Header& header, const RequestBootstrap& request) {
  bool granted = AgreesToBootstrap(header, request) && request.term >= hard_state_.term;
  if (granted && request.term > hard_state_.term) AdoptTerm(now, request.term);
  granted = granted && CanGrantVote(header.from, LogPosition{});
  if (granted) {
    CastVote(header.from);
    // Forget any cluster id learned from messages, because this node has none of that cluster's
    // entries.
    adopted_cluster_ = ClusterId();
  }
  if (log_.empty() && header.from.id == Founder()) {
    bootstrap_votes_.RecordVote(header.from.id, true);
  }
  SendDurableReply(header, Vote{hard_state_.term, ElectionKind::kBootstrap, request.term, granted});
}

// Returns whether this node agrees to bootstrap a new cluster. A node with a log refuses and
// ignores the sender's term: its cluster already exists, so the sender has probably lost its data.
bool Raft::AgreesToBootstrap(const Header& header, const RequestBootstrap& request) {
  if (!log_.empty()) {
    // Refuse without a warning if the sender is already a member, because this may be a duplicate
    // of its original bootstrap request. (Only a faulty peer can cause a log without a
    // configuration.)
    const Configuration* configuration = log_.configuration();
    if (configuration != nullptr && configuration->Contains(header.from)) return false;
    ReportEvent(BootstrapRequestRefused{header.from.id});
    return false;
  }
  if (!options_.may_bootstrap || IsInstallingSnapshot()) return false;
  if (request.node_ids != identity_.node_ids) {
    ReportEvent(NodeIdsDiffer{header.from.id, request.node_ids, identity_.node_ids});
    return false;
  }
  return header.from.id == Founder();
}

void Raft::HandleBootstrapWanted(Time now, const Header& header, const BootstrapWanted& request) {
  if (!IsFounder() || !needs_bootstrap()) return;
  if (request.node_ids != identity_.node_ids) {
    ReportEvent(NodeIdsDiffer{header.from.id, request.node_ids, identity_.node_ids});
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
  const size_t erased_count =
      std::erase_if(candidate->votes, [&](const Member& vote) { return vote.id == voter; });
  if (erased_count > 0) bootstrap_votes_.ForgetVote(voter);
}

// Returns `member` as a voter, with the addresses that it has last announced.
ConfiguredMember Raft::WithAnnouncedAddresses(const Member& member) const {
  ConfiguredMember configured(member);
  if (member == self()) {
    configured.peer_address = options_.peer_address;
    configured.client_address = options_.client_address;
  } else if (const auto peer_info = peer_infos_.find(member.id); peer_info != peer_infos_.end()) {
    configured.peer_address = peer_info->second.peer_address;
    configured.client_address = peer_info->second.client_address;
  }
  return configured;
}

void Raft::CountBootstrapVotes(Time now) {
  auto& candidate = std::get<Candidate>(role_);
  std::vector<Member> members = candidate.votes;
  if (HasOwnVoteOnDisk()) members.push_back(self());
  std::ranges::sort(members);
  std::vector<NodeId> voter_ids;
  for (const Member& member : members) voter_ids.push_back(member.id);
  if (voter_ids != identity_.node_ids || !log_.empty()) return;
  Configuration configuration{ClusterId(random_->NextIdentity32()), {}, options_.limits};
  configuration.level = options_.newest_level;
  for (const Member& member : members) {
    configuration.level =
        std::max(std::min(configuration.level, LevelSupportedBy(member)), kFirstLevel);
    configuration.members.push_back(WithAnnouncedAddresses(member));
    const bool is_learner = std::ranges::binary_search(options_.learners, member.id);
    if (is_learner && member != self()) configuration.members.back().role = MemberRole::kLearner;
  }
  ReportEvent(BootstrappingCluster{configuration.cluster, identity_.node_ids});
  StartLeaderTerm(now, Entry{{},
                             ConfigurationEntry{std::move(configuration),
                                                TermStamp(random_->NextIdentity32())}});
}

}  // namespace tidemark::raft
