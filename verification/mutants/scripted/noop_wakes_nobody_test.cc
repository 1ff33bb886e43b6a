// The first request that a cluster gets is a read at n2. Its read index is that of the bootstrap
// entry. n2 learns two things about that entry: that it is the read's index, and later that it is
// committed. The entry is not a command, but when it raises n2's applied index it must wake the
// read all the same.
#include <cstdint>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/server/testing/cluster.h"

namespace tidemark::mutants {

using protocol::ReadRequest;
using server::PeerMessage;

namespace {

class NoopTest : public ::testing::Test {
 protected:
  NoopTest() : cluster_({.random_delays = [this](Random*) { return Fate(); }}) {
    cluster_.on_send = [this](const PeerMessage& message) {
      const auto* answer = std::get_if<server::PeerReply>(&message.body);
      answered_ = answered_ || (answer != nullptr && message.header.to.id == "n2");
      is_news_ = IsNews(message);
    };
  }

  static bool IsNews(const PeerMessage& message) {
    const auto* body = std::get_if<raft::Body>(&message.body);
    const auto* append = body == nullptr ? nullptr : std::get_if<raft::AppendEntries>(body);
    return append != nullptr && append->commit_index && message.header.to.id == "n2";
  }
  // Loses the messages that tell n2 of the commit until the leader has answered the read.
  std::vector<Duration> Fate() const {
    if (is_news_ && !answered_) return {};
    return {Duration{}};
  }

  bool is_news_ = false;
  bool answered_ = false;
  server::testing::Cluster cluster_;
};

TEST_F(NoopTest, WakesTheReadThatWaitsForIt) {
  const int64_t read = cluster_.Send("n2", ReadRequest{"x"});
  EXPECT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(read) != nullptr; }, 2'000))
      << "the entry came and woke nobody";
}

}  // namespace
}  // namespace tidemark::mutants
