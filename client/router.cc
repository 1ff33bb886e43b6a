#include "client/router.h"

#include <numeric>
#include <tuple>
#include <utility>

namespace tidemark::client {
namespace {

constexpr Duration kProbeEvery = Duration::Millis(2'000);
constexpr Duration kDrawEvery = Duration::Millis(60'000);
constexpr Duration kQuietAfterWrite = Duration::Millis(1'000);
constexpr Duration kSampleEvery = Duration::Millis(100);
constexpr int kSamples = 20;
constexpr int kMostSamples = 12;
constexpr Duration kAvoidForwarder = Duration::Millis(10'000);
constexpr Duration kMinBackoff = Duration::Millis(2'000);
constexpr Duration kMaxBackoff = Duration::Millis(32'000);
constexpr Duration kForgiveAfter = Duration::Millis(60'000);

Duration WithMargin(Duration time) { return {time.us + Router::kMargin.us}; }

std::vector<size_t> NumbersBelow(size_t end) {
  std::vector<size_t> numbers(end);
  std::iota(numbers.begin(), numbers.end(), size_t{0});
  return numbers;
}

}  // namespace

std::string_view NameOf(Router::Reason reason) {
  switch (reason) {
    case Router::Reason::kFirst:
      break;
    case Router::Reason::kNearest:
      return "nearest";
    case Router::Reason::kFailed:
      return "failed";
    case Router::Reason::kReturned:
      return "returned";
    case Router::Reason::kUnready:
      return "unready";
    case Router::Reason::kFaster:
      return "faster";
    case Router::Reason::kForwards:
      return "forwards";
    case Router::Reason::kCongested:
      return "congested";
    case Router::Reason::kSpread:
      return "spread";
  }
  return "first";
}

void Router::Backoff::Begin(Time now) {
  length = now < until + kForgiveAfter ? std::min(length * 2, kMaxBackoff) : kMinBackoff;
  until = now + length;
}

Router::Router(size_t count, bool wants_nearest, std::function<double()> random)
    : wants_nearest_(wants_nearest), random_(std::move(random)) {
  while (states_.size() < count) AddEndpoint();
}

Router::~Router() = default;

void Router::AddEndpoint() {
  State& added = states_.emplace_back();
  if (!wants_nearest_) {
    added.older = added.newer = Duration{0};  // it counts as ready until it fails
  } else if (states_.size() > 1) {
    if (!std::exchange(is_nearest_, true)) is_settled_ = false;
    probes_at_ = kLongAgo;
  }
}

std::vector<size_t> Router::Order(Time now) const {
  const auto rank = [&](size_t at) {
    const State& state = states_[at];
    const bool is_usable = state.IsUsable(now);
    const Duration distance = is_usable ? state.best() : state.unloaded;
    return std::tuple(at != home_, !is_usable, is_nearest_ ? distance.us : 0, at);
  };
  std::vector<size_t> order = NumbersBelow(states_.size());
  std::sort(order.begin(), order.end(), [&](size_t a, size_t b) { return rank(a) < rank(b); });
  return order;
}

std::vector<size_t> Router::Due(Time now) {
  if (now < probes_at_) return {};
  probes_at_ = now + kProbeEvery;
  if (!is_nearest_) return NumbersBelow(home_);
  // The next read may need that write, which the present home has first.
  if (now >= draw_at_ && now >= std::min(wrote_at_ + kQuietAfterWrite, draw_at_ + kDrawEvery) &&
      MayMove(now) && states_[home_].is_ready()) {
    PlanDraw(now);
    Choose(Reason::kSpread, now);
  }
  return NumbersBelow(states_.size());
}

void Router::Probed(size_t at, bool is_ready, std::optional<Duration> round_trip, Time now) {
  if (!is_nearest_ && at >= home_) return;  // it was sent before the client returned
  State& state = states_.at(at);
  const Duration time = is_ready ? round_trip.value() : kEndless;
  state.older = std::exchange(state.is_probed, true) ? state.newer : time;
  state.newer = time;
  state.unloaded = std::min(state.unloaded, round_trip.value_or(kEndless));
  state.lags = !is_ready && round_trip.has_value();
  if (!is_nearest_) {
    if (!state.IsUsable(now)) return;
    Move(at, Reason::kReturned, now);
    // No probe would correct an old failure of these.
    for (size_t i = at + 1; i < states_.size(); ++i) states_[i].older = states_[i].newer = {};
  } else if (is_settled_ && MayMove(now)) {
    const Duration home = states_[home_].best();
    const auto beats_home = [&](const State& other) {
      return other.IsUsable(now) && WithMargin(other.worst()) < home;
    };
    if (std::ranges::none_of(states_, beats_home)) return;
    Choose(home < kEndless ? Reason::kFaster : Reason::kUnready, now);
  }
}

void Router::Settle(Time now) {
  if (std::exchange(is_settled_, true)) return;
  sample_at_ = now;
  PlanDraw(now);
  if (!Choose(Reason::kNearest, now)) {
    const auto nearest = std::ranges::min_element(states_, {}, &State::unloaded);
    home_ = static_cast<size_t>(nearest - states_.begin());
  }
  reason_ = Reason::kNearest;
}

void Router::Failed(size_t at, Time now) {
  State& state = states_.at(at);
  if (at == home_ && state.is_ready() && now >= state.failing.until) state.failing.Begin(now);
  state.older = state.newer = kEndless;
  state.is_probed = true;
  state.lags = false;
  if (at == home_) Choose(Reason::kFailed, now);
}

void Router::Rescued(size_t at, Time now) {
  if (!states_[home_].is_ready()) Move(at, Reason::kFailed, now);
}

void Router::Sampled(size_t at, Duration took, Duration waited, bool is_forwarded, Time now) {
  if (at != home_ || !WantsSample(now)) return;
  sample_at_ = now + kSampleEvery;
  if (!MayMove(now)) return;
  if (is_forwarded) {
    ++samples_.forwarded;
    samples_.fastest_forwarded = std::min(samples_.fastest_forwarded, took);
  } else if (Duration{took.us - waited.us} > WithMargin(states_[at].unloaded * 2)) {
    ++samples_.slow;
  }
  if (++samples_.count < kSamples) return;
  const Samples samples = std::exchange(samples_, {});
  if (samples.forwarded >= kMostSamples) return LeaveForwarder(samples.fastest_forwarded, now);
  if (samples.slow >= kMostSamples) LeaveCongestedLink(now);
}

// A load balancer may look like a forwarder, so the client goes only where it loses nothing.
void Router::LeaveForwarder(Duration fastest_forwarded, Time now) {
  State& home = states_[home_];
  const auto is_as_good = [&](const State& other) {
    return &other != &home && other.IsUsable(now) && other.best() <= WithMargin(fastest_forwarded);
  };
  if (std::ranges::none_of(states_, is_as_good)) return;
  home.forwards_until = now + kAvoidForwarder;
  Choose(Reason::kForwards, now);
}

// Reads across the link may be what keeps a nearer endpoint from catching up.
void Router::LeaveCongestedLink(Time now) {
  std::optional<size_t> nearest;
  for (size_t at = 0; at < states_.size(); ++at) {
    const State& other = states_[at];
    const bool merely_lags = now >= other.failing.until &&
                             (other.lags || (other.is_ready() && now < other.forwards_until));
    if (merely_lags && WithMargin(other.unloaded) < states_[home_].unloaded &&
        (!nearest || other.unloaded < states_[*nearest].unloaded)) {
      nearest = at;
    }
  }
  if (!nearest) return;
  Move(*nearest, Reason::kCongested, now);
  states_[home_].forwards_until = kLongAgo;
  staying_.Begin(now);
}

void Router::PlanDraw(Time now) {
  const double share = 0.75 + random_() / 2;
  draw_at_ = now + Duration{static_cast<int64_t>(static_cast<double>(kDrawEvery.us) * share)};
}

bool Router::Choose(Reason reason, Time now) {
  std::vector<size_t> usable = NumbersBelow(states_.size());
  std::erase_if(usable, [&](size_t at) { return !states_[at].IsUsable(now); });
  if (usable.empty()) return false;
  size_t choice = 0;
  if (is_nearest_) {
    Duration fastest = kEndless;
    for (const size_t at : usable) fastest = std::min(fastest, states_[at].best());
    std::erase_if(usable, [&](size_t at) { return states_[at].best() > WithMargin(fastest); });
    choice = static_cast<size_t>(random_() * static_cast<double>(usable.size()));
  }
  Move(usable.at(choice), reason, now);
  return true;
}

void Router::Move(size_t to, Reason reason, Time now) {
  if (to == home_) return;
  home_ = to;
  reason_ = reason;
  samples_ = {};
  staying_.until = std::min(staying_.until, now);
  if (!is_nearest_) probes_at_ = to == 0 ? Time::Never() : now + kProbeEvery;
}

}  // namespace tidemark::client
