#include "verification/safety/history_tree.h"

#include <memory>
#include <optional>
#include <string>

#include "gtest/gtest.h"
#include "node/kv/commands/command_bytes.h"

namespace tidemark::safety {
namespace {

using TreePlace = HistoryTree::Position;

// Two histories that share term 1 and each have a term 2 of their own.
class TwoHistories : public testing::Test {
 protected:
  static raft::EntryRef Opening(uint64_t term, uint64_t index, uint32_t stamp) {
    return std::make_shared<const raft::Entry>(
        raft::Entry{{Term(term), Index(index)}, raft::NoOp{raft::TermStamp(stamp)}});
  }
  static raft::EntryRef Holding(uint64_t term, uint64_t index, const protocol::Command& command) {
    return std::make_shared<const raft::Entry>(
        raft::Entry{{Term(term), Index(index)}, kv::EncodeCommand(command)});
  }
  static raft::EntryRef Writing(uint64_t index, const std::string& value) {
    protocol::Command command;
    command.id.writer = 2;
    command.id.seq = index;
    command.operation = protocol::Write{"1", value};
    return Holding(2, index, command);
  }
  TreePlace Add(TreePlace last, const raft::EntryRef& entry) {
    return tree_.Append(last, entry).value();
  }

  TwoHistories() {
    protocol::Command opens;
    opens.operation = protocol::RegisterWriter{.node = "n1", .incarnation = 1, .number = 1};
    common_ = Add(Add({}, Opening(1, 1, 0x11)), Holding(1, 2, opens));
    lost_ = Add(Add(common_, Opening(2, 3, 0xa)), Writing(4, "7"));
    kept_ = Add(Add(Add(common_, Opening(2, 3, 0xb)), Writing(4, "8")), Writing(5, "9"));
  }

  HistoryTree tree_;
  TreePlace common_, lost_, kept_;
};

TEST_F(TwoHistories, AreToldApartByTheirStamps) {
  EXPECT_EQ(tree_.Find({.index = 4, .term = 2, .stamp = 0xa}), lost_);
  EXPECT_EQ(tree_.Find({.index = 5, .term = 2, .stamp = 0xb}), kept_);
  EXPECT_FALSE(tree_.Find({.index = 5, .term = 2, .stamp = 0xa}));
  EXPECT_FALSE(tree_.Find({.index = 2, .term = 2, .stamp = 0xa}));
  EXPECT_FALSE(tree_.Find({.index = 4, .term = 2, .stamp = 0xc}));
}

TEST_F(TwoHistories, ContinueOnlyWhatTheyShare) {
  EXPECT_TRUE(tree_.Extends(lost_, common_));
  EXPECT_TRUE(tree_.Extends(kept_, common_));
  EXPECT_TRUE(tree_.Extends(kept_, kept_));
  EXPECT_FALSE(tree_.Extends(kept_, lost_));
  EXPECT_FALSE(tree_.Extends(common_, kept_));
}

TEST_F(TwoHistories, HaveStatesOfTheirOwn) {
  EXPECT_EQ(tree_.ExecutorFor(kept_).ValueAt("1", 5), "9");
  EXPECT_EQ(tree_.ExecutorFor(lost_).ValueAt("1", 4), "7");
  EXPECT_EQ(tree_.ExecutorFor(kept_).ValueAt("1", 4), "8");
  EXPECT_EQ(tree_.ExecutorFor(common_).ValueAt("1", 2), std::nullopt);
}

TEST_F(TwoHistories, MayReplaceEachOtherFromWhereTheyPart) {
  const TreePlace begun = Add(lost_, Opening(2, 3, 0xb));
  EXPECT_TRUE(tree_.Extends(kept_, Add(begun, Writing(4, "8"))));
}

TEST_F(TwoHistories, CannotBeSpliced) {
  const TreePlace next_term = Add(*tree_.Find({.index = 4, .term = 2, .stamp = 0xb}),  //
                                  Opening(3, 5, 0x33));
  EXPECT_EQ(next_term.index, 5u);
  EXPECT_FALSE(tree_.Append(lost_, Opening(3, 5, 0x33)));
  EXPECT_FALSE(tree_.Append(lost_, Writing(4, "8")));
}

}  // namespace
}  // namespace tidemark::safety
