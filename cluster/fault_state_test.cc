#include "cluster/fault_state.h"

#include <vector>

#include "gtest/gtest.h"

namespace tidemark::cluster {
namespace {

FaultState::HoldState HoldingAfter(const std::vector<Fault>& faults) {
  FaultState state(Duration::Millis(1));
  for (const Fault& fault : faults) state.Apply(fault);
  return state.HoldStateOf({"n1", "n2"});
}

TEST(FaultState, TheLastHoldOrReleaseOfALinkDecides) {
  using enum FaultState::HoldState;
  EXPECT_EQ(HoldingAfter({Hold{{"n1"}}, Hold{{"n3"}}, Release{{"n3"}}}), kHeld);
  EXPECT_EQ(HoldingAfter({Hold{}, Release{{"n2"}}}), kNone);
  EXPECT_EQ(HoldingAfter({Hold{}, Release{{"n2"}}, Hold{}}), kHeld);
  EXPECT_EQ(HoldingAfter({Hold{}, Release{{"n2"}}, Overtake{{"n2"}}}), kNone);
  EXPECT_EQ(HoldingAfter({Hold{{"n2"}}, Overtake{{"n2"}}, Overtake{{"n2"}}}), kOvertaken);
}

}  // namespace
}  // namespace tidemark::cluster
