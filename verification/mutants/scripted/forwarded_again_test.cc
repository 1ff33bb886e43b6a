// n3 believes that n2 still leads and forwards a write to it. n2 knows the new leader and names it
// in its answer. It must not forward the write itself.
#include <cstdint>
#include <string>
#include <variant>

#include "gtest/gtest.h"
#include "node/server/testing/cluster.h"

namespace tidemark::mutants {

using server::NotLeader;
using server::PeerMessage;
using server::PeerRequest;
using server::ReadIndexRequest;

namespace {

TEST(Forwarding, EndsAtTheFirstNode) {
  server::testing::Cluster cluster({});
  cluster.Write("n1", "x", "1");
  ASSERT_EQ(cluster.leader(), "n1");
  cluster.AdvanceTime(1'000);
  bool reported = false;
  int asked = 0;
  cluster.on_send = [&](const PeerMessage& message) {
    if (std::holds_alternative<PeerRequest>(message.body)) ++asked;
    const auto* answer = std::get_if<server::PeerReply>(&message.body);
    const auto* not_leader = answer == nullptr ? nullptr : std::get_if<NotLeader>(&answer->result);
    reported = reported || (not_leader != nullptr && not_leader->leader == "n1");
  };
  PeerMessage peer_request{cluster.node("n3").raft().HeaderFor("n2"),
                           PeerRequest{7, 8, ReadIndexRequest{}}};
  cluster.Deliver("n2", peer_request);
  cluster.AdvanceTime(10);
  EXPECT_TRUE(reported) << "n2 has not said who leads";
  EXPECT_EQ(asked, 0) << "n2 has passed the question on";
}

}  // namespace
}  // namespace tidemark::mutants
