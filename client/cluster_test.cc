// Tests the library with a cluster of real processes.
#include <algorithm>
#include <future>
#include <map>
#include <memory>
#include <sstream>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "client/client.h"
#include "cluster/testing/served_cluster.h"
#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

const std::vector<std::string> kNodes = {"n1", "n2", "n3"};

class ClusterTest : public ::testing::Test {
 protected:
  void SetUp() override { cluster_.StartAll({"--bootstrap"}); }

  // Kills the leader and returns its name.
  std::string KillLeader() {
    const absl::StatusOr<std::string> leader = cluster_.AwaitLeader(kNodes);
    EXPECT_TRUE(leader.ok()) << leader.status();
    cluster_.process(*leader).Kill();
    return *leader;
  }

  network::ServedCluster cluster_{kNodes};
};

TEST_F(ClusterTest, ASessionSeesItsWritesAtEachNodeAndAfterTheLeaderWasKilled) {
  Client client({.endpoints = cluster_.EndpointsOf(kNodes)});
  Session session = client.NewSession();
  EXPECT_EQ(ErrorText(session.Call(Write{"x", "old"})), "");
  const std::string killed = KillLeader();
  EXPECT_EQ(ErrorText(session.Call(Write{"x", "new"})), "");
  cluster_.Start(killed);
  for (const std::string& node : kNodes) {
    Client other({.endpoints = cluster_.EndpointsOf({node})});
    const ReadResult read = other.ContinueSession(session.token())->Call(RywRead{"x"});
    ASSERT_EQ(ErrorText(read), "") << node;
    EXPECT_EQ(std::get<ReadOk>(read).value, Json("new")) << node;
  }
}

// How often each number is in the list that `key` holds.
std::map<int64_t, int> CountsIn(Session* session, const std::string& key) {
  const ReadResult read = session->Call(Read{key});
  EXPECT_EQ(ErrorText(read), "");
  std::string numbers = std::get<ReadOk>(read).value.value_or("[]").text();
  std::replace(numbers.begin(), numbers.end(), ',', ' ');
  std::istringstream words(numbers.substr(1, numbers.size() - 2));
  std::map<int64_t, int> counts;
  for (int64_t number; words >> number;) ++counts[number];
  return counts;
}

TEST_F(ClusterTest, EachWriteTakesEffectOnceAlthoughTheLeaderIsKilled) {
  constexpr int kWrites = 300;
  Client client({.endpoints = cluster_.EndpointsOf(kNodes)});
  Session session = client.NewSession();
  EXPECT_EQ(ErrorText(session.Call(Txn{{{"append", "list", -1}}})), "");
  std::vector<std::future<WriteResult>> results;
  std::string killed;
  for (int i = 0; i < kWrites; ++i) {
    auto result = std::make_shared<std::promise<WriteResult>>();
    results.push_back(result->get_future());
    session.Start(Txn{{{"append", "list", i}}},
                  [result](WriteResult one) { result->set_value(std::move(one)); });
    if (i == kWrites / 2) killed = KillLeader();
  }
  for (std::future<WriteResult>& result : results) EXPECT_EQ(ErrorText(result.get()), "");
  const std::map<int64_t, int> counts = CountsIn(&session, "list");
  EXPECT_EQ(counts.size(), kWrites + 1u);
  for (const auto& [number, count] : counts) EXPECT_EQ(count, 1) << number;
}

}  // namespace
}  // namespace tidemark::client
