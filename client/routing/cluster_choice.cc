#include "client/routing/cluster_choice.h"

#include <algorithm>
#include <cstdint>
#include <tuple>
#include <utility>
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

bool ClusterChoice::MayFollow(size_t at) const {
  const auto found = voices_.find(at);
  if (found == voices_.end()) return false;
  const Voice& voice = found->second;
  if (voice.was_chosen || voice.is_successor) return true;
  // Once a name has lost the addresses at which the cluster answered, its others take their place.
  return chosen_ranks_.contains(voice.rank) &&
         std::ranges::none_of(voices_, [&voice](const auto& one) {
           return one.second.rank == voice.rank && one.second.was_chosen;
         });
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
  if (answer.cluster || voice.is_nameless) {
    const bool is_same = std::exchange(voice.cluster, answer.cluster) == answer.cluster;
    voice.is_successor = answer.is_successor || (is_same && voice.is_successor);
    NoteIfChosen(&voice);
  }
  if (is_agreed_ && voice.has_leader && answer.cluster == cluster_) {
    leaderless_rounds_ = 0;
  } else {
    Decide();
  }
}

void ClusterChoice::Answered(size_t at, ClusterId cluster, bool is_successor) {
  const auto voice = voices_.find(at);
  if (voice == voices_.end() || !cluster) return;
  if (cluster != cluster_) {
    if (cluster_ && !is_successor && !MayFollow(at)) return;
    for (auto& [other_at, other] : voices_) other.cluster = {};
    Choose(cluster);
  }
  is_agreed_ = true;
  voice->second.cluster = cluster;
  NoteIfChosen(&voice->second);
}

void ClusterChoice::Choose(ClusterId cluster) {
  cluster_ = cluster;
  leaderless_rounds_ = 0;
  chosen_ranks_.clear();
  for (auto& [at, voice] : voices_) {
    voice.was_chosen = voice.is_successor = false;
    NoteIfChosen(&voice);
  }
}

void ClusterChoice::NoteIfChosen(Voice* voice) {
  if (!cluster_ || voice->cluster != cluster_) return;
  voice->was_chosen = true;
  chosen_ranks_.insert(voice->rank);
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
  const bool is_bound = is_agreed_ && cluster_;
  if (is_bound) {
    if (!MustLetGo()) return;
    for (auto& [at, voice] : voices_) voice.votes = 1;
  }
  // Start with two empty tallies, because the code below reads both the winner and the runner-up.
  std::vector<Tally> tallies(2);
  // If one endpoint shows that a cluster may be followed, all of that cluster's endpoints count.
  std::set<ClusterId> eligible;
  for (const auto& [at, voice] : voices_) {
    if (!is_bound || MayFollow(at)) eligible.insert(voice.cluster);
  }
  int unheard = 0;
  int nameless = 0;
  for (const auto& [at, voice] : voices_) {
    if (!voice.is_heard) unheard += voice.votes;
    if (voice.is_nameless) nameless += voice.votes;
    if (!voice.has_leader || !eligible.contains(voice.cluster)) continue;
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
  if (tallies[0].cluster && tallies[0].cluster != cluster_) Choose(tallies[0].cluster);
  const auto is_foreign = [this](const auto& one) { return static_cast<bool>(Foreign(one.first)); };
  // Calls need an endpoint, so do not wait for a leader if the chosen cluster has none left.
  if (std::ranges::all_of(voices_, is_foreign)) {
    Choose(is_bound && !eligible.empty() ? *eligible.begin() : ClusterId());
  }
  is_agreed_ |= unheard == 0 || tallies[0].votes + nameless > tallies[1].votes + unheard;
}

}  // namespace tidemark::client
