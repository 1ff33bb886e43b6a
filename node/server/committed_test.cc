// Tests which entries a node knows to be committed when it starts, and what it serves then.
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "node/server/server.h"
#include "node/server/testing/cluster.h"
#include "node/server/testing/sessions.h"
#include "protocol/requests.h"

namespace tidemark::server {

using protocol::ClientRequest;
using protocol::Reason;
using protocol::RywReadRequest;

namespace {

using testing::AsError;
using testing::ValueOf;

class Committed : public testing::Sessions {
 protected:
  // Stops all nodes and restarts only n1.
  void RestartAlone() {
    for (const char* node : {"n1", "n2", "n3"}) cluster_.Kill(node);
    cluster_.Restart("n1");
  }
};

TEST_F(Committed, EntriesAreServedBeforeThereIsALeader) {
  cluster_.disk("n1").stores_commit_hints = true;
  cluster_.Write("n1", "x", "1");
  cluster_.AdvanceTime(200);
  const Index applied = cluster_.node("n1").applied_index();
  RestartAlone();
  EXPECT_GE(cluster_.node("n1").applied_index().Next(), applied);
  EXPECT_EQ(ValueOf(cluster_.RywRead("n1", "x", 0)), "1");
}

TEST_F(Committed, EntriesAreNotKnownWithoutAHint) {
  cluster_.Write("n1", "x", "1");
  cluster_.AdvanceTime(200);
  RestartAlone();
  EXPECT_EQ(cluster_.node("n1").applied_index(), Index());
}

// The other nodes have more of the leader's log on disk than the leader itself.
TEST_F(Committed, HintCoversOnlyDurableEntries) {
  cluster_.HangDisk("n1");
  cluster_.Write("n1", "x", "1");
  EXPECT_GT(cluster_.node("n1").raft().commit_index(), cluster_.node("n1").raft().durable_index());
}

raft::EntryRef ConfigurationOf(uint32_t cluster, uint64_t index) {
  const raft::Configuration configuration{ClusterId(cluster), {Member{"n1", Incarnation(1)}}, {}};
  return std::make_shared<raft::Entry>(
      raft::Entry{{Term(index), Index(index)},
                  raft::ConfigurationEntry{configuration, raft::TermStamp(7), {}}});
}

// n1 was the only survivor of cluster 0xa, and became cluster 0xb. It has committed its log, but
// applies one entry in each step. A session of 0xb with an index that is not committed is invented.
TEST(ForcedCluster, ValidatesTokensAgainstTheCommittedLog) {
  Options options;
  options.mode = Mode::kServe;
  options.applied_bytes_per_step = 1;
  RecoveredState recovered;
  for (uint64_t index = 1; index < 9; ++index) {
    recovered.log.push_back(ConfigurationOf(0xa, index));
  }
  recovered.log.push_back(ConfigurationOf(0xb, 9));
  recovered.hard_state = {Term(9), {}};
  const StartParameters start{{{"n1", Incarnation(1)}, {"n1"}, raft::BootId(1)}, 1, 1};
  Server server(options, start, std::move(recovered), Time{});
  std::vector<Input> inputs;
  while (server.raft().commit_index() < Index(10)) {
    inputs = {BatchPersisted{server.Step(Time{1}, inputs).batch_number}};
  }
  inputs = {ClientRequest{{"c1", 1, true}, RywReadRequest{"x"}, protocol::Session{0xb, 99, 10, 7}}};
  const Output& out = server.Step(Time{1}, inputs);
  ASSERT_LT(server.applied_index(), Index(9));
  ASSERT_EQ(out.replies.size(), 1u);
  EXPECT_EQ(AsError(out.replies[0].body).reason, Reason::kTokenFromFuture);
}

}  // namespace
}  // namespace tidemark::server
