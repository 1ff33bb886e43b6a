// Kills the leader of three nodes again and again, and prints how long a client that writes one
// value after the other has to wait for the next acknowledgement:
//
//   bazel run --config=opt //bench/cluster:failover -- --kills=300
#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

#include "client/client.h"
#include "cluster/testing/served_cluster.h"
#include "common/base/assert.h"
#include "common/net/clock.h"
#include "common/process/flags.h"
#include "tests/network/latency_distribution.h"

namespace tidemark::bench {

using cluster::ServedCluster;
using network::LatencyDistribution;

namespace {

const std::vector<std::string> kNodes = {"n1", "n2", "n3"};

// Whether both others have everything that the leader has committed.
bool FollowersAreComplete(const json::Json& status) {
  const json::Json* const peers = status.Find("peers");
  const json::Json* const committed = status.Find("commit_index");
  if (peers == nullptr || committed == nullptr || peers->items().size() != 2) return false;
  for (const json::Json& peer : peers->items()) {
    const json::Json* const match = peer.Find("match_index");
    if (match == nullptr || match->AsInt64() < committed->AsInt64()) return false;
  }
  return true;
}

int Main(int argc, char** argv) {
  int kills = 300;
  ReadPlainFlags("Measures how long no write is acknowledged after the leader was killed",
                 {{"--kills", &kills, "How often to kill the leader"}}, argc, argv);
  ServedCluster cluster(kNodes);
  cluster.StartAll({"--bootstrap"});
  client::Client client({.endpoints = cluster.EndpointsOf(kNodes)});
  client::Session session = client.NewSession();
  const auto write = [&session](int value) {
    const client::WriteResult result = session.Call(client::Write{"x", value});
    TM_ASSERT(std::holds_alternative<client::WriteOk>(result));
  };
  write(0);
  std::vector<int64_t> times_us;
  for (int i = 1; i <= kills; ++i) {
    const auto leader = cluster.AwaitLeader(kNodes);
    TM_ASSERT(leader.ok());
    const absl::Status complete =
        cluster.AwaitReply(*leader, R"("type": "status")", FollowersAreComplete);
    if (!complete.ok()) continue;  // it no longer leads
    write(i);
    const Time killed_at = net::Now();
    cluster.process(*leader).Kill();
    write(i);
    times_us.push_back((net::Now() - killed_at).us);
    cluster.Start(*leader);
  }
  std::printf("Times from a kill to the next acknowledged write: %s\n",
              LatencyDistribution(std::move(times_us)).ToString().c_str());
  return 0;
}

}  // namespace
}  // namespace tidemark::bench

int main(int argc, char** argv) { return tidemark::bench::Main(argc, argv); }
