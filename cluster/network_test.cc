#include "cluster/network.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace tidemark::cluster {
namespace {

using Strings = std::vector<std::string>;

constexpr Time At(int64_t ms) { return Time{ms * 1000}; }

class NetworkTest : public ::testing::Test {
 protected:
  // Returns all messages that arrive until then, in order.
  Strings Arrived(int64_t ms) {
    Strings lines;
    while (auto delivery = network_.TakeDue(At(ms))) lines.push_back(delivery->line);
    return lines;
  }
  void Send(const std::string& from, const std::string& to, const std::string& line, int64_t ms) {
    network_.Send(from, to, line, At(ms));
  }
  void Apply(const Fault& fault) { network_.Apply(fault, At(0)); }

  Network network_{Duration::Millis(1)};
};

TEST_F(NetworkTest, DeliversAfterTheDelay) {
  Send("n1", "n2", "a", 10);
  EXPECT_EQ(network_.NextDeliveryTime(), At(11));
  EXPECT_EQ(Arrived(10), Strings{});
  EXPECT_EQ(Arrived(11), Strings{"a"});
  EXPECT_EQ(network_.NextDeliveryTime(), Time::Never());
}

TEST_F(NetworkTest, HeldMessagesArriveInOrderWhenReleased) {
  Send("n1", "n2", "in flight", 0);
  Apply(Hold{{"n1", "n2"}});
  Send("n1", "n2", "second", 0);
  Send("n2", "n1", "back", 0);
  EXPECT_EQ(Arrived(5), Strings{"back"});
  Apply(Release{{"n1", "n2"}});
  Apply(Hold{{"n1", "n2"}});
  Send("n1", "n2", "third", 5);
  EXPECT_EQ(Arrived(10), (Strings{"in flight", "second"}));
}

TEST_F(NetworkTest, LaterMessagesOvertakeHeldOnes) {
  Apply(Hold{{"n1", "n2"}});
  Send("n1", "n2", "old", 0);
  EXPECT_EQ(Arrived(5), Strings{});
  Apply(Overtake{{"n1", "n2"}});
  Send("n1", "n2", "new", 5);
  EXPECT_EQ(Arrived(10), Strings{"new"});
  Apply(Release{});
  EXPECT_EQ(Arrived(10), Strings{"old"});
}

TEST_F(NetworkTest, AnInterceptedMessageSurvivesACutThatEndsBeforeItArrives) {
  Apply(Drop{"n1", "n2"});
  network_.InterceptNext(Link{"n1", "n2"});
  EXPECT_FALSE(network_.HasIntercepted({"n1", "n2"}));
  Send("n1", "n2", "first", 0);
  Send("n1", "n2", "second", 0);
  EXPECT_TRUE(network_.HasIntercepted({"n1", "n2"}));
  Apply(Heal{});
  EXPECT_EQ(Arrived(5), Strings{"first"});
}

TEST_F(NetworkTest, OrdersByTimeThenBySending) {
  Apply(Delay{Duration::Millis(5), {"n1", "n3"}});
  Send("n1", "n3", "late", 0);
  Send("n2", "n1", "first", 0);
  Send("n1", "n2", "second", 0);
  Send("n3", "n1", "third", 4);
  EXPECT_EQ(Arrived(10), (Strings{"first", "second", "late", "third"}));
}

TEST_F(NetworkTest, ALinkIsFirstInFirstOutThoughItsDelayShrinks) {
  Apply(Delay{Duration::Millis(10), {"n1", "n2"}});
  Send("n1", "n2", "a", 0);
  Apply(Delay{Duration::Millis(1)});
  Send("n1", "n2", "b", 1);
  Send("n2", "n1", "other way", 1);
  EXPECT_EQ(Arrived(9), Strings{"other way"});
  EXPECT_EQ(Arrived(10), (Strings{"a", "b"}));
}

TEST_F(NetworkTest, APartitionLosesWhatIsSentAcrossIt) {
  Apply(Partition{{{"n1"}, {"n2", "n3"}}});
  Send("n1", "n2", "lost", 0);
  Send("n2", "n3", "inside", 0);
  Apply(Heal{});
  Send("n1", "n2", "healed", 1);
  EXPECT_EQ(Arrived(10), (Strings{"inside", "healed"}));
}

TEST_F(NetworkTest, APartitionLosesWhatWouldArriveDuringIt) {
  Send("n1", "n2", "in flight", 0);
  Apply(Partition{{{"n1"}}});
  EXPECT_EQ(Arrived(1), Strings{});
  Apply(Heal{});
  EXPECT_EQ(Arrived(10), Strings{}) << "it must not come back";
}

TEST_F(NetworkTest, WhatArrivesAfterTheHealingArrives) {
  Apply(Delay{Duration::Millis(10)});
  Send("n1", "n2", "slow", 0);
  Apply(Partition{{{"n1"}}});
  EXPECT_EQ(Arrived(5), Strings{});
  Apply(Heal{});
  EXPECT_EQ(Arrived(10), Strings{"slow"});
}

TEST_F(NetworkTest, NamesInNoGroupAreOneGroup) {
  Apply(Partition{{{"n1"}}});
  Send("n2", "n3", "rest", 0);
  Send("n3", "n1", "lost", 0);
  EXPECT_EQ(Arrived(1), Strings{"rest"});
}

TEST_F(NetworkTest, ANewPartitionReplacesTheOld) {
  Apply(Partition{{{"n1"}}});
  Apply(Partition{{{"n2"}}});
  Send("n1", "n3", "a", 0);
  EXPECT_EQ(Arrived(1), Strings{"a"});
}

TEST_F(NetworkTest, ADropIsOneWay) {
  Apply(Drop{"n1", "n2"});
  Send("n1", "n2", "lost", 0);
  Send("n2", "n1", "back", 0);
  EXPECT_EQ(Arrived(1), Strings{"back"});
  Apply(Heal{});
  Send("n1", "n2", "there", 1);
  EXPECT_EQ(Arrived(2), Strings{"there"});
}

TEST_F(NetworkTest, OnlyAFaultThatNamesItsLinkConcernsAService) {
  network_.faults().AddService("lin-kv");
  Apply(Partition{{{"n1"}}});
  Apply(Hold{});
  Apply(Drop{"n2", "lin-kv"});
  Send("n1", "lin-kv", "passes", 0);
  Send("n2", "lin-kv", "lost", 0);
  EXPECT_EQ(Arrived(1), Strings{"passes"});
}

TEST_F(NetworkTest, MessagesOfPeersWaitForANodeThatStarts) {
  network_.faults().AddService("lin-kv");
  network_.BeginNodeStart("n2");
  Send("n1", "n2", "first", 0);
  Send("lin-kv", "n2", "of a service", 0);
  EXPECT_EQ(Arrived(5), Strings{"of a service"});
  Send("n1", "n2", "second", 5);
  network_.EndNodeStart("n2");
  EXPECT_EQ(Arrived(6), (Strings{"first", "second"}));
}

TEST_F(NetworkTest, ANodeThatNeedsItsPeersToStartGetsTheirMessagesInTheEnd) {
  network_.BeginNodeStart("n2");
  Send("n1", "n2", "a", 9999);
  EXPECT_EQ(Arrived(10'000), Strings{});
  EXPECT_EQ(network_.NextDeliveryTime(), At(10'000) + Network::kMaxStartWait);
  EXPECT_EQ(Arrived(10'000 + Network::kMaxStartWait.ToMillis()), Strings{"a"});
}

TEST_F(NetworkTest, AHoldThatAReadEndsIsLoggedAsEnded) {
  Apply(HoldEntries{"n2", /*until_read=*/true});
  network_.entry_holds().OnClientRequest("n2",
                                         R"({"src": "c1", "dest": "n2", "body": {"type": "read"}})",
                                         At(10), /*in_real_time=*/false);
  network_.entry_holds().OnClientReply("n2", At(10));
  Arrived(59);
  EXPECT_EQ(network_.faults().periods().at(0).ends_at, Time::Never());
  Arrived(60);
  EXPECT_EQ(network_.faults().periods().at(0).ends_at, At(60));
}

}  // namespace
}  // namespace tidemark::cluster
