#include "harness/transcript/requests.h"

#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

TEST(OpenRequests, ANodeThatEndsLosesOnlyWhatItWasAskedUntilThen) {
  PendingRequests requests;
  const size_t lost = requests.Add({0, {"c1", "n1", 1}});
  const size_t other = requests.Add({1, {"c1", "n2", 2}});
  requests.MarkLost("n1");
  EXPECT_FALSE(requests.MayBeAnswered(lost));
  EXPECT_TRUE(requests.MayBeAnswered(other));
  EXPECT_TRUE(requests.MayBeAnswered(requests.Add({2, {"c1", "n1", 3}})));
}

TEST(OpenRequests, AnotherNodeAnswersOnlyTheOldestRequestWithThatClientAndId) {
  PendingRequests requests;
  const size_t oldest = requests.Add({0, {"c2", "n2", 2}});
  const size_t later = requests.Add({1, {"c2", "n1", 2}});
  requests.RemoveAnswered({"c1", "n3", 2});
  requests.RemoveAnswered({"c2", "n3", 1});
  EXPECT_TRUE(requests.MayBeAnswered(oldest));
  requests.RemoveAnswered({"c2", "n3", 2});
  EXPECT_FALSE(requests.MayBeAnswered(oldest));
  requests.RemoveAnswered({"c2", "n2", 2});
  EXPECT_TRUE(requests.MayBeAnswered(later)) << "n2 has answered its own request again";
}

}  // namespace
}  // namespace tidemark::transcript
