#include "verification/simulation/steady/scenario.h"

#include <algorithm>

#include "common/base/concat.h"
#include "common/base/random.h"
#include "verification/simulation/chance.h"

namespace tidemark::simulation::steady {
namespace {

// Prefers small numbers.
int64_t DrawSkewed(Random* random, int64_t low, int64_t high) {
  return random->Between(low, random->Between(low, high));
}

void AddProcesses(Scenario* scenario, Random* random) {
  std::vector<ProcessPlan>& all = scenario->processes;
  const Layout layout = scenario->shape.layout;
  // More voters at home cost time, and change little for a replica.
  const int voters = layout == Layout::kFollower || ChancePercent(random, 20) ? 3 : 1;
  for (int i = 1; i <= voters; ++i) all.push_back({Concat("n", i)});
  const int some_voter = static_cast<int>(random->Between(0, voters - 1));
  switch (layout) {
    case Layout::kFollower:
      all.back().is_far = all.back().has_readers = true;
      return;
    case Layout::kReplica:
      return all.push_back({"far", true, true, {some_voter}});
    case Layout::kTwoUpstreams:
      return all.push_back({"far", true, true, {some_voter, (some_voter + 1) % voters}});
    case Layout::kHub:
      all.push_back({"hub", true, false, {some_voter}});
      for (int64_t i = 1, sidecars = random->Between(2, 6); i <= sidecars; ++i)
        all.push_back({Concat("sidecar", i), true, true, {voters, some_voter}});
      return;
  }
}

// The writes fit into the link. The reads mostly would not, if they were forwarded.
void AddLoad(Scenario* scenario, Random* random) {
  const Layout layout = scenario->shape.layout;
  const int64_t writes_percent = layout == Layout::kFollower       ? DrawSkewed(random, 2, 60)
                                 : layout == Layout::kTwoUpstreams ? random->Between(40, 70)
                                                                   : random->Between(10, 60);
  scenario->keys = random->Between(1, 50);
  scenario->writes_per_second = DrawSkewed(random, 10, 40);
  scenario->written_bytes =
      scenario->bytes_per_second * writes_percent / 100 / scenario->writes_per_second;
  const int64_t readers = std::ranges::count_if(scenario->processes, &ProcessPlan::has_readers);
  scenario->reads_per_second = random->Between(40, 200) / readers;
  const int64_t reads_percent =
      ChancePercent(random, 20) ? random->Between(1, 50) : random->Between(50, 400);
  scenario->read_bytes =
      scenario->bytes_per_second * reads_percent / 100 / (scenario->reads_per_second * readers);
}

void AddDisturbance(Scenario* scenario, Random* random) {
  const Layout layout = scenario->shape.layout;
  const int64_t kinds = layout == Layout::kFollower ? 3 : 4;
  scenario->disturbance = static_cast<Disturbance>(random->Between(0, kinds - 1));
  if (layout == Layout::kHub && ChancePercent(random, 50))
    scenario->disturbance = Disturbance::kReplicaRestarts;
  if (layout == Layout::kTwoUpstreams && ChancePercent(random, 50))
    scenario->disturbance = Disturbance::kLinkIsSlow;
  scenario->span = Duration::Millis(DrawSkewed(random, 300, 10'000));
  if (scenario->disturbance != Disturbance::kLinkIsSlow) return;
  // Long enough, in half of the seeds, for a replica to look for another upstream.
  scenario->span = Duration::Millis(random->Between(2'000, 25'000));
  const int64_t written = scenario->writes_per_second * scenario->written_bytes;
  scenario->slow_bytes_per_second = written * random->Between(40, 90) / 100;
}

// Turns the scenario into a mixed workload. A read must be served within three seconds, even if its
// answer waits behind a message of log entries. So the link gets at least 500 kB/s.
void UseMix(Scenario* scenario, Random* random) {
  const int64_t link = scenario->bytes_per_second = random->Between(500, 1'000) * 1'000;
  const int64_t writes_percent =
      ChancePercent(random, 75) ? random->Between(2, 33) : random->Between(34, 60);
  scenario->keys = random->Between(1, 20);
  scenario->written_bytes = std::max<int64_t>(
      10, link * writes_percent / 100 / scenario->writes_per_second - kBytesAroundMessage);
  scenario->reads_per_second = scenario->read_bytes = scenario->watchers = 0;
  scenario->change_history_bytes = 0;
  scenario->mix =
      DrawMix(link, writes_percent, scenario->shape.layout == Layout::kFollower, random);
}

std::string DescribeDisturbance(const Scenario& scenario) {
  switch (scenario.disturbance) {
    case Disturbance::kConnectionStalls:
      return "the busiest connection stalls";
    case Disturbance::kLinkStalls:
      return "the link stalls";
    case Disturbance::kLinkIsSlow:
      return Concat("the link carries ", scenario.slow_bytes_per_second / 1'000, " kB/s");
    case Disturbance::kReplicaRestarts:
      return scenario.shape.layout == Layout::kHub ? "the hub is down" : "the replica is down";
  }
  return "";
}

}  // namespace

const ProcessPlan& Scenario::Find(std::string_view name) const {
  return *std::ranges::find(processes, name, &ProcessPlan::name);
}

int Scenario::voters() const {
  return static_cast<int>(std::ranges::count_if(processes, &ProcessPlan::is_voter));
}

int Scenario::first_far() const {
  return static_cast<int>(std::ranges::find_if(processes, &ProcessPlan::is_far) -
                          processes.begin());
}

Scenario DrawScenario(uint64_t seed) {
  Random random(Random(seed).Next());
  Scenario scenario{kShapes[ShapeOf(seed)]};
  scenario.round_trip = Duration::Millis(random.Between(20, 250));
  scenario.bytes_per_second = DrawSkewed(&random, 200, 1'000) * 1'000;
  AddProcesses(&scenario, &random);
  AddLoad(&scenario, &random);
  AddDisturbance(&scenario, &random);
  if (ChancePercent(&random, 15)) scenario.watchers = random.Between(2, 6);
  if (ChancePercent(&random, 15))
    scenario.change_history_bytes = static_cast<size_t>(scenario.bytes_per_second);
  scenario.prefers_leader = ChancePercent(&random, 50);
  if (IsMixed(seed)) UseMix(&scenario, &random);
  return scenario;
}

std::string Describe(const Scenario& scenario) {
  const std::string_view name = scenario.shape.name;
  std::string text =
      Concat(scenario.mix ? name.substr(0, name.find(',')) : name, ": a link of ",
             scenario.round_trip.ToMillis(), " ms and ", scenario.bytes_per_second / 1'000,
             " kB/s; in a second, ", scenario.writes_per_second, " writes of ",
             scenario.written_bytes, " bytes");
  if (scenario.mix) return Concat(text, "; ", Describe(*scenario.mix));
  const int64_t readers = std::ranges::count_if(scenario.processes, &ProcessPlan::has_readers);
  ConcatTo(&text, " and ", readers > 1 ? Concat(readers, " x ") : "", scenario.reads_per_second,
           " reads of ", scenario.read_bytes, " bytes; ", DescribeDisturbance(scenario), " for ",
           scenario.span.ToMillis(), " ms");
  if (scenario.watchers > 0) ConcatTo(&text, "; ", scenario.watchers, " watchers");
  if (scenario.change_history_bytes > 0)
    ConcatTo(&text, "; ", scenario.change_history_bytes / 1'000, " kB of changes are kept");
  return text;
}

}  // namespace tidemark::simulation::steady
