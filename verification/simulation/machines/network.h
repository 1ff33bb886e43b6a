// The links between machines. Each direction is a link of its own.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_MACHINES_NETWORK_H_
#define TIDEMARK_VERIFICATION_SIMULATION_MACHINES_NETWORK_H_

#include <array>
#include <cstdint>
#include <string>

#include "absl/container/inlined_vector.h"
#include "common/base/random.h"
#include "verification/simulation/machines/bandwidth.h"
#include "verification/simulation/plan.h"

namespace tidemark::simulation {

constexpr int kMaxNodes = 7;

class Network {
 public:
  Network(const NetworkPlan& plan, int nodes, uint64_t seed);

  // When a message that is sent now arrives: never, once or twice.
  using Arrivals = absl::InlinedVector<int64_t, 2>;
  // `load` only counts once the links are slow.
  Arrivals Send(int from, int to, int64_t now_us, Load load = {});

  // From now on a round trip takes up to `round_trip` longer, each link carries `bytes_per_second`
  // (zero: any number), and each connection keeps its order.
  void SlowDown(Duration round_trip, int64_t bytes_per_second);
  bool slow() const { return slow_; }

  // From now on its links use different random numbers.
  void Reseed(uint64_t seed);

  // Draws how long a short message takes between two nodes.
  Duration Delay(Random* random) const;
  // Draws how long a message takes between a client and a node.
  Duration ClientDelay(Random* random) const;
  bool LosesClients(Random* random) const;

  // Cuts some links in one of the known patterns, and restores those that were cut before. `leader`
  // is -1 if no node leads. Returns a description for the user.
  std::string Partition(int leader, Random* random);
  void Unpartition();
  // Cuts all links of `node`. Returns a description for the user.
  std::string Isolate(int node);
  void Clog(int from, int to, int64_t until_us);

  // From now on the links among the `healed` nodes are perfect.
  void Heal(const std::array<bool, kMaxNodes>& healed);
  void Cut(int from, int to, bool cut) { links_[from][to].cut = cut; }
  bool IsCut(int from, int to) const { return links_[from][to].cut; }

 private:
  struct Link {
    bool cut = false;
    bool perfect = false;
    int64_t clogged_until_us = 0;
    Random random{0};
    Bandwidth bandwidth;
  };

  std::string Split(Random* random);
  std::string OneWay(Random* random);
  std::string Ring();
  std::string Bridge(Random* random);

  const NetworkPlan plan_;
  const int nodes_;
  bool slow_ = false;
  Duration slow_delay_;
  int64_t bytes_per_second_ = 0;
  std::array<std::array<Link, kMaxNodes>, kMaxNodes> links_;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_MACHINES_NETWORK_H_
