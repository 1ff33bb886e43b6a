#include "client/routing/router.h"

#include <algorithm>
#include <cstdint>
#include <tuple>
#include <utility>

namespace tidemark::client {
namespace {

constexpr Duration kProbeEvery = Duration::Millis(2'000);
constexpr Duration kDrawEvery = Duration::Millis(60'000);
constexpr Duration kTrialOfDraw = Duration::Millis(10'000);
constexpr Duration kQuietAfterWrite = Duration::Millis(1'000);
constexpr Duration kSampleEvery = Duration::Millis(100);
constexpr int kSamples = 20;
constexpr int kMostSamples = 12;
constexpr Duration kLongWait = Duration::Millis(100);
constexpr size_t kLongWaits = 5;
constexpr Duration kAvoidForwarder = Duration::Millis(10'000);
constexpr double kFirstChance = 0.04;
constexpr double kChanceGrowth = 1.5;
constexpr Duration kLongQueue = Duration::Millis(500);
constexpr Duration kOverloadLasts = Duration::Millis(30'000);
constexpr Duration kHedgeEvery = Duration::Millis(5'000);
constexpr Duration kSilentAfter = Duration::Millis(1'500);
constexpr Duration kSilentAfterInOverload = Duration::Millis(10'000);
constexpr Duration kTrustAnswer = Duration::Millis(10'000);
constexpr Duration kRememberDenial = Duration::Millis(30'000);
constexpr Duration kSkipSilent = Duration::Millis(5'000);

template <typename KeyOf>
std::vector<size_t> SortedBy(ProbePlan::Endpoints endpoints, KeyOf key_of) {
  std::stable_sort(endpoints.begin(), endpoints.end(),
                   [&](const Evidence* a, const Evidence* b) { return key_of(*a) < key_of(*b); });
  std::vector<size_t> numbers;
  numbers.reserve(endpoints.size());
  for (const Evidence* one : endpoints) numbers.push_back(one->at);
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

Router::Router(size_t count, bool is_nearest, std::function<double()> random)
    : is_nearest_(is_nearest),
      random_(std::move(random)),
      plan_(is_nearest),
      is_settled_(!is_nearest),
      chance_(kFirstChance) {
  for (size_t at = 0; at < count; ++at) Add(at, /*rank=*/at, kLongAgo);
}

Router::~Router() = default;

// --- Endpoints ---

void Router::Add(size_t at, size_t rank, Time now) {
  const bool replaces = all_.contains(at);
  if (is_nearest_ && is_settled_ && size() == 1 && !replaces) clusters_.MakeFounder(home_);
  plan_.Remove(at);
  // With Route::kOrdered, a new endpoint counts as ready until it fails. With Route::kNearest, a
  // new endpoint must first answer a probe.
  const Duration time = is_nearest_ ? kEndless : Duration{0};
  all_[at] = {.at = at, .rank = rank, .lot = random_(), .older = time, .newer = time};
  clusters_.Add(at, rank);
  if (!probes_all()) return;
  probes_at_ = kLongAgo;
  if (replaces && at == home_ && is_settled_) Choose(Reason::kUnready, Usable(now), now);
}

void Router::Remove(size_t at, Time now) {
  if (size() == 1 || !all_.contains(at)) return;
  plan_.Remove(at);
  all_.erase(at);
  clusters_.Remove(at);
  if (at == home_ || Foreign(home_)) Leave(now);
}

std::vector<size_t> Router::Order(Time now) const {
  return SortedBy(Own(), [&](const Evidence& one) {
    const bool is_usable = one.IsUsable(now);
    const Duration distance = is_usable ? one.best() : one.unloaded;
    return std::tuple(one.at != home_, !is_usable,
                      is_nearest_ ? distance.us : static_cast<int64_t>(one.rank));
  });
}

Evidence* Router::Find(size_t at) {
  const auto found = all_.find(at);
  return found == all_.end() ? nullptr : &found->second;
}

Router::Endpoints Router::Own() const {
  Endpoints own;
  own.reserve(size());
  for (const auto& [at, one] : all_) {
    if (!Foreign(at)) own.push_back(&one);
  }
  return own;
}

Router::Endpoints Router::Usable(Time now) const {
  Endpoints usable = Own();
  std::erase_if(usable, [now](const Evidence* one) { return !one->IsUsable(now); });
  return usable;
}

Router::Endpoints Router::Watched(Time now, const Evidence* just_probed) const {
  Endpoints watched = Usable(now);
  std::erase_if(watched, [&](const Evidence* one) {
    return !plan_.Watches(one->at) && one != just_probed && one->at != home_;
  });
  return watched;
}

bool Router::HasBetter(Time now) const {
  const Duration home = Home().best();
  return home > kMargin && std::ranges::any_of(Watched(now), [home](const Evidence* other) {
           return WithMargin(other->worst()) < home;
         });
}

// --- One cluster ---

bool Router::NeedsCheck(size_t at, Time now) const {
  if (!keeps_to_cluster()) return false;
  if (!is_nearest_) return !clusters_.MayFollow(at);
  const auto one = all_.find(at);
  return one == all_.end() ||
         one->second.answered_at + kTrustAnswer <= (at == home_ ? moved_at_ : now);
}

void Router::Checked(size_t at, const ProbeAnswer& answer, Time now) {
  Evidence* const one = Find(at);
  if (one == nullptr) return;
  one->answered_at = now;
  Hear(at, answer, now);
}

void Router::Hear(size_t at, const ProbeAnswer& answer, Time now) {
  clusters_.Heard(at, answer);
  if (Foreign(home_)) Leave(now);
}

// --- Probes ---

std::vector<size_t> Router::Due(Time now) {
  if (now < probes_at_) return {};
  Endpoints candidates;
  for (const auto& [at, one] : all_) {
    if (probes_all() || one.rank < Home().rank) candidates.push_back(&one);
  }
  probes_at_ = candidates.empty() ? Time::Never() : now + kProbeEvery;
  if (probes_all()) {
    clusters_.Round();
    // Periodically switch to a random nearby endpoint, to spread the load. If the client has just
    // written, postpone the switch. The next read may need to see that write, and the other
    // endpoints may not have applied it yet.
    if (now >= draw_at_ && now >= std::min(wrote_at_ + kQuietAfterWrite, draw_at_ + kDrawEvery) &&
        MayMove(now) && Home().is_ready()) {
      PlanDraw(now);
      Choose(Reason::kSpread, Watched(now), now);
    }
  }
  return plan_.Round(candidates, Home(), now);
}

Duration Router::SilentAfter(Time now) const {
  return IsOverloaded(now) ? kSilentAfterInOverload : kSilentAfter;
}

void Router::Measured(size_t at, Duration round_trip) {
  if (Evidence* const one = Find(at)) one->unloaded = std::min(one->unloaded, round_trip);
}

std::vector<size_t> Router::Probed(size_t at, const ProbeAnswer& answer, Time now) {
  Evidence* const one = Find(at);
  // Ignore the probe if its endpoint was removed. With Route::kOrdered, only endpoints listed
  // before the current endpoint matter, so ignore probes of the others too.
  if (one == nullptr || (!is_nearest_ && one->rank >= Home().rank)) return {at};
  one->Probed(answer, now);
  if (is_nearest_) {
    if (at == home_ && one->is_ready() && Plus(one->unloaded, kLongQueue) < one->newer) {
      FoundQueue(now);
    }
    Hear(at, answer, now);
    if (is_settled_ && MayMove(now)) Compare(*one, now);
  } else if (one->IsUsable(now)) {
    Move(*one, Reason::kReturned, now);
    // From now on, only endpoints listed before the new current endpoint are probed. Mark all
    // others as ready, because no probe would ever clear their earlier failures.
    for (auto& [number, later] : all_) {
      if (later.rank >= one->rank) later.older = later.newer = {};
    }
  }
  const auto is_usable = [this, now](const Evidence& other) { return IsUsable(other, now); };
  return plan_.Probed(*one, answer.health, Home(), is_usable, now);
}

void Router::Settle(Time now) {
  if (std::exchange(is_settled_, true)) return;
  sample_at_ = now;
  PlanDraw(now);
  if (!probes_all()) return;
  Leave(now);
  reason_ = Reason::kNearest;
}

void Router::Compare(const Evidence& probed, Time now) {
  const Evidence& home = Home();
  const auto beats_home = [&home](const Evidence* other) {
    return WithMargin(other->worst()) < home.best();
  };
  if (home.best() == kEndless || home.handicap().us > 0) {
    const Endpoints usable = Watched(now, &probed);
    if (std::ranges::none_of(usable, beats_home)) return;
    Choose(Reason::kUnready, usable, now);
    if (!home.lags && !home.is_ready()) LeftSilence(now);
  } else if (&probed == &home) {
    ConsiderFleeing(now);
  } else if (WithMargin(probed.unloaded) < home.unloaded && beats_home(&probed) && !has_fled_ &&
             IsUsable(probed, now)) {
    Choose(Reason::kFaster, Watched(now, &probed), now);
  }
}

// Decides whether to leave the current endpoint because it is slow. If all clients of a slow node
// left at once, they would overload the next node. So each client leaves only with some
// probability. The faster the latency rises, the higher that probability is. While the latency is
// clearly falling, the probability is zero.
void Router::ConsiderFleeing(Time now) {
  const Evidence& home = Home();
  // To spread the load, clients periodically switch to a random endpoint. By chance, too many
  // clients may pick the same node. So shortly after a random switch, one slow probe is enough to
  // make the client leave again. This keeps the node's queue from growing long.
  if (reason_ == Reason::kSpread && now < moved_at_ + kTrialOfDraw && home.is_ready()) {
    Endpoints better = Watched(now);
    std::erase_if(better, [&home](const Evidence* one) {
      return WithMargin(one->worst()) >= home.newer || one->unloaded > WithMargin(home.unloaded);
    });
    if (!better.empty()) return Choose(Reason::kFaster, std::move(better), now);
  }
  if (!HasBetter(now)) {
    chance_ = kFirstChance;
    return;
  }
  const auto growth = static_cast<double>(
      home.is_ready() ? std::max<int64_t>(home.newer.us - home.older.us, 0) : 0);
  const double chance = chance_ + growth / (growth + static_cast<double>(kProbeEvery.us));
  chance_ = std::min(chance_ * kChanceGrowth, 1.0);
  const bool shrinks = WithMargin(home.newer) < home.older / 10 * 9;
  if (shrinks || random_() >= chance) return;
  Choose(Reason::kFaster, Watched(now), now);
  has_fled_ = true;
}

// Called when the client leaves an endpoint that did not answer. If this happens twice in a short
// time, the client assumes that the nodes are overloaded. Two nodes rarely hang one after the
// other. More likely, many clients are switching together and overloading each node in turn.
void Router::LeftSilence(Time now) {
  if (now < left_silence_at_ + kOverloadLasts) FoundQueue(now);
  left_silence_at_ = now;
}

// --- Calls ---

void Router::FoundQueue(Time now) { overloaded_until_ = now + kOverloadLasts; }

bool Router::AllowHedge(size_t at, Time now) {
  const Evidence* const one = Find(at);
  if (!IsOverloaded(now) || one == nullptr || one->silent_at > kLongAgo) return true;
  if (now < hedge_at_) return false;
  hedge_at_ = now + kHedgeEvery;
  return true;
}

void Router::Failed(size_t at, Time asked_at, Failure failure, Time now) {
  Evidence* const one = Find(at);
  if (one == nullptr || (at == home_ && asked_at < moved_at_)) return;
  if (at == home_ && one->is_ready() && now >= one->failing.until()) one->failing.Begin(now);
  one->older = one->newer = kEndless;
  one->is_probed = true;
  one->lags = false;
  if (failure != Failure::kError) {
    one->silent_at = now;
    one->answered_at = kLongAgo;
  }
  if (at != home_) return;
  Choose(Reason::kFailed, Usable(now), now);
  if (failure == Failure::kSlow && at != home_) LeftSilence(now);
}

void Router::Rescued(size_t at, Time now) {
  const Evidence* const one = Find(at);
  if (one != nullptr && !Home().is_ready() && !Foreign(at)) Move(*one, Reason::kFailed, now);
}

void Router::FoundStale(size_t at, Time now) {
  if (at == home_ && probes_all() && MayMove(now)) Handicap(kStaleHandicap, now);
}

void Router::Sampled(size_t at, Duration took, Duration waited, bool is_forwarded, Time now) {
  if (at != home_ || !WantsSample(now)) return;
  sample_at_ = now + kSampleEvery;
  if (!probes_all() || !MayMove(now)) return;
  if (is_forwarded) {
    ++samples_.forwarded;
    samples_.fastest_forwarded = std::min(samples_.fastest_forwarded, took);
  } else if (took - waited > WithMargin(Home().unloaded * 2)) {
    ++samples_.slow;
  }
  if (++samples_.count == kSamples) {
    const Samples samples = std::exchange(samples_, {});
    if (samples.forwarded >= kMostSamples) LeaveForwarder(samples.fastest_forwarded, now);
    if (samples.slow >= kMostSamples) LeaveCongestedLink(now);
    if (at != home_) return;
  }
  if (waited < kLongWait) {
    Home().handicap_of_reads = {};
    return waits_.clear();
  }
  waits_.push_back(waited);
  if (waits_.size() == kLongWaits) Handicap(std::ranges::min(std::exchange(waits_, {})), now);
}

void Router::Handicap(Duration handicap, Time now) {
  Evidence& home = Home();
  home.handicap_of_reads = handicap;
  if (now >= home.handicapped.until()) home.handicapped.Begin(now);
  if (HasBetter(now)) Choose(Reason::kUnready, Watched(now), now);
}

// Leaves the current endpoint, which forwards most reads to another node. Switches only if some
// other endpoint is about as fast as the forwarded reads, or faster.
void Router::LeaveForwarder(Duration fastest_forwarded, Time now) {
  Endpoints others = Usable(now);
  std::erase(others, &Home());
  const auto is_as_good = [&](const Evidence* other) {
    return other->best() <= WithMargin(fastest_forwarded);
  };
  if (std::ranges::none_of(others, is_as_good)) return;
  Home().forwards_until = now + kAvoidForwarder;
  Choose(Reason::kForwards, std::move(others), now);
}

// Handles slow reads at the current endpoint by switching to a nearer endpoint, even though that
// one lags. The lag may be caused by this client's own reads, which congest the link to the distant
// endpoint.
void Router::LeaveCongestedLink(Time now) {
  Endpoints lagging = Own();
  std::erase_if(lagging, [&](const Evidence* other) {
    const bool merely_lags = now >= other->failing.until() &&
                             (other->lags || (other->is_ready() && now < other->forwards_until));
    return !merely_lags || WithMargin(other->unloaded) >= Home().unloaded;
  });
  if (lagging.empty()) return;
  Move(*std::ranges::min(lagging, {}, &Evidence::unloaded), Reason::kCongested, now);
  Home().forwards_until = kLongAgo;
  staying_.Begin(now);
}

// --- Access ---

void Router::Accepted(size_t at, CallKind kind) {
  Evidence* const one = Find(at);
  if (one != nullptr && one->accepted.insert(kind).second) denied_twice_at_.erase(kind);
}

bool Router::HasAccepted(size_t at, CallKind kind) const {
  return all_.contains(at) && all_.at(at).accepted.contains(kind);
}

bool Router::Denied(size_t at, CallKind kind, bool is_second, Time now) {
  Evidence* const one = Find(at);
  if (one != nullptr) one->denied_at = now;
  if (is_second) denied_twice_at_[kind] = now;
  const bool is_revoked = HasAccepted(at, kind);
  const auto twice = denied_twice_at_.find(kind);
  return is_revoked || (twice != denied_twice_at_.end() && now < twice->second + kRememberDenial);
}

std::vector<size_t> Router::Witnesses(CallKind kind, Time now) const {
  Endpoints alive = Own();
  std::erase_if(alive, [&](const Evidence* one) {
    return !one->accepted.contains(kind) && now < one->silent_at + kSkipSilent;
  });
  return SortedBy(std::move(alive), [kind](const Evidence& one) {
    return std::tuple(!one.accepted.contains(kind), one.denied_at, one.is_replica, !one.is_ready(),
                      one.rank);
  });
}

void Router::ForgetAccess() {
  denied_twice_at_.clear();
  for (auto& [at, one] : all_) one.accepted.clear();
}

// --- Moves ---

void Router::PlanDraw(Time now) {
  const double share = 0.75 + random_() / 2;
  draw_at_ = now + Duration{static_cast<int64_t>(static_cast<double>(kDrawEvery.us) * share)};
}

void Router::Leave(Time now) {
  if (Endpoints usable = Usable(now); !usable.empty()) {
    return Choose(Reason::kUnready, std::move(usable), now);
  }
  const auto distance = [this](const Evidence* one) {
    return is_nearest_ ? one->unloaded.us : static_cast<int64_t>(one->rank);
  };
  Move(*std::ranges::min(Own(), {}, distance), Reason::kUnready, now);
}

void Router::Choose(Reason reason, Endpoints among, Time now) {
  if (among.empty()) return;
  const auto distance = [this](const Evidence* one) {
    return is_nearest_ ? one->best().us : static_cast<int64_t>(one->rank);
  };
  const int64_t limit =
      distance(std::ranges::min(among, {}, distance)) + (is_nearest_ ? kMargin.us : 0);
  std::erase_if(among, [&](const Evidence* one) { return distance(one) > limit; });
  const auto is_unwatched = [this](const Evidence* one) { return !plan_.Watches(one->at); };
  if (!std::ranges::all_of(among, is_unwatched)) std::erase_if(among, is_unwatched);
  Move(*among.at(static_cast<size_t>(random_() * static_cast<double>(among.size()))), reason, now);
}

void Router::Move(const Evidence& to, Reason reason, Time now) {
  if (to.at == home_) return;
  home_ = to.at;
  reason_ = reason;
  moved_at_ = now;
  chance_ = kFirstChance;
  has_fled_ = false;
  samples_ = {};
  waits_.clear();
  staying_.End(now);
  if (!is_nearest_) probes_at_ = to.rank == 0 ? Time::Never() : now + kProbeEvery;
}

}  // namespace tidemark::client
