#include "node/net/mailbox.h"

#include <thread>
#include <variant>
#include <vector>

#include "common/net/doorbell.h"
#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

std::vector<server::Input> Persisted(uint64_t sequence) {
  std::vector<server::Input> inputs;
  inputs.emplace_back(server::BatchPersisted{sequence});
  return inputs;
}

class MailboxTest : public ::testing::Test {
 protected:
  bool Announced() { return bell.Wait(0).rung; }

  Doorbell bell;
  Mailbox mailbox{100, [this] { bell.Ring(); }};
};

TEST_F(MailboxTest, AnnouncesWhatIsPutIn) {
  EXPECT_FALSE(Announced());
  std::vector<server::Input> inputs = Persisted(1);
  mailbox.Put(&inputs, 10);
  EXPECT_TRUE(inputs.empty());
  mailbox.Put(LogMessage{{logging::Level::kInfo, "text"}, ""});
  EXPECT_TRUE(Announced());
  const MailboxContents mail = mailbox.TakeAll();
  EXPECT_EQ(mail.inputs.size(), 1u);
  EXPECT_EQ(mail.log_messages.size(), 1u);
  EXPECT_FALSE(mail.was_full);
  EXPECT_FALSE(Announced());
  EXPECT_TRUE(mailbox.TakeAll().inputs.empty());
  inputs = Persisted(2);
  mailbox.Put(&inputs, 10);
  EXPECT_TRUE(Announced());
}

TEST_F(MailboxTest, AcceptsInputsWhenItIsFull) {
  for (uint64_t i = 0; i < 3; ++i) {
    EXPECT_EQ(mailbox.is_full(), i == 2);
    std::vector<server::Input> inputs = Persisted(i);
    mailbox.Put(&inputs, 50);
  }
  const MailboxContents mail = mailbox.TakeAll();
  EXPECT_EQ(mail.inputs.size(), 3u);
  EXPECT_TRUE(mail.was_full);
  EXPECT_FALSE(mailbox.is_full());
  EXPECT_FALSE(mailbox.TakeAll().was_full);
}

TEST_F(MailboxTest, DropsAndCountsLogMessagesBeyondALimit) {
  for (int i = 0; i < 1'010; ++i) mailbox.Put(LogMessage{{logging::Level::kInfo, "text"}, ""});
  const MailboxContents mail = mailbox.TakeAll();
  EXPECT_EQ(mail.log_messages.size(), 1'000u);
  EXPECT_EQ(mail.log_messages_dropped, 10u);
}

TEST_F(MailboxTest, LosesNothingIfSeveralThreadsPutAtOnce) {
  constexpr uint64_t kEach = 20'000;
  const auto put = [this] {
    for (uint64_t i = 1; i <= kEach; ++i) {
      std::vector<server::Input> inputs = Persisted(i);
      mailbox.Put(&inputs, 1);
    }
  };
  std::thread one(put);
  std::thread other(put);
  size_t taken = 0;
  while (taken < 2 * kEach) {
    ASSERT_TRUE(bell.Wait(30'000).rung) << taken;
    taken += mailbox.TakeAll().inputs.size();
  }
  one.join();
  other.join();
  EXPECT_EQ(taken, 2 * kEach);
}

}  // namespace
}  // namespace tidemark::net
