#include "harness/transcript/update/changes.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

std::string AnswerTo(int request, int value) {
  return R"({"src": "n1", "dest": "c1", "body": {"in_reply_to": )" + std::to_string(request) +
         R"(, "value": )" + std::to_string(value) + "}}\n";
}

// Returns the changes as "LINE before after", without the newlines.
std::vector<std::string> ChangesAsText(const std::vector<LineChange>& changes) {
  std::vector<std::string> listed;
  for (const LineChange& change : changes) {
    listed.push_back(std::to_string(change.old_line) + " " + change.old_text.value_or("") + "|" +
                     change.new_text.value_or(""));
  }
  return listed;
}

std::string Line(const std::string& text) { return text.substr(0, text.size() - 1); }

TEST(Changes, AnAnswerReplacesTheAnswerToTheSameRequest) {
  const std::string note = "{\"note\": 1}\n";
  const std::string before = note + AnswerTo(1, 1) + AnswerTo(2, 2) + note + AnswerTo(3, 3);
  const std::string after = note + AnswerTo(7, 7) + AnswerTo(2, 9) + note + AnswerTo(3, 3);
  EXPECT_EQ(
      ChangesAsText(FindChanges(before, after)),
      (std::vector<std::string>{"2 " + Line(AnswerTo(1, 1)) + "|", "2 |" + Line(AnswerTo(7, 7)),
                                "3 " + Line(AnswerTo(2, 2)) + "|" + Line(AnswerTo(2, 9))}));
  EXPECT_TRUE(FindChanges(before, before).empty());
}

TEST(Changes, AnExitReplacesOnlyAnExitOfTheSameNode) {
  using Texts = std::vector<std::string>;
  const std::string clean = R"({"exit": {"node": "n1", "status": 0}})";
  const std::string crash = R"({"exit": {"node": "n1", "signal": 6}})";
  EXPECT_EQ(ChangesAsText(FindChanges(clean, crash)), Texts{"1 " + clean + "|" + crash});
  for (const std::string other :
       {R"({"exit": {"node": "n2", "status": 0}})", R"({"any_order": true})"}) {
    EXPECT_EQ(ChangesAsText(FindChanges(clean, other)), (Texts{"1 " + clean + "|", "1 |" + other}));
  }
}

TEST(Changes, AllOfThemMakeTheNewVersion) {
  const std::vector<std::string> texts = {
      "", AnswerTo(1, 1), AnswerTo(1, 2),
      AnswerTo(2, 1) + AnswerTo(1, 1) + "\n" + AnswerTo(3, 1) + "\n",
      AnswerTo(1, 1) + AnswerTo(3, 2) + AnswerTo(4, 1) + AnswerTo(5, 1)};
  for (const std::string& before : texts) {
    for (const std::string& after : texts) {
      EXPECT_EQ(ApplyChanges(before, FindChanges(before, after)), after) << before << "->" << after;
      EXPECT_EQ(ApplyChanges(before, {}), before);
    }
  }
}

TEST(Changes, EachCanBeMadeAlone) {
  const std::string before = AnswerTo(1, 1) + AnswerTo(2, 2),
                    after = AnswerTo(1, 5) + AnswerTo(2, 6);
  const std::vector<LineChange> changes = FindChanges(before, after);
  ASSERT_EQ(changes.size(), 2u);
  EXPECT_EQ(ApplyChanges(before, {changes[0]}), AnswerTo(1, 5) + AnswerTo(2, 2));
  EXPECT_EQ(ApplyChanges(before, {changes[1]}), AnswerTo(1, 1) + AnswerTo(2, 6));
  EXPECT_EQ(ApplyChanges(Line(before), changes), Line(after)) << "without the last newline";
}

TEST(Changes, OnlySeveralChangesOfNothingButTheMsgIdAreGrouped) {
  const std::string old = R"({"body": {"msg_id": 1, "value": 1}})";
  const LineChange id = {1, old, R"({"body": {"msg_id": 2, "value": 1}})"};
  const LineChange both = {2, old, R"({"body": {"msg_id": 2, "value": 2}})"};
  const LineChange spelling = {3, old, R"({"body":{"msg_id":1,"value":1}})"};
  using Groups = std::vector<std::vector<size_t>>;
  EXPECT_EQ(GroupChanges({id, both, spelling}), (Groups{{0}, {1}, {2}}));
  EXPECT_EQ(GroupChanges({id, both, spelling, id}), (Groups{{1}, {2}, {0, 3}}));
}

TEST(Changes, OnlyTheMsgIdOfTheBodyIsRenumbered) {
  const LineChange other = {1, R"({"via": {"msg_id": 1}, "body": {}})",
                            R"({"via": {"msg_id": 2}, "body": {}})"};
  const LineChange open = {2, R"({"body": "<any>", "hops": 1})", R"({"body": "<any>", "hops": 2})"};
  EXPECT_TRUE(FindMsgIdOnlyChanges({other, other, open, open}).empty());
}

}  // namespace
}  // namespace tidemark::transcript
