#include "client_cli/output/member_progress.h"

#include <string>
#include <string_view>

#include "client/body.h"
#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

using client::ChangeMember;
using Kind = ChangeMember::Kind;
using State = MemberProgress::State;

constexpr char kN1[] = R"({"node": "n1", "role": "voter"})";
constexpr char kN3Leaves[] = R"({"node": "n3", "role": "voter", "wanted": "none"})";

protocol::MembersOk MembersIn(std::string_view reply) {
  return std::get<protocol::MembersOk>(client::DecodeReply(reply).body);
}

// `others`: members beside n1, each after a comma.
MemberProgress After(const std::optional<ChangeMember>& change, std::string_view others,
                     bool changing = true) {
  return ProgressOf(
      change,
      MembersIn(Concat(R"({"type": "members_ok", "leader": "n1", "changing": )",
                       changing ? "true" : "false", R"(, "members": [)", kN1, others, "]}")));
}

const MemberProgress kComplete = {State::kComplete, ""};

TEST(MemberProgress, ANodeJoinsAndThenGetsItsVote) {
  const ChangeMember add = {Kind::kAdd, "n4"};
  EXPECT_EQ(
      After(add, R"(, {"node": "n4", "role": "none", "wanted": "voter"})"),
      (MemberProgress{State::kInProgress, "n4 has not joined yet; if it runs, its log says why"}));
  EXPECT_EQ(After(add, R"(, {"node": "n4", "role": "learner", "wanted": "voter"})"),
            (MemberProgress{State::kInProgress, "n4 gets its vote when it has all data"}));
  EXPECT_EQ(After(add, R"(, {"node": "n4", "role": "voter"})"),
            (MemberProgress{State::kInProgress, "the former voters are still needed"}));
  EXPECT_EQ(After(add, R"(, {"node": "n4", "role": "voter"})", /*changing=*/false), kComplete);
}

TEST(MemberProgress, OtherChangesMayGoOn) {
  EXPECT_EQ(After(ChangeMember{Kind::kPromote, "n1"}, Concat(", ", kN3Leaves)), kComplete);
  EXPECT_EQ(After(std::nullopt, Concat(", ", kN3Leaves)),
            (MemberProgress{State::kInProgress, "n3 has not left yet"}));
  EXPECT_EQ(After(std::nullopt, "", /*changing=*/false), kComplete);
}

TEST(MemberProgress, AReplacedNodeLeavesWhenTheOtherOneHasJoined) {
  const ChangeMember replace = {Kind::kReplace, "n3", "n4"};
  EXPECT_EQ(After(replace,
                  Concat(R"(, {"node": "n4", "role": "learner", "wanted": "voter"}, )", kN3Leaves)),
            (MemberProgress{State::kInProgress,
                            "n4 gets its vote when it has all data, n3 has not left yet"}));
  EXPECT_EQ(After(replace, R"(, {"node": "n4", "role": "learner"})", false), kComplete);
}

// Otherwise a client would wait for ever, or believe that it got what it wanted.
TEST(MemberProgress, ALaterChangeUndoesAnEarlierOne) {
  const ChangeMember add = {Kind::kAdd, "n4"};
  EXPECT_EQ(After(add, ""), (MemberProgress{State::kUndone, "n4 is to be no member"}));
  EXPECT_EQ(After(add, R"(, {"node": "n4", "role": "voter", "wanted": "learner"})"),
            (MemberProgress{State::kUndone, "n4 is to be a learner"}));
  EXPECT_EQ(After(ChangeMember{Kind::kRemove, "n1"}, ""),
            (MemberProgress{State::kUndone, "n1 is to be a voter"}));
  EXPECT_EQ(After(ChangeMember{Kind::kReplace, "n3", "n4"}, ""),
            (MemberProgress{State::kUndone, "n4 is to be no member"}));
}

TEST(MemberProgress, WithoutALeaderNothingChanges) {
  const auto reply = MembersIn(R"({"type": "members_ok", "changing": true, "members": [
                                         {"node": "n3", "role": "voter", "wanted": "none"}]})");
  EXPECT_EQ(ProgressOf(ChangeMember{Kind::kRemove, "n3"}, reply),
            (MemberProgress{State::kInProgress, "no leader is known"}));
}

}  // namespace
}  // namespace tidemark::cli
