#include "harness/report/service.h"

#include <string>
#include <string_view>

#include "common/base/concat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "harness/report/read_transcript.h"
#include "harness/report/svg.h"
#include "harness/report/text.h"

namespace tidemark::report {
namespace {

std::string ServiceText(std::string_view fields) {
  return DescribeReadService(json::ParseJson(Concat("{", fields, "}")).value(), "n2", "").text;
}

TEST(Service, NamesTheServerTheWaitAndTheReason) {
  EXPECT_EQ(ServiceText(R"("served_by": "n2", "waited_ms": 30)"),
            "served by n2 after it had waited 30 ms");
  EXPECT_EQ(ServiceText(R"("served_by": "n2", "waited_ms": 0, "reason": "proved_by_token")"),
            "served by n2 without waiting; the session token proved the commit");
  EXPECT_EQ(ServiceText(R"("served_by": "n2", "reason": "served_by_leader")"),
            "served by n2, the leader");
  EXPECT_EQ(ServiceText(R"("served_by": "n1", "reason": "leader_preferred")"),
            "served by n1: n2 redirected the read, because the client preferred the leader");
  EXPECT_EQ(ServiceText(R"("served_by": "n1", "reason": "tired")"),
            "served by n1: n2 redirected the read (tired)");
}

TEST(Service, ClaimsNothingThatTheReplyDoesNotState) {
  EXPECT_EQ(ServiceText(R"("value": 1)"), "");
  EXPECT_EQ(ServiceText(R"("code": 11, "reason": "no_leader")"), "");
  EXPECT_EQ(ServiceText(R"("served_by": "<any>")"), "");
  EXPECT_EQ(ServiceText(R"("served_by": "n2", "waited_ms": "<any>")"), "served by n2");
}

TEST(Service, ARedirectShowsInTextAndImage) {
  const report::Run run = ReadTranscript(R"({"start": ["n1", "n2"]}
{"advance_ms": 7}
{"drop": ["n1", "n2"]}
{"src": "c1", "dest": "n2", "body": {"type": "ryw_read", "msg_id": 1, "key": "x"}}
{"advance_ms": 100}
{"src": "n2", "dest": "c1", "body": {"type": "ryw_read_ok", "in_reply_to": 1, "value": 1, "served_by": "n1", "reason": "follower_behind_redirected_to_leader"}}
)")
                              .value();
  EXPECT_THAT(RenderText(run),
              testing::HasSubstr("ryw_read_ok 1 (served by n1: n2 redirected the read, because it "
                                 "was behind the session; the answer took at least 100 ms)"));
  EXPECT_THAT(RenderText(run), testing::HasSubstr("messages from n1 to n2 are dropped"));
  EXPECT_THAT(RenderSvg(run), testing::HasSubstr("ryw_read x → 1 (redirected to n1)"));
}

}  // namespace
}  // namespace tidemark::report
