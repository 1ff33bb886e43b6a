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
  std::vector<ProcessPlan>& processes = scenario->processes;
  const Layout layout = scenario->shape.layout;
  // More voters at home cost time, and change little for a replica.
  const int voter_count = layout == Layout::kFollower || ChancePercent(random, 20) ? 3 : 1;
  for (int i = 1; i <= voter_count; ++i) processes.push_back({Concat("n", i)});
  const int upstream_voter = static_cast<int>(random->Between(0, voter_count - 1));
  switch (layout) {
    case Layout::kFollower:
      processes.back().is_far = processes.back().has_readers = true;
      return;
    case Layout::kReplica:
      return processes.push_back({"far", true, true, {upstream_voter}});
    case Layout::kTwoUpstreams:
      return processes.push_back(
          {"far", true, true, {upstream_voter, (upstream_voter + 1) % voter_count}});
    case Layout::kHub:
      processes.push_back({"hub", true, false, {upstream_voter}});
      for (int64_t i = 1, sidecar_count = random->Between(2, 6); i <= sidecar_count; ++i) {
        processes.push_back({Concat("sidecar", i), true, true, {voter_count, upstream_voter}});
      }
      return;
  }
}

// The writes fit into the link. The reads mostly would not, if they were forwarded.
void AddLoad(Scenario* scenario, Random* random) {
  const Layout layout = scenario->shape.layout;
  const int64_t writes_percent = layout == Layout::kFollower       ? DrawSkewed(random, 2, 60)
                                 : layout == Layout::kTwoUpstreams ? random->Between(40, 70)
                                                                   : random->Between(10, 60);
  scenario->key_count = random->Between(1, 50);
  scenario->writes_per_second = DrawSkewed(random, 10, 40);
  scenario->written_value_bytes =
      scenario->bytes_per_second * writes_percent / 100 / scenario->writes_per_second;
  const int64_t reader_count =
      std::ranges::count_if(scenario->processes, &ProcessPlan::has_readers);
  scenario->reads_per_second = random->Between(40, 200) / reader_count;
  const int64_t reads_percent =
      ChancePercent(random, 20) ? random->Between(1, 50) : random->Between(50, 400);
  scenario->read_value_bytes = scenario->bytes_per_second * reads_percent / 100 /
                               (scenario->reads_per_second * reader_count);
}

void AddDisturbance(Scenario* scenario, Random* random) {
  const Layout layout = scenario->shape.layout;
  const int64_t kind_count = layout == Layout::kFollower ? 3 : 4;
  scenario->disturbance = static_cast<Disturbance>(random->Between(0, kind_count - 1));
  if (layout == Layout::kHub && ChancePercent(random, 50)) {
    scenario->disturbance = Disturbance::kReplicaRestarts;
  }
  if (layout == Layout::kTwoUpstreams && ChancePercent(random, 50)) {
    scenario->disturbance = Disturbance::kLinkIsSlow;
  }
  scenario->disturbance_duration = Duration::Millis(DrawSkewed(random, 300, 10'000));
  if (scenario->disturbance != Disturbance::kLinkIsSlow) return;
  // Long enough, in half of the seeds, for a replica to look for another upstream.
  scenario->disturbance_duration = Duration::Millis(random->Between(2'000, 25'000));
  const int64_t write_bytes_per_second =
      scenario->writes_per_second * scenario->written_value_bytes;
  scenario->slow_bytes_per_second = write_bytes_per_second * random->Between(40, 90) / 100;
}

// Turns the scenario into a mixed workload. A read must be served within three seconds, even if its
// answer waits behind a message of log entries. So the link gets at least 500 kB/s.
void UseMix(Scenario* scenario, Random* random) {
  const int64_t link_bytes_per_second = scenario->bytes_per_second =
      random->Between(500, 1'000) * 1'000;
  const int64_t writes_percent =
      ChancePercent(random, 75) ? random->Between(2, 33) : random->Between(34, 60);
  scenario->key_count = random->Between(1, 20);
  scenario->written_value_bytes = std::max<int64_t>(
      10, link_bytes_per_second * writes_percent / 100 / scenario->writes_per_second -
              kMessageOverheadBytes);
  scenario->reads_per_second = scenario->read_value_bytes = scenario->watcher_count = 0;
  scenario->change_history_bytes = 0;
  scenario->mix = DrawWorkloadMix(link_bytes_per_second, writes_percent,
                                  scenario->shape.layout == Layout::kFollower, random);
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

const ProcessPlan& Scenario::FindProcess(std::string_view name) const {
  return *std::ranges::find(processes, name, &ProcessPlan::name);
}

int Scenario::voter_count() const {
  return static_cast<int>(std::ranges::count_if(processes, &ProcessPlan::is_voter));
}

int Scenario::first_far_process() const {
  return static_cast<int>(std::ranges::find_if(processes, &ProcessPlan::is_far) -
                          processes.begin());
}

Scenario DrawScenario(uint64_t seed) {
  Random random(Random(seed).Next());
  Scenario scenario{kShapes[ShapeIndexOf(seed)]};
  scenario.round_trip = Duration::Millis(random.Between(20, 250));
  scenario.bytes_per_second = DrawSkewed(&random, 200, 1'000) * 1'000;
  AddProcesses(&scenario, &random);
  AddLoad(&scenario, &random);
  AddDisturbance(&scenario, &random);
  if (ChancePercent(&random, 15)) scenario.watcher_count = random.Between(2, 6);
  if (ChancePercent(&random, 15)) {
    scenario.change_history_bytes = static_cast<size_t>(scenario.bytes_per_second);
  }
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
             scenario.written_value_bytes, " bytes");
  if (scenario.mix) return Concat(text, "; ", Describe(*scenario.mix));
  const int64_t reader_count = std::ranges::count_if(scenario.processes, &ProcessPlan::has_readers);
  ConcatTo(&text, " and ", reader_count > 1 ? Concat(reader_count, " x ") : "",
           scenario.reads_per_second, " reads of ", scenario.read_value_bytes, " bytes; ",
           DescribeDisturbance(scenario), " for ", scenario.disturbance_duration.ToMillis(), " ms");
  if (scenario.watcher_count > 0) ConcatTo(&text, "; ", scenario.watcher_count, " watchers");
  if (scenario.change_history_bytes > 0) {
    ConcatTo(&text, "; ", scenario.change_history_bytes / 1'000, " kB of changes are kept");
  }
  return text;
}

}  // namespace tidemark::simulation::steady
