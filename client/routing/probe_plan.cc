#include "client/routing/probe_plan.h"

#include <algorithm>
#include <cstdint>
#include <tuple>

namespace tidemark::client {
namespace {

constexpr size_t kMaxWatchedEndpoints = 5;
constexpr Duration kNewConnectionInterval = Duration::Millis(11'000);
constexpr Duration kMinReconnectDelay = Duration::Millis(4'000);

}  // namespace

void ProbePlan::RemoveEndpoint(size_t endpoint_id) {
  watched_by_id_.erase(endpoint_id);
  last_probed_at_.erase(endpoint_id);
  reconnect_backoffs_.erase(endpoint_id);
}

std::vector<size_t> ProbePlan::PlanRound(const Endpoints& candidates, const EndpointStats& current,
                                         Time now) {
  std::vector<size_t> ids_to_probe;
  Endpoints unwatched;
  for (const EndpointStats* endpoint : candidates) {
    const bool is_new = !endpoint->was_probed && !last_probed_at_.contains(endpoint->id);
    if (candidates.size() <= kMaxWatchedEndpoints || endpoint == &current ||
        IsWatched(endpoint->id) || is_new) {
      ids_to_probe.push_back(endpoint->id);
    } else {
      unwatched.push_back(endpoint);
    }
  }
  if (candidates.size() <= kMaxWatchedEndpoints) return ids_to_probe;
  const bool needs_new_connection = !std::ranges::all_of(
      ids_to_probe, [this](size_t endpoint_id) { return IsWatched(endpoint_id); });
  size_t extra_probe_count = !needs_new_connection && now >= next_connect_at_ ? 1 : 0;
  if (!current.is_ready() && ids_to_probe.size() < kMaxWatchedEndpoints) {
    extra_probe_count = kMaxWatchedEndpoints - ids_to_probe.size();
  }
  if (needs_new_connection || extra_probe_count > 0) {
    next_connect_at_ = now + kNewConnectionInterval;
  }
  for (; extra_probe_count > 0 && !unwatched.empty(); --extra_probe_count) {
    const EndpointStats* const extra = ChooseExtraProbe(unwatched, current);
    ids_to_probe.push_back(extra->id);
    std::erase(unwatched, extra);
  }
  for (const size_t endpoint_id : ids_to_probe) last_probed_at_[endpoint_id] = now;
  std::ranges::sort(ids_to_probe);
  return ids_to_probe;
}

std::vector<size_t> ProbePlan::OnProbeResult(const EndpointStats& endpoint,
                                             ProbeResult::Health health,
                                             const EndpointStats& current,
                                             const UsabilityCheck& is_usable, Time now) {
  watched_by_id_[endpoint.id] = &endpoint;
  if (health == ProbeResult::Health::kSilent) watched_by_id_.erase(endpoint.id);
  const bool should_reconnect = IsReconnectDue(endpoint.id, health, now);
  std::vector<size_t> ids_to_close;
  for (const auto& [endpoint_id, other] : watched_by_id_) {
    if ((should_reconnect && endpoint_id == endpoint.id) ||
        (!prefers_nearest_ && other->rank >= current.rank)) {
      ids_to_close.push_back(endpoint_id);
    }
  }
  if (ids_to_close.empty() && watched_by_id_.size() > kMaxWatchedEndpoints) {
    ids_to_close = {FindLeastUseful(current, is_usable)};
  }
  for (const size_t endpoint_id : ids_to_close) watched_by_id_.erase(endpoint_id);
  return ids_to_close;
}

// Returns whether to reconnect to an endpoint that stays unready. Behind a load balancer, a new
// connection may reach a healthy node. Reconnects back off, because a handshake costs a node far
// more than a probe.
bool ProbePlan::IsReconnectDue(size_t endpoint_id, ProbeResult::Health health, Time now) {
  if (health == ProbeResult::Health::kReady) reconnect_backoffs_.erase(endpoint_id);
  if (health == ProbeResult::Health::kReady || health == ProbeResult::Health::kSilent) return false;
  const auto [backoff, is_first] = reconnect_backoffs_.try_emplace(endpoint_id, kMinReconnectDelay);
  if (now < backoff->second.ends_at()) return false;
  backoff->second.StartWait(now);
  return !is_first;
}

// Picks the next endpoint to probe from `unwatched`, the endpoints that are not probed regularly.
// The choice alternates between two goals. One call picks the endpoint that was probed longest ago.
// The next call prefers an endpoint that may be better than `current`.
const EndpointStats* ProbePlan::ChooseExtraProbe(const Endpoints& unwatched,
                                                 const EndpointStats& current) {
  prefers_better_endpoint_ = !prefers_better_endpoint_;
  return std::ranges::min(unwatched, {}, [&](const EndpointStats* endpoint) {
    const size_t preference = prefers_nearest_
                                  ? AddRttTolerance(endpoint->min_rtt) >= current.best_latency()
                                  : endpoint->rank;
    const auto last_probe = last_probed_at_.find(endpoint->id);
    return std::tuple(prefers_better_endpoint_ ? preference : 0,
                      last_probe == last_probed_at_.end() ? kDistantPast : last_probe->second,
                      endpoint->tie_breaker, endpoint->id);
  });
}

size_t ProbePlan::FindLeastUseful(const EndpointStats& current,
                                  const UsabilityCheck& is_usable) const {
  Endpoints others;
  Duration near_latency = kInfiniteDuration;
  for (const auto& [endpoint_id, endpoint] : watched_by_id_) {
    if (endpoint == &current) continue;
    others.push_back(endpoint);
    near_latency = std::min(near_latency, AddRttTolerance(endpoint->best_latency()));
  }
  const auto uselessness = [&](const EndpointStats* endpoint) {
    if (!prefers_nearest_) {
      return std::tuple(false, static_cast<int64_t>(endpoint->rank), 0.0, endpoint->id);
    }
    const bool is_unusable = !is_usable(*endpoint);
    const Duration distance =
        is_unusable ? endpoint->min_rtt : std::max(endpoint->best_latency(), near_latency);
    return std::tuple(is_unusable, distance.us, endpoint->tie_breaker, endpoint->id);
  };
  return std::ranges::max(others, {}, uselessness)->id;
}

}  // namespace tidemark::client
