#include "verification/simulation/waits.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/server/testing/cluster.h"

namespace tidemark::simulation {
namespace {

using server::testing::Cluster;

constexpr int kNodeCount = 5;

Cluster::Setup SetupOf(const WaitSettings& settings) {
  Cluster::Setup setup;
  setup.seed = settings.seed;
  setup.node_ids = {"n1", "n2", "n3", "n4", "n5"};
  setup.options.raft.heartbeat = Duration::Millis(150);
  setup.options.raft.election_timeout_min = Duration::Millis(1'500);
  setup.options.raft.election_timeout_max = Duration::Millis(3'000);
  setup.options.proved_reads = settings.proved_reads;
  setup.options.request_catch_up = settings.request_catch_up;
  return setup;
}

NodeId RandomNode(Random* random) { return Concat("n", random->Between(1, kNodeCount)); }

NodeId RandomFollower(const Cluster& cluster, Random* random) {
  NodeId node = cluster.leader();
  while (node == cluster.leader()) node = RandomNode(random);
  return node;
}

void CountRead(const protocol::Reply& reply, int64_t duration_ms, WaitStats* stats) {
  const auto& ok = std::get<protocol::RywReadOk>(reply.body);
  stats->waited_ms.push_back(duration_ms);
  const auto* follower = std::get_if<protocol::ServedByFollower>(&ok.served);
  if (follower == nullptr) {
    ++stats->served_by_leader;
  } else if (follower->waited_ms > 0) {
    ++stats->served_after_wait;
  } else if (follower->proved_index) {
    ++stats->served_by_proof;
  } else {
    ++stats->served_from_applied;
  }
}

// Writes once and then reads once.
void ReadAfterWrite(const WaitSettings& settings, int round, Cluster* cluster, Random* random,
                    WaitStats* stats) {
  const protocol::Reply write_reply = cluster->AskInSession(
      RandomNode(random), protocol::WriteRequest{protocol::Write{"1", Concat(round)}, {}});
  const NodeId follower = RandomFollower(*cluster, random);
  const int64_t sent_at_ms = cluster->now_ms();
  const Index index = std::get<protocol::WriteOk>(write_reply.body).commit_index;
  protocol::RywReadRequest read{"1", settings.uses_tokens ? Index() : index, true, {}};
  const int64_t request_id = settings.uses_tokens
                                 ? cluster->Send(follower, std::move(read), write_reply.session)
                                 : cluster->Send(follower, std::move(read));
  TM_ASSERT(cluster->AdvanceUntil([&] { return cluster->FindReplyBody(request_id) != nullptr; }));
  CountRead(*cluster->FindReply(request_id), cluster->now_ms() - sent_at_ms, stats);
}

}  // namespace

int64_t WaitStats::Quantile(int permille) const {
  TM_ASSERT(!waited_ms.empty());
  const size_t last = waited_ms.size() - 1;
  return waited_ms[last * static_cast<size_t>(permille) / 1000];
}

WaitStats MeasureWaits(const WaitSettings& settings) {
  Cluster cluster(SetupOf(settings));
  Random random(settings.seed);
  cluster.Write("n1", "1", "0");
  WaitStats stats;
  for (int i = 1; i <= settings.read_count; ++i) {
    // The cluster is idle, and the write comes at any moment between two heartbeats.
    cluster.AdvanceTime(random.Between(300, 600));
    ReadAfterWrite(settings, i, &cluster, &random, &stats);
  }
  std::ranges::sort(stats.waited_ms);
  return stats;
}

}  // namespace tidemark::simulation
