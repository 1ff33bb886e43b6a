#include "node/net/peers/commit_notice_delay.h"

#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

TEST(NoticeDelay, DelaysOnlyANoticeThatCloselyFollowsAnother) {
  CommitNoticeDelay delay;
  EXPECT_FALSE(delay.ShouldDelay(Time{1'000}, "n2"));
  EXPECT_TRUE(delay.ShouldDelay(Time{2'000}, "n2"));
  EXPECT_FALSE(delay.ShouldDelay(Time{20'000}, "n2"));
}

TEST(NoticeDelay, DelaysNothingForAPeerWhoseClientsWait) {
  CommitNoticeDelay delay;
  delay.OnPeerRequest(Time{500}, "n2");
  for (const char* peer : {"n2", "n3"}) delay.ShouldDelay(Time{1'000}, peer);
  EXPECT_FALSE(delay.ShouldDelay(Time{2'000}, "n2"));
  EXPECT_TRUE(delay.ShouldDelay(Time{2'000}, "n3"));
}

}  // namespace
}  // namespace tidemark::net
