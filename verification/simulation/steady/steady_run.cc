#include "verification/simulation/steady/steady_run.h"

#include <algorithm>

#include "absl/strings/str_format.h"
#include "common/base/concat.h"
#include "verification/simulation/steady/mixed_run.h"
#include "verification/simulation/steady/testbed.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation::steady {
namespace {

constexpr int64_t kWarmUpSeconds = 3;
constexpr int64_t kWindowSeconds = 5;
// A run that is late goes on for this long, to tell a slow recovery from none.
constexpr int64_t kOvertimeSeconds = 60;
constexpr int64_t kReplicaRecoverySeconds = 30;

constexpr int64_t kCreditBytes = 150;

struct RecoveryLimits {
  // How long the recovery may take, from when the link could have carried the backlog.
  int64_t max_recovery_seconds = 0;
  int64_t stable_seconds = 0;
  // Meanwhile, the reads of this many seconds need not be served locally.
  int64_t excused_seconds = 0;
};

// A replica with several upstreams tries them at long intervals, and pauses whenever it moves.
RecoveryLimits RecoveryLimitsOf(const ScenarioShape& shape) {
  switch (shape.layout) {
    case Layout::kFollower:
    case Layout::kReplica:
      return {shape.read_kind == ReadKind::kToken ? 10 : kReplicaRecoverySeconds, 10, 0};
    case Layout::kTwoUpstreams:
      return {45, 65, 3};
    case Layout::kHub:
      return {kReplicaRecoverySeconds + kHubExtraRecoverySeconds, 30, 3};
  }
  return {};
}

// What happened in some whole seconds. The bytes are for one second.
struct PeriodStats {
  int64_t seconds = 0;
  ReadCounts reads;
  int64_t outbound_bytes = 0;
  int64_t inbound_bytes = 0;

  bool AreReadsLocal(int64_t excused_seconds) const {
    return reads.started > 0 && reads.local_prompt * 100 * seconds >=
                                    reads.started * (99 * seconds - 100 * excused_seconds);
  }
};

class SteadyRunner {
 public:
  explicit SteadyRunner(Testbed* testbed)
      : testbed_(*testbed),
        scenario_(testbed->scenario()),
        scheduler_(testbed->scheduler()),
        regions_(testbed->regions()),
        users_(testbed->users()) {}

  std::optional<check::Violation> Execute() {
    if (!testbed_.Start()) return check::Violation{"start", "not all processes have become ready"};
    users_.BeginLoad();
    baseline_ = RunAndMeasure(elapsed_seconds() + kWarmUpSeconds, kWindowSeconds);
    if (baseline_.reads.started == 0) return check::Violation{kNothingToCheck, "no read began"};
    if (!baseline_.AreReadsLocal(0)) {
      return check::Violation{"steady load", Concat("without any fault, ", FormatStats(baseline_))};
    }

    const Time fault_ends_at = ScheduleFault();
    const RecoveryLimits limits = RecoveryLimitsOf(scenario_.shape);
    const int64_t drained_second = SecondAfter(fault_ends_at + TimeForBacklog());
    int64_t from_second = SecondAfter(fault_ends_at);
    for (; !MatchesBaseline(RunAndMeasure(from_second, kWindowSeconds), 0); ++from_second) {
      if (from_second < drained_second + limits.max_recovery_seconds + kOvertimeSeconds) continue;
      return check::Violation{
          "recovery", Concat(from_second - SecondAfter(fault_ends_at), " s after the fault, ",
                             FormatAgainstBaseline(from_second, kWindowSeconds))};
    }
    if (!MatchesBaseline(RunAndMeasure(from_second + kWindowSeconds, limits.stable_seconds),
                         limits.excused_seconds)) {
      return check::Violation{
          "lasting recovery",
          Concat("in the ", limits.stable_seconds, " s after the recovery, ",
                 FormatAgainstBaseline(from_second + kWindowSeconds, limits.stable_seconds))};
    }
    if (from_second <= drained_second + limits.max_recovery_seconds) return std::nullopt;
    return check::Violation{"prompt recovery",
                            Concat("the recovery came ", from_second - drained_second,
                                   " s after the link could have carried the ", "backlog, and ",
                                   limits.max_recovery_seconds, " s are allowed")};
  }

  std::string FormatTimeline() const {
    return testbed_.FormatTimeline("  reads   local    late  forwarded", [this](int64_t second) {
      const ReadCounts reads = users_.ReadCountsOf(second);
      return absl::StrFormat("%7d %7d %7d %10d", reads.started, reads.local_prompt,
                             reads.local_late, reads.forwarded);
    });
  }

 private:
  // Returns when the fault ends.
  Time ScheduleFault() {
    const Time begins_at = scheduler_.now() + Duration{testbed_.random().Between(0, kSecondUs)};
    scheduler_.RunAt(begins_at, [this] {
      testbed_.Log("the fault begins");
      BeginFault();
      scheduler_.RunAfter(scenario_.disturbance_duration,
                          [this] { testbed_.Log("the fault ends"); });
    });
    return begins_at + scenario_.disturbance_duration;
  }

  void BeginFault() {
    const Duration duration = scenario_.disturbance_duration;
    switch (scenario_.disturbance) {
      case Disturbance::kConnectionStalls:
        return regions_.outbound_wire().BusiestStream()->Stall(duration);
      case Disturbance::kLinkStalls:
        regions_.outbound_wire().Stall(duration);
        return regions_.inbound_wire().Stall(duration);
      case Disturbance::kLinkIsSlow:
        regions_.outbound_wire().set_bytes_per_second(scenario_.slow_bytes_per_second);
        return scheduler_.RunAfter(duration, [this] {
          regions_.outbound_wire().set_bytes_per_second(scenario_.bytes_per_second);
        });
      case Disturbance::kReplicaRestarts:
        regions_.Stop(scenario_.voter_count());
        users_.OnProcessStopped(scenario_.voter_count());
        return scheduler_.RunAfter(duration, [this] { regions_.Start(scenario_.voter_count()); });
    }
  }

  // How long the link needs for what the fault has held back, beside the steady load.
  Duration TimeForBacklog() const {
    const int64_t held_bytes_per_second =
        baseline_.outbound_bytes - scenario_.slow_bytes_per_second;
    const bool replica_restarts = scenario_.disturbance == Disturbance::kReplicaRestarts;
    const bool may_reload = scenario_.shape.layout != Layout::kFollower &&
                            (replica_restarts || scenario_.change_history_bytes != 0);
    const int64_t missed_bytes =
        held_bytes_per_second * scenario_.disturbance_duration.us / kSecondUs;
    int64_t backlog_bytes = replica_restarts ? 0 : missed_bytes;
    // A new copy has no earlier changes, so each watcher must get these across the link.
    if (may_reload) {
      backlog_bytes +=
          testbed_.DataBytes() + scenario_.watcher_count * (missed_bytes + testbed_.DataBytes());
    }
    return Duration{backlog_bytes * kSecondUs / BandwidthForBacklog()};
  }

  // While a hub is behind, each of its sidecars has a feed of its own across the link. If these
  // feeds clearly do not fit, the sidecars must return to the hub and leave the link to it.
  int64_t BandwidthForBacklog() const {
    const int64_t link_rate = scenario_.bytes_per_second;
    const int64_t sidecar_count =
        std::ssize(scenario_.processes) - scenario_.first_far_process() - 1;
    const int64_t total_feed_rate = (1 + sidecar_count) * baseline_.outbound_bytes;
    // The baseline was measured for a few seconds only, so it may be off by a few percent.
    const bool may_fit = total_feed_rate <= link_rate * 105 / 100;
    return std::max(link_rate / 100,
                    link_rate - (may_fit ? total_feed_rate : baseline_.outbound_bytes));
  }

  // The writes come at random times, so the bytes of two periods differ a little.
  bool MatchesBaseline(const PeriodStats& period, int64_t excused_seconds) const {
    const auto with_tolerance = [this](int64_t baseline_bytes) {
      return baseline_bytes * 5 / 4 + scenario_.bytes_per_second / 50;
    };
    // A replica sends a credit for each page, but in batches, which may all have come before.
    const int64_t credit_bytes = scenario_.shape.layout == Layout::kFollower
                                     ? 0
                                     : scenario_.writes_per_second * kCreditBytes;
    return period.AreReadsLocal(excused_seconds) &&
           period.outbound_bytes <= with_tolerance(baseline_.outbound_bytes) &&
           period.inbound_bytes <= with_tolerance(baseline_.inbound_bytes + credit_bytes);
  }

  std::string FormatStats(const PeriodStats& period) const {
    const auto percent_of_link = [this](int64_t bytes) {
      return bytes * 100 / scenario_.bytes_per_second;
    };
    return Concat(period.reads.local_prompt * 100 / std::max<int64_t>(period.reads.started, 1),
                  " % of the reads are served locally and promptly, and the link is ",
                  percent_of_link(period.outbound_bytes), " % full (",
                  percent_of_link(period.inbound_bytes), " % on the way back)");
  }
  std::string FormatAgainstBaseline(int64_t from_second, int64_t second_count) const {
    return Concat(FormatStats(StatsOf(from_second, second_count)),
                  ". Before the fault, the link was ",
                  baseline_.outbound_bytes * 100 / scenario_.bytes_per_second, " % full");
  }

  // Lets time pass until the figures of that period are final.
  PeriodStats RunAndMeasure(int64_t from_second, int64_t second_count) {
    while (elapsed_seconds() <= from_second + second_count) testbed_.AdvanceOneSecond();
    return StatsOf(from_second, second_count);
  }
  PeriodStats StatsOf(int64_t from_second, int64_t second_count) const {
    const Testbed::LinkTotals& before = testbed_.LinkTotalsAt(from_second);
    const Testbed::LinkTotals& after = testbed_.LinkTotalsAt(from_second + second_count);
    PeriodStats period{second_count,
                       {},
                       (after.outbound_bytes - before.outbound_bytes) / second_count,
                       (after.inbound_bytes - before.inbound_bytes) / second_count};
    for (int64_t second = from_second; second < from_second + second_count; ++second) {
      const ReadCounts reads = users_.ReadCountsOf(second);
      period.reads.started += reads.started;
      period.reads.local_prompt += reads.local_prompt;
      period.reads.local_late += reads.local_late;
      period.reads.forwarded += reads.forwarded;
    }
    return period;
  }

  static int64_t SecondAfter(Time time) { return time.us / kSecondUs + 1; }
  int64_t elapsed_seconds() const { return testbed_.elapsed_seconds(); }

  Testbed& testbed_;
  const Scenario& scenario_;
  Scheduler& scheduler_;
  Regions& regions_;
  Users& users_;
  PeriodStats baseline_;
};

}  // namespace

ScenarioResult RunScenario(const Scenario& scenario, uint64_t seed, std::string* timeline) {
  if (scenario.mix) return RunMixed(scenario, seed, timeline);
  Testbed testbed(&scenario, seed, /*records_log=*/timeline != nullptr);
  SteadyRunner runner(&testbed);
  ScenarioResult result = testbed.MakeResult(runner.Execute());
  if (timeline != nullptr) *timeline += runner.FormatTimeline();
  return result;
}

}  // namespace tidemark::simulation::steady
