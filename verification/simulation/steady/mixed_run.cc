#include "verification/simulation/steady/mixed_run.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_format.h"
#include "common/base/concat.h"
#include "verification/simulation/steady/testbed.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation::steady {
namespace {

using Finding = std::optional<check::Violation>;

constexpr int64_t kCalmSeconds = 6;
constexpr int64_t kSlowDiskSeconds = 10;
constexpr int64_t kLongestCatchUpSeconds = 150;
constexpr int64_t kTimeoutSeconds = 10;
constexpr Duration kSlowSync = Duration::Millis(2'000);
constexpr Duration kBetweenImports = Duration::Millis(2);
constexpr Duration kServedWithin = Duration::Millis(3'000);
// On an idle link, a read is allowed time for its round trips and for the transfer of answers. This
// margin is added to that time.
constexpr Duration kIdleMargin = Duration::Millis(500);
// The size of one message of log entries to a follower, or of one page of changes to a replica.
constexpr int64_t kFrameBytes = 256 << 10;
constexpr int64_t kSmallAnswerBytes = 2'000;

struct Span {
  Time from;
  Time to;
};

struct Served {
  int64_t begun = 0;
  int64_t added = 0;
  int64_t in_time = 0;
  int64_t in_time_or_forwarded = 0;
  int64_t forwarded = 0;
};

// The throttle cannot tell applications apart, so reads of one kind and of similar size compete.
// Each of its size classes spans a factor of eight (see LinkShare).
// `bytes` is the size that the throttle expects for an answer to `one`.
bool MayShareFlow(const Application& one, int64_t bytes, const Application& other) {
  constexpr auto kScan = Application::Query::kScan;
  return !other.forbids_upstream() && (one.query == kScan) == (other.query == kScan) &&
         bytes <= 8 * other.answer_bytes() && other.answer_bytes() <= 8 * bytes;
}

// The size that the throttle expects without local data or an earlier answer (see AnswerSizes).
int64_t FirstGuessFor(const Application& one) {
  constexpr int64_t kForKey = 8 << 10;
  constexpr int64_t kForPage = 128 << 10;
  if (one.query == Application::Query::kScan) return kForPage;
  return one.query == Application::Query::kBatch ? one.keys * kForKey : kForKey;
}

class MixedRunner {
 public:
  MixedRunner(const Scenario& scenario, uint64_t seed, bool logs)
      : scenario_(scenario), mix_(*scenario.mix), world_(&scenario, seed, logs) {}

  // Returns false if the processes do not start.
  bool Play(bool with_reads) {
    if (!world_.Start()) return false;
    world_.users().Begin();
    if (with_reads) BeginReads(/*overloading=*/false);
    calm_ = {now(), now() + Duration{kCalmSeconds * kSecondUs}};
    world_.applications().EnsureReads(calm_.from, calm_.to);
    Pass(kCalmSeconds);
    if (with_reads) Pass(kServedWithin.us / kSecondUs);
    MakeBacklog();
    if (with_reads) BeginReads(/*overloading=*/true);
    backlog_.from = began_at_ = now();
    // A restarted follower needs about two round trips to learn who the leader is. A load balancer
    // would send the follower no reads during that time, so those reads are not checked.
    if (mix_.backlog == Mix::Backlog::kRestart && scenario_.shape.layout == Layout::kFollower)
      backlog_.from = now() + scenario_.round_trip * 2;
    world_.applications().EnsureReads(backlog_.from, began_at_ + ShortestBacklog());
    const int64_t limit = world_.seconds() + kLongestCatchUpSeconds;
    while (!HasCaughtUp() && world_.seconds() < limit) world_.PassSecond();
    backlog_.to = now();
    caught_up_ = HasCaughtUp();
    world_.Log(caught_up_ ? "the far region has caught up" : "the far region is still behind");
    if (with_reads) Pass(kTimeoutSeconds);
    return true;
  }

  bool caught_up() const { return caught_up_; }
  Duration catch_up_time() const { return backlog_.to - began_at_; }

  // Checks that forwarded reads did not slow the catch-up too much. `alone` is how long the
  // catch-up takes without reads. The check is skipped if an application overloads the link with
  // reads that explicitly ask for the upstream. Such reads are not throttled, so they may take half
  // of the link's bandwidth.
  Finding CheckCatchUp(Duration alone) const {
    const Application* const overload = Overload();
    if (overload != nullptr && overload->chooses_upstream()) return std::nullopt;
    // Add time for the answers that are in flight when the catch-up begins and ends.
    Duration allowed{alone.us * CatchUpPercent() / 100 + 2 * kSecondUs +
                     TimeFor(2 * LargestAnswer()).us};
    // Heavy writes leave little bandwidth for the catch-up. Reads that explicitly ask for the
    // upstream are not throttled, and reduce that bandwidth further. So allow extra time in
    // proportion to their traffic.
    if (HasHeavyWrites()) allowed.us += alone.us * ChosenPercent() / 10;
    if (scenario_.shape.layout == Layout::kHub) allowed.us += kHubMayAdd * kSecondUs;
    if (catch_up_time() <= allowed) return std::nullopt;
    return check::Violation{
        "catching up comes first",
        Concat("the catch-up took ", catch_up_time().ToMillis(), " ms, against ", alone.ToMillis(),
               " ms without reads; ", allowed.ToMillis(), " ms are allowed")};
  }

  Finding CheckApplications() const {
    for (size_t number = 0; number < mix_.applications.size(); ++number) {
      if (Finding finding = Check(number)) return finding;
    }
    return std::nullopt;
  }

  std::string Timeline() const {
    std::string heading;
    for (const Application& one : mix_.applications)
      absl::StrAppendFormat(&heading, "%8s", one.name);
    return "Of each application's reads, how many were served within three seconds:\n" +
           world_.Timeline(heading, [this](int64_t second) {
             const Span span{Time{second * kSecondUs}, Time{(second + 1) * kSecondUs}};
             std::string text;
             for (size_t number = 0; number < mix_.applications.size(); ++number) {
               const Served served = Count(number, span, kServedWithin);
               absl::StrAppendFormat(&text, "%8s", Concat(served.in_time, "/", served.begun));
             }
             return text;
           });
  }

  const World& world() const { return world_; }

 private:
  void BeginReads(bool overloading) {
    for (size_t number = 0; number < mix_.applications.size(); ++number) {
      if (mix_.applications[number].overloads == overloading) world_.applications().Begin(number);
    }
  }

  void MakeBacklog() {
    const int far = scenario_.first_far();
    if (mix_.backlog == Mix::Backlog::kSlowDisk) {
      world_.Log("the disk becomes slow");
      return world_.regions().SetSyncTime(far, kSlowSync);
    }
    if (mix_.backlog == Mix::Backlog::kRestart) world_.regions().Stop(far);
    world_.Log("the import begins");
    for (int64_t value = 0; value < mix_.imported_values; ++value) {
      world_.agenda().After(kBetweenImports * value, [this, value] {
        world_.users().Write(Concat("\"import/", value, "\""), mix_.imported_bytes);
      });
    }
    imported_at_ = now() + kBetweenImports * mix_.imported_values + Duration::Millis(100);
    if (mix_.backlog != Mix::Backlog::kRestart) return;
    while (now() < imported_at_) world_.PassSecond();
    world_.regions().Start(far);
  }

  Duration ShortestBacklog() const {
    if (mix_.backlog == Mix::Backlog::kSlowDisk) return Duration{kSlowDiskSeconds * kSecondUs};
    return TimeFor(mix_.imported_values * mix_.imported_bytes);
  }

  bool HasCaughtUp() {
    if (mix_.backlog == Mix::Backlog::kSlowDisk)
      return now() >= backlog_.from + Duration{kSlowDiskSeconds * kSecondUs};
    if (now() < imported_at_) return false;
    const Duration ago = std::min(now() - imported_at_, Duration{kSecondUs});
    const protocol::LogIndex recent = world_.users().TokenOf(ago).index;
    for (int far = scenario_.first_far(); far < std::ssize(scenario_.processes); ++far) {
      if (world_.regions().Applied(far) < recent) return false;
    }
    return true;
  }

  // How long the catch-up may take with reads, in percent of its time without them.
  int64_t CatchUpPercent() const {
    // Reads get a third of the bandwidth that the writes leave free. That gives 150, plus a margin.
    constexpr int64_t kUsual = 170;
    if (!RestartsReplica()) return kUsual;
    // A restarted replica has not measured the writes, and assumes that they leave two thirds of
    // the link free. So throttled reads get two ninths of the link, however little is really free.
    // Reads that are not throttled come on top, and have their own allowance under heavy writes.
    const int64_t free = 100 - mix_.writes_percent;
    const int64_t chosen = HasHeavyWrites() ? 0 : ChosenPercent();
    return std::max(kUsual, 100 * 9 * free / (9 * (free - chosen) - 2 * 100));
  }

  Finding Check(size_t number) const {
    const Application& one = mix_.applications[number];
    // Some read options forbid forwarding. A restarted replica forwards even those reads until it
    // has loaded its data, so they are not checked in runs that restart a replica.
    if (one.forbids_upstream()) return RestartsReplica() ? std::nullopt : CheckNotForwarded(number);
    // The longest time that a read may take on an idle link. This includes waiting behind the
    // answers to other applications.
    const Duration idle{kIdleMargin.us + scenario_.round_trip.us * 3 +
                        TimeFor(2 * AllAnswers()).us};
    constexpr char kIdle[] = "nothing is held back on an idle link";
    // An application that overloads the link begins to read only with the backlog.
    if (!one.overloads) {
      if (Finding finding = Expect(kIdle, number, calm_, 100, idle)) return finding;
    }
    // The follower with the slow disk gets a burst of log entries after each disk sync. An answer
    // may have to wait behind those entries, so allow extra time.
    if (mix_.backlog == Mix::Backlog::kSlowDisk)
      return Expect(kIdle, number, backlog_, 99, Duration{idle.us + TimeFor(2 * kFrameBytes).us});

    // Allow extra time for an answer that is larger than one message of log entries. Such an answer
    // gets only half of the link's bandwidth, and delays the answers behind it.
    const int64_t large = LargestAnswer() > kFrameBytes ? LargestAnswer() : 0;
    // Also allow extra time for each sidecar replica. A sidecar may switch from the hub to an
    // upstream on the other side of the link. The sidecar's replication traffic then competes with
    // the answers for bandwidth.
    const int64_t sidecars = std::ssize(scenario_.processes) - scenario_.first_far() - 1;
    const Duration within{kServedWithin.us + TimeFor(2 * large + sidecars * LargestAnswer()).us};
    if (Overload() == nullptr && !HasHeavyWrites() && !AddedReadOverloads(one))
      return Expect("reads that fit are served", number, backlog_, 99, within);
    return CheckNotShutOut(number, within);
  }

  // An added read comes on top of the fifth of the link that the applications need. That matters if
  // its answer is large, and has to take turns with another large answer.
  bool AddedReadOverloads(const Application& one) const {
    if (one.answer_bytes() <= kFrameBytes) return false;
    Served large;
    for (size_t other = 0; other < mix_.applications.size(); ++other) {
      const Application& similar = mix_.applications[other];
      if (similar.answer_bytes() <= kFrameBytes || similar.forbids_upstream()) continue;
      const Served served = Count(other, backlog_, Duration());
      large.begun += served.begun;
      large.added += served.added;
    }
    return large.added > 0 && large.begun > 1;
  }

  Finding CheckNotShutOut(size_t number, Duration within) const {
    constexpr char kCheck[] = "no class is shut out";
    const Application& one = mix_.applications[number];
    const int64_t share = scenario_.bytes_per_second * (100 - mix_.writes_percent) / 300;
    // The bandwidth, in bytes per second, that is left for each application even if the other
    // applications overload the link.
    const int64_t part = share / 4 / std::ssize(mix_.applications);
    const int64_t need = one.answer_bytes() * kSecondUs / one.interval.us;
    if (one.answer_bytes() <= kSmallAnswerBytes && need <= part)
      return Expect(kCheck, number, backlog_, 95, within);
    if (Finding finding = ExpectReads(number, backlog_)) return finding;
    // A late read does not count, because it could succeed just by waiting for the catch-up's end.
    const Span early{backlog_.from, backlog_.to - within};
    // A restarted replica has to guess the size until the application's first answer arrives. The
    // guess may put the application's reads into the class that overloads the link.
    const bool is_guessed = RestartsReplica() && Count(number, early, within).forwarded == 0;
    int64_t served_bytes = 0;
    int64_t served_at_all = 0;
    for (size_t other = 0; other < mix_.applications.size(); ++other) {
      const Application& similar = mix_.applications[other];
      const bool shares_by_guess =
          is_guessed && similar.overloads && MayShareFlow(one, FirstGuessFor(one), similar);
      if (!shares_by_guess && !MayShareFlow(one, one.answer_bytes(), similar)) continue;
      served_bytes += Count(other, early, within).in_time_or_forwarded * similar.answer_bytes();
      served_at_all += Count(other, backlog_, Duration{kTimeoutSeconds * kSecondUs}).in_time;
    }
    // Even a class whose answers are too large for the application's part must get an answer.
    if (served_at_all == 0)
      return check::Violation{kCheck, Concat(Describe(one), ": no read of its class was served")};
    const int64_t reads_that_fit =
        std::min(Count(number, early, within).begun,
                 part * (early.to - early.from).us / kSecondUs / one.answer_bytes());
    const int64_t owed_bytes = reads_that_fit / 2 * one.answer_bytes();
    if (served_bytes >= owed_bytes) return std::nullopt;
    return check::Violation{kCheck, Concat(Describe(one), ": its class got ", served_bytes,
                                           " bytes during the catch-up, and is owed ", owed_bytes)};
  }

  Finding CheckNotForwarded(size_t number) const {
    if (Finding finding = ExpectReads(number, backlog_)) return finding;
    if (Count(number, {Time(), Time::Never()}, Duration()).forwarded == 0) return std::nullopt;
    return check::Violation{"the client's choice holds",
                            Concat(Describe(mix_.applications[number]), ": a read was forwarded")};
  }

  Finding ExpectReads(size_t number, Span span) const {
    if (Count(number, span, Duration()).begun > 0) return std::nullopt;
    return check::Violation{
        kNothingToJudge, Concat(Describe(mix_.applications[number]), ": no read began from second ",
                                span.from.us / kSecondUs, " to ", span.to.us / kSecondUs)};
  }

  Finding Expect(const char* check, size_t number, Span span, int64_t percent,
                 Duration within) const {
    if (Finding finding = ExpectReads(number, span)) return finding;
    const Served served = Count(number, span, within);
    if (served.in_time * 100 >= served.begun * percent) return std::nullopt;
    return check::Violation{check, Concat(Describe(mix_.applications[number]), ": from second ",
                                          span.from.us / kSecondUs, " to ", span.to.us / kSecondUs,
                                          ", ", served.in_time, " of ", served.begun,
                                          " reads were served within ", within.ToMillis(), " ms")};
  }

  Served Count(size_t number, Span span, Duration within) const {
    Served served;
    for (const Applications::Read& read : world_.applications().reads()) {
      if (read.application != number || read.at < span.from || read.at >= span.to) continue;
      ++served.begun;
      served.added += read.added ? 1 : 0;
      const bool in_time = read.served_after && *read.served_after <= within;
      served.in_time += in_time ? 1 : 0;
      served.in_time_or_forwarded += in_time || read.forwarded ? 1 : 0;
      served.forwarded += read.forwarded ? 1 : 0;
    }
    return served;
  }

  bool HasHeavyWrites() const { return mix_.writes_percent > 33; }
  bool RestartsReplica() const {
    return mix_.backlog == Mix::Backlog::kRestart && scenario_.shape.layout != Layout::kFollower;
  }
  const Application* Overload() const {
    return mix_.applications.back().overloads ? &mix_.applications.back() : nullptr;
  }
  int64_t ChosenPercent() const {
    int64_t bytes = 0;
    for (const Application& one : mix_.applications)
      bytes += one.chooses_upstream() ? one.answer_bytes() * kSecondUs / one.interval.us : 0;
    return bytes * 100 / scenario_.bytes_per_second;
  }
  int64_t LargestAnswer() const {
    return std::ranges::max(mix_.applications, {}, &Application::answer_bytes).answer_bytes();
  }
  int64_t AllAnswers() const {
    int64_t bytes = 0;
    for (const Application& one : mix_.applications)
      bytes += one.overloads ? 0 : one.answer_bytes();
    return bytes;
  }
  Duration TimeFor(int64_t bytes) const {
    return Duration{bytes * kSecondUs / scenario_.bytes_per_second};
  }
  void Pass(int64_t seconds) {
    for (; seconds > 0; --seconds) world_.PassSecond();
  }
  Time now() { return world_.agenda().now(); }

  const Scenario& scenario_;
  const Mix& mix_;
  World world_;
  Span calm_;
  Span backlog_;
  Time began_at_;  // when the catch-up began
  Time imported_at_;
  bool caught_up_ = false;
};

}  // namespace

Outcome RunMixed(const Scenario& scenario, uint64_t seed, std::string* timeline) {
  MixedRunner runner(scenario, seed, /*logs=*/timeline != nullptr);
  Finding finding = check::Violation{"start", "not all processes have become ready"};
  if (runner.Play(/*with_reads=*/true)) finding = runner.CheckApplications();
  if (!finding && scenario.mix->backlog != Mix::Backlog::kSlowDisk) {
    // Repeat the run without reads, to measure how long the catch-up takes by itself. Each replica
    // keeps only its first upstream, so that no time is lost in switching upstreams.
    Scenario plain = scenario;
    for (ProcessPlan& process : plain.processes)
      process.upstreams.resize(std::min<size_t>(process.upstreams.size(), 1));
    MixedRunner control(plain, seed, /*logs=*/false);
    if (control.Play(/*with_reads=*/false) && control.caught_up()) {
      finding = runner.CheckCatchUp(control.catch_up_time());
    } else {
      finding = {kNothingToJudge, "the far region does not catch up even without reads"};
    }
  }
  if (timeline != nullptr) *timeline += runner.Timeline();
  return runner.world().OutcomeWith(finding);
}

}  // namespace tidemark::simulation::steady
