#include "node/net/clients/request_table.h"

#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

TEST(RequestTable, EndsOnlyTheWaitingRequestsThatAreUnanswered) {
  RequestTable table;
  table.Add({.msg_id = 1});
  const size_t answered = table.Add({.msg_id = 2, .is_long_poll = true});
  const size_t waiting = table.Add({.msg_id = 3, .is_long_poll = true});
  table.Remove(answered);
  const auto ended = table.MarkLongPollsFailed();
  ASSERT_EQ(ended.size(), 1u);
  EXPECT_EQ(ended[0].msg_id, 3);
  EXPECT_TRUE(table.MarkLongPollsFailed().empty());
  EXPECT_EQ(table.unanswered_count(), 1u);
  EXPECT_TRUE(table.Remove(waiting).has_failed);
  EXPECT_EQ(table.unanswered_count(), 1u);
}

// A table that has freed its slots starts again with the first number.
TEST(RequestTable, FreesTheSlotsOfABurstWhileAWatcherWaits) {
  RequestTable table;
  table.Add({.is_long_poll = true});
  const size_t first = table.Add({});
  const size_t second = table.Add({});
  table.Remove(first);
  table.Remove(second);
  EXPECT_EQ(table.Add({}), first);
}

}  // namespace
}  // namespace tidemark::net
