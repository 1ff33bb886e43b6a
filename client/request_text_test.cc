#include "client/request_text.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

// Otherwise a change would undo what somebody else has changed meanwhile.
TEST(RequestText, AChangeOfTheMembersSaysWhichOnesItsCallerKnows) {
  const ChangeMember change = {.kind = ChangeMember::Kind::kRemove, .node = "n3", .changed_at = 9};
  SessionState session;
  EXPECT_THAT(CallOf(change, &session).body, ::testing::HasSubstr(R"("changed_at": 9)"));
}

}  // namespace
}  // namespace tidemark::client
