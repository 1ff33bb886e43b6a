#include "node/logging/repetition_limiter.h"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::logging {
namespace {

class RepetitionsTest : public testing::Test {
 protected:
  // Returns what is logged, as "text" or "text xCOUNT".
  std::vector<std::string> Take(std::string text, std::string_view kind = {}) {
    std::vector<LoggedNotice> logged;
    of_.Submit(now_, {Level::kInfo, std::move(text)}, kind, &logged);
    return Texts(logged);
  }
  std::vector<std::string> PassDeadline() {
    std::vector<LoggedNotice> logged;
    of_.ProcessTimeouts(now_, &logged);
    return Texts(logged);
  }
  std::vector<std::string> Finish() {
    std::vector<LoggedNotice> logged;
    of_.Finish(now_, &logged);
    return Texts(logged);
  }
  void Advance(int64_t seconds) { now_ = now_ + Duration::Millis(seconds * 1000); }

  static std::vector<std::string> Texts(const std::vector<LoggedNotice>& logged) {
    std::vector<std::string> texts;
    for (const LoggedNotice& one : logged) {
      texts.push_back(one.notice.text);
      if (one.repeat_count > 0) ConcatTo(&texts.back(), " x", one.repeat_count);
    }
    return texts;
  }

  using Texts_ = std::vector<std::string>;
  RepetitionLimiter of_;
  Time now_;
};

TEST_F(RepetitionsTest, WhatIsSaidOnceIsTold) {
  EXPECT_EQ(Take("n1 leads"), Texts_{"n1 leads"});
  EXPECT_EQ(of_.deadline(), Time::Never());
  Advance(60);
  EXPECT_EQ(PassDeadline(), Texts_{});
  EXPECT_EQ(Finish(), Texts_{});
}

// PassDeadline is not called then, because nothing was held back.
TEST_F(RepetitionsTest, WhatIsSaidAgainMuchLaterIsToldAtOnce) {
  for (int hour = 0; hour < 3; ++hour) {
    EXPECT_EQ(Take("n1 leads"), Texts_{"n1 leads"});
    EXPECT_EQ(of_.deadline(), Time::Never());
    Advance(3'600);
  }
}

TEST_F(RepetitionsTest, TheSameTextIsCountedAndToldOnceAMinute) {
  EXPECT_EQ(Take("refused"), Texts_{"refused"});
  for (int i = 0; i < 1203; ++i) EXPECT_EQ(Take("refused"), Texts_{});
  EXPECT_EQ(of_.deadline(), Time() + RepetitionLimiter::kWindow);
  Advance(60);
  EXPECT_EQ(PassDeadline(), Texts_{"refused x1203"});
  EXPECT_EQ(Take("refused"), Texts_{}) << "this minute's has been told";
  Advance(60);
  EXPECT_EQ(Take("something else"), (Texts_{"refused x1", "something else"}));
  // After a minute without any, the next one is logged again.
  Advance(60);
  EXPECT_EQ(Take("refused"), Texts_{"refused"});
}

TEST_F(RepetitionsTest, TextsOfOneKindAreCountedTogether) {
  for (uint64_t i = 0; i < RepetitionLimiter::kMaxDistinctTexts; ++i) {
    const std::string text = Concat("n1 leads in term ", i);
    EXPECT_EQ(Take(text, "leads"), Texts_{text});
  }
  EXPECT_EQ(Take("n1 leads in term 77", "leads"), Texts_{});
  EXPECT_EQ(Take("n1 follows n2 in term 77", "follows"), Texts_{"n1 follows n2 in term 77"});
  Advance(60);
  EXPECT_EQ(PassDeadline(), Texts_{"n1 leads in term 77 x1"});
  EXPECT_EQ(Take("n1 leads in term 78", "leads"), Texts_{});
  EXPECT_EQ(Finish(), Texts_{"n1 leads in term 78 x1"});
}

TEST_F(RepetitionsTest, WhoeverMakesUpTextsGetsTenAMinute) {
  size_t logged = 0;
  for (int i = 0; i < 100'000; ++i) logged += Take(Concat("made up: x", i, "y"), "refused").size();
  EXPECT_EQ(logged, RepetitionLimiter::kMaxDistinctTexts);
  Advance(60);
  EXPECT_EQ(PassDeadline(), Texts_{"made up: x99999y x99990"});
}

TEST_F(RepetitionsTest, KindsAreBounded) {
  size_t logged = 0;
  for (int i = 0; i < 100'000; ++i) logged += Take(Concat("made up: x", i, "y")).size();
  EXPECT_EQ(logged, RepetitionLimiter::kMaxKinds + RepetitionLimiter::kMaxDistinctTexts);
  Advance(61);
  EXPECT_EQ(PassDeadline().size(), 1u);
}

TEST_F(RepetitionsTest, EachKindHasItsOwnMinute) {
  EXPECT_EQ(Take("a"), Texts_{"a"});
  EXPECT_EQ(Take("a"), Texts_{});
  Advance(30);
  EXPECT_EQ(Take("b"), Texts_{"b"});
  EXPECT_EQ(Take("b"), Texts_{});
  Advance(30);
  EXPECT_EQ(PassDeadline(), Texts_{"a x1"});
  EXPECT_EQ(of_.deadline(), Time() + Duration::Millis(90'000));
  Advance(30);
  EXPECT_EQ(PassDeadline(), Texts_{"b x1"});
  EXPECT_EQ(of_.deadline(), Time::Never());
}

}  // namespace
}  // namespace tidemark::logging
