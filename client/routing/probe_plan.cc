#include "client/routing/probe_plan.h"

#include <algorithm>
#include <cstdint>
#include <tuple>

namespace tidemark::client {
namespace {

constexpr size_t kMaxWatched = 5;
constexpr Duration kConnectEvery = Duration::Millis(11'000);
constexpr Duration kRenewAfter = Duration::Millis(4'000);

}  // namespace

void ProbePlan::Remove(size_t at) {
  watched_.erase(at);
  probed_at_.erase(at);
  renewals_.erase(at);
}

std::vector<size_t> ProbePlan::Round(const Endpoints& candidates, const Evidence& home, Time now) {
  std::vector<size_t> due;
  Endpoints others;
  for (const Evidence* one : candidates) {
    const bool is_new = !one->is_probed && !probed_at_.contains(one->at);
    if (candidates.size() <= kMaxWatched || one == &home || Watches(one->at) || is_new) {
      due.push_back(one->at);
    } else {
      others.push_back(one);
    }
  }
  if (candidates.size() <= kMaxWatched) return due;
  const bool connects = !std::ranges::all_of(due, [this](size_t at) { return Watches(at); });
  size_t visits = !connects && now >= connect_at_ ? 1 : 0;
  if (!home.is_ready() && due.size() < kMaxWatched) visits = kMaxWatched - due.size();
  if (connects || visits > 0) connect_at_ = now + kConnectEvery;
  for (; visits > 0 && !others.empty(); --visits) {
    const Evidence* const visited = ChooseVisit(others, home);
    due.push_back(visited->at);
    std::erase(others, visited);
  }
  for (const size_t at : due) probed_at_[at] = now;
  std::sort(due.begin(), due.end());
  return due;
}

std::vector<size_t> ProbePlan::Probed(const Evidence& one, ProbeAnswer::Health health,
                                      const Evidence& home, const IsUsable& is_usable, Time now) {
  watched_[one.at] = &one;
  if (health == ProbeAnswer::Health::kSilent) watched_.erase(one.at);
  const bool renews = IsRenewalDue(one.at, health, now);
  std::vector<size_t> closed;
  for (const auto& [at, other] : watched_) {
    if ((renews && at == one.at) || (!is_nearest_ && other->rank >= home.rank))
      closed.push_back(at);
  }
  if (closed.empty() && watched_.size() > kMaxWatched) closed = {LeastUseful(home, is_usable)};
  for (const size_t at : closed) watched_.erase(at);
  return closed;
}

// Returns whether to reconnect to an endpoint that stays unready. Behind a load balancer, a new
// connection may reach a healthy node. Reconnects back off, because a handshake costs a node far
// more than a probe.
bool ProbePlan::IsRenewalDue(size_t at, ProbeAnswer::Health health, Time now) {
  if (health == ProbeAnswer::Health::kReady) renewals_.erase(at);
  if (health == ProbeAnswer::Health::kReady || health == ProbeAnswer::Health::kSilent) return false;
  const auto [renewal, is_first] = renewals_.try_emplace(at, kRenewAfter);
  if (now < renewal->second.until()) return false;
  renewal->second.Begin(now);
  return !is_first;
}

// Picks the next endpoint to probe from `others`, the endpoints that are not probed regularly. The
// choice alternates between two goals. One call picks the endpoint that was probed longest ago. The
// next call prefers an endpoint that may be better than `home`, the current endpoint.
const Evidence* ProbePlan::ChooseVisit(const Endpoints& others, const Evidence& home) {
  wants_better_ = !wants_better_;
  return std::ranges::min(others, {}, [&](const Evidence* one) {
    const size_t promise = is_nearest_ ? WithMargin(one->unloaded) >= home.best() : one->rank;
    const auto probed = probed_at_.find(one->at);
    return std::tuple(wants_better_ ? promise : 0,
                      probed == probed_at_.end() ? kLongAgo : probed->second, one->lot, one->at);
  });
}

size_t ProbePlan::LeastUseful(const Evidence& home, const IsUsable& is_usable) const {
  Endpoints others;
  Duration near = kEndless;
  for (const auto& [at, one] : watched_) {
    if (one == &home) continue;
    others.push_back(one);
    near = std::min(near, WithMargin(one->best()));
  }
  const auto uselessness = [&](const Evidence* one) {
    if (!is_nearest_) return std::tuple(false, static_cast<int64_t>(one->rank), 0.0, one->at);
    const bool is_unusable = !is_usable(*one);
    const Duration distance = is_unusable ? one->unloaded : std::max(one->best(), near);
    return std::tuple(is_unusable, distance.us, one->lot, one->at);
  };
  return std::ranges::max(others, {}, uselessness)->at;
}

}  // namespace tidemark::client
