#include "node/replica/connection_check.h"

#include "gtest/gtest.h"

namespace tidemark::replica {
namespace {

TEST(CheckOfAConnection, FailsWithoutALeaderButNotUnderOverload) {
  for (const auto reason : {protocol::Reason::kNoLeader, protocol::Reason::kOverloaded}) {
    ConnectionCheck check;
    for (int64_t read = 1; read <= 10; ++read) {
      check.BeginRound(read, ClusterId(), Time());
      EXPECT_TRUE(check.HandleReply({{.msg_id = read}, protocol::Error{.reason = reason}}, Time()));
    }
    EXPECT_EQ(check.HasFailed(), reason == protocol::Reason::kNoLeader);
  }
}

}  // namespace
}  // namespace tidemark::replica
