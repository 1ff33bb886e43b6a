#include "node/server/pending_request_table.h"

#include <cstdint>
#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace tidemark::server {
namespace {

struct Named : TrackedRequest {
  std::string name;
};

Time At(int64_t ms) { return Time{} + Duration::Millis(ms); }

class OutstandingRequests : public ::testing::Test {
 protected:
  Named* Add(uint64_t number, int64_t expires_ms) {
    Named request;
    request.name = std::to_string(number);
    return requests_.Add(number, At(expires_ms), std::move(request));
  }

  PendingRequestTable<Named> requests_;
};

TEST_F(OutstandingRequests, AreFoundUntilTheyAreRemoved) {
  EXPECT_EQ(requests_.Find(7), nullptr);
  Named* const request = Add(7, 10);
  EXPECT_EQ(requests_.Find(7), request);
  EXPECT_EQ(requests_.Remove(request)->name, "7");
  EXPECT_EQ(requests_.Find(7), nullptr);
  EXPECT_TRUE(requests_.empty());
}

TEST_F(OutstandingRequests, ExpireInTheOrderOfTheirNumbers) {
  Add(1, 10);
  Add(2, 10);
  Add(5, 20);
  EXPECT_EQ(requests_.deadline(), At(10));
  EXPECT_EQ(requests_.NextExpired(At(9)), nullptr);
  std::vector<std::string> names;
  while (Named* const request = requests_.NextExpired(At(19))) {
    names.push_back(requests_.Remove(request)->name);
  }
  EXPECT_EQ(names, (std::vector<std::string>{"1", "2"}));
  EXPECT_EQ(requests_.deadline(), At(20));
}

TEST_F(OutstandingRequests, AreDueOnceForEachRetryThatWasAskedFor) {
  Named* const first = Add(1, 100);
  Named* const second = Add(2, 100);
  requests_.ScheduleRetry(first, At(30));
  requests_.ScheduleRetry(second, At(20));
  requests_.ScheduleRetry(first, At(10));
  EXPECT_EQ(requests_.deadline(), At(10));
  EXPECT_EQ(requests_.TakeDueRetry(At(9)), nullptr);
  EXPECT_EQ(requests_.TakeDueRetry(At(30)), first);
  EXPECT_EQ(requests_.TakeDueRetry(At(30)), second);
  EXPECT_EQ(requests_.TakeDueRetry(At(30)), nullptr);
  EXPECT_EQ(requests_.deadline(), At(100));
}

TEST_F(OutstandingRequests, AreNoLongerDueOnceTheyAreRemoved) {
  Named* const request = Add(1, 100);
  requests_.ScheduleRetry(request, At(10));
  requests_.Remove(request);
  EXPECT_EQ(requests_.TakeDueRetry(At(10)), nullptr);
  EXPECT_EQ(requests_.deadline(), Time::Never());
}

// The first request stays, so the places of the others are not at the beginning.
TEST_F(OutstandingRequests, AreFoundAfterMostOthersWereRemoved) {
  constexpr uint64_t kLast = 1'000;
  for (uint64_t number = 1; number <= kLast; ++number) Add(number, 10);
  for (uint64_t number = 2; number < kLast; ++number) requests_.Remove(requests_.Find(number));
  EXPECT_EQ(requests_.size(), 2u);
  EXPECT_EQ(requests_.Find(1)->name, "1");
  EXPECT_EQ(requests_.Find(kLast)->name, "1000");
  EXPECT_EQ(requests_.Find(kLast / 2), nullptr);
  requests_.Remove(requests_.Find(1));
  EXPECT_EQ(requests_.first_number(), kLast);
}

TEST_F(OutstandingRequests, MayBeRemovedWhileTheyAreVisited) {
  for (uint64_t number = 1; number <= 4; ++number) Add(number, 10);
  std::vector<uint64_t> seen;
  requests_.ForEach([&](Named* request) {
    seen.push_back(request->number);
    if (request->number % 2 == 0) requests_.Remove(request);
  });
  EXPECT_EQ(seen, (std::vector<uint64_t>{1, 2, 3, 4}));
  EXPECT_EQ(requests_.size(), 2u);
}

}  // namespace
}  // namespace tidemark::server
