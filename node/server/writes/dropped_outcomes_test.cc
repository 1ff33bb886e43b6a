// Nodes store the result (outcome) of each write to answer retries, and drop stored results when
// memory is short. These tests retry writes while results are dropped and nodes fail.
#include <cstdint>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "node/kv/writers/outcome_eviction.h"
#include "node/server/testing/sessions.h"

namespace tidemark::server::testing {
namespace {

class EvictedWriteResults : public ::testing::TestWithParam<uint64_t> {
 protected:
  static constexpr uint64_t kWritesPerRound = 100;

  EvictedWriteResults()
      : cluster_({.seed = GetParam(), .options = {.snapshot_log_bytes = 50'000}}),
        client_(RegisterClientAt(&cluster_, "n1")) {}

  uint64_t Below(uint64_t bound) { return cluster_.random().Next() % bound; }
  NodeId AnyNode() { return Concat("n", 1 + Below(3)); }
  // The write with sequence number `seq` increments a key of its own, so applying the write twice
  // would leave the value 2.
  protocol::WriteRequest AddOne(uint64_t seq) const {
    return {protocol::Txn{{{protocol::TxnOp::Kind::kAdd, Concat(seq), "1"}}}, client_.Id(seq)};
  }
  void Send(uint64_t seq) { seqs_[cluster_.Send(AnyNode(), AddOne(seq))] = seq; }
  // Drops some stored write results. The results to drop are chosen from the state of `node`, which
  // may be stale, for example if `node` is a former leader.
  void DropAt(const NodeId& node) {
    const kv::WriterSet& clients = cluster_.node(node).machine().writers().clients();
    for (const protocol::WriteId& id : kv::ChooseEvictionWriteIds(clients, 1 + Below(300))) {
      cluster_.Send(node, protocol::WriteRequest{protocol::Txn(), id});
    }
  }
  void Disturb() {
    const NodeId node = AnyNode();
    if (Below(2) == 0) {
      cluster_.Kill(node);
      return cluster_.Restart(node);
    }
    std::vector<NodeId> others = {"n1", "n2", "n3"};
    std::erase(others, node);
    cluster_.Partition({{node}, others});
  }

  Cluster cluster_;
  const RegisteredClient client_;
  std::map<int64_t, uint64_t> seqs_;  // by msg_id
};

TEST_P(EvictedWriteResults, NoWriteHappensTwiceAndNoAcknowledgedWriteIsLost) {
  uint64_t next = 0;
  for (int round = 0; round < 30; ++round) {
    for (uint64_t i = 0; i < kWritesPerRound; ++i) Send(next++);
    for (int i = 0; i < 20; ++i) Send(Below(next));
    DropAt(AnyNode());
    cluster_.AdvanceTime(static_cast<int64_t>(Below(5)));
    if (Below(3) == 0) Disturb();
    cluster_.AdvanceTime(static_cast<int64_t>(Below(1'000)));
    cluster_.Heal();
  }
  cluster_.AdvanceTime(15'000);

  const kv::StateMachine& state = cluster_.node("n1").machine();
  int forgotten = 0;
  for (const auto& [msg_id, seq] : seqs_) {
    const std::string_view count = state.Get(Concat(seq)).value_or("0");
    ASSERT_TRUE(count == "0" || count == "1") << seq;
    const protocol::ReplyBody* const answer = cluster_.FindReplyBody(msg_id);
    if (answer == nullptr) continue;
    ASSERT_TRUE(count == "1" || !std::holds_alternative<protocol::TxnOk>(*answer)) << seq;
    forgotten += AsError(*answer).reason == protocol::Reason::kOutcomeForgotten ? 1 : 0;
  }
  EXPECT_GT(forgotten, 0);
  for (const char* node : {"n2", "n3"}) {
    EXPECT_EQ(cluster_.node(node).machine().Hash(), state.Hash()) << node;
  }
  EXPECT_TRUE(std::holds_alternative<protocol::TxnOk>(cluster_.Ask("n2", AddOne(next))));
}

INSTANTIATE_TEST_SUITE_P(Seeds, EvictedWriteResults, ::testing::Range(uint64_t{1}, uint64_t{7}));

}  // namespace
}  // namespace tidemark::server::testing
