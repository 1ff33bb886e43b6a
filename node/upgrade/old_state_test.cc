// The rules of release 2ea0cca that its samples in testdata/released are too small to show.
#include "node/upgrade/old_state.h"

#include <cstdint>
#include <string>
#include <utility>

#include "gtest/gtest.h"

namespace tidemark::upgrade::old {
namespace {

class OldState : public testing::Test {
 protected:
  uint64_t Apply(Command command) {
    state_.Apply({{Term(1), Index(++index_)}, std::move(command)});
    return index_;
  }
  uint64_t Open(const std::string& node, uint64_t number) {
    return Apply({.operation = RegisterWriter{node, 7, number}});
  }
  void Do(uint64_t writer, uint64_t seq, Operation operation) {
    Apply({.writer = writer, .seq = seq, .operation = std::move(operation)});
  }
  void Append(uint64_t writer, uint64_t seq, const std::string& element) {
    Do(writer, seq, Txn{{{TxnOp::Kind::kAppend, "list", element}}});
  }
  std::string List() { return std::move(state_).TakeKeys()["list"]; }

  StateMachine state_;
  uint64_t index_ = 0;
};

TEST_F(OldState, ExecutesNothingOfAClosedOrVoidWriter) {
  const uint64_t closed = Open("n1", 1);
  const uint64_t other = Open("n2", 1);
  const uint64_t open = Open("n1", 3);
  const uint64_t void_one = Open("n1", 2);
  Append(closed, 1, "1");
  Append(other, 1, "2");
  Append(open, 1, "3");
  Append(void_one, 1, "4");
  EXPECT_EQ(List(), "[2,3]");
}

TEST_F(OldState, ForgetsTheOldestOfTooManyWriters) {
  const uint64_t first = Open("n1", 1);
  for (int i = 0; i < 1023; ++i) Open(std::to_string(i), 1);
  Append(first, 1, "1");
  Open("n2", 1);
  Append(first, 2, "2");
  EXPECT_EQ(List(), "[1]");
}

TEST_F(OldState, ExecutesNothingBelowTheOutcomesThatAWriterHadNoRoomFor) {
  const uint64_t writer = Open("n1", 1);
  for (uint64_t seq = 10; seq < 10 + 65'535; ++seq) Do(writer, seq, Delete{"none"});
  Append(writer, 5, "1");
  Append(writer, 4, "2");
  Append(writer, 3, "3");
  EXPECT_EQ(List(), "[1,2]");
}

TEST_F(OldState, ForgetsTheOldestWriterIfOutcomesTakeTooMuchMemory) {
  const uint64_t oldest = Open("n1", 1);
  const uint64_t reader = Open("n2", 1);
  const Txn read{{{TxnOp::Kind::kRead, "large", ""}}};
  Do(reader, 1, Write{"large", std::string(size_t{1} << 20, '7')});
  for (uint64_t seq = 2; seq < 2 + 127; ++seq) Do(reader, seq, read);
  Append(oldest, 1, "1");
  Do(reader, 200, read);
  Append(oldest, 2, "2");
  Append(reader, 201, "3");
  EXPECT_EQ(List(), "[1,3]");
}

TEST_F(OldState, AppendsToWhatTheSameTransactionHasWritten) {
  const uint64_t writer = Open("n1", 1);
  Do(writer, 1, Write{"list", "5"});
  Do(writer, 2, Txn{{{TxnOp::Kind::kWrite, "list", "[]"}, {TxnOp::Kind::kAppend, "list", "1"}}});
  Do(writer, 3, Txn{{{TxnOp::Kind::kWrite, "list", "6"}, {TxnOp::Kind::kAppend, "list", "2"}}});
  EXPECT_EQ(List(), "[1]");
}

}  // namespace
}  // namespace tidemark::upgrade::old
