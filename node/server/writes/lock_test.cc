// The recipes for a lock (docs/locks.md), under the schedules that break simpler ones.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "gtest/gtest.h"
#include "node/server/testing/queries.h"

namespace tidemark::server::testing {

using protocol::ChangesRequest;
using protocol::Reason;
using protocol::Reply;
using protocol::RequestBody;
using protocol::WriteRequest;

namespace {

class LockRecipe : public Queries {
 protected:
  LockRecipe() { cluster_.Write("n2", "x", "0"); }  // registers n2's writer

  static RequestBody Acquire(const char* owner, uint64_t version = 0,
                             std::optional<protocol::WriteId> once = {}) {
    return WriteRequest{
        protocol::Write{JsonString("lock"), JsonString(owner), {.index = version}, 10'000}, once};
  }
  uint64_t Hold() { return CommitIndexOf(cluster_.Ask("n1", Acquire("holder"))); }
  uint64_t Release(uint64_t version) {
    const RequestBody release =
        WriteRequest{protocol::Delete{JsonString("lock"), {.index = version}}};
    return cluster_.AskInSession("n1", release).session.value().index;
  }
  protocol::Session PositionAt(const NodeId& node) {
    return ChangesIn(cluster_.Ask(node, ChangesRequest{{.key = JsonString("lock")}})).since;
  }
  // Follows the lock's changes until it is deleted or expires. Returns the index of that change, or
  // 0 if nothing changes for `wait_ms`.
  uint64_t AwaitRelease(protocol::Session since, int64_t wait_ms = 1'000) {
    while (true) {
      const ChangesRequest request{.watch = {.key = JsonString("lock"), .since = since},
                                   .max_wait = Duration::Millis(wait_ms)};
      const protocol::ChangePage page = ChangesIn(cluster_.Ask("n3", request));
      if (page.changes.empty()) return 0;
      const auto frees = [](const protocol::Change& one) {
        return one.kind != protocol::Change::Kind::kWrite;
      };
      const auto found = std::ranges::find_if(page.changes, frees);
      if (found != page.changes.end()) return found->index;
      since = page.since;
    }
  }
  void ExpectSeenFromPositionOnly(const protocol::Session& position, const Reply& refusal,
                                  uint64_t released) {
    ASSERT_EQ(AsError(refusal.body).reason, Reason::kIndexMismatch);
    ASSERT_EQ(AwaitRelease(refusal.session.value()), 0u) << "the token is later than the release";
    EXPECT_EQ(AwaitRelease(position), released);
    EXPECT_NE(CommitIndexOf(cluster_.Ask("n2", Acquire("waiter"))), 0u);
  }
};

// The client sends its request once. The first answer is lost, so n2 asks the leader again.
TEST_F(LockRecipe, ShowsAReleaseBeforeTheNodeRepeatsTheRequest) {
  const uint64_t held = Hold();
  cluster_.AdvanceTime(100);
  const protocol::Session position = PositionAt("n2");
  cluster_.should_drop = [](const PeerMessage& message) { return message.header.to.id == "n2"; };
  const int64_t request = cluster_.Send("n2", Acquire("waiter"), std::nullopt);
  cluster_.AdvanceTime(10);
  const uint64_t released = Release(held);
  cluster_.AdvanceTime(190);
  DropEntriesToN2();
  AwaitReply(request, 1'000);
  cluster_.should_drop = nullptr;
  ASSERT_NE(cluster_.FindReply(request), nullptr);
  ExpectSeenFromPositionOnly(position, Reply(*cluster_.FindReply(request)), released);
}

TEST_F(LockRecipe, ShowsAReleaseBeforeTheClientRetries) {
  const RequestBody request = Acquire("waiter", 0, RegisterClient("n1").Id(1));
  const uint64_t held = Hold();
  const protocol::Session position = PositionAt("n1");
  cluster_.AskInSession("n1", request);
  const uint64_t released = Release(held);
  ExpectSeenFromPositionOnly(position, cluster_.AskInSession("n1", request), released);
}

TEST_F(LockRecipe, WaitsThroughRenewalsUntilTheLockExpires) {
  const uint64_t held = Hold();
  const protocol::Session position = PositionAt("n2");
  cluster_.AdvanceTime(6'000);
  const int64_t renewed_at = cluster_.now_ms();
  ASSERT_NE(CommitIndexOf(cluster_.Ask("n1", Acquire("holder", held))), 0u);
  EXPECT_NE(AwaitRelease(position, 20'000), 0u);
  EXPECT_GE(cluster_.now_ms() - renewed_at, 10'000);
}

TEST_F(LockRecipe, TellsARetryThatItHoldsTheLock) {
  const RequestBody request = Acquire("holder", 0, RegisterClient("n1").Id(1));
  const uint64_t held = CommitIndexOf(cluster_.Ask("n1", request));
  ASSERT_NE(held, 0u);
  cluster_.AdvanceTime(2'000);
  EXPECT_EQ(CommitIndexOf(cluster_.Ask("n2", request)), held)
      << "the fencing token is the first one";
}

TEST_F(LockRecipe, FencesOffAHolderThatHasStalled) {
  const auto write_under = [this](uint64_t version, const char* value) {
    return cluster_.Ask(
        "n2", WriteRequest{protocol::Txn{
                  {{protocol::TxnOp::Kind::kWrite, "x", value},
                   {protocol::TxnOp::Kind::kIfIndex, JsonString("lock"), Concat(version)}}}});
  };
  const uint64_t stalled = Hold();
  cluster_.AdvanceTime(10'100);
  const uint64_t next = CommitIndexOf(cluster_.Ask("n3", Acquire("waiter")));
  ASSERT_GT(next, stalled);
  write_under(next, "1");
  EXPECT_EQ(AsError(write_under(stalled, "2")).mod_index, next);
  EXPECT_EQ(AsError(cluster_.Ask("n1", Acquire("holder", stalled))).mod_index, next);
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "x")), "1");
}

}  // namespace
}  // namespace tidemark::server::testing
