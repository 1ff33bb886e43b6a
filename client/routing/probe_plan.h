// Chooses which endpoints to probe, so that the cost stays bounded even with many endpoints.
//
// The client keeps probe connections open to a few endpoints, called "watched", and probes those in
// every round. Occasionally it also sends an extra probe to another endpoint, which becomes
// watched. If there are then too many watched endpoints, the client disconnects from the least
// useful one.
#ifndef TIDEMARK_CLIENT_ROUTING_PROBE_PLAN_H_
#define TIDEMARK_CLIENT_ROUTING_PROBE_PLAN_H_

#include <cstddef>
#include <functional>
#include <map>
#include <vector>

#include "client/routing/endpoint_stats.h"
#include "common/base/time.h"

namespace tidemark::client {

// A ProbePlan keeps pointers to the EndpointStats objects passed to it. Call RemoveEndpoint for an
// endpoint before moving or destroying that endpoint's EndpointStats.
class ProbePlan {
 public:
  using Endpoints = std::vector<const EndpointStats*>;
  using UsabilityCheck = std::function<bool(const EndpointStats&)>;

  explicit ProbePlan(bool prefers_nearest) : prefers_nearest_(prefers_nearest) {}

  bool IsWatched(size_t endpoint_id) const { return watched_by_id_.contains(endpoint_id); }
  void RemoveEndpoint(size_t endpoint_id);
  // Starts a round of probes, and returns which of the `candidates` to probe.
  std::vector<size_t> PlanRound(const Endpoints& candidates, const EndpointStats& current,
                                Time now);
  // Records a probe's result. Returns the endpoints whose probe connections should be closed.
  std::vector<size_t> OnProbeResult(const EndpointStats& endpoint, ProbeResult::Health health,
                                    const EndpointStats& current, const UsabilityCheck& is_usable,
                                    Time now);

 private:
  bool IsReconnectDue(size_t endpoint_id, ProbeResult::Health health, Time now);
  const EndpointStats* ChooseExtraProbe(const Endpoints& unwatched, const EndpointStats& current);
  size_t FindLeastUseful(const EndpointStats& current, const UsabilityCheck& is_usable) const;

  const bool prefers_nearest_;
  std::map<size_t, const EndpointStats*> watched_by_id_;
  Time next_connect_at_ = kDistantPast;
  // Toggled by each ChooseExtraProbe call. If true, that call prefers an endpoint that may be
  // better than the current one.
  bool prefers_better_endpoint_ = false;
  std::map<size_t, Time> last_probed_at_;
  // For each unready endpoint, the delay before the client reopens its probe connection.
  std::map<size_t, Backoff> reconnect_backoffs_;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ROUTING_PROBE_PLAN_H_
