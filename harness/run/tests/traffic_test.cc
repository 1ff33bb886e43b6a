#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "harness/run/tests/outcomes.h"
#include "harness/workload/peer_traffic.h"

namespace tidemark::run {
namespace {

// Returns what the messages say about a redirect of the first read.
std::string RedirectIs(ClusterOutcome outcome, const std::vector<PeerMessage>& messages) {
  for (const PeerMessage& message : messages) outcome = WithMessage(outcome, message);
  const workload::PeerTraffic traffic(outcome.trial_result);
  const workload::Call& read = outcome.trial_result.calls[0];
  const std::string words = Concat(traffic.ShowsRedirect(read) ? "shown" : "",
                                   traffic.RulesOutRedirect(read) ? "ruled out" : "");
  return words.empty() ? "possible" : words;
}

ClusterOutcome ClaimedRedirect() { return ReadsAtFollower(R"("served_by": "n1")"); }

TEST(Traffic, ARedirectNeedsAMessageToAndFromAnotherNodeOrAService) {
  for (const char* peer : {"n1", "lin-kv"}) {
    EXPECT_EQ(RedirectIs(ClaimedRedirect(), {{"n2", peer}, {peer, "n2"}}), "shown");
  }
  for (const char* other : {"n2", "c1"}) {
    EXPECT_EQ(RedirectIs(ClaimedRedirect(), {{"n2", other}, {"n1", "n2"}}), "ruled out");
    EXPECT_EQ(RedirectIs(ClaimedRedirect(), {{"n2", "n1"}, {other, "n2"}}), "ruled out");
  }
}

TEST(Traffic, OnlyMessagesThatArriveDuringTheReadCount) {
  for (const Time arrived : {AtMs(99), AtMs(201), Time::Never()}) {
    EXPECT_EQ(RedirectIs(ClaimedRedirect(), {{"n2", "n1"}, {"n1", "n2", AtMs(0), arrived}}),
              "ruled out");
  }
  const PeerMessage lost = {"n1", "n2", AtMs(0), Time::Never()};
  EXPECT_EQ(RedirectIs(ClaimedRedirect(), {{"n2", "n1"}, lost, lost, {"n1", "n2"}}), "shown");
}

TEST(Traffic, OnlyANewMessageAboutAReadOfTheKeyShowsARedirect) {
  for (const PeerMessage& other :
       {PeerMessage{"n2", "n1", AtMs(99)},
        {.from = "n2", .to = "n1", .fields = R"("type": "read", "key": "y")"},
        {.from = "n2", .to = "n1", .fields = R"("type": "write", "key": "x")"}}) {
    EXPECT_EQ(RedirectIs(ClaimedRedirect(), {other, {"n1", "n2"}}), "possible") << other.fields;
  }
}

TEST(Traffic, TheReplyMustClaimTheRedirectOrComeFromAnotherNode) {
  const std::vector<PeerMessage> both = {{"n2", "n1"}, {"n1", "n2"}};
  EXPECT_EQ(RedirectIs(ReadsAtFollower(R"("reason": "redirected")"), both), "shown");
  EXPECT_EQ(RedirectIs(ReadsAtFollower(R"("served_by": "n2")"), both), "possible");
  ClusterOutcome outcome = ReadsAtFollower(R"("served_by": 1)");
  EXPECT_EQ(RedirectIs(outcome, both), "possible");
  outcome.trial_result.calls[0].replying_node = "n1";
  EXPECT_EQ(RedirectIs(outcome, {}), "shown");
  outcome.trial_result.calls[0].replying_node.clear();
  outcome.trial_result.calls[0].reply.reset();
  EXPECT_EQ(RedirectIs(outcome, {}), "possible");
}

TEST(Traffic, ATraceRulesOutNothingBeforeItsOldestMessage) {
  ClusterOutcome outcome = WithMessage(ClaimedRedirect(), {"n1", "n3"}, kTraceOverflowCount);
  EXPECT_EQ(RedirectIs(outcome, {}), "possible");
  outcome.trial_result.calls[0].invoked_at = AtMs(160);
  EXPECT_EQ(RedirectIs(outcome, {{"n1", "n3", AtMs(170), AtMs(180)}}), "ruled out");
}

}  // namespace
}  // namespace tidemark::run
