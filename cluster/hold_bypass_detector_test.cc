#include "cluster/hold_bypass_detector.h"

#include <string>

#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::cluster {
namespace {

class HoldBypassesTest : public testing::Test {
 protected:
  HoldBypassesTest() {
    bypasses_.OnHoldBegun("n3");
    bypasses_.OnClientRequest(With(R"("type": "write")"));
  }
  static std::string With(const std::string& fields) {
    return Concat(R"({"src": "a", "dest": "b", "body": {)", fields, "}}");
  }
  void Replicate(const std::string& fields) {
    bypasses_.OnPeerMessage("n1", "n3", With(fields));
    bypasses_.OnPeerMessage("n2", "n1", With(""));
  }
  void Acknowledge() { bypasses_.OnClientReply("n1", With(R"("type": "write_ok")")); }
  void ServeAt(const std::string& node) {
    bypasses_.OnClientReply(
        "n3", With(Concat(R"("type": "ryw_read_ok", "value": 1, "served_by": ")", node, "\"")));
  }

  HoldBypassDetector bypasses_;
};

TEST_F(HoldBypassesTest, AListWithAnotherNameIsReportedOnceAtTheAcknowledgement) {
  Replicate(R"("entries": [ ], "Entries": [1])");
  EXPECT_EQ(bypasses_.BypassCount("n3"), 0);
  Acknowledge();
  EXPECT_EQ(bypasses_.TakeNewlyBypassed(), std::vector<std::string>{"n3"});
  ServeAt("n3");
  EXPECT_EQ(bypasses_.BypassCount("n3"), 1);
}

TEST_F(HoldBypassesTest, AListNamedEntriesOnAnyLinkRulesOutABypass) {
  bypasses_.OnPeerMessage("n1", "n2", With(R"("entries": [[]])"));
  Replicate("");
  Acknowledge();
  ServeAt("n3");
  EXPECT_EQ(bypasses_.BypassCount("n3"), 0);
}

TEST_F(HoldBypassesTest, LateReplicationShowsOnlyWhenTheHeldNodeServesAValue) {
  Acknowledge();
  Replicate("");
  ServeAt("n1");
  EXPECT_EQ(bypasses_.BypassCount("n3"), 0);
  ServeAt("n3");
  EXPECT_EQ(bypasses_.BypassCount("n3"), 1);
}

}  // namespace
}  // namespace tidemark::cluster
