// What two runs in real time have in common.
#include "harness/transcript/update/varying.h"

#include <string>

#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

const char kRequests[] = R"({"start": ["n1", "n2"]}
{"src": "c1", "dest": "n1", "body": {"type": "new_id", "msg_id": 1}}
{"src": "c1", "dest": "n2", "body": {"type": "new_id", "msg_id": 2}}
)";
const char kAnyOrder[] = "{\"any_order\": true}\n";

std::string Answer(std::string_view node, int request, std::string_view more) {
  return Concat(R"({"src": ")", node, R"(", "dest": "c1", "body": {"type": "new_id_ok", )",
                R"("in_reply_to": )", request, R"(, "id": )", more, "}}\n");
}

std::string Common(const std::string& before, const std::string& after) {
  return MergeRuns(*ParseScript(kRequests + before), *ParseScript(kRequests + after))
      .substr(sizeof kRequests - 1);
}

TEST(Varying, ValuesThatDifferBecomeAny) {
  EXPECT_EQ(Common(Answer("n1", 1, "70"), Answer("n1", 1, "71")), Answer("n1", 1, R"("<any>")"));
  EXPECT_EQ(Common(Answer("n1", 1, R"({"a": 1, "b": [1, 2]})"),
                   Answer("n1", 1, R"({"a": 1, "b": [1, 3]})")),
            Answer("n1", 1, R"({"a": 1, "b": [1, "<any>"]})"));
  EXPECT_EQ(Common(Answer("n1", 1, "1"), Answer("n2", 1, "1")), Answer("<any>", 1, "1"))
      << "another node leads";
}

TEST(Varying, ANameThatHasBecomeARoleIsNotLeftOpen) {
  EXPECT_EQ(Common(Answer("n1", 1, "1"), Answer("$L", 1, "1")), Answer("$L", 1, "1"));
  EXPECT_EQ(Common(Answer("$A", 1, "1"), Answer("$L", 1, "1")), Answer("<any>", 1, "1"));
}

TEST(Varying, MembersThatSomeRunsLackMayBeMissing) {
  const std::string open = Answer("n1", 1, R"({"a": 1, "...": "<any>"})");
  EXPECT_EQ(Common(Answer("n1", 1, R"({"a": 1, "b": 2})"), Answer("n1", 1, R"({"a": 1})")), open);
  EXPECT_EQ(Common(Answer("n1", 1, R"({"a": 1})"), Answer("n1", 1, R"({"b": 2, "a": 1})")), open);
}

TEST(Varying, AnObjectThatAllowsFurtherMembersKeepsAllowingThem) {
  const json::Json open = *json::ParseJson(R"({"a": 1, "...": "<any>"})");
  for (const char* later : {R"({"a": 1})", R"({"a": 1, "b": 2})"}) {
    EXPECT_EQ(CommonPattern(open, *json::ParseJson(later)).ToMessageText(), open.ToMessageText())
        << later;
  }
  const json::Json wider = *json::ParseJson(R"({"a": 1, "b": 2, "...": "<any>"})");
  EXPECT_EQ(CommonPattern(open, wider).ToMessageText(), open.ToMessageText());
}

TEST(Varying, TheOrderOfItemsAndMessagesIsLeftOpen) {
  EXPECT_EQ(Common(Answer("n1", 1, "[1, 2]"), Answer("n1", 1, "[2, 1]")),
            Answer("n1", 1, R"(["<any_order>", 2, 1])"));
  const std::string one = Answer("n1", 1, "5"), other = Answer("n2", 2, "6");
  EXPECT_EQ(Common(one + other, other + one), kAnyOrder + other + one);
  EXPECT_EQ(Common(kAnyOrder + one + other, kAnyOrder + other + one), kAnyOrder + other + one);
}

TEST(Varying, AnotherCourseOfEventsIsNotHidden) {
  const std::string error =
      "{\"src\": \"n1\", \"dest\": \"c1\", \"body\": {\"type\": \"error\", \"in_reply_to\": 1}}\n";
  EXPECT_EQ(Common(error, Answer("n1", 1, "5")), Answer("n1", 1, "5"));
  EXPECT_EQ(Common("", Answer("n1", 1, "5")), Answer("n1", 1, "5"));
}

TEST(Varying, NewAnswersMayComeInAnyOrder) {
  const std::string two = Answer("n1", 1, "5") + Answer("n1", 2, "6");
  const auto leave_open = [](const std::string& before, const std::string& after) {
    return AllowAnyOrderInNewGroups(*ParseScript(before), *ParseScript(after));
  };
  EXPECT_EQ(leave_open(kRequests, kRequests + two), kRequests + (kAnyOrder + two));
  const std::string one = kRequests + Answer("n1", 1, "5");
  EXPECT_EQ(leave_open(kRequests, one), one);
  EXPECT_EQ(leave_open(one, kRequests + two), kRequests + two) << "the author has chosen an order";
}

}  // namespace
}  // namespace tidemark::transcript
