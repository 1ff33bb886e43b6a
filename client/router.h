// Chooses the endpoint to which a client sends its calls, its home. Does no I/O; time and
// randomness are inputs. All clients have the same rules, see docs/internals/clients.md.
#ifndef TIDEMARK_CLIENT_ROUTER_H_
#define TIDEMARK_CLIENT_ROUTER_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "common/base/time.h"

namespace tidemark::client {

class Router {
 public:
  // Why the home is where it is.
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
  // Endpoints whose round trips differ by no more are equally near.
  static constexpr Duration kMargin = Duration::Millis(15);

  // Without `wants_nearest`, the endpoints are in the order of priority. `random` returns a number
  // from 0 to below 1.
  Router(size_t count, bool wants_nearest, std::function<double()> random);
  ~Router();

  size_t home() const { return home_; }
  Reason reason() const { return reason_; }
  // False while the first call has to wait for probes.
  bool is_settled() const { return is_settled_; }
  bool WantsSample(Time now) const { return now >= sample_at_; }

  // There is one more endpoint from now on.
  void AddEndpoint();
  // Returns all endpoints, in the order in which a call tries them.
  std::vector<size_t> Order(Time now) const;
  // Returns the endpoints to probe now. A call asks before it takes the order.
  std::vector<size_t> Due(Time now);
  // `round_trip` is nullopt if there was no answer.
  void Probed(size_t at, bool is_ready, std::optional<Duration> round_trip, Time now);
  // The first call has waited long enough for probes.
  void Settle(Time now);
  // An attempt has failed, or had no answer when a later one or the timeout ended its call.
  void Failed(size_t at, Time now);
  // This endpoint has served a call that another one had failed.
  void Rescued(size_t at, Time now);
  void Wrote(Time now) { wrote_at_ = now; }
  // A token read has taken so long, of which the node has `waited` for the token.
  void Sampled(size_t at, Duration took, Duration waited, bool is_forwarded, Time now);

 private:
  // Sums with these do not overflow.
  static constexpr Duration kEndless{INT64_MAX / 4};
  static constexpr Time kLongAgo{INT64_MIN / 4};

  struct Backoff {
    Time until = kLongAgo;
    Duration length;
    void Begin(Time now);
  };
  struct State {
    // The round trips of the last two probes; kEndless unless the endpoint was ready.
    Duration older = kEndless;
    Duration newer = kEndless;
    bool is_probed = false;
    Duration unloaded = kEndless;  // the shortest round trip of any probe
    bool lags = false;             // it has answered the last probe, but was not ready
    Time forwards_until = kLongAgo;
    Backoff failing;

    Duration best() const { return std::min(older, newer); }
    Duration worst() const { return std::max(older, newer); }
    bool is_ready() const { return newer < kEndless; }
    bool IsUsable(Time now) const {
      return is_ready() && now >= std::max(forwards_until, failing.until);
    }
  };
  struct Samples {
    int count = 0;
    int forwarded = 0;
    int slow = 0;
    Duration fastest_forwarded = kEndless;
  };

  bool MayMove(Time now) const { return now >= staying_.until; }
  void PlanDraw(Time now);
  void LeaveForwarder(Duration fastest_forwarded, Time now);
  void LeaveCongestedLink(Time now);
  // Returns false, and stays, if no endpoint is usable.
  bool Choose(Reason reason, Time now);
  void Move(size_t to, Reason reason, Time now);

  const bool wants_nearest_;
  const std::function<double()> random_;
  bool is_nearest_ = false;  // which takes several endpoints
  std::vector<State> states_;
  size_t home_ = 0;
  Reason reason_ = Reason::kFirst;
  bool is_settled_ = true;
  Time probes_at_ = Time::Never();
  Time sample_at_ = Time::Never();
  Time draw_at_ = Time::Never();
  Time wrote_at_ = kLongAgo;
  Backoff staying_;  // at a near endpoint, because the way to the others is congested
  Samples samples_;
};

// Returns the word that users see.
std::string_view NameOf(Router::Reason reason);

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ROUTER_H_
