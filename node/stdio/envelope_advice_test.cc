#include "node/stdio/envelope_advice.h"

#include <optional>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::stdio {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Optional;

TEST(EnvelopeAdvice, IsOnlyForARequestWithoutAnEnvelope) {
  for (const char* line : {R"({"type": "read"})", R"({"body": {"type": "read"}})",
                           R"({"src": "c1", "type": "read"})"}) {
    EXPECT_NE(MissingEnvelopeAdvice(line, "n1"), std::nullopt) << line;
  }
  for (const char* line : {"read x", R"({"key": "x"})", R"({"type": "read_ok", "in_reply_to": 1})",
                           R"({"src": "c1", "body": {"type": "read"}})"}) {
    EXPECT_EQ(MissingEnvelopeAdvice(line, "n1"), std::nullopt) << line;
  }
}

TEST(EnvelopeAdvice, AsksForInitOnlyIfThatIsMissing) {
  EXPECT_THAT(MissingEnvelopeAdvice(R"({"type": "read"})", ""),
              Optional(HasSubstr("Send init first")));
  const auto sends_to_n7 = Optional(HasSubstr(R"(Send: {"src": "c1", "dest": "n7")"));
  EXPECT_THAT(MissingEnvelopeAdvice(R"({"type": "read"})", "n7"), sends_to_n7);
  EXPECT_THAT(MissingEnvelopeAdvice(R"({"type": "init", "node_id": "n7"})", ""), sends_to_n7);
}

TEST(EnvelopeAdvice, AddsAMsgIdOnlyIfThatIsMissing) {
  EXPECT_THAT(MissingEnvelopeAdvice(R"({"type": "read"})", "n1"),
              Optional(EndsWith(R"("msg_id": 1}})")));
  EXPECT_THAT(MissingEnvelopeAdvice(R"({"type": "read", "msg_id": 7})", "n1"),
              Optional(EndsWith(R"("msg_id": 7}})")));
}

TEST(EnvelopeAdvice, DoesNotRepeatALongRequest) {
  EXPECT_THAT(MissingEnvelopeAdvice(R"({"type": ")" + std::string(1'000, 'x') + R"("})", "n1"),
              Optional(EndsWith("YOUR_REQUEST}")));
}

TEST(EnvelopeAdvice, DoesNotRepeatAnAccessToken) {
  EXPECT_THAT(
      MissingEnvelopeAdvice(R"({"type": "auth", "token": "a.5be1c09a66fe2c4294be54a9"})", "n1"),
      Optional(EndsWith("YOUR_REQUEST}")));
}

}  // namespace
}  // namespace tidemark::stdio
