#include "client/routing/cluster_choice.h"

#include <algorithm>
#include <cstdint>
#include <tuple>
#include <utility>
#include <vector>

namespace tidemark::client {
namespace {

constexpr int kMissedProbesUntilGone = 2;
// The client may switch to another cluster if the chosen cluster has no leader for this many rounds
// of probes (about 30 s). The limit is in rounds, not seconds, because an idle client sends no
// probes and so cannot tell whether there is a leader.
constexpr int kMaxLeaderlessRounds = 15;
constexpr int kPinnedVoteWeight = 1'000'000;

struct ClusterVotes {
  ClusterId cluster = {};
  int votes = 0;
  size_t rank = SIZE_MAX;  // list position of the first endpoint that reports this cluster
};

}  // namespace

ClusterId ClusterChoice::OtherClusterOf(size_t endpoint_id) const {
  const auto vote = votes_by_id_.find(endpoint_id);
  if (!chosen_cluster_ || vote == votes_by_id_.end() || vote->second.cluster == chosen_cluster_) {
    return {};
  }
  return vote->second.cluster;
}

bool ClusterChoice::MayReplaceChosen(size_t endpoint_id) const {
  const auto found = votes_by_id_.find(endpoint_id);
  if (found == votes_by_id_.end()) return false;
  const EndpointVote& vote = found->second;
  if (vote.served_chosen_cluster || vote.is_successor) return true;
  // Once a name has lost the addresses at which the cluster answered, its others take their place.
  return ranks_of_chosen_cluster_.contains(vote.rank) &&
         std::ranges::none_of(votes_by_id_, [&vote](const auto& entry) {
           return entry.second.rank == vote.rank && entry.second.served_chosen_cluster;
         });
}

bool ClusterChoice::MayReachChosen() const {
  return std::ranges::any_of(votes_by_id_, [this](const auto& entry) {
    return !entry.second.is_silent && !OtherClusterOf(entry.first);
  });
}

bool ClusterChoice::HasReplacedChosen(ClusterId cluster) const {
  if (MayReachChosen()) return false;
  return std::ranges::any_of(votes_by_id_, [&](const auto& entry) {
    return entry.second.cluster == cluster && MayReplaceChosen(entry.first);
  });
}

void ClusterChoice::RemoveEndpoint(size_t endpoint_id) {
  votes_by_id_.erase(endpoint_id);
  CountVotes();
}

void ClusterChoice::PinClusterOf(size_t endpoint_id) {
  if (!chosen_cluster_) votes_by_id_.at(endpoint_id).weight = kPinnedVoteWeight;
}

void ClusterChoice::BeginProbeRound() {
  const bool chosen_has_leader = std::ranges::any_of(votes_by_id_, [this](const auto& entry) {
    return entry.second.has_leader && entry.second.cluster == chosen_cluster_;
  });
  leaderless_rounds_ = chosen_has_leader ? 0 : leaderless_rounds_ + 1;
}

void ClusterChoice::OnProbeResult(size_t endpoint_id, const ProbeResult& result) {
  EndpointVote& vote = votes_by_id_.at(endpoint_id);
  vote.was_probed = true;
  vote.has_no_cluster_id = !result.cluster && result.health == ProbeResult::Health::kReady;
  vote.has_leader = result.cluster && result.has_leader;
  // Count only probes that got no answer at all. A node that answers without a cluster id may just
  // be overloaded, so that answer does not show that its cluster is gone.
  vote.missed_probes = result.health == ProbeResult::Health::kSilent ? vote.missed_probes + 1 : 0;
  if (result.cluster || vote.has_no_cluster_id) {
    const bool is_same_cluster = std::exchange(vote.cluster, result.cluster) == result.cluster;
    vote.is_successor = result.is_successor || (is_same_cluster && vote.is_successor);
    MarkIfInChosenCluster(&vote);
  }
  if (is_committed_ && vote.has_leader && result.cluster == chosen_cluster_) {
    leaderless_rounds_ = 0;
  } else {
    CountVotes();
  }
}

void ClusterChoice::OnClusterReported(size_t endpoint_id, ClusterId cluster, bool is_successor) {
  const auto vote = votes_by_id_.find(endpoint_id);
  if (vote == votes_by_id_.end() || !cluster) return;
  const ClusterId previous = std::exchange(vote->second.cluster, cluster);
  if (previous == chosen_cluster_ || cluster == chosen_cluster_) {
    // The silent endpoints may have come back.
    for (auto& [other_id, other] : votes_by_id_) other.is_silent = false;
  }
  if (cluster != chosen_cluster_) {
    if (chosen_cluster_ && !is_successor && !HasReplacedChosen(cluster)) return;
    // No probe would correct what the other endpoints have reported.
    for (auto& [other_id, other] : votes_by_id_) other.cluster = {};
    vote->second.cluster = cluster;
    SwitchToCluster(cluster);
  }
  is_committed_ = true;
  MarkIfInChosenCluster(&vote->second);
}

void ClusterChoice::SwitchToCluster(ClusterId cluster) {
  chosen_cluster_ = cluster;
  leaderless_rounds_ = 0;
  ranks_of_chosen_cluster_.clear();
  for (auto& [endpoint_id, vote] : votes_by_id_) {
    vote.served_chosen_cluster = vote.is_successor = vote.is_silent = false;
    MarkIfInChosenCluster(&vote);
  }
}

void ClusterChoice::MarkIfInChosenCluster(EndpointVote* vote) {
  if (!chosen_cluster_ || vote->cluster != chosen_cluster_) return;
  vote->served_chosen_cluster = true;
  ranks_of_chosen_cluster_.insert(vote->rank);
}

// Returns whether the chosen cluster seems to be gone, in which case the client must choose again.
// This happens, for example, after a restore from a backup, which gives the cluster a new id.
bool ClusterChoice::IsChosenClusterGone() const {
  return leaderless_rounds_ > kMaxLeaderlessRounds ||
         std::ranges::none_of(votes_by_id_, [this](const auto& entry) {
           return entry.second.cluster == chosen_cluster_ &&
                  entry.second.missed_probes < kMissedProbesUntilGone;
         });
}

void ClusterChoice::CountVotes() {
  const bool has_committed_cluster = is_committed_ && chosen_cluster_;
  if (has_committed_cluster) {
    if (!IsChosenClusterGone()) return;
    for (auto& [endpoint_id, vote] : votes_by_id_) vote.weight = 1;
  }
  // Start with two empty tallies, because the code below reads both the winner and the runner-up.
  std::vector<ClusterVotes> votes_per_cluster(2);
  // If one endpoint shows that a cluster may replace the chosen one, all its endpoints count.
  std::set<ClusterId> eligible_clusters;
  for (const auto& [endpoint_id, vote] : votes_by_id_) {
    if (!has_committed_cluster || MayReplaceChosen(endpoint_id)) {
      eligible_clusters.insert(vote.cluster);
    }
  }
  int unprobed_votes = 0;
  int votes_without_cluster = 0;
  for (const auto& [endpoint_id, vote] : votes_by_id_) {
    if (!vote.was_probed) unprobed_votes += vote.weight;
    if (vote.has_no_cluster_id) votes_without_cluster += vote.weight;
    if (!vote.has_leader || !eligible_clusters.contains(vote.cluster)) continue;
    auto cluster_votes = std::ranges::find(votes_per_cluster, vote.cluster, &ClusterVotes::cluster);
    if (cluster_votes == votes_per_cluster.end()) {
      cluster_votes = votes_per_cluster.insert(cluster_votes, {vote.cluster});
    }
    cluster_votes->votes += vote.weight;
    cluster_votes->rank = std::min(cluster_votes->rank, vote.rank);
  }
  // Ties are broken by list position, so clients with the same endpoint list and the same probe
  // results choose the same cluster.
  std::ranges::sort(votes_per_cluster, [](const ClusterVotes& a, const ClusterVotes& b) {
    return std::tie(b.votes, a.rank, a.cluster) < std::tie(a.votes, b.rank, b.cluster);
  });
  if (votes_per_cluster[0].cluster && votes_per_cluster[0].cluster != chosen_cluster_) {
    SwitchToCluster(votes_per_cluster[0].cluster);
  }
  const auto is_in_other_cluster = [this](const auto& entry) {
    return static_cast<bool>(OtherClusterOf(entry.first));
  };
  // Calls need an endpoint, so do not wait for a leader if the chosen cluster has none left.
  if (std::ranges::all_of(votes_by_id_, is_in_other_cluster)) {
    SwitchToCluster(has_committed_cluster && !eligible_clusters.empty() ? *eligible_clusters.begin()
                                                                        : ClusterId());
  }
  is_committed_ |= unprobed_votes == 0 || votes_per_cluster[0].votes + votes_without_cluster >
                                              votes_per_cluster[1].votes + unprobed_votes;
}

}  // namespace tidemark::client
