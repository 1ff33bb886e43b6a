#include "node/log_messages/link_notices.h"

#include <string>

#include "gtest/gtest.h"

namespace tidemark::log_messages {
namespace {

class LinkLog : public ::testing::Test {
 protected:
  std::string LinesDuring(int ms, const server::LinkStatus& status) {
    std::string lines;
    for (; ms > 0; ms -= 100, now_ = now_ + Duration::Millis(100)) {
      for (const logging::Notice& one : notices_.Update("n2", now_, status)) lines += one.text;
    }
    return lines;
  }

  LinkNotices notices_{"the leader"};
  Time now_;
};

TEST_F(LinkLog, HasOneLineForEachBeginningAndEnd) {
  EXPECT_EQ(LinesDuring(5'000, {true, 0}), "n2 has a backlog on the link from the leader");
  EXPECT_TRUE(LinesDuring(5'000, {true, 7}).starts_with("n2 holds reads back"));
  EXPECT_EQ(LinesDuring(5'000, {true, 9}), "");
  EXPECT_EQ(LinesDuring(5'000, {true, 0}), "n2 no longer holds reads back");
  EXPECT_TRUE(LinesDuring(5'000, {}).starts_with("n2 no longer has a backlog"));
}

TEST_F(LinkLog, LeavesOutChangesThatLastLessThanASecond) {
  for (int burst = 0; burst < 5; ++burst) {
    EXPECT_EQ(LinesDuring(900, {true, 7}), "");
    EXPECT_EQ(LinesDuring(100, {}), "");
  }
  EXPECT_NE(LinesDuring(1'100, {true, 7}), "");
  EXPECT_EQ(LinesDuring(900, {}), "");
}

}  // namespace
}  // namespace tidemark::log_messages
