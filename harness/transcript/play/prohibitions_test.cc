#include "harness/transcript/play/prohibitions.h"

#include <algorithm>
#include <string>
#include <variant>
#include <vector>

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
      if (std::holds_alternative<NeverDirective>(script.lines[i].step)) prohibitions.Activate(i);
    }
    for (const std::string& message : came_) {
      EXPECT_FALSE(prohibitions.FindViolatedLine(message)) << message;
    }
    for (const RequestId& request : unanswered_) prohibitions.OnRequestUnanswered(request, "read");
    const auto warnings = prohibitions.Warnings();
    return warnings.empty() ? "" : warnings[0].text;
  }

  std::string above_;
  std::string below_ = Message(R"("type": "read", "msg_id": 1)", "n1", "c1");
  std::vector<std::string> came_ = {Message(R"("type": "read_ok", "in_reply_to": 1, "value": 1)")};
  std::vector<RequestId> unanswered_;
};

TEST_F(ProhibitionsTest, AClosedBodyNeedsTheFieldsThatAllRepliesHave) {
  EXPECT_THAT(Warning(Message(R"("in_reply_to": 1, "code": 11)")), HasSubstr(R"(field "type")"));
  EXPECT_THAT(Warning(Message(R"("type": "error", "code": 11)")),
              HasSubstr(R"(field "in_reply_to")"));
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

TEST_F(ProhibitionsTest, VeryLongNamesAreNotSearchedForTypingErrors) {
  const auto warning = [this](size_t size) {
    const std::string stem(size - 1, 'x');
    came_ = {Message(Concat("\"", stem, "a\": 1"))};
    return Warning(Open(Concat("\"", stem, "b\": 1")));
  };
  EXPECT_THAT(warning(40), HasSubstr("have no field"));
  EXPECT_EQ(warning(41), "");
}

TEST_F(ProhibitionsTest, AVeryLargeBodyIsNotSearchedForMistakes) {
  std::string fields = R"("value": 1)";
  for (int i = 1; i < 50; ++i) ConcatTo(&fields, ", \"f", i, "\": 1");
  came_ = {Message(fields)};
  EXPECT_THAT(Warning(Open(R"("values": 1)")), HasSubstr(R"(Write "value")"));
  came_ = {Message(fields + R"(, "more": 1)")};
  EXPECT_EQ(Warning(Open(R"("values": 1)")), "");
}

TEST_F(ProhibitionsTest, AMistypedTypeIsCorrectedEvenIfNoReplyCame) {
  came_.clear();
  EXPECT_THAT(Warning(Open(R"("type": "eror")")), HasSubstr(R"(Write "error")"));
  EXPECT_THAT(Warning(Open(R"("type": "read")")), HasSubstr(R"(Write "read_ok")"));
}

TEST_F(ProhibitionsTest, APatternOrANumberIsNoTypingError) {
  for (const char* fields :
       {R"("type": "$error", "code": 11)", R"("type": 5)", R"("value": "<<any>")"}) {
    EXPECT_EQ(Warning(Open(fields)), "") << fields;
  }
}

TEST_F(ProhibitionsTest, DotsWithoutAWildcardDoNotOpenTheBody) {
  EXPECT_THAT(Warning(Message(R"("type": "read_ok", "in_reply_to": 1, "...": "...")")),
              HasSubstr(R"(Add "...": "<any>")"));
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

TEST_F(ProhibitionsTest, AMessageOfAnotherSenderDoesNotHideALaterReply) {
  came_.insert(came_.begin(), Message(R"("type": "read_ok")", "c1", "n2"));
  EXPECT_EQ(Warning(Open(R"("value": 2)")), "");
}

TEST_F(ProhibitionsTest, AMalformedMessageCountsOnlyIfItHasTheFieldsOfTheExchange) {
  const std::string error = Open(R"("type": "error")");
  for (const std::string& message :
       {Message(""), std::string(R"({"src": "n1", "dest": "c1", "body": 5})")}) {
    came_ = {message};
    EXPECT_EQ(Warning(error), "") << message;
    EXPECT_THAT(Warning(Open(R"("in_reply_to": "<any>")")), HasSubstr("Check both names"));
  }
  came_ = {R"({"src": "n1", "dest": "c1"})"};
  EXPECT_THAT(Warning(error), HasSubstr("Check both names"));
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

TEST_F(ProhibitionsTest, ACheckedRequestIsARequestButAnExpectedLineIsNot) {
  const std::string forbidden = Open(R"("type": "write_ok")");
  came_ = {Message(R"("type": "error", "in_reply_to": 1, "code": 11)")};
  above_ = Open(R"("type": "write")", "n3");
  EXPECT_THAT(Warning(forbidden), HasSubstr(R"(no request has the type "write")"));
  above_ = R"({"check": "lin-kv"})";
  below_ = Message(R"("type": "cas", "key": 1, "from": 1, "to": 2)", "n1", "c1");
  EXPECT_THAT(Warning(forbidden), HasSubstr(R"(no request has the type "write")"));
}

TEST_F(ProhibitionsTest, ARequestWithoutASenderGetsNoReply) {
  above_ = Message(R"("type": "write", "msg_id": 1)", "n1", "");
  EXPECT_THAT(Warning(Open(R"("type": "write_ok")")), HasSubstr("no request has"));
}

TEST_F(ProhibitionsTest, APatternForbidsEachValueThatFits) {
  const Script script =
      ParseScript(Concat(below_, "\n", R"({"never": )", Open(R"("value": "<1..>")", "<any>"), "}"))
          .value();
  const Captures captures;
  Prohibitions prohibitions(script, captures);
  prohibitions.Activate(1);
  EXPECT_EQ(prohibitions.FindViolatedLine(came_[0]), 1u);
  EXPECT_FALSE(prohibitions.FindViolatedLine(Message(R"("value": 0)")));
}

TEST_F(ProhibitionsTest, TheFirstOfSeveralDirectivesThatForbidAMessageIsReported) {
  std::vector<std::string> forbidden = {R"({"src": "n1", "...": "<any>"})",
                                        Open(R"("value": 1)", "<any>"),
                                        Open(R"("value": "<any>")")};
  std::ranges::sort(forbidden);
  do {
    std::string text = below_;
    for (const std::string& one : forbidden) ConcatTo(&text, "\n", R"({"never": )", one, "}");
    const Script script = ParseScript(text).value();
    const Captures captures;
    Prohibitions prohibitions(script, captures);
    for (size_t line = 1; line < script.lines.size(); ++line) prohibitions.Activate(line);
    EXPECT_EQ(prohibitions.FindViolatedLine(came_[0]), 1u) << text;
  } while (std::ranges::next_permutation(forbidden).found);
}

}  // namespace
}  // namespace tidemark::transcript
