// Which endpoints get a probe, so that probes cost a bounded amount however long the list is.
//
// An endpoint is watched if a connection for probes to it is open. Watched endpoints get a probe in
// each round. Now and then the client visits an unwatched endpoint, and then stops watching the
// least useful endpoint.
#ifndef TIDEMARK_CLIENT_PROBE_PLAN_H_
#define TIDEMARK_CLIENT_PROBE_PLAN_H_

#include <cstddef>
#include <functional>
#include <map>
#include <vector>

#include "client/evidence.h"
#include "common/base/time.h"

namespace tidemark::client {

// Each Evidence must stay in its place until it is removed.
class ProbePlan {
 public:
  using Endpoints = std::vector<const Evidence*>;
  using IsUsable = std::function<bool(const Evidence&)>;

  explicit ProbePlan(bool is_nearest) : is_nearest_(is_nearest) {}

  bool Watches(size_t at) const { return watched_.contains(at); }
  void Remove(size_t at);
  // Returns the candidates that get a probe.
  std::vector<size_t> Round(const Endpoints& candidates, const Evidence& home, Time now);
  // Returns the endpoints whose connections are to be closed.
  std::vector<size_t> Probed(const Evidence& one, ProbeAnswer::Health health, const Evidence& home,
                             const IsUsable& is_usable, Time now);

 private:
  bool IsRenewalDue(size_t at, ProbeAnswer::Health health, Time now);
  const Evidence* ChooseVisit(const Endpoints& others, const Evidence& home);
  size_t LeastUseful(const Evidence& home, const IsUsable& is_usable) const;

  const bool is_nearest_;
  std::map<size_t, const Evidence*> watched_;
  Time connect_at_ = kLongAgo;
  bool wants_better_ = false;  // whether the last visit sought an endpoint better than the home
  std::map<size_t, Time> probed_at_;
  std::map<size_t, Backoff> renewals_;  // for reconnecting to endpoints that are not ready
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_PROBE_PLAN_H_
