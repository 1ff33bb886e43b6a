#include "node/net/clients/read_turns.h"

#include <sys/socket.h>

#include <array>
#include <memory>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/net/clients/client_connections.h"

namespace tidemark::net {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Six connections share one turn. They are never started, so they read nothing.
class TurnsToRead : public ::testing::Test {
 protected:
  TurnsToRead() {
    for (auto& connection : all_) {
      const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
      connection = LineProtocol().make_connection(
          {.owner = &owner_, .fd = fd, .transport = NewPlainTransport(fd)});
    }
  }

  bool Take(size_t client) { return turns_.TryTakeTurn(all_.at(client).get(), /*max_turns=*/1); }
  void End(size_t client) { turns_.EndTurn(all_.at(client).get()); }
  void Leave(size_t client) { turns_.Remove(all_.at(client).get()); }
  void PassSeconds(int seconds) {
    while (seconds-- > 0) turns_.EndExpiredTurns();
  }
  std::vector<int> Waiting() const {
    std::vector<int> waiting;
    for (int client = 0; client < std::ssize(all_); ++client) {
      if (all_[client]->is_awaiting_read_turn()) waiting.push_back(client);
    }
    return waiting;
  }

  std::array<char, 1> buffer_{};
  SharedLimits limits_{Limits()};
  Mailbox core_{1, [] {}};
  ClientCounters counts_;
  EventLoop loop_;
  ClientConnections owner_{{&loop_, buffer_}, {}, {}, &limits_, &core_, &counts_};
  std::array<std::shared_ptr<ServedConnection>, 6> all_;
  ReadTurns turns_;
};

TEST_F(TurnsToRead, PassOnInTheOrderOfArrival) {
  for (const size_t client : {0, 1, 2, 0}) EXPECT_EQ(Take(client), client == 0);
  End(3);
  EXPECT_THAT(Waiting(), ElementsAre(1, 2));
  End(0);
  EXPECT_THAT(Waiting(), ElementsAre(2));
  Leave(1);
  EXPECT_THAT(Waiting(), IsEmpty());
}

TEST_F(TurnsToRead, SkipAClientThatLeftWhileWaiting) {
  for (const size_t client : {0, 1}) Take(client);
  Leave(1);
  End(0);
  EXPECT_TRUE(Take(2));
}

TEST_F(TurnsToRead, SkipAClientThatWasResumedWithoutATurn) {
  for (const size_t client : {0, 1}) Take(client);
  turns_.ResumeAll();
  EXPECT_THAT(Waiting(), IsEmpty());
  End(0);
  EXPECT_TRUE(Take(2));
}

TEST_F(TurnsToRead, ReportAnExpiryOnlyIfOthersHadToWait) {
  for (const bool other_waits : {false, true}) {
    Take(0);
    if (other_waits) {
      for (const size_t client : {1, 2}) Take(client);
    }
    EXPECT_FALSE(turns_.EndExpiredTurns());
    EXPECT_EQ(turns_.EndExpiredTurns(), other_waits);
  }
}

TEST_F(TurnsToRead, LetOnlyARecentRequestOvertake) {
  for (const size_t client : {0, 1, 2, 3, 4, 5}) Take(client);
  PassSeconds(2);
  EXPECT_THAT(Waiting(), ElementsAre(2, 3, 4));
  PassSeconds(1);
  EXPECT_THAT(Waiting(), ElementsAre(3, 4));
}

// The turn of client 0 has expired, and client 1 has the regular turn.
class ExtraTurn : public TurnsToRead {
 protected:
  ExtraTurn() {
    Take(0);
    PassSeconds(2);
    Take(1);
  }
};

TEST_F(ExtraTurn, GoesToOneClientAtATime) {
  for (const size_t client : {2, 3, 4}) EXPECT_EQ(Take(client), client == 2);
  End(1);
  EXPECT_THAT(Waiting(), ElementsAre(4));
}

TEST_F(ExtraTurn, LeavesTheRegularTurnToOthers) {
  Take(2);
  End(1);
  EXPECT_TRUE(Take(3));
}

TEST_F(ExtraTurn, PassesFromAClientThatLeavesToTheNewestRequest) {
  for (const size_t client : {2, 3, 4}) Take(client);
  Leave(2);
  EXPECT_THAT(Waiting(), ElementsAre(3));
  EXPECT_FALSE(Take(5));
}

TEST_F(ExtraTurn, IsNotForARequestWhoseTurnHasExpired) {
  EXPECT_FALSE(Take(0));
  EXPECT_TRUE(Take(2));
  End(2);
  EXPECT_THAT(Waiting(), ElementsAre(0));
}

TEST_F(ExtraTurn, IsOpenToTheNextRequestOfASlowClient) {
  End(0);
  EXPECT_TRUE(Take(0));
}

// The allocator may give a new connection the address of a closed one.
TEST_F(ExtraTurn, IsOpenToANewConnectionAtTheAddressOfASlowOne) {
  Leave(0);
  EXPECT_TRUE(Take(0));
}

TEST_F(ExtraTurn, ASlowClientThatLeavesWhileWaitingLeavesTheQueue) {
  ASSERT_FALSE(Take(0));
  Leave(0);
  End(1);
  for (const size_t client : {2, 3}) EXPECT_TRUE(Take(client)) << "both turns are free";
}

TEST_F(ExtraTurn, EndsWhenTurnsStopExpiring) {
  End(1);
  PassSeconds(3);
  EXPECT_TRUE(Take(1));
  EXPECT_FALSE(Take(2));
}

}  // namespace
}  // namespace tidemark::net
