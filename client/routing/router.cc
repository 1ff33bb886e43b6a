#include "client/routing/router.h"

#include <algorithm>
#include <cstdint>
#include <tuple>
#include <utility>

namespace tidemark::client {
namespace {

constexpr Duration kProbeInterval = Duration::Millis(2'000);
constexpr Duration kRebalanceInterval = Duration::Millis(60'000);
constexpr Duration kRebalanceTrialPeriod = Duration::Millis(10'000);
constexpr Duration kRebalanceDelayAfterWrite = Duration::Millis(1'000);
constexpr Duration kReadSampleInterval = Duration::Millis(100);
constexpr int kSamplesPerWindow = 20;
constexpr int kBadSamplesToLeave = 12;
constexpr Duration kLongCatchUpWait = Duration::Millis(100);
constexpr size_t kLongWaitsForPenalty = 5;
constexpr Duration kAvoidForwarderFor = Duration::Millis(10'000);
constexpr double kInitialLeaveProbability = 0.04;
constexpr double kLeaveProbabilityGrowth = 1.5;
constexpr Duration kOverloadQueueDelay = Duration::Millis(500);
constexpr Duration kOverloadDuration = Duration::Millis(30'000);
constexpr Duration kHedgeIntervalInOverload = Duration::Millis(5'000);
constexpr Duration kProbeTimeout = Duration::Millis(1'500);
constexpr Duration kProbeTimeoutInOverload = Duration::Millis(10'000);
constexpr Duration kClusterCheckLifetime = Duration::Millis(10'000);
constexpr Duration kRememberDenialFor = Duration::Millis(30'000);
constexpr Duration kSkipSilentEndpointFor = Duration::Millis(5'000);

template <typename KeyOf>
std::vector<size_t> IdsSortedBy(ProbePlan::Endpoints endpoints, KeyOf key_of) {
  std::stable_sort(
      endpoints.begin(), endpoints.end(),
      [&](const EndpointStats* a, const EndpointStats* b) { return key_of(*a) < key_of(*b); });
  std::vector<size_t> ids;
  ids.reserve(endpoints.size());
  for (const EndpointStats* endpoint : endpoints) ids.push_back(endpoint->id);
  return ids;
}

}  // namespace

std::string_view NameOf(Router::SwitchReason reason) {
  switch (reason) {
    case Router::SwitchReason::kFirst:
      break;
    case Router::SwitchReason::kNearest:
      return "nearest";
    case Router::SwitchReason::kFailed:
      return "failed";
    case Router::SwitchReason::kReturned:
      return "returned";
    case Router::SwitchReason::kUnready:
      return "unready";
    case Router::SwitchReason::kFaster:
      return "faster";
    case Router::SwitchReason::kForwards:
      return "forwards";
    case Router::SwitchReason::kCongested:
      return "congested";
    case Router::SwitchReason::kSpread:
      return "spread";
  }
  return "first";
}

Router::Router(size_t host_count, bool prefers_nearest, std::function<double()> random)
    : prefers_nearest_(prefers_nearest),
      random_(std::move(random)),
      probe_plan_(prefers_nearest),
      has_initial_endpoint_(!prefers_nearest),
      leave_probability_(kInitialLeaveProbability) {
  for (size_t endpoint_id = 0; endpoint_id < host_count; ++endpoint_id) {
    AddEndpoint(endpoint_id, /*rank=*/endpoint_id, kDistantPast);
  }
}

Router::~Router() = default;

// --- Endpoints ---

void Router::AddEndpoint(size_t endpoint_id, size_t rank, Time now) {
  const bool is_replacement = stats_by_id_.contains(endpoint_id);
  if (prefers_nearest_ && has_initial_endpoint_ && endpoint_count() == 1 && !is_replacement) {
    cluster_choice_.PinClusterOf(current_endpoint_);
  }
  probe_plan_.RemoveEndpoint(endpoint_id);
  // With Route::kOrdered, a new endpoint counts as ready until it fails. With Route::kNearest, a
  // new endpoint must first answer a probe.
  const Duration initial_rtt = prefers_nearest_ ? kInfiniteDuration : Duration{0};
  stats_by_id_[endpoint_id] = {.id = endpoint_id,
                               .rank = rank,
                               .tie_breaker = random_(),
                               .previous_rtt = initial_rtt,
                               .latest_rtt = initial_rtt};
  cluster_choice_.AddEndpoint(endpoint_id, rank);
  if (!probes_all_endpoints()) return;
  next_probe_round_at_ = kDistantPast;
  if (is_replacement && endpoint_id == current_endpoint_ && has_initial_endpoint_) {
    SwitchToBestOf(SwitchReason::kUnready, UsableEndpoints(now), now);
  }
}

void Router::RemoveEndpoint(size_t endpoint_id, Time now) {
  if (endpoint_count() == 1 || !stats_by_id_.contains(endpoint_id)) return;
  probe_plan_.RemoveEndpoint(endpoint_id);
  stats_by_id_.erase(endpoint_id);
  cluster_choice_.RemoveEndpoint(endpoint_id);
  if (endpoint_id == current_endpoint_ || OtherClusterOf(current_endpoint_)) {
    LeaveCurrentEndpoint(now);
  }
}

std::vector<size_t> Router::RankEndpoints(Time now) const {
  return IdsSortedBy(EndpointsInChosenCluster(), [&](const EndpointStats& endpoint) {
    const bool is_usable = endpoint.IsUsable(now);
    const Duration distance = is_usable ? endpoint.best_latency() : endpoint.min_rtt;
    return std::tuple(endpoint.id != current_endpoint_, !is_usable,
                      prefers_nearest_ ? distance.us : static_cast<int64_t>(endpoint.rank));
  });
}

EndpointStats* Router::FindStats(size_t endpoint_id) {
  const auto found = stats_by_id_.find(endpoint_id);
  return found == stats_by_id_.end() ? nullptr : &found->second;
}

Router::Endpoints Router::EndpointsInChosenCluster() const {
  Endpoints endpoints;
  endpoints.reserve(endpoint_count());
  for (const auto& [endpoint_id, endpoint] : stats_by_id_) {
    if (!OtherClusterOf(endpoint_id)) endpoints.push_back(&endpoint);
  }
  return endpoints;
}

Router::Endpoints Router::UsableEndpoints(Time now) const {
  Endpoints usable = EndpointsInChosenCluster();
  std::erase_if(usable, [now](const EndpointStats* endpoint) { return !endpoint->IsUsable(now); });
  return usable;
}

Router::Endpoints Router::WatchedEndpoints(Time now, const EndpointStats* just_probed) const {
  Endpoints watched = UsableEndpoints(now);
  std::erase_if(watched, [&](const EndpointStats* endpoint) {
    return !probe_plan_.IsWatched(endpoint->id) && endpoint != just_probed &&
           endpoint->id != current_endpoint_;
  });
  return watched;
}

bool Router::HasFasterEndpoint(Time now) const {
  const Duration current_latency = CurrentStats().best_latency();
  return current_latency > kRttTolerance &&
         std::ranges::any_of(WatchedEndpoints(now), [current_latency](const EndpointStats* other) {
           return AddRttTolerance(other->worst_latency()) < current_latency;
         });
}

// --- One cluster ---

bool Router::NeedsClusterCheck(size_t endpoint_id, Time now) const {
  if (!must_stay_in_cluster()) return false;
  const auto endpoint = stats_by_id_.find(endpoint_id);
  return endpoint == stats_by_id_.end() ||
         endpoint->second.last_answer_at + kClusterCheckLifetime <=
             (endpoint_id == current_endpoint_ ? switched_at_ : now);
}

void Router::OnClusterChecked(size_t endpoint_id, const ProbeResult& result, Time now) {
  EndpointStats* const endpoint = FindStats(endpoint_id);
  if (endpoint == nullptr) return;
  endpoint->last_answer_at = now;
  UpdateClusterChoice(endpoint_id, result, now);
}

void Router::UpdateClusterChoice(size_t endpoint_id, const ProbeResult& result, Time now) {
  cluster_choice_.OnProbeResult(endpoint_id, result);
  if (OtherClusterOf(current_endpoint_)) LeaveCurrentEndpoint(now);
}

// --- Probes ---

std::vector<size_t> Router::TakeDueProbes(Time now) {
  if (now < next_probe_round_at_) return {};
  Endpoints candidates;
  for (const auto& [endpoint_id, endpoint] : stats_by_id_) {
    if (ShouldProbe(endpoint)) candidates.push_back(&endpoint);
  }
  next_probe_round_at_ = candidates.empty() ? Time::Never() : now + kProbeInterval;
  if (probes_all_endpoints()) {
    cluster_choice_.BeginProbeRound();
    // Periodically switch to a random nearby endpoint, to spread the load. If the client has just
    // written, postpone the switch. The next read may need to see that write, and the other
    // endpoints may not have applied it yet.
    if (now >= next_rebalance_at_ &&
        now >= std::min(last_write_at_ + kRebalanceDelayAfterWrite,
                        next_rebalance_at_ + kRebalanceInterval) &&
        MaySwitch(now) && CurrentStats().is_ready()) {
      ScheduleRebalance(now);
      SwitchToBestOf(SwitchReason::kSpread, WatchedEndpoints(now), now);
    }
  }
  return probe_plan_.PlanRound(candidates, CurrentStats(), now);
}

Duration Router::ProbeTimeout(Time now) const {
  return IsOverloaded(now) ? kProbeTimeoutInOverload : kProbeTimeout;
}

void Router::RecordRoundTrip(size_t endpoint_id, Duration round_trip) {
  if (EndpointStats* const endpoint = FindStats(endpoint_id)) {
    endpoint->min_rtt = std::min(endpoint->min_rtt, round_trip);
  }
}

std::vector<size_t> Router::OnProbeResult(size_t endpoint_id, const ProbeResult& result, Time now) {
  EndpointStats* const endpoint = FindStats(endpoint_id);
  // Ignore the probe if its endpoint was removed. With Route::kOrdered, only endpoints listed
  // before the current endpoint matter, so ignore probes of the others too.
  if (endpoint == nullptr || (!prefers_nearest_ && !ShouldProbe(*endpoint))) return {endpoint_id};
  endpoint->RecordProbe(result, now);
  if (prefers_nearest_) {
    if (endpoint_id == current_endpoint_ && endpoint->is_ready() &&
        SaturatingAdd(endpoint->min_rtt, kOverloadQueueDelay) < endpoint->latest_rtt) {
      RecordOverload(now);
    }
    UpdateClusterChoice(endpoint_id, result, now);
    if (has_initial_endpoint_ && MaySwitch(now)) MaybeSwitchAfterProbe(*endpoint, now);
  } else if (endpoint->IsUsable(now)) {
    SwitchTo(*endpoint, SwitchReason::kReturned, now);
    // From now on, only endpoints listed before the new current endpoint are probed. Mark all
    // others as ready, because no probe would ever clear their earlier failures.
    for (auto& [later_id, later] : stats_by_id_) {
      if (later.rank >= endpoint->rank) later.previous_rtt = later.latest_rtt = {};
    }
  }
  const auto is_usable = [this, now](const EndpointStats& other) { return IsUsable(other, now); };
  return probe_plan_.OnProbeResult(*endpoint, result.health, CurrentStats(), is_usable, now);
}

void Router::ChooseInitialEndpoint(Time now) {
  if (std::exchange(has_initial_endpoint_, true)) return;
  next_sample_at_ = now;
  ScheduleRebalance(now);
  if (!probes_all_endpoints()) return;
  LeaveCurrentEndpoint(now);
  switch_reason_ = SwitchReason::kNearest;
}

void Router::MaybeSwitchAfterProbe(const EndpointStats& probed_endpoint, Time now) {
  const EndpointStats& current = CurrentStats();
  const auto is_faster_than_current = [&current](const EndpointStats* other) {
    return AddRttTolerance(other->worst_latency()) < current.best_latency();
  };
  if (current.best_latency() == kInfiniteDuration || current.latency_penalty().us > 0) {
    const Endpoints usable = WatchedEndpoints(now, &probed_endpoint);
    if (std::ranges::none_of(usable, is_faster_than_current)) return;
    SwitchToBestOf(SwitchReason::kUnready, usable, now);
    if (!current.is_lagging && !current.is_ready()) OnLeftSilentEndpoint(now);
  } else if (&probed_endpoint == &current) {
    MaybeLeaveSlowEndpoint(now);
  } else if (AddRttTolerance(probed_endpoint.min_rtt) < current.min_rtt &&
             is_faster_than_current(&probed_endpoint) && !has_left_slow_endpoint_ &&
             IsUsable(probed_endpoint, now)) {
    SwitchToBestOf(SwitchReason::kFaster, WatchedEndpoints(now, &probed_endpoint), now);
  }
}

// Decides whether to leave the current endpoint because it is slow. If all clients of a slow node
// left at once, they would overload the next node. So each client leaves only with some
// probability. The faster the latency rises, the higher that probability is. While the latency is
// clearly falling, the probability is zero.
void Router::MaybeLeaveSlowEndpoint(Time now) {
  if (Endpoints faster = FasterAfterRebalance(now); !faster.empty()) {
    return SwitchToBestOf(SwitchReason::kFaster, std::move(faster), now);
  }
  if (!HasFasterEndpoint(now)) {
    leave_probability_ = kInitialLeaveProbability;
    return;
  }
  const EndpointStats& current = CurrentStats();
  const auto rtt_growth_us = static_cast<double>(
      current.is_ready() ? std::max<int64_t>(current.latest_rtt.us - current.previous_rtt.us, 0)
                         : 0);
  const double probability =
      leave_probability_ + rtt_growth_us / (rtt_growth_us + static_cast<double>(kProbeInterval.us));
  leave_probability_ = std::min(leave_probability_ * kLeaveProbabilityGrowth, 1.0);
  const bool is_rtt_falling = AddRttTolerance(current.latest_rtt) < current.previous_rtt / 10 * 9;
  if (is_rtt_falling || random_() >= probability) return;
  SwitchToBestOf(SwitchReason::kFaster, WatchedEndpoints(now), now);
  has_left_slow_endpoint_ = true;
}

// To spread the load, clients periodically switch to a random endpoint. By chance, too many clients
// may pick the same node. So shortly after a random switch, one slow probe is enough to make the
// client leave again. This keeps the node's queue from growing long.
Router::Endpoints Router::FasterAfterRebalance(Time now) const {
  const EndpointStats& current = CurrentStats();
  const bool is_on_trial =
      switch_reason_ == SwitchReason::kSpread && now < switched_at_ + kRebalanceTrialPeriod;
  if (!is_on_trial || !current.is_ready()) return {};
  Endpoints faster = WatchedEndpoints(now);
  std::erase_if(faster, [&current](const EndpointStats* endpoint) {
    return AddRttTolerance(endpoint->worst_latency()) >= current.latest_rtt ||
           endpoint->min_rtt > AddRttTolerance(current.min_rtt);
  });
  return faster;
}

// Called when the client leaves an endpoint that did not answer. If this happens twice in a short
// time, the client assumes that the nodes are overloaded. Two nodes rarely hang one after the
// other. More likely, many clients are switching together and overloading each node in turn.
void Router::OnLeftSilentEndpoint(Time now) {
  if (now < left_silent_endpoint_at_ + kOverloadDuration) RecordOverload(now);
  left_silent_endpoint_at_ = now;
}

// --- Calls ---

void Router::RecordOverload(Time now) { overloaded_until_ = now + kOverloadDuration; }

bool Router::TryStartHedge(size_t endpoint_id, Time now) {
  const EndpointStats* const endpoint = FindStats(endpoint_id);
  if (!IsOverloaded(now) || endpoint == nullptr || endpoint->unanswered_at > kDistantPast) {
    return true;
  }
  if (now < next_hedge_at_) return false;
  next_hedge_at_ = now + kHedgeIntervalInOverload;
  return true;
}

void Router::OnAttemptFailed(size_t endpoint_id, Time started_at, FailureKind failure, Time now) {
  EndpointStats* const endpoint = FindStats(endpoint_id);
  if (endpoint == nullptr || (endpoint_id == current_endpoint_ && started_at < switched_at_)) {
    return;
  }
  MarkFailed(*endpoint, failure, now);
  if (endpoint_id != current_endpoint_) return;
  SwitchToBestOf(SwitchReason::kFailed, UsableEndpoints(now), now);
  if (failure == FailureKind::kSlow && endpoint_id != current_endpoint_) OnLeftSilentEndpoint(now);
}

void Router::MarkFailed(EndpointStats& endpoint, FailureKind failure, Time now) {
  const bool was_serving = endpoint.id == current_endpoint_ && endpoint.is_ready();
  if (was_serving && now >= endpoint.failure_backoff.ends_at()) {
    endpoint.failure_backoff.StartWait(now);
  }
  endpoint.previous_rtt = endpoint.latest_rtt = kInfiniteDuration;
  endpoint.was_probed = true;
  endpoint.is_lagging = false;
  if (failure == FailureKind::kError) return;
  endpoint.unanswered_at = now;
  endpoint.last_answer_at = kDistantPast;
  cluster_choice_.OnCallUnanswered(endpoint.id);
}

void Router::OnCallRescued(size_t endpoint_id, Time now) {
  const EndpointStats* const endpoint = FindStats(endpoint_id);
  if (endpoint != nullptr && !CurrentStats().is_ready() && !OtherClusterOf(endpoint_id)) {
    SwitchTo(*endpoint, SwitchReason::kFailed, now);
  }
}

void Router::OnStaleReply(size_t endpoint_id, Time now) {
  if (endpoint_id == current_endpoint_ && probes_all_endpoints() && MaySwitch(now)) {
    PenalizeCurrentEndpoint(kStalePenalty, now);
  }
}

void Router::OnReadSampled(size_t endpoint_id, Duration latency, Duration catch_up_wait,
                           bool is_forwarded, Time now) {
  if (endpoint_id != current_endpoint_ || !IsReadSampleDue(now)) return;
  next_sample_at_ = now + kReadSampleInterval;
  if (!probes_all_endpoints() || !MaySwitch(now)) return;
  if (is_forwarded) {
    ++read_samples_.forwarded_count;
    read_samples_.min_forwarded_latency = std::min(read_samples_.min_forwarded_latency, latency);
  } else if (latency - catch_up_wait > AddRttTolerance(CurrentStats().min_rtt * 2)) {
    ++read_samples_.slow_count;
  }
  ++read_samples_.total_count;
  if (read_samples_.total_count == kSamplesPerWindow) EvaluateReadSamples(now);
  if (endpoint_id != current_endpoint_) return;
  if (catch_up_wait < kLongCatchUpWait) {
    CurrentStats().read_penalty = {};
    return long_catch_up_waits_.clear();
  }
  long_catch_up_waits_.push_back(catch_up_wait);
  if (long_catch_up_waits_.size() == kLongWaitsForPenalty) {
    PenalizeCurrentEndpoint(std::ranges::min(std::exchange(long_catch_up_waits_, {})), now);
  }
}

void Router::EvaluateReadSamples(Time now) {
  const ReadSamples samples = std::exchange(read_samples_, {});
  if (samples.forwarded_count >= kBadSamplesToLeave) {
    MaybeLeaveForwarder(samples.min_forwarded_latency, now);
  }
  if (samples.slow_count >= kBadSamplesToLeave) MaybeLeaveCongestedLink(now);
}

void Router::PenalizeCurrentEndpoint(Duration penalty, Time now) {
  EndpointStats& current = CurrentStats();
  current.read_penalty = penalty;
  if (now >= current.penalty_backoff.ends_at()) current.penalty_backoff.StartWait(now);
  if (HasFasterEndpoint(now)) SwitchToBestOf(SwitchReason::kUnready, WatchedEndpoints(now), now);
}

// Leaves the current endpoint, which forwards most reads to another node. Switches only if some
// other endpoint is about as fast as the forwarded reads, or faster.
void Router::MaybeLeaveForwarder(Duration min_forwarded_latency, Time now) {
  Endpoints others = UsableEndpoints(now);
  std::erase(others, &CurrentStats());
  const auto is_as_good = [&](const EndpointStats* other) {
    return other->best_latency() <= AddRttTolerance(min_forwarded_latency);
  };
  if (std::ranges::none_of(others, is_as_good)) return;
  CurrentStats().avoid_as_forwarder_until = now + kAvoidForwarderFor;
  SwitchToBestOf(SwitchReason::kForwards, std::move(others), now);
}

// Handles slow reads at the current endpoint by switching to a nearer endpoint, even though that
// one lags. The lag may be caused by this client's own reads, which congest the link to the distant
// endpoint.
void Router::MaybeLeaveCongestedLink(Time now) {
  Endpoints lagging_endpoints = EndpointsInChosenCluster();
  std::erase_if(lagging_endpoints, [&](const EndpointStats* other) {
    const bool is_only_lagging =
        now >= other->failure_backoff.ends_at() &&
        (other->is_lagging || (other->is_ready() && now < other->avoid_as_forwarder_until));
    return !is_only_lagging || AddRttTolerance(other->min_rtt) >= CurrentStats().min_rtt;
  });
  if (lagging_endpoints.empty()) return;
  SwitchTo(*std::ranges::min(lagging_endpoints, {}, &EndpointStats::min_rtt),
           SwitchReason::kCongested, now);
  CurrentStats().avoid_as_forwarder_until = kDistantPast;
  stay_backoff_.StartWait(now);
}

// --- Access ---

void Router::OnAccessGranted(size_t endpoint_id, CallKind kind) {
  EndpointStats* const endpoint = FindStats(endpoint_id);
  if (endpoint != nullptr && endpoint->accepted_call_kinds.insert(kind).second) {
    denied_twice_at_.erase(kind);
  }
}

bool Router::HasGrantedAccess(size_t endpoint_id, CallKind kind) const {
  return stats_by_id_.contains(endpoint_id) &&
         stats_by_id_.at(endpoint_id).accepted_call_kinds.contains(kind);
}

bool Router::OnAccessDenied(size_t endpoint_id, CallKind kind, bool is_second_denial, Time now) {
  EndpointStats* const endpoint = FindStats(endpoint_id);
  if (endpoint != nullptr) endpoint->denied_at = now;
  if (is_second_denial) denied_twice_at_[kind] = now;
  const bool is_revoked = HasGrantedAccess(endpoint_id, kind);
  const auto denied_twice = denied_twice_at_.find(kind);
  return is_revoked || (denied_twice != denied_twice_at_.end() &&
                        now < denied_twice->second + kRememberDenialFor);
}

std::vector<size_t> Router::ConfirmingEndpoints(CallKind kind, Time now) const {
  Endpoints candidates = EndpointsInChosenCluster();
  std::erase_if(candidates, [&](const EndpointStats* endpoint) {
    return !endpoint->accepted_call_kinds.contains(kind) &&
           now < endpoint->unanswered_at + kSkipSilentEndpointFor;
  });
  return IdsSortedBy(std::move(candidates), [kind](const EndpointStats& endpoint) {
    return std::tuple(!endpoint.accepted_call_kinds.contains(kind), endpoint.denied_at,
                      endpoint.is_replica, !endpoint.is_ready(), endpoint.rank);
  });
}

void Router::ResetAccessRecords() {
  denied_twice_at_.clear();
  for (auto& [endpoint_id, endpoint] : stats_by_id_) endpoint.accepted_call_kinds.clear();
}

// --- Switching ---

void Router::ScheduleRebalance(Time now) {
  const double jitter_factor = 0.75 + random_() / 2;
  next_rebalance_at_ =
      now +
      Duration{static_cast<int64_t>(static_cast<double>(kRebalanceInterval.us) * jitter_factor)};
}

void Router::LeaveCurrentEndpoint(Time now) {
  if (Endpoints usable = UsableEndpoints(now); !usable.empty()) {
    return SwitchToBestOf(SwitchReason::kUnready, std::move(usable), now);
  }
  const auto distance = [this](const EndpointStats* endpoint) {
    return prefers_nearest_ ? endpoint->min_rtt.us : static_cast<int64_t>(endpoint->rank);
  };
  SwitchTo(*std::ranges::min(EndpointsInChosenCluster(), {}, distance), SwitchReason::kUnready,
           now);
}

void Router::SwitchToBestOf(SwitchReason reason, Endpoints candidates, Time now) {
  if (candidates.empty()) return;
  const auto distance = [this](const EndpointStats* endpoint) {
    return prefers_nearest_ ? endpoint->best_latency().us : static_cast<int64_t>(endpoint->rank);
  };
  const int64_t max_distance = distance(std::ranges::min(candidates, {}, distance)) +
                               (prefers_nearest_ ? kRttTolerance.us : 0);
  std::erase_if(candidates,
                [&](const EndpointStats* endpoint) { return distance(endpoint) > max_distance; });
  const auto is_unwatched = [this](const EndpointStats* endpoint) {
    return !probe_plan_.IsWatched(endpoint->id);
  };
  if (!std::ranges::all_of(candidates, is_unwatched)) std::erase_if(candidates, is_unwatched);
  SwitchTo(*candidates.at(static_cast<size_t>(random_() * static_cast<double>(candidates.size()))),
           reason, now);
}

void Router::SwitchTo(const EndpointStats& target, SwitchReason reason, Time now) {
  if (target.id == current_endpoint_) return;
  current_endpoint_ = target.id;
  switch_reason_ = reason;
  switched_at_ = now;
  leave_probability_ = kInitialLeaveProbability;
  has_left_slow_endpoint_ = false;
  read_samples_ = {};
  long_catch_up_waits_.clear();
  stay_backoff_.Expire(now);
  if (!prefers_nearest_) {
    next_probe_round_at_ = target.rank == 0 ? Time::Never() : now + kProbeInterval;
  }
}

}  // namespace tidemark::client
