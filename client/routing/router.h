// Chooses the endpoint to which a client sends its calls, called its home. Does no I/O; time and
// randomness are inputs. The clients in all languages follow the same rules, see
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
  enum class Reason {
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
  enum class Failure {
    kBroken,  // the connection has ended, or could not be made
    // The attempt was still unanswered when a later attempt succeeded or the call timed out.
    kSlow,
    kError,  // the endpoint returned an error, and another endpoint then served the call
  };

  // `count` is the number of hosts in the client's list. Each host starts with one endpoint. If
  // `is_nearest` is false, hosts earlier in the list are preferred. `random` returns a number in
  // [0, 1).
  Router(size_t count, bool is_nearest, std::function<double()> random);
  ~Router();
  Router(const Router&) = delete;
  Router& operator=(const Router&) = delete;

  size_t size() const { return all_.size(); }
  size_t home() const { return home_; }
  size_t rank_of_home() const { return Home().rank; }
  Reason reason() const { return reason_; }
  // Whether the router has made its initial choice of an endpoint. Until then, calls wait for probe
  // results.
  bool is_settled() const { return is_settled_; }
  // Whether the cluster has been chosen, or no choice is needed. Until then, writes wait for probe
  // results.
  bool is_agreed() const { return !probes_all() || clusters_.is_agreed(); }
  bool WantsSample(Time now) const { return now >= sample_at_; }

  // --- Endpoints ---

  // Adds the endpoint with index `at`, or replaces the endpoint that has this index. Called when a
  // host gets a new address. `rank` is the host's position in the client's list.
  void Add(size_t at, size_t rank, Time now);
  // The last remaining endpoint is never removed.
  void Remove(size_t at, Time now);
  // Returns the endpoints that a call may try, best first.
  std::vector<size_t> Order(Time now) const;

  // --- One cluster ---

  bool keeps_to_cluster() const { return size() > 1 && clusters_.cluster(); }
  ClusterId cluster() const { return clusters_.cluster(); }
  // Returns the endpoint's cluster if it is known to differ from the client's, and otherwise zero.
  // Route::kOrdered has no probes that would keep this up to date, so it checks at each call.
  ClusterId Foreign(size_t at) const { return is_nearest_ ? clusters_.Foreign(at) : ClusterId(); }
  // Whether the client must ask endpoint `at` for its cluster id before sending it a call. Pass the
  // answer to Checked().
  bool NeedsCheck(size_t at, Time now) const;
  void Checked(size_t at, const ProbeAnswer& answer, Time now);
  // Reports the cluster of a node that has answered on the connection for calls.
  void Answered(size_t at, ClusterId cluster, bool is_successor = false) {
    if (!probes_all()) clusters_.Answered(at, cluster, is_successor);
  }
  // Commits to the cluster chosen so far, without waiting for the remaining probes. Called when the
  // client's first write cannot wait any longer.
  void Agree() { clusters_.Agree(); }

  // --- Probes ---

  // Returns the endpoints to probe now. This may also change the current endpoint, so call it
  // before home().
  std::vector<size_t> Due(Time now);
  // Returns the timeout for a probe that is sent now.
  Duration SilentAfter(Time now) const;
  // Records a probe's round-trip time early, before the probe has its final result.
  void Measured(size_t at, Duration round_trip);
  // Records a probe's result. Returns the endpoints whose probe connections should be closed.
  std::vector<size_t> Probed(size_t at, const ProbeAnswer& answer, Time now);
  // Makes the initial choice of an endpoint, once the first call has waited long enough for probes.
  void Settle(Time now);

  // --- Calls ---

  // Whether the nodes seem overloaded. A missing answer then probably means a long queue, which
  // extra attempts would only make longer.
  bool IsOverloaded(Time now) const { return now < overloaded_until_ && probes_all(); }
  // Reports a sign that the nodes are overloaded, such as a read that was answered very late.
  void FoundQueue(Time now);
  // Whether a call that is still waiting for the endpoint `at` may also try another endpoint.
  bool AllowHedge(size_t at, Time now);
  void Failed(size_t at, Time asked_at, Failure failure, Time now);
  // Reports that the endpoint `at` has served a call after another endpoint failed it.
  void Rescued(size_t at, Time now);
  void Wrote(Time now) { wrote_at_ = now; }
  // Reports that this endpoint has sent a reply that is marked as stale.
  void FoundStale(size_t at, Time now);
  // Reports a read that carried a session token and returned fresh data. `took` is the read's total
  // latency. `waited` is how long the node waited to catch up with the token.
  void Sampled(size_t at, Duration took, Duration waited, bool is_forwarded, Time now);

  // --- Access ---

  void Accepted(size_t at, CallKind kind);
  bool HasAccepted(size_t at, CallKind kind) const;
  // Reports that the endpoint has refused access. `is_second` means that another endpoint has
  // already refused the same call. Returns whether the refusal is final.
  bool Denied(size_t at, CallKind kind, bool is_second, Time now);
  // After one endpoint has denied access, a call asks other endpoints in case they allow it.
  // Returns the endpoints to ask, best first.
  std::vector<size_t> Witnesses(CallKind kind, Time now) const;
  // Forgets which endpoints accepted the access token, and which kinds of call were refused by two
  // endpoints. Call it when the access token changes.
  void ForgetAccess();

 private:
  using Endpoints = ProbePlan::Endpoints;
  struct Samples {
    int count = 0;
    int forwarded = 0;
    int slow = 0;
    Duration fastest_forwarded = kEndless;
  };

  bool probes_all() const { return is_nearest_ && all_.size() > 1; }
  const Evidence& Home() const { return all_.at(home_); }
  Evidence& Home() { return all_.at(home_); }
  Evidence* Find(size_t at);
  bool IsUsable(const Evidence& one, Time now) const {
    return one.IsUsable(now) && !Foreign(one.at);
  }
  Endpoints Own() const;
  Endpoints Usable(Time now) const;
  // Returns the usable endpoints that are probed regularly. Only these endpoints have up-to-date
  // round-trip times.
  Endpoints Watched(Time now, const Evidence* just_probed = nullptr) const;
  bool HasBetter(Time now) const;
  bool MayMove(Time now) const { return now >= staying_.until(); }

  void Hear(size_t at, const ProbeAnswer& answer, Time now);
  void Compare(const Evidence& probed, Time now);
  void ConsiderFleeing(Time now);
  void LeftSilence(Time now);
  void Handicap(Duration handicap, Time now);
  void LeaveForwarder(Duration fastest_forwarded, Time now);
  void LeaveCongestedLink(Time now);
  void PlanDraw(Time now);
  // Switches to the best usable endpoint. If no endpoint is usable, switches to the nearest one
  // with Route::kNearest, and otherwise to the first one in the client's list.
  void Leave(Time now);
  // Switches to a random one of the best endpoints in `among`. Does nothing if `among` is empty.
  void Choose(Reason reason, Endpoints among, Time now);
  void Move(const Evidence& to, Reason reason, Time now);

  const bool is_nearest_;
  const std::function<double()> random_;
  std::map<size_t, Evidence> all_;
  ProbePlan plan_;
  ClusterChoice clusters_;
  size_t home_ = 0;
  Reason reason_ = Reason::kFirst;
  bool is_settled_;
  Time probes_at_ = Time::Never();
  Time sample_at_ = Time::Never();
  Time draw_at_ = Time::Never();
  Time wrote_at_ = kLongAgo;
  Time moved_at_ = kLongAgo;
  Time left_silence_at_ = kLongAgo;
  Time overloaded_until_ = kLongAgo;
  Time hedge_at_ = kLongAgo;
  double chance_;  // base probability of leaving a slow endpoint at its next probe
  // Whether the client's last switch was made to leave a slow endpoint. Leaving right after a
  // random switch does not count.
  bool has_fled_ = false;
  // While this timer runs, the client stays with a nearby endpoint although it lags. The timer
  // starts when the client switches there to avoid a congested path to a distant endpoint.
  Backoff staying_{Duration::Millis(2'000)};
  Samples samples_;
  // How long each recent sampled read waited for the node to catch up. A wait shorter than
  // kLongWait clears the list.
  std::vector<Duration> waits_;
  std::map<CallKind, Time> denied_twice_at_;
};

// Returns the name of `reason` that users see.
std::string_view NameOf(Router::Reason reason);

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ROUTING_ROUTER_H_
