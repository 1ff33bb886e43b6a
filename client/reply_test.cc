#include "client/reply.h"

#include "client/body.h"
#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

WriteCertainty Of(std::string_view text) { return CertaintyOf(DecodeReply(text)); }

TEST(Reply, WhatIsKnownOfAWrite) {
  EXPECT_EQ(Of(R"({"type": "write_ok", "commit_index": 3})"), WriteCertainty::kDecided);
  EXPECT_EQ(Of(R"({"type": "error", "code": 20})"), WriteCertainty::kDecided);
  EXPECT_EQ(Of(R"({"type": "error", "code": 22})"), WriteCertainty::kDecided);
  EXPECT_EQ(Of(R"({"type": "error", "code": 22, "reason": "token_lost_history"})"),
            WriteCertainty::kDecided);
  EXPECT_EQ(Of(R"({"type": "error", "code": 12, "reason": "seq_reused"})"),
            WriteCertainty::kDecided);
  EXPECT_EQ(Of(R"({"type": "error", "code": 14, "reason": "cancelled"})"),
            WriteCertainty::kDecided);
  EXPECT_EQ(Of(R"({"type": "error", "code": 13, "reason": "outcome_forgotten"})"),
            WriteCertainty::kDecided)
      << "nobody will ever know more";
  for (const char* refusal :
       {R"({"type": "error", "code": 10})", R"({"type": "error", "code": 12})",
        R"({"type": "error", "code": 22, "reason": "no_quorum"})",
        R"({"type": "error", "code": 22, "reason": "token_other_cluster"})"}) {
    EXPECT_EQ(Of(refusal), WriteCertainty::kRefused) << refusal;
  }
  EXPECT_EQ(Of(R"({"type": "error", "code": 11})"), WriteCertainty::kNoEffect);
  EXPECT_EQ(Of(R"({"type": "error", "code": 13})"), WriteCertainty::kUnknown);
  EXPECT_EQ(Of(R"({"type": "error", "code": 13, "reason": "timed_out"})"),
            WriteCertainty::kUnknown);
}

TEST(Reply, WhatSaysNothingKnownDecidesNothing) {
  for (const char* text :
       {R"({"type": "error"})", R"({"type": "error", "code": 23})",
        R"({"type": "error", "code": "22"})", R"({"type": "error", "cod": 22})"}) {
    EXPECT_EQ(Of(text), WriteCertainty::kUnknown) << text;
  }
}

TEST(Reply, CodesAreOfErrorsOnly) {
  const protocol::Reply fate = DecodeReply(
      R"({"type": "fate_ok", "outcome": "refused", "code": 22, "reason": "token_from_future"})");
  EXPECT_FALSE(IsError(fate));
  EXPECT_FALSE(IsTokenRejection(fate));
}

TEST(Reply, MembersThatAreSpelledOtherwiseAreNotThere) {
  EXPECT_EQ(UintField(ParseBody(R"({"a": 5})"), "a"), 5u);
  for (const char* text : {R"({})", R"([])", R"({"a": "5"})", R"({"a": -5})", R"({"a": 5.0})"}) {
    EXPECT_EQ(UintField(ParseBody(text), "a"), std::nullopt) << text;
  }
  EXPECT_EQ(StringField(ParseBody(R"({"a": "x"})"), "a"), "x");
  EXPECT_EQ(StringField(ParseBody(R"({"a": 1})"), "a"), "");
  EXPECT_EQ(StringField(ParseBody("3"), "a"), "");
}

}  // namespace
}  // namespace tidemark::client
