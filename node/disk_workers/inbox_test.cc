#include "node/disk_workers/inbox.h"

#include <poll.h>

#include <cstdint>
#include <thread>

#include "absl/status/status.h"
#include "gtest/gtest.h"

namespace tidemark::disk_workers {
namespace {

bool Wakes(const Inbox& inbox) {
  pollfd fd{inbox.wake_fd(), POLLIN, 0};
  return poll(&fd, 1, 0) == 1;
}

TEST(InboxTest, WakesTheCollectorForEachPostOfAnotherThreadUntilItCollects) {
  Inbox inbox;
  for (const uint64_t sequence : {1, 2}) {
    std::thread([&] { inbox.PostPersisted(sequence); }).join();
    ASSERT_TRUE(Wakes(inbox)) << sequence;
    EXPECT_EQ(inbox.Collect().size(), 1u);
    EXPECT_FALSE(Wakes(inbox)) << sequence;
  }
  std::thread([&] { inbox.PostFatalError(absl::InternalError("broken")); }).join();
  EXPECT_TRUE(Wakes(inbox));
}

TEST(InboxTest, PostsOfTheCollectorItselfWakeNobody) {
  Inbox inbox;
  inbox.PostPersisted(1);
  EXPECT_TRUE(inbox.has_results());
  EXPECT_FALSE(Wakes(inbox));
}

}  // namespace
}  // namespace tidemark::disk_workers
