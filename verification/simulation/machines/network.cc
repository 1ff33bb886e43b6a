#include "verification/simulation/machines/network.h"

#include <algorithm>

#include "common/base/concat.h"
#include "verification/simulation/chance.h"

namespace tidemark::simulation {
namespace {

std::string NodeName(int node) { return Concat("n", node + 1); }

}  // namespace

Network::Network(const NetworkPlan& plan, int node_count, uint64_t seed)
    : plan_(plan), node_count_(node_count) {
  Reseed(seed);
}

void Network::Reseed(uint64_t seed) {
  for (int from = 0; from < kMaxNodes; ++from) {
    for (int to = 0; to < kMaxNodes; ++to) {
      links_[from][to].random =
          MakeRandomStream(seed, 2, static_cast<uint64_t>(from * kMaxNodes + to));
    }
  }
}

void Network::SlowDown(Duration round_trip, int64_t bytes_per_second) {
  is_slow_ = true;
  extra_one_way_delay_ = round_trip / 2;
  bytes_per_second_ = bytes_per_second;
}

Network::Arrivals Network::Send(int from, int to, int64_t now_us, LinkLoad load) {
  Link& link = links_[from][to];
  Random* const random = &link.random;
  Arrivals arrivals;
  if (link.is_cut) return arrivals;
  int64_t delay_us = DrawBetween(random, plan_.min_delay.us, plan_.max_delay.us);
  if (is_slow_) {
    delay_us += DrawBetween(random, extra_one_way_delay_.us * 4 / 5, extra_one_way_delay_.us);
    delay_us = link.bandwidth.Transmit(load, now_us, delay_us, bytes_per_second_) - now_us;
  }
  if (link.is_fault_free) {
    arrivals.push_back(now_us + delay_us);
    return arrivals;
  }
  if (ChancePermille(random, plan_.loss_permille)) return arrivals;
  const int copy_count = ChancePermille(random, plan_.duplication_permille) ? 2 : 1;
  for (int i = 0; i < copy_count; ++i) {
    int64_t arrival_us = std::max(now_us, link.clogged_until_us) + delay_us;
    if (i > 0 || ChancePermille(random, plan_.late_permille)) {
      arrival_us += DrawBetween(random, 0, plan_.max_late_delay.us);
    }
    arrivals.push_back(arrival_us);
  }
  return arrivals;
}

Duration Network::DrawPeerDelay(Random* random) const {
  return Duration{DrawBetween(random, plan_.min_delay.us, plan_.max_delay.us) +
                  extra_one_way_delay_.us};
}

Duration Network::DrawClientDelay(Random* random) const {
  return Duration{DrawBetween(random, plan_.min_delay.us, plan_.max_delay.us)};
}

bool Network::DrawClientMessageLoss(Random* random) const {
  return ChancePermille(random, plan_.loss_permille / 4);
}

std::string Network::Partition(int leader, Random* random) {
  Unpartition();
  switch (random->Between(0, 5)) {
    case 0:
      return PartitionOneWay(random);
    case 1:
      return node_count_ > 3 ? PartitionAsRing() : PartitionInTwo(random);
    case 2:
      return node_count_ > 2 ? PartitionWithBridge(random) : PartitionInTwo(random);
    case 3:
    case 4:
      if (leader >= 0) return Isolate(leader);
      [[fallthrough]];
    default:
      return PartitionInTwo(random);
  }
}

void Network::Unpartition() {
  for (auto& row : links_) {
    for (Link& link : row) link.is_cut = false;
  }
}

std::string Network::PartitionInTwo(Random* random) {
  std::string description = "split:";
  std::array<bool, kMaxNodes> is_in_first_half{};
  for (int i = 0; i < node_count_; ++i) {
    is_in_first_half[i] = random->Between(0, 1) == 0;
    if (is_in_first_half[i]) ConcatTo(&description, " ", NodeName(i));
  }
  for (int a = 0; a < node_count_; ++a) {
    for (int b = 0; b < node_count_; ++b) {
      links_[a][b].is_cut = is_in_first_half[a] != is_in_first_half[b];
    }
  }
  return description + " from the rest";
}

// One node does not reach the others, or is not reached by them.
std::string Network::PartitionOneWay(Random* random) {
  const int node = static_cast<int>(random->Between(0, node_count_ - 1));
  const bool cuts_incoming = random->Between(0, 1) == 0;
  for (int other = 0; other < node_count_; ++other) {
    (cuts_incoming ? links_[other][node] : links_[node][other]).is_cut = other != node;
  }
  return Concat(NodeName(node), cuts_incoming ? " receives nothing" : " reaches nobody");
}

std::string Network::PartitionAsRing() {
  for (int a = 0; a < node_count_; ++a) {
    for (int b = 0; b < node_count_; ++b) {
      const int ring_distance = (a - b + node_count_) % node_count_;
      links_[a][b].is_cut = ring_distance > 1 && ring_distance < node_count_ - 1;
    }
  }
  return "a ring: each node reaches its two neighbours";
}

// Two halves, and one node that reaches both.
std::string Network::PartitionWithBridge(Random* random) {
  const int bridge = static_cast<int>(random->Between(0, node_count_ - 1));
  for (int a = 0; a < node_count_; ++a) {
    for (int b = 0; b < node_count_; ++b) {
      links_[a][b].is_cut = a != bridge && b != bridge &&
                            (a - bridge + node_count_) % 2 != (b - bridge + node_count_) % 2;
    }
  }
  return Concat(NodeName(bridge), " is the only bridge between two halves");
}

std::string Network::Isolate(int node) {
  for (int other = 0; other < node_count_; ++other) {
    links_[node][other].is_cut = links_[other][node].is_cut = other != node;
  }
  return Concat(NodeName(node), " is cut off");
}

void Network::Clog(int from, int to, int64_t until_us) {
  links_[from][to].clogged_until_us = std::max(links_[from][to].clogged_until_us, until_us);
}

void Network::Heal(const std::array<bool, kMaxNodes>& is_healed) {
  for (int a = 0; a < node_count_; ++a) {
    for (int b = 0; b < node_count_; ++b) {
      Link& link = links_[a][b];
      if (!is_healed[a] || !is_healed[b]) continue;
      link.is_cut = false;
      link.is_fault_free = true;
    }
  }
}

}  // namespace tidemark::simulation
