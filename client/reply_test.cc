#include "client/reply.h"

#include "client/body.h"
#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

Certainty Of(std::string_view text) { return CertaintyOf(Typed(text)); }

TEST(Reply, WhatIsKnownOfAWrite) {
  EXPECT_EQ(Of(R"({"type": "write_ok", "commit_index": 3})"), Certainty::kDecided);
  EXPECT_EQ(Of(R"({"type": "error", "code": 20})"), Certainty::kDecided);
  EXPECT_EQ(Of(R"({"type": "error", "code": 22})"), Certainty::kDecided);
  EXPECT_EQ(Of(R"({"type": "error", "code": 22, "reason": "token_lost_history"})"),
            Certainty::kDecided);
  EXPECT_EQ(Of(R"({"type": "error", "code": 12, "reason": "seq_reused"})"), Certainty::kDecided);
  EXPECT_EQ(Of(R"({"type": "error", "code": 14, "reason": "cancelled"})"), Certainty::kDecided);
  EXPECT_EQ(Of(R"({"type": "error", "code": 13, "reason": "outcome_forgotten"})"),
            Certainty::kDecided)
      << "nobody will ever know more";
  for (const char* refusal :
       {R"({"type": "error", "code": 10})", R"({"type": "error", "code": 12})",
        R"({"type": "error", "code": 22, "reason": "no_quorum"})",
        R"({"type": "error", "code": 22, "reason": "token_other_cluster"})"}) {
    EXPECT_EQ(Of(refusal), Certainty::kRefused) << refusal;
  }
  EXPECT_EQ(Of(R"({"type": "error", "code": 11})"), Certainty::kNoEffect);
  EXPECT_EQ(Of(R"({"type": "error", "code": 13})"), Certainty::kUnknown);
  EXPECT_EQ(Of(R"({"type": "error", "code": 13, "reason": "timed_out"})"), Certainty::kUnknown);
}

TEST(Reply, WhatSaysNothingKnownDecidesNothing) {
  for (const char* text :
       {R"({"type": "error"})", R"({"type": "error", "code": 23})",
        R"({"type": "error", "code": "22"})", R"({"type": "error", "cod": 22})"}) {
    EXPECT_EQ(Of(text), Certainty::kUnknown) << text;
  }
}

TEST(Reply, CodesAreOfErrorsOnly) {
  const protocol::Reply fate = Typed(
      R"({"type": "fate_ok", "outcome": "refused", "code": 22, "reason": "token_from_future"})");
  EXPECT_FALSE(IsError(fate));
  EXPECT_FALSE(IsVerdict(fate));
}

TEST(Reply, MembersThatAreSpelledOtherwiseAreNotThere) {
  EXPECT_EQ(UintOf(Body(R"({"a": 5})"), "a"), 5u);
  for (const char* text : {R"({})", R"([])", R"({"a": "5"})", R"({"a": -5})", R"({"a": 5.0})"}) {
    EXPECT_EQ(UintOf(Body(text), "a"), std::nullopt) << text;
  }
  EXPECT_EQ(StringOf(Body(R"({"a": "x"})"), "a"), "x");
  EXPECT_EQ(StringOf(Body(R"({"a": 1})"), "a"), "");
  EXPECT_EQ(StringOf(Body("3"), "a"), "");
}

}  // namespace
}  // namespace tidemark::client
