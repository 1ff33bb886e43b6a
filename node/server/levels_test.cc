// A command of a kind that the cluster's level does not allow is refused, and is in no log.
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "node/server/server.h"
#include "node/server/testing/sessions.h"

namespace tidemark::server::testing {

using protocol::ClientRequest;
using protocol::Error;
using protocol::ErrorCode;
using protocol::Reply;

namespace {

// n1 alone, in a cluster of level 0. No cluster is: it stands for one that is older than any
// command.
class OldCluster : public ::testing::Test {
 protected:
  explicit OldCluster(raft::FeatureLevel newest = {})
      : server_(OptionsOf(newest), kStart, Old(), Time{}) {
    Step({});
  }

  void Step(std::vector<Input> inputs) {
    for (int i = 0; i < 10; ++i) {
      Output& out = server_.Step(now_, inputs);
      for (Reply& reply : out.replies) replies_.push_back(std::move(reply));
      inputs.clear();
      inputs.emplace_back(BatchPersisted{out.batch_number});
    }
  }

  static Options OptionsOf(raft::FeatureLevel newest) {
    Options options;
    options.raft.newest_level = newest;
    return options;
  }
  static RecoveredState Old() {
    const Member self{"n1", Incarnation(1)};
    const raft::Configuration configuration{ClusterId(9), {self}, Limits(), raft::FeatureLevel()};
    RecoveredState recovered;
    recovered.hard_state = {Term(1), self};
    recovered.log.push_back(std::make_shared<raft::Entry>(raft::Entry{
        {Term(1), Index(1)}, raft::ConfigurationEntry{configuration, raft::TermStamp(7), {}}}));
    return recovered;
  }

  inline static const StartParameters kStart{
      {{"n1", Incarnation(1)}, {"n1"}, raft::BootId(1)}, 1, 1};
  const Time now_{1};
  Server server_;
  std::vector<Reply> replies_;
};

TEST_F(OldCluster, IsSentNoCommandThatItDoesNotKnow) {
  const Index before = server_.raft().log().last_index();
  Step({ClientRequest{{"c1", 1}, Put("1"), {}}});
  ASSERT_EQ(replies_.size(), 1u);
  const Error& error = AsError(replies_[0].body);
  EXPECT_EQ(error.code, ErrorCode::kUnavailable);
  EXPECT_NE(error.text.find("Update the older members"), std::string::npos) << error.text;
  EXPECT_EQ(server_.raft().log().last_index(), before);
}

class RaisedCluster : public OldCluster {
 protected:
  RaisedCluster() : OldCluster(raft::FeatureLevel(1)) {}
};

TEST_F(RaisedCluster, TakesCommands) {
  Step({ClientRequest{{"c1", 1}, Put("1"), {}}});
  ASSERT_EQ(replies_.size(), 1u);
  EXPECT_GT(CommitIndexOf(replies_[0].body), 0u);
  EXPECT_EQ(server_.raft().log().configuration()->level, raft::FeatureLevel(1));
}

}  // namespace
}  // namespace tidemark::server::testing
