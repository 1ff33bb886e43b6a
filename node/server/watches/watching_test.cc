// Promises of docs/watching.md that hold for scans and changes alike, and its recipe for following
// a prefix.
#include <cstdint>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/server/testing/queries.h"

namespace tidemark::server::testing {

using protocol::ChangesOk;
using protocol::ChangesRequest;
using protocol::IfBehind;
using protocol::ReadBounds;
using protocol::Reason;
using protocol::ReplyBody;
using protocol::RequestBody;
using protocol::RywReadRequest;
using protocol::ScanOk;
using protocol::ScanRequest;
using protocol::WriteRequest;

namespace {

class Watching : public Queries {
 protected:
  // A scan and a request for changes, which both list what is written to "a" from now on.
  std::vector<RequestBody> ListingsWith(const ReadBounds& bounds, uint64_t index = 0) const {
    ChangesRequest changes = ChangesRequestFor("a", start_, 0, bounds);
    changes.last_write_index = Index(index);
    return {ScanRequest{.selection = protocol::Scan{.prefix = JsonString("a")},
                        .last_write_index = Index(index),
                        .bounds = bounds},
            changes};
  }
  int64_t MsUntilError(RequestBody request, Reason reason) {
    const int64_t sent = cluster_.now_ms();
    ExpectUnavailable(cluster_.Ask("n2", std::move(request)), reason);
    return cluster_.now_ms() - sent;
  }
  void LoseAllQuestions() {
    cluster_.should_drop = [](const PeerMessage& message) {
      return std::holds_alternative<PeerRequest>(message.body);
    };
  }

  const protocol::Session start_ = CurrentPosition();
};

TEST_F(Watching, ABoundShowsTheWritesOfOthersAtALaggingFollower) {
  DropEntriesToN2();
  Set("a", "1");
  cluster_.AdvanceTime(200);
  for (const RequestBody& request : ListingsWith({})) {
    EXPECT_EQ(FormatItems(cluster_.Ask("n2", request)), "") << "without a bound";
  }
  for (const int64_t bound_ms : {0, 100}) {
    for (const RequestBody& request : ListingsWith(StalenessWithin(bound_ms))) {
      EXPECT_EQ(FormatItems(cluster_.Ask("n2", request)), R"("a"=1 )") << bound_ms;
    }
  }
}

TEST_F(Watching, IfBehindPreventsForwardingOfListings) {
  DropEntriesToN2();
  const uint64_t index = Set("a", "1").index;
  cluster_.on_send = [](const PeerMessage& message) {
    EXPECT_FALSE(IsPeerRequest<ForwardRead>(message));
  };
  for (const RequestBody& request : ListingsWith({{}, IfBehind::kFail}, index)) {
    EXPECT_EQ(MsUntilError(request, Reason::kBehind), 0);
  }
  for (const RequestBody& request : ListingsWith({{}, IfBehind::kWait}, index)) {
    EXPECT_EQ(MsUntilError(request, Reason::kBehind), 10'000);
  }
}

TEST_F(Watching, RepliesRepeatTheirBounds) {
  for (const IfBehind choice : {IfBehind::kWait, IfBehind::kRedirect}) {
    const ReadBounds bounds = StalenessWithin(100, choice);
    const std::vector<RequestBody> requests = ListingsWith(bounds);
    EXPECT_EQ(std::get<ScanOk>(cluster_.Ask("n2", requests[0])).bounds, bounds);
    EXPECT_EQ(std::get<ChangesOk>(cluster_.Ask("n2", requests[1])).bounds, bounds);
    RywReadRequest missing = GetWithBounds(bounds);
    missing.key = "y";
    EXPECT_EQ(AsError(cluster_.Ask("n2", missing)).bounds, bounds);
  }
}

TEST_F(Watching, StaleComesAfterTwoElectionTimeoutsAndTheRequestsOwnWait) {
  LoseAllQuestions();
  RywReadRequest read = GetWithBounds(StalenessWithin(1'000));
  EXPECT_EQ(MsUntilError(read, Reason::kStale), 500);
  read.max_wait = Duration::Millis(700);
  EXPECT_EQ(MsUntilError(read, Reason::kStale), 1'200);
  EXPECT_EQ(MsUntilError(GetWithBounds(StalenessWithin(0)), Reason::kTimedOut), 10'000)
      << "as long as a read";
}

TEST_F(Watching, ANodeAsksFourTimesWithinTheBoundForFiveSeconds) {
  int questions = 0;
  cluster_.on_send = [&](const PeerMessage& message) {
    if (IsPeerRequest<ReadIndexRequest>(message)) ++questions;
  };
  cluster_.Ask("n2", GetWithBounds(StalenessWithin(1'000)));
  cluster_.AdvanceTime(10'000);
  cluster_.on_send = nullptr;
  EXPECT_EQ(questions, 20);
}

// The node's clock may be a tenth too slow, so only 180 ms of a bound of 200 ms count.
TEST_F(Watching, CompleteAllowsTenPercentClockDrift) {
  const auto is_complete_after = [this](int64_t delay_ms) {
    DelayReplies<ReadIndexReply>(delay_ms);
    const ReplyBody reply =
        cluster_.Ask("n2", ChangesRequestFor("a", {}, 0, StalenessWithin(200, IfBehind::kWait)));
    cluster_.AdvanceTime(6'000);
    return ChangesIn(reply).complete;
  };
  EXPECT_TRUE(is_complete_after(170));
  EXPECT_FALSE(is_complete_after(185));
}

TEST_F(Watching, AChangeHasTheVersionAndThePositionOfItsEntry) {
  const protocol::Session first = Set("a1", "1");
  const protocol::Session second = Set("a2", "2");
  ChangesRequest request = ChangesRequestFor("a", start_);
  request.watch.meta = request.watch.keys_only = true;
  const auto write = protocol::Change::Kind::kWrite;
  const std::vector<protocol::Change> expected = {
      {first.index, write, JsonString("a1"), "", first},
      {second.index, write, JsonString("a2"), "", second}};
  EXPECT_EQ(ChangesIn(cluster_.Ask("n1", request)).changes, expected);
  EXPECT_EQ(FormatItems(cluster_.Ask("n1", ChangesRequestFor("a", first))), R"("a2"=2 )");
}

// Keys change on both sides of the scan between its pages, and each request goes to another node.
TEST_F(Watching, ACopyOfAPrefixBecomesAStateOfTheCluster) {
  for (const char* key : {"a1", "a2", "a3", "a4"}) Set(key, "0");
  const std::vector<NodeId> nodes = {"n1", "n2", "n3"};
  std::map<std::string, std::string> copy;
  ScanRequest scan{protocol::Scan{.prefix = JsonString("a"), .limit = 1}};
  std::string& after = std::get<protocol::Scan>(scan.selection).after;
  std::vector<protocol::Session> pages;
  do {
    const auto session = pages.empty() ? std::nullopt : std::optional(pages.back());
    const auto ok =
        std::get<ScanOk>(cluster_.AskInSession(nodes[pages.size() % 3], scan, session).body);
    for (const protocol::PageItem& item : ok.page.items) copy[item.key] = item.value;
    pages.push_back(ok.since);
    after = ok.page.next_key;
    if (pages.size() == 1) cluster_.Ask("n1", WriteRequest{protocol::Delete{JsonString("a1")}});
    Set("a3", Concat(pages.size()));
    Set("a0", Concat(pages.size()));
  } while (!after.empty());

  ChangesRequest changes = ChangesRequestFor("a", pages.front());
  changes.watch.limit = 1;
  const uint64_t last = CurrentPosition().index;
  for (size_t turn = 0; changes.watch.since->index < last; ++turn) {
    ASSERT_LT(turn, 100u);
    const protocol::ChangePage page = ChangesIn(cluster_.Ask(nodes[turn % 3], changes));
    for (const protocol::Change& change : page.changes) {
      copy[change.key] = change.value;
      if (change.kind != protocol::Change::Kind::kWrite) copy.erase(change.key);
    }
    changes.watch.since = page.since;
  }
  std::string listed;
  for (const auto& [key, value] : copy) ConcatTo(&listed, key, "=", value, " ");
  EXPECT_EQ(listed, R"("a0"=4 "a2"=0 "a3"=4 "a4"=0 )");
}

}  // namespace
}  // namespace tidemark::server::testing
