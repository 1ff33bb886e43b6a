#include "verification/safety/term_history.h"

#include "gtest/gtest.h"

namespace tidemark::safety {
namespace {

constexpr uint32_t kOld = 0xa, kNew = 0xb;

raft::Entry Configuration(uint64_t term, uint64_t index, uint32_t cluster) {
  raft::ConfigurationEntry body;
  body.configuration.cluster = ClusterId(cluster);
  body.stamp = raft::TermStamp(static_cast<uint32_t>(term));
  return {{Term(term), Index(index)}, body};
}

// Entries 1 and 2 belong to the old cluster; entry 3 makes it the new one.
class ForcedPast : public testing::Test {
 protected:
  ForcedPast() {
    past_.Add(Configuration(1, 1, kOld));
    past_.Add({{Term(2), Index(2)}, raft::NoOp{raft::TermStamp(2)}});
    past_.Add(Configuration(3, 3, kNew));
  }

  TermHistory past_;
};

TEST_F(ForcedPast, WhatStoodInTheFormerClusterHeldAndHoldsNoMore) {
  const protocol::Session session{kOld, 2, 2, 2};
  EXPECT_TRUE(past_.WasEverValid(session));
  EXPECT_FALSE(past_.IsValid(session));
  EXPECT_EQ(past_.Validate(session, 3), protocol::Verdict::kOtherCluster);
}

TEST_F(ForcedPast, TheFormerClusterNeverHadTheEntryThatForcedTheOther) {
  EXPECT_FALSE(past_.WasEverValid({kOld, 3, 3, 3}));
  EXPECT_TRUE(past_.WasEverValid({kNew, 3, 3, 3}));
  EXPECT_TRUE(past_.IsValid({kNew, 3, 3, 3}));
}

TEST_F(ForcedPast, WhatTheFormerClusterHadElseIsLost) {
  EXPECT_TRUE(past_.MayBeReportedLost({kOld, 2, 1, 1}));
  EXPECT_FALSE(past_.MayBeReportedLost({kOld, 2, 2, 2}));
  EXPECT_FALSE(past_.MayBeReportedLost({kNew + 1, 2, 1, 1}));
  EXPECT_FALSE(past_.WasEverValid({kOld, 2, 1, 1}));
}

}  // namespace
}  // namespace tidemark::safety
