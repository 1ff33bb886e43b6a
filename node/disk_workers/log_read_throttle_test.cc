#include "node/disk_workers/log_read_throttle.h"

#include <memory>

#include "gtest/gtest.h"

namespace tidemark::disk_workers {
namespace {

// One peer has just got entry 7, which takes a second at the allowed rate, and asks for more.
class PacedLogReads : public ::testing::Test {
 protected:
  PacedLogReads() {
    pace_.OnEntriesRead({{}, {entry_}});
    out_.log_reads = {{entry_->position}};
    pace_.ThrottleReads(Time{0}, &out_);
  }

  const raft::EntryRef entry_ = std::make_shared<raft::Entry>(raft::Entry{{Term(1), Index(7)}});
  LogReadThrottle pace_{entry_->SizeBytes()};
  server::Output out_;
};

TEST_F(PacedLogReads, WaitUntilTheRateAllowsThem) {
  pace_.ThrottleReads(Time{900'000}, &out_);
  EXPECT_TRUE(out_.log_reads.empty());
  pace_.ThrottleReads(Time{1'100'000}, &out_);
  EXPECT_EQ(out_.log_reads.size(), 1u);
}

TEST_F(PacedLogReads, CountTheBytesAfterCompression) {
  pace_.OnEntriesSent(Index(7), 10'000, 1'000);
  pace_.ThrottleReads(Time{90'000}, &out_);
  EXPECT_TRUE(out_.log_reads.empty());
  pace_.ThrottleReads(Time{110'000}, &out_);
  EXPECT_EQ(out_.log_reads.size(), 1u);
}

TEST_F(PacedLogReads, KeepUpWithWritesThatAreFasterThanTheRate) {
  out_.records = {entry_};
  pace_.ThrottleReads(Time{1}, &out_);
  EXPECT_EQ(out_.log_reads.size(), 1u);
}

TEST_F(PacedLogReads, DoNotDelayThoseOfAnotherPeer) {
  out_.log_reads.push_back({{Term(1), Index(3)}});
  pace_.ThrottleReads(Time{1}, &out_);
  ASSERT_EQ(out_.log_reads.size(), 1u);
  EXPECT_EQ(out_.log_reads[0].prev.index, Index(3));
}

}  // namespace
}  // namespace tidemark::disk_workers
