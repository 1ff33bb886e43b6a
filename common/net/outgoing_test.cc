#include "common/net/outgoing.h"

#include <string>

#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

TEST(OutgoingBytes, ShrinkToTheUnsentPartWithoutLosingAnyOfIt) {
  Outgoing out;
  out.end()->append(400, 's').append(600, 'u');
  out.Remove(400);
  out.Shrink();
  EXPECT_EQ(out.unsent(), std::string(600, 'u'));
  EXPECT_LT(out.end()->capacity(), 750u);
}

}  // namespace
}  // namespace tidemark::net
