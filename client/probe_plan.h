// Chooses which endpoints to probe, so that the cost of probing is bounded however many there are.
//
// An endpoint is "watched" while the client keeps a probe connection to it open. Watched endpoints
// are probed in every round. Occasionally the client also probes ("visits") an unwatched endpoint.
// If too many endpoints are then watched, it closes the connection to the least useful one.
#ifndef TIDEMARK_CLIENT_PROBE_PLAN_H_
#define TIDEMARK_CLIENT_PROBE_PLAN_H_

#include <cstddef>
#include <functional>
#include <map>
#include <vector>

#include "client/evidence.h"
#include "common/base/time.h"

namespace tidemark::client {

// Keeps pointers to Evidence objects. Do not move or destroy one before calling Remove for it.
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
  bool wants_better_ = false;  // whether ChooseVisit last looked for a better endpoint
  std::map<size_t, Time> probed_at_;
  std::map<size_t, Backoff> renewals_;  // for reconnecting to endpoints that are not ready
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_PROBE_PLAN_H_
