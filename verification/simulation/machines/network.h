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
  Network(const NetworkPlan& plan, int node_count, uint64_t seed);

  // A message has no arrival time if it is lost, and two if it is duplicated.
  using Arrivals = absl::InlinedVector<int64_t, 2>;
  // Returns the arrival times of a message sent at `now_us`. `load` matters only after SlowDown.
  Arrivals Send(int from, int to, int64_t now_us, LinkLoad load = {});

  // From now on a round trip takes up to `round_trip` longer, each link carries `bytes_per_second`
  // (zero means no limit), and each connection keeps its order.
  void SlowDown(Duration round_trip, int64_t bytes_per_second);
  bool is_slow() const { return is_slow_; }

  // From now on the links use different random numbers.
  void Reseed(uint64_t seed);

  // Draws how long a short message takes between two nodes.
  Duration DrawPeerDelay(Random* random) const;
  // Draws how long a message takes between a client and a node.
  Duration DrawClientDelay(Random* random) const;
  bool DrawClientMessageLoss(Random* random) const;

  // Cuts some links in one of the known patterns, and restores those that were cut before. `leader`
  // is -1 if no node leads. Returns a description for the user.
  std::string Partition(int leader, Random* random);
  void Unpartition();
  // Cuts all links of `node`. Returns a description for the user.
  std::string Isolate(int node);
  // Holds back the messages from `from` to `to` until `until_us`.
  void Clog(int from, int to, int64_t until_us);

  // From now on the links among the `is_healed` nodes are perfect.
  void Heal(const std::array<bool, kMaxNodes>& is_healed);
  void SetCut(int from, int to, bool is_cut) { links_[from][to].is_cut = is_cut; }
  bool IsCut(int from, int to) const { return links_[from][to].is_cut; }

 private:
  struct Link {
    bool is_cut = false;
    bool is_fault_free = false;
    int64_t clogged_until_us = 0;
    Random random{0};
    Bandwidth bandwidth;
  };

  std::string PartitionInTwo(Random* random);
  std::string PartitionOneWay(Random* random);
  std::string PartitionAsRing();
  std::string PartitionWithBridge(Random* random);

  const NetworkPlan plan_;
  const int node_count_;
  bool is_slow_ = false;
  Duration extra_one_way_delay_;
  int64_t bytes_per_second_ = 0;
  std::array<std::array<Link, kMaxNodes>, kMaxNodes> links_;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_MACHINES_NETWORK_H_
