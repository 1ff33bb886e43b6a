#include "cluster/third_party_reply.h"

#include <string>

#include "gtest/gtest.h"

namespace tidemark::cluster {
namespace {

std::string Normalized(const std::string& body) {
  return NormalizeReply(*json::ParseJson(body)).ToMessageText();
}

TEST(PlainReply, NullAndEmptyFieldsAreNotSet) {
  EXPECT_EQ(Normalized(R"({"served_by": "", "reason": null, "proved_index": 0.0, "code": 0})"),
            R"({"code": 0})");
}

TEST(PlainReply, WholeNumbersBecomeIntegers) {
  EXPECT_EQ(Normalized(R"({"commit_index": 1.0E7, "code": 20.0, "waited_ms": 2.7})"),
            R"({"commit_index": 10000000, "code": 20, "waited_ms": 3})");
}

TEST(PlainReply, ValuesMessageNumbersAndWrongIndexesStay) {
  for (const char* body :
       {R"({"value": 3.0, "in_reply_to": 1.0})", R"({"value": "", "echo": null})",
        R"({"value": {"code": 1.0, "a": null}})", R"({"commit_index": 2.5, "proved_index": 1e999})",
        R"({"follower_applied_index": 0})", "[null]"}) {
    EXPECT_EQ(Normalized(body), body);
  }
}

}  // namespace
}  // namespace tidemark::cluster
