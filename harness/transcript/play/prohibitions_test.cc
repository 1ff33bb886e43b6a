#include "harness/transcript/play/prohibitions.h"

#include <string>
#include <variant>
#include <vector>

#include "absl/strings/str_join.h"
#include "common/base/concat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

using ::testing::HasSubstr;

class ProhibitionsTest : public ::testing::Test {
 protected:
  static constexpr char kTime[] = R"({"advance_ms": 5})";
  static constexpr char kShow[] = R"({"show": "raft"})";
  static constexpr char kRaw[] = R"({"raw": "x", "to": "n1"})";

  static std::string Message(const std::string& fields, const std::string& dest = "c1",
                             const std::string& src = "n1") {
    return Concat(R"({"src": ")", src, R"(", "dest": ")", dest, R"(", "body": {)", fields, "}}");
  }
  static std::string Open(const std::string& fields, const std::string& dest = "c1") {
    return Message(fields + R"(, "...": "<any>")", dest);
  }

  // Returns the warning about a `never` between `above_` and `below_`, or an empty text.
  std::string Warning(const std::string& forbidden) const {
    const Script script =
        ParseScript(Concat(R"({"start": ["n1", "n2"], "nodes": ["n1", "n2", "n3"]})", "\n", above_,
                           "\n", R"({"never": )", forbidden, "}\n", below_))
            .value();
    const Captures captures;
    Prohibitions prohibitions(script, captures);
    for (size_t i = 0; i < script.lines.size(); ++i) {
      if (std::holds_alternative<Never>(script.lines[i].step)) prohibitions.Add(i);
    }
    for (const std::string& message : came_) EXPECT_FALSE(prohibitions.Check(message)) << message;
    for (const RequestName& request : unanswered_) prohibitions.NoteSilence(request, "read");
    return absl::StrJoin(prohibitions.Warnings(), "\n");
  }

  std::string above_;
  std::string below_ = Message(R"("type": "read", "msg_id": 1)", "n1", "c1");
  std::vector<std::string> came_ = {Message(R"("type": "read_ok", "in_reply_to": 1, "value": 1)")};
  std::vector<RequestName> unanswered_;
};

TEST_F(ProhibitionsTest, AClosedBodyNeedsTheFieldsThatAllRepliesHave) {
  EXPECT_THAT(Warning(Message(R"("in_reply_to": 1, "code": 11)")), HasSubstr(R"(field "type")"));
  EXPECT_THAT(Warning(Message(R"("type": "error", "in_reply_to": 1)")),
              HasSubstr(R"(field "code")"));
  const std::string error = Message(R"("type": "error", "in_reply_to": 1, "code": 11)");
  EXPECT_EQ(Warning(error), "");
  came_ = {Message(R"("type": "read_ok", "in_reply_to": 1, "msg_id": 1)")};
  EXPECT_THAT(Warning(error), HasSubstr(R"(field "msg_id")"));
}

TEST_F(ProhibitionsTest, AnotherFormOfReplyMayHaveOtherFields) {
  EXPECT_EQ(Warning(Message(R"("type": "read_ok", "in_reply_to": 1, "missing": true)")), "");
  EXPECT_EQ(Warning(Message(R"("type": "busy", "in_reply_to": 1)")), "");
  EXPECT_EQ(Warning(Open(R"("type": "error", "values": 1)")), "");
  EXPECT_THAT(Warning(Open(R"("values": 1)")), HasSubstr(R"(Write "value")"));
}

TEST_F(ProhibitionsTest, ShortNamesAreNotTakenForTypingErrors) {
  EXPECT_EQ(Warning(Open(R"("tape": 1)")), "");
}

TEST_F(ProhibitionsTest, AWildcardMustBeSpelledRight) {
  for (const char* text : {"<*>", "<..>", "<ANY>"}) {
    EXPECT_THAT(Warning(Open(Concat(R"("type": "busy", "value": ")", text, "\""))),
                HasSubstr("is no pattern"));
  }
}

TEST_F(ProhibitionsTest, TheBodyMayBeLeftOpenButMustNotBeAPlainValue) {
  came_.clear();
  unanswered_ = {{"c1", "n1", 1}};
  EXPECT_EQ(Warning(R"({"src": "n1", "...": "<any>"})"), "");
  EXPECT_EQ(Warning(R"({"src": "n1", "dest": "c1", "body": "<any>"})"), "");
  for (const char* body : {R"("error")", R"(["<any>"])"}) {
    EXPECT_THAT(Warning(Concat(R"({"src": "n1", "dest": "c1", "body": )", body, "}")),
                HasSubstr("is an object"));
  }
}

TEST_F(ProhibitionsTest, OneMessageOfTheRightFormIsEnough) {
  const std::string forbidden = Message(R"("type": "read_ok", "in_reply_to": 1, "value": 2)");
  const std::string fits = came_[0];
  const std::string longer =
      Message(R"("type": "read_ok", "in_reply_to": 1, "value": 1, "more": 1)");
  came_ = {longer};
  unanswered_ = {{"c1", "n1", 1}};
  EXPECT_THAT(Warning(forbidden), HasSubstr(R"(field "more")"));
  came_ = {longer, fits, longer};
  EXPECT_EQ(Warning(forbidden), "");
}

TEST_F(ProhibitionsTest, OnlyASilenceInTheSameExchangeCounts) {
  came_.clear();
  const std::string forbidden = Open(R"("in_reply_to": 1)");
  unanswered_ = {{"c2", "n1", 1}, {"c1", "n2", 1}, {"c1", "n1", 2}};
  EXPECT_THAT(Warning(forbidden), HasSubstr("Check both names"));
  unanswered_.push_back({"c1", "n1", 1});
  EXPECT_EQ(Warning(forbidden), "");
}

TEST_F(ProhibitionsTest, AnErrorCouldHaveBeenTheForbiddenSuccess) {
  came_ = {R"({"exit": {"node": "n2", "status": 0}})",
           Message(R"("type": "error", "in_reply_to": 1, "code": 11)")};
  EXPECT_EQ(Warning(Open(R"("type": "read_ok")")), "");
}

TEST_F(ProhibitionsTest, AMessageToAPeerMustBeVisibleAndHaveTimeToCome) {
  struct Row {
    const char *above, *dest, *below;
    bool may_come;
  };
  came_.clear();
  for (const Row& row : {Row{kShow, "n2", kTime, true},
                         {kShow, "n2", kRaw, true},
                         {kShow, "n2", kShow, false},
                         {"", "n2", kTime, false},
                         {"", "n2", kRaw, false},
                         {R"({"show": "clients"})", "n2", kTime, false},
                         {"", "n3", kTime, true},
                         {kTime, "n3", "", false},
                         {kShow, "n4", kTime, false}}) {
    above_ = row.above;
    below_ = row.below;
    EXPECT_EQ(Warning(Open(R"("type": "vote_ok")", row.dest)).empty(), row.may_come)
        << above_ << row.dest << below_;
  }
}

TEST_F(ProhibitionsTest, APeerMayBeSentARequestOfTheTypeThatThePeerHasSent) {
  below_ = Message(R"("type": "vote", "msg_id": 1)", "n1", "n3");
  EXPECT_EQ(Warning(Open(R"("type": "vote")", "n3")), "");
}

TEST_F(ProhibitionsTest, OnlyALaterRawLineToTheSenderMayCauseAnyReply) {
  const std::string forbidden = Open(R"("type": "write_ok")");
  above_ = below_;
  below_ = kRaw;
  EXPECT_EQ(Warning(forbidden), "");
  below_ = R"({"raw": "x", "to": "n2"})";
  EXPECT_THAT(Warning(forbidden), HasSubstr("Check both names"));
  above_ = kRaw;
  EXPECT_THAT(Warning(forbidden), HasSubstr("Check both names"));
}

TEST_F(ProhibitionsTest, ATypeThatAnExpectedLineHasIsNoMistake) {
  above_ = Concat(below_, "\n", Open(R"("type": "errors")"));
  EXPECT_EQ(Warning(Open(R"("type": "errors")")), "");
}

TEST_F(ProhibitionsTest, APatternForbidsEachValueThatFits) {
  const Script script =
      ParseScript(Concat(below_, "\n", R"({"never": )", Open(R"("value": "<1..>")", "<any>"), "}"))
          .value();
  const Captures captures;
  Prohibitions prohibitions(script, captures);
  prohibitions.Add(1);
  EXPECT_EQ(prohibitions.Check(came_[0]), 1u);
  EXPECT_FALSE(prohibitions.Check(Message(R"("value": 0)")));
}

}  // namespace
}  // namespace tidemark::transcript
