// Puts all disks back to an old copy at once. Raft guarantees nothing in that case, but sessions
// that saw the lost history must be refused, even when the new history has reached their term and
// index.
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "node/server/testing/cluster.h"

namespace tidemark::simulation {
namespace {

using server::testing::Cluster;
using Tokens = std::vector<protocol::Session>;

class Restored {
 public:
  explicit Restored(uint64_t seed) : cluster_({.seed = seed}), random_(seed) {}

  // Writes and reads in a session of its own, and adds the tokens that it gets to `given`.
  void Work(const std::string& what, int operations, Tokens* given) {
    std::optional<protocol::Session> token;
    for (int i = 0; i < operations; ++i) {
      const std::string key = Concat(random_.Between(1, 5));
      protocol::RequestBody body = protocol::ReadRequest{key};
      if (i % 3 == 0) {
        body = protocol::WriteRequest{protocol::Write{key, Concat(what, i)}, {}};
      }
      if (i % 3 == 1) body = protocol::RywReadRequest{key, {}, true, {}};
      const protocol::Reply reply = cluster_.AskInSession(AnyNode(), std::move(body), token);
      if (!reply.session) continue;
      token = reply.session;
      given->push_back(*token);
    }
  }

  void ChangeLeader() {
    const NodeId old = cluster_.leader();
    cluster_.Kill(old);
    ASSERT_TRUE(cluster_.AdvanceUntil([&] { return !cluster_.leader().empty(); }));
    cluster_.Restart(old);
    cluster_.AdvanceTime(1'000);
  }

  uint64_t Term() {
    cluster_.AdvanceUntil([&] { return !cluster_.leader().empty(); });
    return cluster_.node(cluster_.leader()).raft().term().value();
  }

  // Sends every kind of request that can carry `token` to every node.
  std::vector<protocol::Reply> Present(const protocol::Session& token) {
    std::vector<protocol::Reply> replies;
    for (const char* node : {"n1", "n2", "n3"}) {
      for (const bool prefer_follower : {false, true}) {
        replies.push_back(cluster_.AskInSession(
            node, protocol::RywReadRequest{"1", {}, prefer_follower, {}}, token));
      }
      replies.push_back(cluster_.AskInSession(node, protocol::ReadRequest{"1"}, token));
      replies.push_back(cluster_.AskInSession(
          node, protocol::WriteRequest{protocol::Write{"9", Concat(++writes_)}, {}}, token));
    }
    return replies;
  }

  Cluster& cluster() { return cluster_; }

 private:
  NodeId AnyNode() { return Concat("n", random_.Between(1, 3)); }

  Cluster cluster_;
  Random random_;
  int writes_ = 0;
};

bool Refused(const protocol::Reply& reply) {
  const auto* error = std::get_if<protocol::Error>(&reply.body);
  return error != nullptr && error->code == protocol::ErrorCode::kPreconditionFailed &&
         (error->reason == protocol::Reason::kTokenLostHistory ||
          error->reason == protocol::Reason::kTokenFromFuture) &&
         !reply.session;
}

bool Taken(const protocol::Reply& reply) {
  const auto* error = std::get_if<protocol::Error>(&reply.body);
  const bool missing = error != nullptr && error->code == protocol::ErrorCode::kKeyMissing;
  return (error == nullptr || missing) && reply.session.has_value();
}

class RestoredDisks : public testing::TestWithParam<uint64_t> {};

// `behind`: how many operations the new history has when the tokens are used.
void RunOnce(uint64_t seed, int behind) {
  Restored run(seed);
  Tokens kept;
  run.Work("1", 12, &kept);
  const Cluster::DiskCopies copy = run.cluster().CopyDisks();

  Tokens lost;
  run.Work("2", 12, &lost);
  for (int leaders = 0; leaders < 3; ++leaders) {
    run.ChangeLeader();
    run.Work("3", 12, &lost);
  }
  const uint64_t term = run.Term();

  run.cluster().RestoreDisks(copy);
  Tokens others;
  while (run.Term() < term) {
    run.Work("4", 3, &others);
    run.ChangeLeader();
  }
  run.Work("5", behind, &others);
  if (behind > 60) {
    ASSERT_GT(others.back().index, lost.back().index);
  }

  for (const protocol::Session& token : lost) {
    for (const protocol::Reply& reply : run.Present(token)) {
      ASSERT_TRUE(Refused(reply)) << "seed " << seed << ", index " << token.index << " of term "
                                  << token.term << " is taken";
    }
  }
  for (const Tokens* good : {&kept, &others}) {
    for (const protocol::Session& token : *good) {
      for (const protocol::Reply& reply : run.Present(token)) {
        ASSERT_TRUE(Taken(reply)) << "seed " << seed << ", index " << token.index << " of term "
                                  << token.term << " is refused";
      }
    }
  }
}

TEST_P(RestoredDisks, TokensOfWhatWasLostAreRefusedByEverybody) { RunOnce(GetParam(), 120); }
TEST_P(RestoredDisks, AlsoWhereTheNewHistoryIsShorter) { RunOnce(GetParam(), 3); }

INSTANTIATE_TEST_SUITE_P(Seeds, RestoredDisks, testing::Range<uint64_t>(1, 21));

}  // namespace
}  // namespace tidemark::simulation
