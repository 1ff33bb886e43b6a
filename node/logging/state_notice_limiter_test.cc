#include "node/logging/state_notice_limiter.h"

#include <cstdint>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "common/base/concat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::logging {
namespace {

using testing::ElementsAre;

class StatesTest : public testing::Test {
 protected:
  void Change(std::string text, std::string subject = "n2") {
    ASSERT_TRUE(states_.HasSpaceFor(now_, subject));
    states_.Submit(now_, {Level::kInfo, std::move(text), std::move(subject)}, &reported_);
  }
  void Recur(std::string text) {
    states_.Submit(now_, {Level::kWarning, std::move(text), "n2", true}, &reported_);
  }
  void Advance(int64_t ms) {
    const Time end = now_ + Duration::Millis(ms);
    while (states_.deadline() <= end) {
      states_.ProcessTimeouts(now_ = states_.deadline(), &reported_);
    }
    now_ = end;
  }
  // Each as "text" or "text xCOUNT".
  std::vector<std::string> Lines() const {
    std::vector<std::string> lines;
    for (const LoggedNotice& one : reported_) {
      lines.push_back(
          Concat(one.notice.text, one.repeat_count > 0 ? Concat(" x", one.repeat_count) : ""));
    }
    return lines;
  }

  StateNoticeLimiter states_;
  Time now_;
  std::vector<LoggedNotice> reported_;
};

TEST_F(StatesTest, AStateThatReturnsIsToldAtOnce) {
  for (const char* text : {"lost", "back", "lost", "back", "back"}) Change(text);
  EXPECT_THAT(Lines(), ElementsAre("lost", "back", "lost", "back", "back"));
  EXPECT_EQ(states_.deadline(), Time::Never());
}

TEST_F(StatesTest, WhatRecursIsToldOnceAMinuteAndNotAfterItsEnd) {
  for (int second = 0; second < 90; ++second) {
    Recur(second % 2 == 0 ? "refused" : "no answer");
    Advance(1'000);
  }
  Change("back");
  Advance(600'000);
  EXPECT_THAT(Lines(), ElementsAre("refused", "no answer", "refused x59", "back"));
  Recur("refused");
  Change("back");
  Recur("refused");
  EXPECT_EQ(reported_.size(), 7u);
}

TEST_F(StatesTest, AFloodDelaysOnlyItsOwnSubject) {
  for (int i = 0; i < 1'000; ++i) Change(Concat("state ", i));
  EXPECT_EQ(std::ssize(reported_), StateNoticeLimiter::kBurstLines);
  reported_.clear();
  Change("full", "disk");
  Advance(StateNoticeLimiter::kRefillInterval.ToMillis());
  Change("the last");
  states_.Finish(now_, &reported_);
  EXPECT_THAT(Lines(), ElementsAre("full", "state 999 x970", "the last x1"));
}

TEST_F(StatesTest, WhatIsOutdatedIsNotTold) {
  Recur("refused");
  Recur("refused");
  states_.DropDelayed("n2");
  EXPECT_EQ(states_.deadline(), Time::Never());
  Recur("refused");
  EXPECT_THAT(Lines(), ElementsAre("refused", "refused"));
}

TEST_F(StatesTest, SubjectsAreBounded) {
  for (size_t i = 0; i < StateNoticeLimiter::kMaxSubjects; ++i) Change("lost", Concat("n", i));
  EXPECT_FALSE(states_.HasSpaceFor(now_, "another"));
  EXPECT_TRUE(states_.HasSpaceFor(now_, "n7"));
  Advance(65'000);
  EXPECT_TRUE(states_.HasSpaceFor(now_, "another"));
}

TEST_F(StatesTest, TheLastLineIsTrueAfterAPauseAndLinesAreFew) {
  std::mt19937 random(1);
  for (int round = 0; round < 300; ++round) {
    std::string state;
    for (size_t left = 1 + random() % 80; left > 0; --left) {
      Advance(static_cast<int64_t>(random() % 300));
      state = random() % 2 == 0 ? "lost" : "back";
      state == "lost" ? Recur(state) : Change(state);
    }
    Advance(StateNoticeLimiter::kRefillInterval.ToMillis());
    ASSERT_EQ(reported_.back().notice.text, state) << round;
    ASSERT_LE(std::ssize(reported_),
              StateNoticeLimiter::kBurstLines + now_.us / StateNoticeLimiter::kRefillInterval.us)
        << round;
  }
}

}  // namespace
}  // namespace tidemark::logging
