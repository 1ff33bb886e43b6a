// Random writes, reads and polls at a follower and a chain of replicas, while feeds stall and
// break. The model is the list of the writes to one key.
#include <map>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "node/replica/testing/replica_fixture.h"

namespace tidemark::replica::testing {
namespace {

class ReadModel : public ReplicaFixture, public ::testing::WithParamInterface<int> {
 protected:
  struct Call {
    NodeId at;
    protocol::RequestBody body;
    Token token;
    Time sent;
    Time answered = Time::Never();
    int64_t number = 0;
  };

  bool OneIn(int64_t n) { return random_.Between(1, n) == 1; }

  void Invoke(const NodeId& at) {
    Call call{at, WriteOf("x", Concat(calls_.size())), OneIn(2) ? newest_ : Token(), fleet_.now()};
    protocol::ReadBounds bounds;
    if (!OneIn(3)) bounds = StalenessWithin(OneIn(2) ? 0 : random_.Between(1, 60));
    if (OneIn(4)) bounds.if_behind = static_cast<protocol::IfBehind>(random_.Between(0, 2));
    const int64_t kind = random_.Between(1, 4);
    if (kind == 1) call.body = ReadOf("x", bounds);
    if (kind >= 3) {
      call.body = ChangesRequestFor("x", OneIn(2) ? newest_ : Token(), OneIn(4) ? 0 : 30, bounds);
    }
    call.number = Send(at, call.body, call.token);
    calls_.push_back(call);
    TakeAnswers();
  }

  // Returns whether all have come.
  bool TakeAnswers() {
    bool all = true;
    for (Call& call : calls_) {
      if (call.answered != Time::Never()) continue;
      const protocol::Reply* const reply = fleet_.FindReply(call.number);
      all = all && reply != nullptr;
      if (reply != nullptr) call.answered = fleet_.now();
      if (reply != nullptr && reply->session) newest_ = reply->session;
    }
    return all;
  }

  void DrawFault() {
    fleet_.should_hold_reply = nullptr;
    if (OneIn(4)) HoldPages();
    fleet_.delay_ms = random_.Between(1, 8);
    cluster_.SlowDownLink("n1", "n2", Duration::Millis(random_.Between(0, 15)));
    if (OneIn(8)) fleet_.Disconnect(OneIn(2) ? "r1" : "r2");
  }

  // The lowest index at which `read` may be served.
  uint64_t Floor(const Call& read, const protocol::ReadBounds& bounds) const {
    uint64_t floor = read.token ? read.token->index : 0;
    for (const auto& [index, write] : writes_) {
      if (bounds.max_staleness && write->answered < read.sent - *bounds.max_staleness &&
          Is<protocol::WriteOk>(*fleet_.FindReply(write->number))) {
        floor = std::max(floor, index);
      }
    }
    return floor;
  }

  void CheckPoll(const Call& call, const protocol::ChangePage& page) const {
    const auto& poll = std::get<protocol::ChangesRequest>(call.body);
    std::vector<uint64_t> reported, expected;
    for (const protocol::Change& change : page.changes) reported.push_back(change.index);
    bool has_begun = false;
    for (const auto& [index, write] : writes_) {
      if (poll.watch.since) {
        has_begun = index > poll.watch.since->index;
      } else if (!has_begun && index > Floor(call, {})) {
        has_begun =
            (!reported.empty() && index == reported[0]) || (write > &call && write->at == call.at);
      }
      if (has_begun && index <= page.since.index) expected.push_back(index);
    }
    EXPECT_EQ(reported, expected);
    if (!page.complete) return;
    EXPECT_GE(page.since.index, Floor(call, poll.bounds));
    EXPECT_TRUE(!reported.empty() || call.answered >= call.sent + poll.max_wait);
  }

  Random random_{static_cast<uint64_t>(GetParam())};
  std::vector<Call> calls_;
  Token newest_;
  std::map<uint64_t, const Call*> writes_;  // by index
};

TEST_P(ReadModel, EachReplyFitsTheWrites) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n2", "n3"}});
  StartAndAwaitReady({.name = "r2", .upstreams = {"r1"}, .change_history_bytes = 100});
  StartAndAwaitReady({.name = "r3", .upstreams = {"r1"}, .prefix = JsonString("other")});
  const protocol::Session start = Ask("n1", ReadOf("x")).session.value();
  for (int round = 0; round < 120; ++round) {
    if (OneIn(10)) DrawFault();
    const NodeId at =
        OneIn(3) ? Concat("n", random_.Between(1, 2)) : Concat("r", random_.Between(1, 3));
    do Invoke(at);
    while (!OneIn(3));
    fleet_.AdvanceUntil([&] { return TakeAnswers(); }, random_.Between(0, 20));
  }
  fleet_.should_hold_reply = nullptr;
  ASSERT_TRUE(fleet_.AdvanceUntil([&] { return TakeAnswers(); }, 5'000));

  for (const protocol::Change& change :
       ChangesIn(Ask("n1", ChangesRequestFor("x", start)).body).changes) {
    writes_[change.index] = &calls_.at(std::stoul(change.value));
  }
  size_t refused = 0;
  for (const Call& call : calls_) {
    SCOPED_TRACE(Concat("call ", &call - calls_.data(), " at ", call.at));
    const protocol::Reply& reply = *fleet_.FindReply(call.number);
    refused += Is<protocol::Error>(reply) ? 1 : 0;
    if (Is<protocol::ChangesOk>(reply)) CheckPoll(call, ChangesIn(reply.body));
    if (!Is<protocol::RywReadOk>(reply)) continue;
    const uint64_t index = reply.session.value().index;
    EXPECT_GE(index, Floor(call, std::get<protocol::RywReadRequest>(call.body).bounds));
    const auto next = writes_.upper_bound(index);
    EXPECT_EQ(FormatItems(reply.body),
              Concat(next == writes_.begin() ? 0 : std::prev(next)->second - calls_.data()));
  }
  EXPECT_LT(refused, calls_.size() / 5);
}

INSTANTIATE_TEST_SUITE_P(Seeds, ReadModel, ::testing::Range(0, 10));

}  // namespace
}  // namespace tidemark::replica::testing
