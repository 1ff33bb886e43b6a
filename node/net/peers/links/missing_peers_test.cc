#include "node/net/peers/links/missing_peers.h"

#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

constexpr Time At(int64_t seconds) { return Time() + Duration::Millis(1'000 * seconds); }

TEST(MissingPeersTest, NamesWhoIsMissingSinceWhenAndWhy) {
  MissingPeers missing(At(1), {"n2", "n3"});
  EXPECT_EQ(missing.Describe(At(4)), "n2 (no connection for 3 s), n3 (no connection for 3 s)");
  missing.Disconnected(At(5), "n2", "Connection refused");
  missing.Connected("n3", /*bootstraps=*/false);
  EXPECT_EQ(missing.Describe(At(11)),
            "n2 (no connection for 10 s: Connection refused), "
            "n3 (it does not bootstrap a cluster)");
  missing.Connected("n2", /*bootstraps=*/true);
  missing.Connected("n3", /*bootstraps=*/true);
  EXPECT_EQ(missing.Describe(At(12)), "");
  missing.Disconnected(At(13), "n2", "it has closed the connection");
  EXPECT_EQ(missing.Describe(At(15)), "n2 (no connection for 2 s: it has closed the connection)");
}

}  // namespace
}  // namespace tidemark::net
