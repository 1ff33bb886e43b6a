#include "client_cli/local/cluster_timeouts.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

using Flags = std::vector<std::string>;

TEST(Timing, DefaultsWillDoWhereMessagesAreFast) {
  for (const int64_t ms : {0, 1, 25}) {
    const ClusterTimeouts timing = TimeoutsForDelay(Duration::Millis(ms));
    EXPECT_EQ(timing.node_flags, Flags()) << ms;
    EXPECT_EQ(timing.node_request_timeout, Duration::Millis(10'000)) << ms;
    EXPECT_EQ(timing.client_timeout, Duration::Millis(12'000)) << ms;
  }
}

TEST(Timing, GrowsWithTheDelay) {
  EXPECT_EQ(TimeoutsForDelay(Duration::Millis(300)).node_flags,
            (Flags{"--heartbeat-ms", "300", "--election-timeout-ms", "3000", "6000",
                   "--request-timeout-ms", "18000"}));
  EXPECT_EQ(TimeoutsForDelay(Duration::Millis(300)).client_timeout, Duration::Millis(20'000));
  EXPECT_EQ(TimeoutsForDelay(Duration::Millis(60'000)).node_flags.back(), "3600000");
}

}  // namespace
}  // namespace tidemark::cli
