#include "verification/simulation/steady/steady_run.h"

#include <algorithm>

#include "absl/strings/str_format.h"
#include "common/base/concat.h"
#include "verification/simulation/steady/mixed_run.h"
#include "verification/simulation/steady/testbed.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation::steady {
namespace {

// All in seconds.
constexpr int64_t kWarmUp = 3;
constexpr int64_t kWindow = 5;
// A run that is late goes on for this long, to tell a slow recovery from none.
constexpr int64_t kOvertime = 60;
constexpr int64_t kLoneReplicaRecovers = 30;

constexpr int64_t kCreditBytes = 150;

struct Demands {
  // How long the recovery may take, from when the link could have carried the backlog.
  int64_t within_seconds = 0;
  int64_t lasts_seconds = 0;
  // Meanwhile, the reads of this many seconds need not be served locally.
  int64_t excused_seconds = 0;
};

// A replica with several upstreams tries them at long intervals, and pauses whenever it moves.
Demands DemandsOf(const Shape& shape) {
  switch (shape.layout) {
    case Layout::kFollower:
    case Layout::kReplica:
      return {shape.reads == Reads::kToken ? 10 : kLoneReplicaRecovers, 10, 0};
    case Layout::kTwoUpstreams:
      return {45, 65, 3};
    case Layout::kHub:
      return {kLoneReplicaRecovers + kHubMayAdd, 30, 3};
  }
  return {};
}

// What happened in some whole seconds. The bytes are for one second.
struct Period {
  int64_t seconds = 0;
  ReadCounts reads;
  int64_t outward_bytes = 0;
  int64_t homeward_bytes = 0;

  bool IsLocal(int64_t excused_seconds) const {
    return reads.begun > 0 &&
           reads.local * 100 * seconds >= reads.begun * (99 * seconds - 100 * excused_seconds);
  }
};

class Runner {
 public:
  explicit Runner(World* world)
      : world_(*world),
        scenario_(world->scenario()),
        agenda_(world->agenda()),
        regions_(world->regions()),
        users_(world->users()) {}

  std::optional<check::Violation> Play() {
    if (!world_.Start()) return check::Violation{"start", "not all processes have become ready"};
    users_.Begin();
    usual_ = Watch(seconds() + kWarmUp, kWindow);
    if (usual_.reads.begun == 0) return check::Violation{kNothingToJudge, "no read began"};
    if (!usual_.IsLocal(0))
      return check::Violation{"steady load", Concat("without any fault, ", Figures(usual_))};

    const Time fault_ends = Disturb();
    const Demands demands = DemandsOf(scenario_.shape);
    const int64_t could = SecondAfter(fault_ends + TimeForBacklog());
    int64_t from = SecondAfter(fault_ends);
    for (; !IsUsual(Watch(from, kWindow), 0); ++from) {
      if (from < could + demands.within_seconds + kOvertime) continue;
      return check::Violation{"recovery", Concat(from - SecondAfter(fault_ends),
                                                 " s after the fault, ", Compared(from, kWindow))};
    }
    if (!IsUsual(Watch(from + kWindow, demands.lasts_seconds), demands.excused_seconds)) {
      return check::Violation{"lasting recovery",
                              Concat("in the ", demands.lasts_seconds, " s after the recovery, ",
                                     Compared(from + kWindow, demands.lasts_seconds))};
    }
    if (from <= could + demands.within_seconds) return std::nullopt;
    return check::Violation{
        "prompt recovery",
        Concat("the recovery came ", from - could, " s after the link could have carried the ",
               "backlog, and ", demands.within_seconds, " s are allowed")};
  }

  std::string Timeline() const {
    return world_.Timeline("  reads   local    late  forwarded", [this](int64_t second) {
      const ReadCounts reads = users_.ReadsOf(second);
      return absl::StrFormat("%7d %7d %7d %10d", reads.begun, reads.local, reads.late,
                             reads.forwarded);
    });
  }

 private:
  // Returns when the fault ends.
  Time Disturb() {
    const Time begins = agenda_.now() + Duration{world_.random().Between(0, kSecondUs)};
    agenda_.At(begins, [this] {
      world_.Log("the fault begins");
      BeginFault();
      agenda_.After(scenario_.span, [this] { world_.Log("the fault ends"); });
    });
    return begins + scenario_.span;
  }

  void BeginFault() {
    const Duration span = scenario_.span;
    switch (scenario_.disturbance) {
      case Disturbance::kConnectionStalls:
        return regions_.outward().Busiest()->Stall(span);
      case Disturbance::kLinkStalls:
        regions_.outward().Stall(span);
        return regions_.homeward().Stall(span);
      case Disturbance::kLinkIsSlow:
        regions_.outward().set_bytes_per_second(scenario_.slow_bytes_per_second);
        return agenda_.After(
            span, [this] { regions_.outward().set_bytes_per_second(scenario_.bytes_per_second); });
      case Disturbance::kReplicaRestarts:
        regions_.Stop(scenario_.voters());
        users_.Stopped(scenario_.voters());
        return agenda_.After(span, [this] { regions_.Start(scenario_.voters()); });
    }
  }

  // How long the link needs for what the fault has held back, beside the steady load.
  Duration TimeForBacklog() const {
    const int64_t held_back = usual_.outward_bytes - scenario_.slow_bytes_per_second;
    const bool restarts = scenario_.disturbance == Disturbance::kReplicaRestarts;
    const bool may_reload = scenario_.shape.layout != Layout::kFollower &&
                            (restarts || scenario_.change_history_bytes != 0);
    const int64_t missed = held_back * scenario_.span.us / kSecondUs;
    int64_t backlog = restarts ? 0 : missed;
    // A new copy has no earlier changes, so each watcher must get these across the link.
    if (may_reload)
      backlog += world_.DataBytes() + scenario_.watchers * (missed + world_.DataBytes());
    return Duration{backlog * kSecondUs / BandwidthForBacklog()};
  }

  // While a hub is behind, each of its sidecars has a feed of its own across the link. If these
  // feeds clearly do not fit, the sidecars must return to the hub and leave the link to it.
  int64_t BandwidthForBacklog() const {
    const int64_t link = scenario_.bytes_per_second;
    const int64_t sidecars = std::ssize(scenario_.processes) - scenario_.first_far() - 1;
    const int64_t all_feeds = (1 + sidecars) * usual_.outward_bytes;
    // The usual load was measured for a few seconds only, so it may be off by a few percent.
    const bool may_fit = all_feeds <= link * 105 / 100;
    return std::max(link / 100, link - (may_fit ? all_feeds : usual_.outward_bytes));
  }

  // The writes come at random times, so the bytes of two periods differ a little.
  bool IsUsual(const Period& period, int64_t excused_seconds) const {
    const auto limit = [this](int64_t usual) {
      return usual * 5 / 4 + scenario_.bytes_per_second / 50;
    };
    // A replica sends a credit for each page, but in batches, which may all have come before.
    const int64_t credits = scenario_.shape.layout == Layout::kFollower
                                ? 0
                                : scenario_.writes_per_second * kCreditBytes;
    return period.IsLocal(excused_seconds) && period.outward_bytes <= limit(usual_.outward_bytes) &&
           period.homeward_bytes <= limit(usual_.homeward_bytes + credits);
  }

  std::string Figures(const Period& period) const {
    const auto share = [this](int64_t bytes) { return bytes * 100 / scenario_.bytes_per_second; };
    return Concat(period.reads.local * 100 / std::max<int64_t>(period.reads.begun, 1),
                  " % of the reads are served locally and promptly, and the link is ",
                  share(period.outward_bytes), " % full (", share(period.homeward_bytes),
                  " % on the way back)");
  }
  std::string Compared(int64_t from, int64_t count) const {
    return Concat(Figures(PeriodOf(from, count)), ". Before the fault, the link was ",
                  usual_.outward_bytes * 100 / scenario_.bytes_per_second, " % full");
  }

  // Lets time pass until the figures of that period are final.
  Period Watch(int64_t from, int64_t count) {
    while (seconds() <= from + count) world_.PassSecond();
    return PeriodOf(from, count);
  }
  Period PeriodOf(int64_t from, int64_t count) const {
    const World::Carried& before = world_.CarriedUntil(from);
    const World::Carried& after = world_.CarriedUntil(from + count);
    Period period{count,
                  {},
                  (after.outward - before.outward) / count,
                  (after.homeward - before.homeward) / count};
    for (int64_t second = from; second < from + count; ++second) {
      const ReadCounts reads = users_.ReadsOf(second);
      period.reads.begun += reads.begun;
      period.reads.local += reads.local;
      period.reads.late += reads.late;
      period.reads.forwarded += reads.forwarded;
    }
    return period;
  }

  static int64_t SecondAfter(Time time) { return time.us / kSecondUs + 1; }
  int64_t seconds() const { return world_.seconds(); }

  World& world_;
  const Scenario& scenario_;
  Agenda& agenda_;
  Regions& regions_;
  Users& users_;
  Period usual_;
};

}  // namespace

Outcome Run(const Scenario& scenario, uint64_t seed, std::string* timeline) {
  if (scenario.mix) return RunMixed(scenario, seed, timeline);
  World world(&scenario, seed, /*logs=*/timeline != nullptr);
  Runner runner(&world);
  Outcome outcome = world.OutcomeWith(runner.Play());
  if (timeline != nullptr) *timeline += runner.Timeline();
  return outcome;
}

}  // namespace tidemark::simulation::steady
