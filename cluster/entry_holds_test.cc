#include "cluster/entry_holds.h"

#include <string>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::cluster {
namespace {

class EntryHoldsTest : public testing::Test {
 protected:
  using Lines = std::vector<std::string>;

  static Time At(int64_t ms) { return Time{ms * 1000}; }
  static EntryHolds::Message Between(const std::string& from, const std::string& to,
                                     const std::string& type, const std::string& more = "") {
    return {from, to,
            Concat(R"({"src": ")", from, R"(", "dest": ")", to, R"(", "body": {"type": ")", type,
                   "\"", more, "}}")};
  }
  static EntryHolds::Message Append(const std::string& to, int prev, const std::string& entries) {
    return Between("n1", to, "append_entries",
                   Concat(R"(, "incarnation": "a1", "prev_index": )", prev, R"(, "entries": [)",
                          entries, "]"));
  }

  // Returns what the receiver gets at once.
  std::string Admitted(EntryHolds::Message message, int64_t ms = 0) {
    return holds_.FilterMessage(&message, At(ms)) ? message.line : "";
  }
  void Read(const std::string& node, bool in_real_time = true) {
    holds_.OnClientRequest(node, Between("c1", node, "ryw_read").line, At(0), in_real_time);
  }
  Lines Due(int64_t ms) {
    Lines lines;
    while (const auto message = holds_.TakeDue(At(ms))) lines.push_back(message->line);
    return lines;
  }

  EntryHolds holds_;
};

TEST_F(EntryHoldsTest, OnlyTheHeldNodeLacksEntriesAndItStillHearsTheLeader) {
  holds_.BeginHold("n2", /*until_read=*/false);
  EXPECT_EQ(Admitted(Append("n2", 3, "4")), Append("n2", 3, "").line);
  EXPECT_EQ(Admitted(Append("n3", 3, "4")), Append("n3", 3, "4").line);
  EXPECT_EQ(Admitted(Between("n1", "n2", "install_snapshot")), "");
  Read("n2");
  EXPECT_NE(Admitted(Between("n2", "n1", "forward_read")), "");
  EXPECT_NE(Admitted(Between("n1", "n2", "read_served")), "");
  EXPECT_EQ(holds_.NextDeadline(), Time::Never());
}

TEST_F(EntryHoldsTest, AtTheEndTheEntriesComeInOrderAndRepetitionsOnce) {
  holds_.BeginHold("n2", /*until_read=*/false);
  Admitted(Append("n2", 3, "4"));
  Admitted(Append("n2", 5, "6"));
  Admitted(Append("n2", 3, "4, 5"));
  holds_.EndAllHolds();
  EXPECT_EQ(Due(7), (Lines{Append("n2", 3, "4, 5").line, Append("n2", 5, "6").line}));
  EXPECT_FALSE(holds_.IsHolding("n2"));
}

TEST_F(EntryHoldsTest, AfterAReadTheEntriesComeBeforeTheLeadersAnswer) {
  holds_.BeginHold("n2", /*until_read=*/true);
  Admitted(Append("n2", 3, "4"));
  holds_.OnClientReply("n2", At(1));  // no read
  Read("n2");
  EXPECT_EQ(holds_.NextDeadline(), Time::Never()) << "the node has not begun to wait";
  Admitted(Between("n2", "n1", "catch_up"), 1000);
  Admitted(Between("n2", "n1", "forward_read"), 1010);
  EXPECT_EQ(Admitted(Between("n1", "n2", "read_served"), 1012), "");
  EXPECT_EQ(holds_.NextDeadline(), At(1050));
  EXPECT_EQ(Due(1049), Lines{});
  EXPECT_EQ(Due(2000), Lines{Append("n2", 3, "4").line});
  EXPECT_EQ(Due(2050), Lines{Between("n1", "n2", "read_served").line});
}

TEST_F(EntryHoldsTest, AnAnswerThatFollowsTheEntriesWaitsUntilTheNodeHasUsedThem) {
  const EntryHolds::Message answer = Between("n1", "n2", "read_served");
  holds_.BeginHold("n2", /*until_read=*/true);
  Read("n2");
  Admitted(Between("n2", "n1", "catch_up"));
  Due(50);
  EXPECT_TRUE(holds_.Affects("n2"));
  EXPECT_EQ(Admitted(answer, 51), "");
  EXPECT_EQ(Due(100), Lines{answer.line});
  holds_.OnClientReply("n2", At(100));
  EXPECT_FALSE(holds_.Affects("n2"));
}

TEST_F(EntryHoldsTest, NoAnswerWaitsIfTheReadWasServedDuringTheHold) {
  holds_.BeginHold("n2", /*until_read=*/true);
  Read("n2");
  holds_.OnClientReply("n2", At(0));
  Due(50);
  EXPECT_NE(Admitted(Between("n1", "n2", "read_served"), 51), "");
}

TEST_F(EntryHoldsTest, InVirtualTimeNothingIsDelayedAfterTheHold) {
  holds_.BeginHold("n2", /*until_read=*/true);
  Read("n2", /*in_real_time=*/false);
  Admitted(Between("n2", "n1", "forward_read"));
  Due(50);
  EXPECT_NE(Admitted(Between("n1", "n2", "read_served"), 60), "");
}

TEST_F(EntryHoldsTest, AReadThatNeedsNoEntriesEndsItToo) {
  holds_.BeginHold("n2", /*until_read=*/true);
  Read("n2");
  holds_.OnClientReply("n2", At(10));
  EXPECT_EQ(holds_.NextDeadline(), At(60));
}

TEST_F(EntryHoldsTest, MessagesOfAnotherProgramAreKeptWhole) {
  holds_.BeginHold("n2", /*until_read=*/true);
  const EntryHolds::Message append = Between("n1", "n2", "append_entries", R"(, "entries": [4])");
  EXPECT_EQ(Admitted(append), "");
  EXPECT_NE(Admitted(Between("n1", "n2", "append_entries", R"(, "entries": [])")), "");
  Read("n2");
  EXPECT_EQ(Due(49), Lines{});
  EXPECT_EQ(Due(50), Lines{append.line});
}

TEST_F(EntryHoldsTest, ANodeIsCutOffOnceIfItAsksForVotesWhileItsLeaderOnlyRepeatsEntries) {
  const auto cut_off_after = [this](const Lines& batches) {
    for (const std::string& entries : batches) {
      Admitted(Between("n1", "n2", "append", R"(, "entries": )" + entries));
    }
    Admitted(Between("n2", "n1", "ryw_read"));
    EXPECT_EQ(holds_.TakeCutOffNodes(), Lines{});
    Admitted(Between("n2", "n3", "request_vote"));
    return holds_.TakeCutOffNodes();
  };
  holds_.BeginHold("n2", /*until_read=*/false);
  EXPECT_EQ(cut_off_after({"[4]", "[5]"}), Lines{});
  EXPECT_EQ(cut_off_after({"[6]", "[6]", "[]"}), Lines{});
  EXPECT_EQ(cut_off_after({"[7]", "[7]"}), Lines{"n2"});
  EXPECT_EQ(cut_off_after({"[7]", "[7]"}), Lines{});
}

}  // namespace
}  // namespace tidemark::cluster
