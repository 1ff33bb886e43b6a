// Simulates many clients that use the library's Router and Attempts, in virtual time.
// clients/testing/crowd.py describes the model.
//
//   crowd FIRST_SEED COUNT [LOAD_PERCENT]
#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/attempts.h"
#include "client/routing/router.h"
#include "common/base/concat.h"
#include "common/base/random.h"

namespace tidemark::client {
namespace {

constexpr Duration Seconds(double seconds) { return {static_cast<int64_t>(seconds * 1e6)}; }

constexpr Duration kCallTimeout = Seconds(10);
constexpr Duration kAttemptTimeout = Seconds(2);
constexpr Duration kMaxBacklog = Seconds(5);
constexpr Duration kSameRegionRtt = Seconds(0.001);
constexpr Duration kCrossRegionRtt = Seconds(0.06);
constexpr Time kDisturbedAt = Time{} + Seconds(8);
constexpr Duration kRecoveryTime = Seconds(90);
constexpr Duration kMeasurementPeriod = Seconds(60);

struct Response {
  enum class Outcome { kServed, kBusy, kBroken };
  Outcome outcome = Outcome::kServed;
  Duration latency;
};

struct Node {
  enum class State { kHealthy, kDown, kHung, kUnready };
  size_t region = 0;
  double seconds_per_read = 0;
  State state = State::kHealthy;
  Duration extra_delay = {};
  Time busy_until = {};

  Response Serve(size_t from_region, double cost_factor, Time now) {
    const Duration round_trip =
        SaturatingAdd(from_region == region ? kSameRegionRtt : kCrossRegionRtt, extra_delay);
    if (state == State::kHung) return {Response::Outcome::kBroken, kInfiniteDuration};
    if (state == State::kDown) return {Response::Outcome::kBroken, round_trip};
    if (state == State::kUnready || busy_until > now + kMaxBacklog) {
      return {Response::Outcome::kBusy, round_trip};
    }
    busy_until = std::max(busy_until, now) + Seconds(seconds_per_read * cost_factor);
    return {Response::Outcome::kServed, busy_until + round_trip - now};
  }
};

// Holds the simulation's virtual clock, its random numbers and the measured read latencies.
class Simulation {
 public:
  explicit Simulation(uint64_t seed) : random_(seed) {}

  Time now() const { return now_; }
  double RandomFraction() { return static_cast<double>(random_.Next() >> 11) * 0x1p-53; }
  size_t RandomBelow(double end) { return static_cast<size_t>(RandomFraction() * end); }
  void ScheduleAt(Time time, std::function<void()> action) {
    events_.emplace(time, std::move(action));
  }
  void RecordLatency(Time started_at, Duration latency) {
    if (started_at >= measured_from_ && started_at < measured_from_ + kMeasurementPeriod) {
      latencies_.push_back(latency);
    }
  }

  // Runs the simulation. Returns the sorted latencies of the measured reads, with kInfiniteDuration
  // for each failed read.
  std::vector<Duration> Run(Time measured_from) {
    measured_from_ = measured_from;
    while (events_.begin()->first <= measured_from + kMeasurementPeriod + kCallTimeout) {
      const auto event = events_.extract(events_.begin());
      now_ = event.key();
      event.mapped()();
    }
    std::ranges::sort(latencies_);
    return latencies_;
  }

 private:
  Random random_;
  Time now_;
  std::multimap<Time, std::function<void()>> events_;
  Time measured_from_;
  std::vector<Duration> latencies_;
};

class SimulatedClient {
 public:
  SimulatedClient(Simulation* simulation, size_t region, bool prefers_nearest,
                  std::vector<Node*> nodes, double mean_read_interval_s)
      : simulation_(simulation),
        region_(region),
        nodes_(std::move(nodes)),
        mean_read_interval_s_(mean_read_interval_s),
        router_(nodes_.size(), prefers_nearest,
                [simulation] { return simulation->RandomFraction(); }) {
    simulation->ScheduleAt(Time{} + Seconds(5 * simulation->RandomFraction()),
                           [this] { StartNextRead(); });
  }

  size_t current_endpoint() const { return router_.current_endpoint(); }
  void DiscoverNode(Node* node) {
    router_.AddEndpoint(nodes_.size(), /*rank=*/0, simulation_->now());
    nodes_.push_back(node);
  }

 private:
  struct Call {
    Time started_at;
    Attempts attempts;
    Time wakeup_at = {};
    bool is_finished = false;
  };

  void StartNextRead() {
    const Time now = simulation_->now();
    simulation_->ScheduleAt(
        now + Seconds(mean_read_interval_s_ * (0.5 + simulation_->RandomFraction())),
        [this] { StartNextRead(); });
    for (const size_t endpoint_id : router_.TakeDueProbes(now)) SendProbe(endpoint_id, now);
    if (!router_.has_initial_endpoint()) {
      return simulation_->ScheduleAt(now + kCrossRegionRtt * 2,
                                     [this] { router_.ChooseInitialEndpoint(simulation_->now()); });
    }
    AttemptsPlan plan{.endpoints = {current_endpoint()},
                      .deadline = now + kCallTimeout,
                      .attempt_timeout = kAttemptTimeout,
                      .should_retry = true,
                      .is_routed = true};
    AdvanceCall(std::make_shared<Call>(Call{now, Attempts(std::move(plan), now, &router_)}));
  }

  void SendProbe(size_t endpoint_id, Time now) {
    if (!endpoints_being_probed_.insert(endpoint_id).second) return;
    const Duration timeout = router_.ProbeTimeout(now);
    const auto [outcome, latency] = nodes_[endpoint_id]->Serve(region_, 0.01, now);
    ProbeResult result;
    if (outcome != Response::Outcome::kBroken && latency <= timeout) {
      using Health = ProbeResult::Health;
      result = {outcome == Response::Outcome::kServed ? Health::kReady : Health::kUnready, latency,
                ClusterId(1), /*has_leader=*/true};
    }
    simulation_->ScheduleAt(now + std::min(latency, timeout), [this, endpoint_id, result] {
      endpoints_being_probed_.erase(endpoint_id);
      router_.OnProbeResult(endpoint_id, result, simulation_->now());
    });
  }

  void AdvanceCall(const std::shared_ptr<Call>& call) {
    const Time now = simulation_->now();
    while (const std::optional<size_t> endpoint_id = call->attempts.TakeNextEndpoint(now)) {
      Send(call, *endpoint_id, now);
    }
    call->is_finished = call->attempts.IsFinished(now);
    if (call->is_finished) {
      const AttemptsResult result = call->attempts.Finish(now, /*was_cancelled=*/false);
      return simulation_->RecordLatency(
          call->started_at, result.has_final_reply ? result.duration : kInfiniteDuration);
    }
    call->wakeup_at = call->attempts.NextWakeupTime();
    simulation_->ScheduleAt(call->wakeup_at, [this, call] {
      if (!call->is_finished && simulation_->now() >= call->wakeup_at) AdvanceCall(call);
    });
  }

  void Send(const std::shared_ptr<Call>& call, size_t endpoint_id, Time now) {
    call->attempts.OnSent(endpoint_id);
    const Response response = nodes_[endpoint_id]->Serve(region_, 1, now);
    if (response.latency > kCallTimeout) return;
    simulation_->ScheduleAt(now + response.latency, [this, call, endpoint_id,
                                                     outcome = response.outcome] {
      if (call->is_finished) return;
      if (outcome == Response::Outcome::kBroken) {
        call->attempts.OnFailure({endpoint_id, EndpointProblem::Kind::kDisconnected, ""},
                                 simulation_->now());
      } else {
        protocol::ReplyBody body = protocol::ReadOk{};
        if (outcome == Response::Outcome::kBusy) {
          body = protocol::Error{.code = protocol::ErrorCode::kUnavailable, .retry_after_ms = 500};
        }
        call->attempts.OnReply({endpoint_id, {}, {.body = std::move(body)}}, simulation_->now());
      }
      AdvanceCall(call);
    });
  }

  Simulation* const simulation_;
  const size_t region_;
  std::vector<Node*> nodes_;
  const double mean_read_interval_s_;  // in seconds
  Router router_;
  std::set<size_t> endpoints_being_probed_;
};

class Crowd {
 public:
  Crowd(uint64_t seed, double load) : seed_(seed), simulation_(seed) {
    const size_t node_count =
        seed % 50 == 0 ? 50
                       : 2 + static_cast<size_t>(std::pow(simulation_.RandomFraction(), 3) * 9);
    const size_t region_count = node_count % 2 == 0 && simulation_.RandomFraction() < 0.4 ? 2 : 1;
    const size_t clients_per_node = node_count == 50 ? 20 : 20 + simulation_.RandomBelow(6);
    std::vector<Node*> node_list;
    for (size_t i = 0; i < node_count; ++i) {
      node_list.push_back(&nodes_.emplace_back(Node{i % region_count}));
    }
    double total_reads_per_second = 0;
    for (size_t i = 0; i < node_count * clients_per_node; ++i) {
      const double reads_per_second = 1 + 2 * simulation_.RandomFraction();
      total_reads_per_second += reads_per_second;
      nearest_clients_.emplace_back(&simulation_, i % region_count, /*prefers_nearest=*/true,
                                    node_list, 1 / reads_per_second);
    }
    for (Node& node : nodes_) {
      node.seconds_per_read = load * static_cast<double>(node_count) / total_reads_per_second;
    }
    for (int i = 0; i < 2; ++i) {
      ordered_clients_.emplace_back(&simulation_, 0, /*prefers_nearest=*/false, node_list,
                                    /*mean_read_interval_s=*/2);
      std::ranges::reverse(node_list);
    }
  }

  // Runs the simulation, and returns its results as a line of JSON.
  std::string Run() {
    const std::string disturbance = ScheduleDisturbance();
    const std::vector<Duration> latencies = simulation_.Run(disturbance_ends_at_ + kRecoveryTime);
    return Concat(R"({"seed": )", seed_, R"(, "what": ")", disturbance, R"(", "clients": )",
                  nearest_clients_.size(), R"(, "p90": )",
                  std::min(latencies.at(latencies.size() * 9 / 10), kCallTimeout).ToMillis(),
                  R"(, "failed": )", std::ranges::count(latencies, kInfiniteDuration),
                  R"(, "strayed": )",
                  std::ranges::count_if(
                      ordered_clients_,
                      [](const SimulatedClient& client) { return client.current_endpoint() != 0; }),
                  "}");
  }

 private:
  // Schedules a random fault or the addition of nodes, and returns a description of it.
  std::string ScheduleDisturbance() {
    const std::pair<std::string, Node::State> kinds[] = {
        {"hiccup", Node::State::kHealthy},  {"hiccup", Node::State::kHealthy},
        {"down", Node::State::kDown},       {"hung", Node::State::kHung},
        {"unready", Node::State::kUnready}, {"added", Node::State::kHealthy}};
    const std::pair<std::string, Node::State>& kind = kinds[simulation_.RandomBelow(6)];
    const bool is_hiccup = kind.first == "hiccup";
    const size_t node_count = nodes_.size();
    const size_t affected_count =
        1 + simulation_.RandomBelow(static_cast<double>(node_count) / (is_hiccup ? 2 : 4));
    const size_t first_affected = simulation_.RandomBelow(static_cast<double>(node_count));
    const Duration duration = Seconds(2 + simulation_.RandomFraction() * 18);
    const Duration extra_delay =
        is_hiccup ? Seconds(0.05 + std::pow(simulation_.RandomFraction(), 2) * 3) : Duration{};
    for (size_t i = 0; i < affected_count; ++i) {
      Node* const node = &nodes_[(first_affected + i) % node_count];
      if (kind.first == "added") {
        AddNodeLike(*node);
        continue;
      }
      disturbance_ends_at_ = kDisturbedAt + duration;
      ScheduleStateChange(kDisturbedAt, node, kind.second, extra_delay);
      ScheduleStateChange(disturbance_ends_at_, node, Node::State::kHealthy, {});
    }
    return Concat(kind.first, " ", affected_count, " of ", node_count);
  }

  void ScheduleStateChange(Time time, Node* node, Node::State state, Duration extra_delay) {
    simulation_.ScheduleAt(time, [node, state, extra_delay] {
      node->state = state;
      node->extra_delay = extra_delay;
    });
  }

  // Adds a node, which each client discovers at a random time, as if by its next DNS look-up.
  void AddNodeLike(const Node& model) {
    Node* const new_node = &nodes_.emplace_back(Node{model.region, model.seconds_per_read});
    for (SimulatedClient& client : nearest_clients_) {
      simulation_.ScheduleAt(kDisturbedAt + Seconds(simulation_.RandomFraction() * 50),
                             [&client, new_node] { client.DiscoverNode(new_node); });
    }
  }

  const uint64_t seed_;
  Simulation simulation_;
  std::deque<Node> nodes_;
  std::deque<SimulatedClient> nearest_clients_;
  std::deque<SimulatedClient> ordered_clients_;
  Time disturbance_ends_at_ = kDisturbedAt;
};

}  // namespace
}  // namespace tidemark::client

int main(int argc, char** argv) {
  if (argc < 3) return 2;
  const uint64_t first = std::stoull(argv[1]);
  const double load = (argc > 3 ? std::stod(argv[3]) : 70) / 100;
  for (uint64_t seed = first; seed < first + std::stoull(argv[2]); ++seed) {
    std::cout << tidemark::client::Crowd(seed, load).Run() << '\n' << std::flush;
  }
}
