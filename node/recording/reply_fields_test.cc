#include "node/recording/reply_fields.h"

#include "gtest/gtest.h"
#include "protocol/reply_codec.h"

namespace tidemark::server {
namespace {

// Otherwise `harness rerun` refuses recordings of nodes that gave a newer reason.
TEST(ReplyFields, KnowTheLastReason) {
  EXPECT_NE(wire::Spelled(kLastReason), "");
  EXPECT_EQ(wire::Spelled(static_cast<Reason>(static_cast<int>(kLastReason) + 1)), "");
}

}  // namespace
}  // namespace tidemark::server
