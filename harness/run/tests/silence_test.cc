#include <functional>
#include <map>
#include <set>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "harness/run/dropped_requests.h"
#include "harness/run/tests/fake_transport.h"

namespace tidemark::run {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// n1 leads, so the check keeps n3 behind. All nodes answer at once, unless `ignores_` is true.
class SilenceTest : public ::testing::Test {
 protected:
  using Sent = FakeTransport::SentRequest;

  void SetUp() override {
    // The processes get no request, but the search for a leader asks only nodes that run.
    for (const std::string& name : transport_.node_names()) {
      ASSERT_TRUE(transport_.world().Start(name).ok());
    }
    transport_.make_reply = [this](const Sent& sent) -> std::string {
      if (ignores_(sent)) return "";
      if (IsRead(sent)) {
        return Concat(R"("type": "ryw_read_ok", "value": )",
                      values_.try_emplace(KeyOf(sent), "null").first->second);
      }
      values_[KeyOf(sent)] = sent.body.Find("value")->ToMessageText();
      for (const char* follower : {"n2", "n3"}) Tell("n1", follower, sent.body.ToMessageText());
      return R"("type": "write_ok", "commit_index": 1)";
    };
    ASSERT_TRUE(pool_.WriteAtAnyNode(0, options_.hold_duration).succeeded);
  }

  // The random faults that follow the check must begin with a healthy network.
  void TearDown() override { EXPECT_FALSE(IsHeld()); }

  static std::string KeyOf(const Sent& sent) { return sent.body.Find("key")->ToMessageText(); }
  static bool IsRead(const Sent& sent) { return sent.body.Find("value") == nullptr; }
  static bool NeedsWrite(const Sent& sent) {
    return IsRead(sent) && sent.body.Find("last_write_index")->AsInt64() > 0;
  }
  bool IsHeld() {
    return transport_.world().faults().state().HoldStateOf({"n1", "n3"}) !=
           cluster::FaultState::HoldState::kNone;
  }
  int64_t AgeMs(const Sent& sent) const { return (transport_.Now() - sent.sent_at).ToMillis(); }
  void Tell(const std::string& from, const std::string& to, const std::string& line = "{}") {
    transport_.world().network().Send(from, to, line, transport_.Now());
  }
  DroppedRequestFinder Check() { return {options_, &trial_, &pool_, &probes_}; }

  const RunOptions options_ = {.hold_duration = Duration::Millis(3000)};
  FakeTransport transport_;
  Trial trial_{Workload::kRyw, &transport_};
  ClientPool pool_{&trial_, options_, NodeFeatures()};
  workload::Probes probes_{&trial_, pool_.MakeWriteTemplate()};
  std::map<std::string, std::string> values_;
  std::function<bool(const Sent&)> ignores_ = [](const Sent&) { return false; };
};

TEST_F(SilenceTest, NodesThatAnswerAreNotBlamedAndNotKeptWaiting) {
  EXPECT_EQ(Check().FindDroppedRead(), "");
  EXPECT_THAT(Check().FindIgnoredRequests(), IsEmpty());
  EXPECT_LT(transport_.Now(), AtMs(600));
}

TEST_F(SilenceTest, AFollowerMayAnswerAfterALaterRead) {
  ignores_ = [this](const Sent& sent) { return NeedsWrite(sent) && AgeMs(sent) < 2000; };
  EXPECT_EQ(Check().FindDroppedRead(), "");
}

TEST_F(SilenceTest, AnAnswerLongAfterALaterReadIsTooLate) {
  ignores_ = [this](const Sent& sent) {
    if (NeedsWrite(sent)) Tell("n3", "n1", KeyOf(sent));
    return NeedsWrite(sent) && AgeMs(sent) < 4500;
  };
  EXPECT_THAT(Check().FindDroppedRead(), HasSubstr("unanswered for 3.00 s"));
}

TEST_F(SilenceTest, AFollowerThatAnswersDuringTheHoldGetsNoOtherRead) {
  std::set<bool> needs_write;
  ignores_ = [&](const Sent& sent) {
    if (IsRead(sent)) needs_write.insert(NeedsWrite(sent));
    return false;
  };
  EXPECT_EQ(Check().FindDroppedRead(), "");
  EXPECT_THAT(needs_write, ElementsAre(true));
}

TEST_F(SilenceTest, AnAnswerAfterTheHoldEndsTheWaitForALaterRead) {
  ignores_ = [this](const Sent& sent) {
    if (NeedsWrite(sent)) Tell("n3", "n1", KeyOf(sent));
    return NeedsWrite(sent) ? IsHeld() : IsRead(sent);
  };
  EXPECT_EQ(Check().FindDroppedRead(), "");
  EXPECT_LT(transport_.Now(), Time() + options_.hold_duration);
}

TEST_F(SilenceTest, AMessageWithTheKeyAfterTheHoldDoesNotPassTheReadOn) {
  ignores_ = [this](const Sent& sent) {
    if (NeedsWrite(sent) && !IsHeld()) Tell("n3", "n1", KeyOf(sent));
    return NeedsWrite(sent);
  };
  EXPECT_THAT(Check().FindDroppedRead(), HasSubstr("A follower that is behind must wait"));
}

TEST_F(SilenceTest, MessagesThatAreNoElectionDoNotExcuseADroppedRead) {
  ignores_ = [this](const Sent& sent) {
    if (!NeedsWrite(sent)) return false;
    Tell("n3", "n3", KeyOf(sent));
    Tell("n2", "n1", KeyOf(sent));
    Tell("n3", "n1");
    Tell("lin-kv", "n3");
    return true;
  };
  EXPECT_THAT(Check().FindDroppedRead(), HasSubstr("A follower that is behind must wait"));
}

TEST_F(SilenceTest, AReadThatWasPassedOnEndsTheHoldAndStillNeedsAnAnswer) {
  ignores_ = [this](const Sent& sent) {
    if (!NeedsWrite(sent)) return false;
    Tell("n3", "n1", KeyOf(sent));
    Tell("n2", "n1");
    return true;
  };
  const std::string trouble = Check().FindDroppedRead();
  EXPECT_THAT(trouble, HasSubstr("n3 passed the read on"));
  EXPECT_THAT(trouble, HasSubstr("held for 10 ms"));
}

TEST_F(SilenceTest, OneDroppedReadForEachHoldDoesNotCount) {
  std::map<std::string, size_t> numbers;
  ignores_ = [&](const Sent& sent) {
    return NeedsWrite(sent) && numbers.emplace(sent.client, numbers.size()).first->second % 2 == 0;
  };
  EXPECT_EQ(Check().FindDroppedRead(), "");
  EXPECT_EQ(numbers.size(), 4u);
}

TEST_F(SilenceTest, AnElectionExcusesADroppedRead) {
  ignores_ = [this](const Sent& sent) {
    if (NeedsWrite(sent) && AgeMs(sent) > 100) {
      Tell("n3", "n2");
      Tell("n3", "n1");
    }
    return NeedsWrite(sent);
  };
  EXPECT_EQ(Check().FindDroppedRead(), "");
}

TEST_F(SilenceTest, AHoldThatCausesAnElectionIsRepeatedShorter) {
  std::set<std::string> dropped;
  ignores_ = [&](const Sent& sent) {
    if (!NeedsWrite(sent)) return false;
    if (IsHeld() && AgeMs(sent) > 700) dropped.insert(sent.client);
    if (IsHeld()) Tell("n2", AgeMs(sent) == 1500 ? "n3" : "n1");
    return IsHeld() || dropped.contains(sent.client);
  };
  EXPECT_THAT(Check().FindDroppedRead(), HasSubstr("held for 1000 ms"));
  EXPECT_EQ(dropped.size(), 3u);
}

TEST_F(SilenceTest, TheHoldEndsIfTheLeaderNeedsTheFollowerForAWrite) {
  std::set<std::string> waited;
  ignores_ = [&](const Sent& sent) {
    if (IsHeld()) waited.insert(sent.client);
    return IsHeld();
  };
  EXPECT_EQ(Check().FindDroppedRead(), "");
  EXPECT_FALSE(IsHeld());
  EXPECT_EQ(waited.size(), 1u);
}

TEST_F(SilenceTest, WithoutALeaderNoNodeIsBlamed) {
  ignores_ = [](const Sent&) { return true; };
  EXPECT_EQ(Check().FindDroppedRead(), "");
  EXPECT_THAT(Check().FindIgnoredRequests(), IsEmpty());
  EXPECT_TRUE(transport_.world().faults().applied_faults().empty());
}

TEST_F(SilenceTest, FollowersThatServeNoReadGetOneWarning) {
  ignores_ = [](const Sent& sent) { return IsRead(sent) && sent.node != "n1"; };
  EXPECT_EQ(Check().FindDroppedRead(), "");
  EXPECT_THAT(Check().FindIgnoredRequests(),
              ElementsAre(HasSubstr("the follower n2 twice left a ryw_read unanswered")));
}

TEST_F(SilenceTest, EachIgnoredKindOfRequestGetsAWarning) {
  ignores_ = [this](const Sent& sent) {
    return sent.node == "n3" && !values_.contains(KeyOf(sent));
  };
  EXPECT_THAT(Check().FindIgnoredRequests(),
              ElementsAre(HasSubstr("a write unanswered"), HasSubstr("of a missing key")));
}

TEST_F(SilenceTest, AnIgnoredCasGetsAWarningBesideTheOneForReads) {
  transport_.make_reply = [serve = transport_.make_reply](const Sent& sent) -> std::string {
    return sent.body.Find("value") != nullptr ? serve(sent) : "";
  };
  Trial trial(Workload::kLinKv, &transport_);
  ClientPool pool(&trial, options_, NodeFeatures());
  workload::Probes probes(&trial, pool.MakeWriteTemplate());
  ASSERT_TRUE(pool.WriteAtAnyNode(0, options_.hold_duration).succeeded);
  EXPECT_THAT(DroppedRequestFinder(options_, &trial, &pool, &probes).FindIgnoredRequests(),
              ElementsAre(HasSubstr("a read unanswered"), HasSubstr("a cas unanswered")));
}

TEST_F(SilenceTest, ReadsCarryATokenIfAWriteWithoutOneGetsNoIndex) {
  std::set<bool> has_token;
  transport_.make_reply = [&, serve = transport_.make_reply](const Sent& sent) {
    const std::string fields = serve(sent);
    if (IsRead(sent)) has_token.insert(sent.body.Find("session") != nullptr);
    return IsRead(sent) ? fields : R"("type": "write_ok")";
  };
  EXPECT_THAT(Check().FindIgnoredRequests(), IsEmpty());
  EXPECT_THAT(has_token, ElementsAre(true));
}

TEST_F(SilenceTest, ARequestThatIsIgnoredOnceGetsNoWarning) {
  ignores_ = [](const Sent& sent) {
    return IsRead(sent) && (sent.sent_at < AtMs(1000)) == (sent.node == "n2");
  };
  EXPECT_THAT(Check().FindIgnoredRequests(), IsEmpty());
}

TEST_F(SilenceTest, AnElectionExcusesAnIgnoredRequest) {
  ignores_ = [this](const Sent& sent) {
    if (IsRead(sent)) Tell("n2", "lin-kv");
    return IsRead(sent);
  };
  EXPECT_THAT(Check().FindIgnoredRequests(), IsEmpty());
}

TEST_F(SilenceTest, ARunThatStopsDuringTheRepeatReportsNoDroppedRead) {
  ignores_ = [this](const Sent& sent) {
    transport_.is_stopped = transport_.Now() > AtMs(5000);
    return NeedsWrite(sent);
  };
  EXPECT_EQ(Check().FindDroppedRead(), "");
}

TEST_F(SilenceTest, ARunThatStopsDuringTheRepeatReportsNoIgnoredRequest) {
  ignores_ = [this](const Sent& sent) {
    transport_.is_stopped = transport_.Now() > AtMs(5000);
    return IsRead(sent);
  };
  EXPECT_THAT(Check().FindIgnoredRequests(), IsEmpty());
}

TEST_F(SilenceTest, TheCheckLeavesNoTapOnTheNetwork) {
  EXPECT_THAT(Check().FindIgnoredRequests(), IsEmpty());
  // A tap that was left would now use an object that no longer exists.
  Tell("n2", "n3");
  EXPECT_EQ(transport_.world().network().TrafficCount({"n2", "n3"}), 1u);
}

}  // namespace
}  // namespace tidemark::run
