// Chooses the endpoint to which a client sends its calls: the current endpoint. Does no I/O; time
// and randomness are inputs. The clients in all languages follow the same rules, see
// docs/internals/clients.md.
#ifndef TIDEMARK_CLIENT_ROUTING_ROUTER_H_
#define TIDEMARK_CLIENT_ROUTING_ROUTER_H_

#include <cstddef>
#include <functional>
#include <map>
#include <string_view>
#include <vector>

#include "client/routing/cluster_choice.h"
#include "client/routing/endpoint_stats.h"
#include "client/routing/probe_plan.h"
#include "common/base/time.h"
#include "protocol/ids.h"

namespace tidemark::client {

// Callers may report a probe or a call for an endpoint that has since been removed. The router
// ignores such reports.
class Router {
 public:
  // Why the router chose the current endpoint.
  enum class SwitchReason {
    kFirst,
    kNearest,
    kFailed,
    kReturned,
    kUnready,
    kFaster,
    kForwards,
    kCongested,
    kSpread,
  };
  enum class FailureKind {
    kBroken,  // the connection has ended, or could not be made
    // The attempt was still unanswered when a later attempt succeeded or the call timed out.
    kSlow,
    kError,  // the endpoint returned an error, and another endpoint then served the call
  };

  // `host_count` is the number of hosts in the client's list. Each host starts with one endpoint.
  // If `prefers_nearest` is false, hosts earlier in the list are preferred. `random` returns a
  // number in [0, 1).
  Router(size_t host_count, bool prefers_nearest, std::function<double()> random);
  ~Router();
  Router(const Router&) = delete;
  Router& operator=(const Router&) = delete;

  size_t endpoint_count() const { return stats_by_id_.size(); }
  size_t current_endpoint() const { return current_endpoint_; }
  size_t current_rank() const { return CurrentStats().rank; }
  SwitchReason switch_reason() const { return switch_reason_; }
  // Whether the router has made its initial choice of an endpoint. Until then, calls wait for probe
  // results.
  bool has_initial_endpoint() const { return has_initial_endpoint_; }
  // Whether the cluster has been chosen, or no choice is needed. Until then, writes wait for probe
  // results.
  bool is_cluster_committed() const {
    return !probes_all_endpoints() || cluster_choice_.is_committed();
  }
  bool IsReadSampleDue(Time now) const { return now >= next_sample_at_; }

  // --- Endpoints ---

  // Adds an endpoint, or replaces the one that has this id. Called when a host gets a new address.
  // `rank` is the host's position in the client's list.
  void AddEndpoint(size_t endpoint_id, size_t rank, Time now);
  // The last remaining endpoint is never removed.
  void RemoveEndpoint(size_t endpoint_id, Time now);
  // Returns the endpoints that a call may try, best first.
  std::vector<size_t> RankEndpoints(Time now) const;

  // --- One cluster ---

  bool must_stay_in_cluster() const {
    return endpoint_count() > 1 && cluster_choice_.chosen_cluster();
  }
  ClusterId chosen_cluster() const { return cluster_choice_.chosen_cluster(); }
  // Returns the endpoint's cluster if it is known to differ from the client's, and otherwise zero.
  // Route::kOrdered has no probes that would keep this up to date, so it checks at each call.
  ClusterId OtherClusterOf(size_t endpoint_id) const {
    return prefers_nearest_ ? cluster_choice_.OtherClusterOf(endpoint_id) : ClusterId();
  }
  // Whether the client must ask this endpoint for its cluster id before sending it a call. Pass the
  // answer to OnClusterChecked(). Only for Route::kNearest: Route::kOrdered checks each connection.
  bool NeedsClusterCheck(size_t endpoint_id, Time now) const;
  void OnClusterChecked(size_t endpoint_id, const ProbeResult& result, Time now);
  // Reports the cluster of a node that has answered on the connection for calls.
  void OnClusterReported(size_t endpoint_id, ClusterId cluster, bool is_successor = false) {
    if (!probes_all_endpoints()) {
      cluster_choice_.OnClusterReported(endpoint_id, cluster, is_successor);
    }
  }
  // Commits to the cluster chosen so far, without waiting for the remaining probes. Called when the
  // client's first write cannot wait any longer.
  void CommitToCluster() { cluster_choice_.Commit(); }

  // --- Probes ---

  // Returns the endpoints to probe now. This may also change the current endpoint, so call it
  // before current_endpoint().
  std::vector<size_t> TakeDueProbes(Time now);
  // Returns the timeout for a probe that is sent now.
  Duration ProbeTimeout(Time now) const;
  // Records a probe's round-trip time early, before the probe has its final result.
  void RecordRoundTrip(size_t endpoint_id, Duration round_trip);
  // Records a probe's result. Returns the endpoints whose probe connections should be closed.
  std::vector<size_t> OnProbeResult(size_t endpoint_id, const ProbeResult& result, Time now);
  // Makes the initial choice of an endpoint, once the first call has waited long enough for probes.
  void ChooseInitialEndpoint(Time now);

  // --- Calls ---

  // Whether the nodes seem overloaded. A missing answer then probably means a long queue, which
  // extra attempts would only make longer.
  bool IsOverloaded(Time now) const { return now < overloaded_until_ && probes_all_endpoints(); }
  // Reports a sign that the nodes are overloaded, such as a read that was answered very late.
  void RecordOverload(Time now);
  // Whether a call that is still waiting for this endpoint may also try another one.
  bool TryStartHedge(size_t endpoint_id, Time now);
  void OnAttemptFailed(size_t endpoint_id, Time started_at, FailureKind failure, Time now);
  // Reports that this endpoint has served a call after another endpoint failed it.
  void OnCallRescued(size_t endpoint_id, Time now);
  void OnWriteFinished(Time now) { last_write_at_ = now; }
  // Reports that this endpoint has sent a reply that is marked as stale.
  void OnStaleReply(size_t endpoint_id, Time now);
  // Reports a read that carried a session token and returned fresh data. `latency` is the read's
  // total latency. `catch_up_wait` is how long the node waited to catch up with the token.
  void OnReadSampled(size_t endpoint_id, Duration latency, Duration catch_up_wait,
                     bool is_forwarded, Time now);

  // --- Access ---

  void OnAccessGranted(size_t endpoint_id, CallKind kind);
  bool HasGrantedAccess(size_t endpoint_id, CallKind kind) const;
  // Reports that the endpoint has refused access. `is_second_denial` means that another endpoint
  // has already refused the same call. Returns whether the refusal is final.
  bool OnAccessDenied(size_t endpoint_id, CallKind kind, bool is_second_denial, Time now);
  // After one endpoint has denied access, a call asks other endpoints in case they allow it.
  // Returns the endpoints to ask, best first.
  std::vector<size_t> ConfirmingEndpoints(CallKind kind, Time now) const;
  // Forgets which endpoints accepted the access token, and which kinds of call were refused by two
  // endpoints. Call it when the access token changes.
  void ResetAccessRecords();

 private:
  using Endpoints = ProbePlan::Endpoints;
  struct ReadSamples {
    int total_count = 0;
    int forwarded_count = 0;
    int slow_count = 0;
    Duration min_forwarded_latency = kInfiniteDuration;
  };

  bool probes_all_endpoints() const { return prefers_nearest_ && stats_by_id_.size() > 1; }
  const EndpointStats& CurrentStats() const { return stats_by_id_.at(current_endpoint_); }
  EndpointStats& CurrentStats() { return stats_by_id_.at(current_endpoint_); }
  EndpointStats* FindStats(size_t endpoint_id);
  bool IsUsable(const EndpointStats& endpoint, Time now) const {
    return endpoint.IsUsable(now) && !OtherClusterOf(endpoint.id);
  }
  Endpoints EndpointsInChosenCluster() const;
  Endpoints UsableEndpoints(Time now) const;
  // Returns the usable endpoints that are probed regularly. Only these endpoints have up-to-date
  // round-trip times.
  Endpoints WatchedEndpoints(Time now, const EndpointStats* just_probed = nullptr) const;
  bool HasFasterEndpoint(Time now) const;
  bool ShouldProbe(const EndpointStats& endpoint) const {
    return probes_all_endpoints() || endpoint.rank < CurrentStats().rank;
  }
  bool MaySwitch(Time now) const { return now >= stay_backoff_.ends_at(); }

  void UpdateClusterChoice(size_t endpoint_id, const ProbeResult& result, Time now);
  void MaybeSwitchAfterProbe(const EndpointStats& probed_endpoint, Time now);
  void MaybeLeaveSlowEndpoint(Time now);
  Endpoints FasterAfterRebalance(Time now) const;
  void OnLeftSilentEndpoint(Time now);
  void MarkFailed(EndpointStats& endpoint, FailureKind failure, Time now);
  void EvaluateReadSamples(Time now);
  void PenalizeCurrentEndpoint(Duration penalty, Time now);
  void MaybeLeaveForwarder(Duration min_forwarded_latency, Time now);
  void MaybeLeaveCongestedLink(Time now);
  void ScheduleRebalance(Time now);
  // Switches to the best usable endpoint. If no endpoint is usable, switches to the nearest one
  // with Route::kNearest, and otherwise to the first one in the client's list.
  void LeaveCurrentEndpoint(Time now);
  // Switches to a random one of the best endpoints in `candidates`. Does nothing if `candidates` is
  // empty.
  void SwitchToBestOf(SwitchReason reason, Endpoints candidates, Time now);
  void SwitchTo(const EndpointStats& target, SwitchReason reason, Time now);

  const bool prefers_nearest_;
  const std::function<double()> random_;
  std::map<size_t, EndpointStats> stats_by_id_;
  ProbePlan probe_plan_;
  ClusterChoice cluster_choice_;
  size_t current_endpoint_ = 0;
  SwitchReason switch_reason_ = SwitchReason::kFirst;
  bool has_initial_endpoint_;
  Time next_probe_round_at_ = Time::Never();
  Time next_sample_at_ = Time::Never();
  Time next_rebalance_at_ = Time::Never();
  Time last_write_at_ = kDistantPast;
  Time switched_at_ = kDistantPast;
  Time left_silent_endpoint_at_ = kDistantPast;
  Time overloaded_until_ = kDistantPast;
  Time next_hedge_at_ = kDistantPast;
  double leave_probability_;  // base probability of leaving a slow endpoint at its next probe
  // Whether the client's last switch was made to leave a slow endpoint. Leaving right after a
  // random switch does not count.
  bool has_left_slow_endpoint_ = false;
  // While this timer runs, the client stays with a nearby endpoint although it lags. The timer
  // starts when the client switches there to avoid a congested path to a distant endpoint.
  Backoff stay_backoff_{Duration::Millis(2'000)};
  ReadSamples read_samples_;
  // How long each recent sampled read waited for the node to catch up. A wait shorter than
  // kLongCatchUpWait clears the list.
  std::vector<Duration> long_catch_up_waits_;
  std::map<CallKind, Time> denied_twice_at_;
};

// Returns the name of `reason` that users see.
std::string_view NameOf(Router::SwitchReason reason);

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ROUTING_ROUTER_H_
