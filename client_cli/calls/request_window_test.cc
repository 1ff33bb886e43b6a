#include "client_cli/calls/request_window.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

// Carries one answer at a time.
class WindowOnALink : public ::testing::Test {
 protected:
  // Returns the share of the time for which the link was busy.
  double Transfer(int answers, int64_t round_trip_ms, int64_t ms_per_answer) {
    const int64_t begun = now_;
    longest_ms_ = 0;
    for (int i = 0; i < answers; ++i) {
      while (in_flight_.size() < window_.size()) {
        free_at_ = std::max(free_at_, now_) + ms_per_answer;
        in_flight_.push_back({now_, free_at_ + round_trip_ms, in_flight_.size() + 1});
      }
      now_ = in_flight_.front().answered_at;
      const int64_t took = now_ - in_flight_.front().asked_at;
      window_.OnReply(Duration::Millis(took), in_flight_.front().in_flight);
      in_flight_.pop_front();
      longest_ms_ = std::max(longest_ms_, took);
    }
    return static_cast<double>(answers * ms_per_answer) / static_cast<double>(now_ - begun);
  }

  struct Request {
    int64_t asked_at = 0;
    int64_t answered_at = 0;
    size_t in_flight = 0;
  };
  RequestWindow window_{32, Duration::Millis(12'000)};
  std::deque<Request> in_flight_;
  int64_t now_ = 0;
  int64_t free_at_ = 0;
  int64_t longest_ms_ = 0;
};

TEST_F(WindowOnALink, FillsALongLinkWithoutALongQueue) {
  EXPECT_GT(Transfer(500, 400, 50), 0.9);
  EXPECT_LE(longest_ms_, 2 * 450);
}

TEST_F(WindowOnALink, StopsAtItsLimit) {
  Transfer(500, 1'000, 1);
  EXPECT_EQ(window_.size(), 32u);
}

TEST_F(WindowOnALink, HasOneRequestWaitingOnAThinLink) {
  EXPECT_GT(Transfer(100, 80, 2'000), 0.99);
  EXPECT_EQ(window_.size(), 2u);
}

TEST_F(WindowOnALink, StaysAtOneIfTwoRequestsCouldTimeOut) {
  Transfer(100, 80, 7'000);
  EXPECT_EQ(longest_ms_, 7'080);
}

TEST_F(WindowOnALink, ShrinksWhenTheLinkBecomesThinAndGrowsAgain) {
  Transfer(100, 400, 1);
  Transfer(100, 400, 500);
  EXPECT_LE(window_.size(), 2u);
  Transfer(100, 400, 1);
  EXPECT_EQ(window_.size(), 32u);
}

}  // namespace
}  // namespace tidemark::cli
