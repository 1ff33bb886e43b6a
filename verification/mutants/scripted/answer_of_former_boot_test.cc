// n2 has restarted, and asks the leader a question whose number it has used before. A late answer
// to the earlier question comes first.
#include <cstdint>
#include <variant>

#include "gtest/gtest.h"
#include "node/server/testing/cluster.h"

namespace tidemark::mutants {

using protocol::ReadRequest;
using server::PeerMessage;
using server::PeerRequest;
using server::ReadIndexReply;
using server::ReadIndexRequest;

namespace {

TEST(AnswerToAFormerBoot, ConfirmsNoRead) {
  server::testing::Cluster cluster({});
  cluster.Write("n1", "x", "1");
  ASSERT_EQ(cluster.leader(), "n1");
  cluster.AdvanceTime(1'000);
  PeerRequest asked;
  cluster.should_drop = [&](const PeerMessage& message) {
    const auto* peer_request = std::get_if<PeerRequest>(&message.body);
    if (peer_request != nullptr) asked = *peer_request;
    return peer_request != nullptr;
  };
  const int64_t read = cluster.Send("n2", ReadRequest{"x"});
  cluster.AdvanceTime(5);
  ASSERT_TRUE(std::holds_alternative<ReadIndexRequest>(asked.body));
  const raft::Header header = cluster.node("n1").raft().HeaderFor("n2");
  const server::PeerReply late{asked.boot_id + 1, asked.number, ReadIndexReply{Index(1)}};
  cluster.Deliver("n2", {header, late});
  EXPECT_EQ(cluster.FindReplyBody(read), nullptr);
  const server::PeerReply right{asked.boot_id, asked.number, ReadIndexReply{Index(1)}};
  cluster.Deliver("n2", {header, right});
  EXPECT_NE(cluster.FindReplyBody(read), nullptr);
}

}  // namespace
}  // namespace tidemark::mutants
