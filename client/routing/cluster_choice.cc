#include "client/routing/cluster_choice.h"

#include <algorithm>
#include <cstdint>
#include <tuple>
#include <vector>

namespace tidemark::client {
namespace {

constexpr int kGoneAfterProbes = 2;
// The client may switch to another cluster if the chosen cluster has no leader for this many rounds
// of probes (about 30 s). The limit is in rounds, not seconds, because an idle client sends no
// probes and so cannot tell whether there is a leader.
constexpr int kLeaderlessRounds = 15;
constexpr int kFounderVotes = 1'000'000;

struct Tally {
  ClusterId cluster = {};
  int votes = 0;
  size_t rank = SIZE_MAX;  // list position of the first endpoint that reports this cluster
};

}  // namespace

ClusterId ClusterChoice::Foreign(size_t at) const {
  const auto voice = voices_.find(at);
  if (!cluster_ || voice == voices_.end() || voice->second.cluster == cluster_) return {};
  return voice->second.cluster;
}

void ClusterChoice::Remove(size_t at) {
  voices_.erase(at);
  Decide();
}

void ClusterChoice::MakeFounder(size_t at) {
  if (!cluster_) voices_.at(at).votes = kFounderVotes;
}

void ClusterChoice::Round() {
  const bool is_led = std::ranges::any_of(voices_, [this](const auto& one) {
    return one.second.has_leader && one.second.cluster == cluster_;
  });
  leaderless_rounds_ = is_led ? 0 : leaderless_rounds_ + 1;
}

void ClusterChoice::Heard(size_t at, const ProbeAnswer& answer) {
  Voice& voice = voices_.at(at);
  voice.is_heard = true;
  voice.is_nameless = !answer.cluster && answer.health == ProbeAnswer::Health::kReady;
  voice.has_leader = answer.cluster && answer.has_leader;
  // Count only probes that got no answer at all. A node that answers without a cluster id may just
  // be overloaded, so that answer does not show that its cluster is gone.
  voice.misses = answer.health == ProbeAnswer::Health::kSilent ? voice.misses + 1 : 0;
  if (answer.cluster || voice.is_nameless) voice.cluster = answer.cluster;
  if (is_agreed_ && voice.has_leader && answer.cluster == cluster_) {
    leaderless_rounds_ = 0;
  } else {
    Decide();
  }
}

// Returns whether the chosen cluster seems to be gone, in which case the client must choose again.
// This happens, for example, after a restore from a backup, which gives the cluster a new id.
bool ClusterChoice::MustLetGo() const {
  return leaderless_rounds_ > kLeaderlessRounds ||
         std::ranges::none_of(voices_, [this](const auto& one) {
           return one.second.cluster == cluster_ && one.second.misses < kGoneAfterProbes;
         });
}

void ClusterChoice::Decide() {
  if (is_agreed_ && cluster_) {
    if (!MustLetGo()) return;
    for (auto& [at, voice] : voices_) voice.votes = 1;
  }
  // Start with two empty tallies, because the code below reads both the winner and the runner-up.
  std::vector<Tally> tallies(2);
  int unheard = 0;
  int nameless = 0;
  for (const auto& [at, voice] : voices_) {
    if (!voice.is_heard) unheard += voice.votes;
    if (voice.is_nameless) nameless += voice.votes;
    if (!voice.has_leader) continue;
    auto tally = std::ranges::find(tallies, voice.cluster, &Tally::cluster);
    if (tally == tallies.end()) tally = tallies.insert(tally, {voice.cluster});
    tally->votes += voice.votes;
    tally->rank = std::min(tally->rank, voice.rank);
  }
  // Ties are broken by list position, so clients with the same endpoint list and the same probe
  // results choose the same cluster.
  std::sort(tallies.begin(), tallies.end(), [](const Tally& a, const Tally& b) {
    return std::tie(b.votes, a.rank, a.cluster) < std::tie(a.votes, b.rank, b.cluster);
  });
  if (tallies[0].cluster && tallies[0].cluster != cluster_) {
    cluster_ = tallies[0].cluster;
    leaderless_rounds_ = 0;
  }
  const auto is_foreign = [this](const auto& one) { return static_cast<bool>(Foreign(one.first)); };
  if (std::ranges::all_of(voices_, is_foreign)) cluster_ = {};
  is_agreed_ |= unheard == 0 || tallies[0].votes + nameless > tallies[1].votes + unheard;
}

}  // namespace tidemark::client
