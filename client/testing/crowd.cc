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

constexpr Duration kTimeout = Seconds(10);
constexpr Duration kPatience = Seconds(2);
constexpr Duration kMaxBacklog = Seconds(5);
constexpr Duration kNear = Seconds(0.001);
constexpr Duration kFar = Seconds(0.06);
constexpr Time kDisturbedAt = Time{} + Seconds(8);
constexpr Duration kGrace = Seconds(90);
constexpr Duration kMeasured = Seconds(60);

struct Response {
  enum class Outcome { kServed, kBusy, kBroken };
  Outcome outcome = Outcome::kServed;
  Duration after;
};

struct Node {
  enum class State { kWell, kDown, kHung, kUnready };
  size_t region = 0;
  double cost = 0;  // the time that the node needs for one read, in seconds
  State state = State::kWell;
  Duration late = {};
  Time busy_until = {};

  Response Ask(size_t from_region, double share, Time now) {
    const Duration way = Plus(from_region == region ? kNear : kFar, late);
    if (state == State::kHung) return {Response::Outcome::kBroken, kEndless};
    if (state == State::kDown) return {Response::Outcome::kBroken, way};
    if (state == State::kUnready || busy_until > now + kMaxBacklog) {
      return {Response::Outcome::kBusy, way};
    }
    busy_until = std::max(busy_until, now) + Seconds(cost * share);
    return {Response::Outcome::kServed, busy_until + way - now};
  }
};

// Holds the simulation's virtual clock, its random numbers and the measured read latencies.
class World {
 public:
  explicit World(uint64_t seed) : random_(seed) {}

  Time now() const { return now_; }
  double Draw() { return static_cast<double>(random_.Next() >> 11) * 0x1p-53; }
  size_t Below(double end) { return static_cast<size_t>(Draw() * end); }
  void At(Time time, std::function<void()> action) { events_.emplace(time, std::move(action)); }
  void Record(Time began, Duration took) {
    if (began >= measured_from_ && began < measured_from_ + kMeasured) times_.push_back(took);
  }

  // Runs the simulation. Returns the sorted latencies of the measured reads, with kEndless for each
  // failed read.
  std::vector<Duration> Run(Time measured_from) {
    measured_from_ = measured_from;
    while (events_.begin()->first <= measured_from + kMeasured + kTimeout) {
      const auto event = events_.extract(events_.begin());
      now_ = event.key();
      event.mapped()();
    }
    std::sort(times_.begin(), times_.end());
    return times_;
  }

 private:
  Random random_;
  Time now_;
  std::multimap<Time, std::function<void()>> events_;
  Time measured_from_;
  std::vector<Duration> times_;
};

class Reader {
 public:
  Reader(World* world, size_t region, bool is_nearest, std::vector<Node*> nodes, double gap)
      : world_(world),
        region_(region),
        nodes_(std::move(nodes)),
        gap_(gap),
        router_(nodes_.size(), is_nearest, [world] { return world->Draw(); }) {
    world->At(Time{} + Seconds(5 * world->Draw()), [this] { Tick(); });
  }

  size_t home() const { return router_.home(); }
  void Learn(Node* node) {
    router_.Add(nodes_.size(), /*rank=*/0, world_->now());
    nodes_.push_back(node);
  }

 private:
  struct Call {
    Time began;
    Attempts attempts;
    Time wakes_at = {};
    bool is_over = false;
  };

  void Tick() {
    const Time now = world_->now();
    world_->At(now + Seconds(gap_ * (0.5 + world_->Draw())), [this] { Tick(); });
    for (const size_t at : router_.Due(now)) Probe(at, now);
    if (!router_.is_settled()) {
      return world_->At(now + kFar * 2, [this] { router_.Settle(world_->now()); });
    }
    AttemptsPlan plan{.endpoints = {home()},
                      .deadline = now + kTimeout,
                      .attempt_timeout = kPatience,
                      .repeat = true,
                      .is_routed = true};
    GoOn(std::make_shared<Call>(Call{now, Attempts(std::move(plan), now, &router_)}));
  }

  void Probe(size_t at, Time now) {
    if (!probing_.insert(at).second) return;
    const Duration limit = router_.SilentAfter(now);
    const auto [outcome, after] = nodes_[at]->Ask(region_, 0.01, now);
    ProbeAnswer answer;
    if (outcome != Response::Outcome::kBroken && after <= limit) {
      using Health = ProbeAnswer::Health;
      answer = {outcome == Response::Outcome::kServed ? Health::kReady : Health::kUnready, after,
                ClusterId(1), /*has_leader=*/true};
    }
    world_->At(now + std::min(after, limit), [this, at, answer] {
      probing_.erase(at);
      router_.Probed(at, answer, world_->now());
    });
  }

  void GoOn(const std::shared_ptr<Call>& call) {
    const Time now = world_->now();
    while (const std::optional<size_t> at = call->attempts.Next(now)) Send(call, *at, now);
    call->is_over = call->attempts.IsOver(now);
    if (call->is_over) {
      const AttemptsResult result = call->attempts.Finish(now, /*cancelled=*/false);
      return world_->Record(call->began, result.decided ? result.took : kEndless);
    }
    call->wakes_at = call->attempts.NextTime();
    world_->At(call->wakes_at, [this, call] {
      if (!call->is_over && world_->now() >= call->wakes_at) GoOn(call);
    });
  }

  void Send(const std::shared_ptr<Call>& call, size_t at, Time now) {
    call->attempts.OnSent(at);
    const Response response = nodes_[at]->Ask(region_, 1, now);
    if (response.after > kTimeout) return;
    world_->At(now + response.after, [this, call, at, outcome = response.outcome] {
      if (call->is_over) return;
      if (outcome == Response::Outcome::kBroken) {
        call->attempts.OnFailure({at, Problem::Kind::kDisconnected, ""}, world_->now());
      } else {
        protocol::ReplyBody body = protocol::ReadOk{};
        if (outcome == Response::Outcome::kBusy) {
          body = protocol::Error{.code = protocol::ErrorCode::kUnavailable, .retry_after_ms = 500};
        }
        call->attempts.OnReply({at, {}, {.body = std::move(body)}}, world_->now());
      }
      GoOn(call);
    });
  }

  World* const world_;
  const size_t region_;
  std::vector<Node*> nodes_;
  const double gap_;  // the mean time between reads, in seconds
  Router router_;
  std::set<size_t> probing_;
};

class Crowd {
 public:
  Crowd(uint64_t seed, double load) : seed_(seed), world_(seed) {
    const size_t count =
        seed % 50 == 0 ? 50 : 2 + static_cast<size_t>(std::pow(world_.Draw(), 3) * 9);
    const size_t regions = count % 2 == 0 && world_.Draw() < 0.4 ? 2 : 1;
    const size_t each = count == 50 ? 20 : 20 + world_.Below(6);
    std::vector<Node*> list;
    for (size_t i = 0; i < count; ++i) list.push_back(&nodes_.emplace_back(Node{i % regions}));
    double per_second = 0;
    for (size_t i = 0; i < count * each; ++i) {
      const double rate = 1 + 2 * world_.Draw();
      per_second += rate;
      readers_.emplace_back(&world_, i % regions, /*is_nearest=*/true, list, 1 / rate);
    }
    for (Node& node : nodes_) node.cost = load * static_cast<double>(count) / per_second;
    for (int i = 0; i < 2; ++i) {
      plain_.emplace_back(&world_, 0, /*is_nearest=*/false, list, /*gap=*/2);
      std::reverse(list.begin(), list.end());
    }
  }

  // Runs the simulation, and returns its results as a line of JSON.
  std::string Run() {
    const std::string what = Disturb();
    const std::vector<Duration> times = world_.Run(calm_at_ + kGrace);
    return Concat(
        R"({"seed": )", seed_, R"(, "what": ")", what, R"(", "clients": )", readers_.size(),
        R"(, "p90": )", std::min(times.at(times.size() * 9 / 10), kTimeout).ToMillis(),
        R"(, "failed": )", std::ranges::count(times, kEndless), R"(, "strayed": )",
        std::ranges::count_if(plain_, [](const Reader& one) { return one.home() != 0; }), "}");
  }

 private:
  // Schedules a random fault or the addition of nodes, and returns a description of it.
  std::string Disturb() {
    const std::pair<std::string, Node::State> kinds[] = {
        {"hiccup", Node::State::kWell},     {"hiccup", Node::State::kWell},
        {"down", Node::State::kDown},       {"hung", Node::State::kHung},
        {"unready", Node::State::kUnready}, {"added", Node::State::kWell}};
    const std::pair<std::string, Node::State>& kind = kinds[world_.Below(6)];
    const bool is_hiccup = kind.first == "hiccup";
    const size_t size = nodes_.size();
    const size_t count = 1 + world_.Below(static_cast<double>(size) / (is_hiccup ? 2 : 4));
    const size_t first = world_.Below(static_cast<double>(size));
    const Duration lasts = Seconds(2 + world_.Draw() * 18);
    const Duration late = is_hiccup ? Seconds(0.05 + std::pow(world_.Draw(), 2) * 3) : Duration{};
    for (size_t i = 0; i < count; ++i) {
      Node* const node = &nodes_[(first + i) % size];
      if (kind.first == "added") {
        AddNodeLike(*node);
        continue;
      }
      calm_at_ = kDisturbedAt + lasts;
      ChangeAt(kDisturbedAt, node, kind.second, late);
      ChangeAt(calm_at_, node, Node::State::kWell, {});
    }
    return Concat(kind.first, " ", count, " of ", size);
  }

  void ChangeAt(Time time, Node* node, Node::State state, Duration late) {
    world_.At(time, [node, state, late] {
      node->state = state;
      node->late = late;
    });
  }

  // Adds a node, which each client discovers at a random time, as if by its next DNS look-up.
  void AddNodeLike(const Node& model) {
    Node* const added = &nodes_.emplace_back(Node{model.region, model.cost});
    for (Reader& reader : readers_) {
      world_.At(kDisturbedAt + Seconds(world_.Draw() * 50),
                [&reader, added] { reader.Learn(added); });
    }
  }

  const uint64_t seed_;
  World world_;
  std::deque<Node> nodes_;
  std::deque<Reader> readers_;
  std::deque<Reader> plain_;
  Time calm_at_ = kDisturbedAt;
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
