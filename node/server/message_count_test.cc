// Counts the messages between nodes for each client operation. Five nodes have two clients each,
// who read, write and compare-and-swap one key in equal parts, as Maelstrom's lin-kv does. All
// messages count, also heartbeats and comparisons of states.
#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/server/testing/cluster.h"
#include "protocol/requests.h"

namespace tidemark::server {

using protocol::ReadRequest;
using protocol::ReplyBody;
using protocol::RequestBody;
using protocol::WriteRequest;

namespace {

using testing::Cluster;

constexpr std::array<const char*, 5> kNodes = {"n1", "n2", "n3", "n4", "n5"};
constexpr int kClients = 10;
constexpr int64_t kOperations = 2'000;

class Load {
 public:
  // Each client sends its next request 0 to 2 x `think_ms` after an answer.
  explicit Load(int64_t think_ms)
      : think_ms_(think_ms), cluster_({.node_ids = {kNodes.begin(), kNodes.end()}}) {
    for (const char* node : kNodes) (void)cluster_.Write(node, "0", "0");
    cluster_.AdvanceTime(100);
    for (int client = 0; client < kClients; ++client) Rest(client);
    cluster_.on_reply = [this](int64_t /*msg_id*/, const ReplyBody&) { ++done_; };
  }

  double MessagesForAnOperation() {
    const int64_t before = cluster_.messages_sent();
    while (done_ < kOperations) {
      while (!due_.empty() && due_.begin()->first <= cluster_.now_ms()) {
        const int client = due_.extract(due_.begin()).mapped();
        asked_[client] = cluster_.Send(kNodes[client % kNodes.size()], Next());
      }
      cluster_.AdvanceTime(1);
      for (auto it = asked_.begin(); it != asked_.end();) {
        if (cluster_.FindReplyBody(it->second) == nullptr) {
          ++it;
        } else {
          Rest(it->first);
          it = asked_.erase(it);
        }
      }
    }
    return static_cast<double>(cluster_.messages_sent() - before) / static_cast<double>(done_);
  }

 private:
  void Rest(int client) {
    due_.emplace(cluster_.now_ms() + random_.Between(0, 2 * think_ms_), client);
  }
  RequestBody Next() {
    const std::string value = std::to_string(random_.Between(0, 4));
    switch (random_.Between(0, 2)) {
      case 0:
        return ReadRequest{"0"};
      case 1:
        return WriteRequest{protocol::Write{"0", value}};
      default:
        return WriteRequest{
            protocol::Cas{"0", value, std::to_string(random_.Between(0, 4)), false}};
    }
  }

  const int64_t think_ms_;
  Cluster cluster_;
  Random random_{7};
  std::map<int, int64_t> asked_;     // by client: the msg_id
  std::multimap<int64_t, int> due_;  // by time: the next client
  int64_t done_ = 0;
};

double Messages(int64_t think_ms) {
  const double messages = Load(think_ms).MessagesForAnOperation();
  ::testing::Test::RecordProperty("think_" + std::to_string(think_ms), std::to_string(messages));
  return messages;
}

// If commit notices were answered, there would be 2.7 more at a low rate of operations; with read
// rounds to all peers 1.3 more; without omitted heartbeats 1.5 more.
TEST(Messages, AreBoundedPerOperation) {
  EXPECT_LE(Messages(0), 9.0);
  EXPECT_LE(Messages(5), 9.5);
  EXPECT_LE(Messages(10), 10.0);
  EXPECT_LE(Messages(100), 11.0) << "some 100 operations a second: few meet each other";
}

}  // namespace
}  // namespace tidemark::server
