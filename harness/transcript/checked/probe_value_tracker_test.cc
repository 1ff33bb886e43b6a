#include "harness/transcript/checked/probe_value_tracker.h"

#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

using Marks = std::vector<std::string>;

// n3 misses one write, and then n1 gets a burst of three more writes.
ProbeValueTracker MarksAfterBurst() {
  ProbeValueTracker marks;
  marks.OnMessageArrived({"n1", "n2"}, "[734000001, 734000002]");
  marks.OnMessageArrived({"n1", "n3"}, "[734000001]");
  marks.OnMessageArrived({"n1", "n3"}, "[]");
  marks.RecordBurst("n1", {"734000003", "734000004", "734000005"}, {"734000001", "734000002"},
                    {"n1", "n2", "n3"});
  return marks;
}

TEST(ReplicationTracking, AFollowerNeedsTheOldestWriteItMissedBeforeAnyNewWrites) {
  ProbeValueTracker marks = MarksAfterBurst();
  EXPECT_EQ(marks.ValuesToDeliver({"n1", "n2"}, 2), (Marks{"734000003", "734000004"}));
  EXPECT_EQ(marks.ValuesToDeliver({"n1", "n3"}, 1), (Marks{"734000002", "734000003"}));
  marks.OnMessageArrived({"n2", "n3"}, "[734000002]");
  EXPECT_EQ(marks.ValuesToDeliver({"n1", "n3"}, 1), (Marks{"734000003"}));
}

TEST(ReplicationTracking, TheHarnessDetectsAPeerMessageThatCarriesNoWrites) {
  ProbeValueTracker marks = MarksAfterBurst();
  marks.OnMessageArrived({"n1", "n3"}, "[734000002, 734000003]");
  EXPECT_FALSE(marks.HadMessageWithoutWrites({"n1", "n3"}));
  marks.OnMessageArrived({"n1", "n3"}, R"({"time": 1734000003, "id": 7340000031})");
  EXPECT_TRUE(marks.HadMessageWithoutWrites({"n1", "n3"}));
}

TEST(ReplicationTracking, AWriteSentToSeveralPeersShowsThatReplicationIsObservable) {
  ProbeValueTracker marks;
  marks.OnMessageArrived({"n2", "n1"}, "734000001");
  EXPECT_FALSE(marks.are_values_visible());
  EXPECT_TRUE(MarksAfterBurst().are_values_visible());
}

}  // namespace
}  // namespace tidemark::transcript
