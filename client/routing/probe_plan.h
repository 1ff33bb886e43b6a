// Chooses which endpoints to probe, so that the cost stays bounded even with many endpoints.
//
// The client keeps probe connections open to a few endpoints, called "watched", and probes those in
// every round. Occasionally it also probes ("visits") another endpoint, which becomes watched. If
// there are then too many watched endpoints, the client disconnects from the least useful one.
#ifndef TIDEMARK_CLIENT_ROUTING_PROBE_PLAN_H_
#define TIDEMARK_CLIENT_ROUTING_PROBE_PLAN_H_

#include <cstddef>
#include <functional>
#include <map>
#include <vector>

#include "client/routing/endpoint_stats.h"
#include "common/base/time.h"

namespace tidemark::client {

// A ProbePlan keeps pointers to the Evidence objects passed to it. Call Remove for an endpoint
// before moving or destroying that endpoint's Evidence.
class ProbePlan {
 public:
  using Endpoints = std::vector<const Evidence*>;
  using IsUsable = std::function<bool(const Evidence&)>;

  explicit ProbePlan(bool is_nearest) : is_nearest_(is_nearest) {}

  bool Watches(size_t at) const { return watched_.contains(at); }
  void Remove(size_t at);
  // Starts a round of probes, and returns which of the `candidates` to probe.
  std::vector<size_t> Round(const Endpoints& candidates, const Evidence& home, Time now);
  // Records a probe's result. Returns the endpoints whose probe connections should be closed.
  std::vector<size_t> Probed(const Evidence& one, ProbeAnswer::Health health, const Evidence& home,
                             const IsUsable& is_usable, Time now);

 private:
  bool IsRenewalDue(size_t at, ProbeAnswer::Health health, Time now);
  const Evidence* ChooseVisit(const Endpoints& others, const Evidence& home);
  size_t LeastUseful(const Evidence& home, const IsUsable& is_usable) const;

  const bool is_nearest_;
  std::map<size_t, const Evidence*> watched_;
  Time connect_at_ = kLongAgo;
  // Toggled by each ChooseVisit call. If true, that call prefers an endpoint that may be better
  // than the current one.
  bool wants_better_ = false;
  std::map<size_t, Time> probed_at_;
  // For each unready endpoint, the delay before the client reopens its probe connection.
  std::map<size_t, Backoff> renewals_;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ROUTING_PROBE_PLAN_H_
