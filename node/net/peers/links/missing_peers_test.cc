#include "node/net/peers/links/missing_peers.h"

#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

constexpr Time At(int64_t seconds) { return Time() + Duration::Millis(1'000 * seconds); }

TEST(MissingPeersTest, NamesWhoIsMissingSinceWhenAndWhy) {
  MissingPeers missing(At(1), {"n2", "n3"});
  EXPECT_EQ(missing.Describe(At(4)), "n2 (no connection for 3 s), n3 (no connection for 3 s)");
  missing.OnDisconnected(At(5), "n2", "Connection refused");
  missing.OnConnected("n3", /*may_bootstrap=*/false);
  EXPECT_EQ(missing.Describe(At(11)),
            "n2 (no connection for 10 s: Connection refused), "
            "n3 (it does not bootstrap a cluster)");
  missing.OnConnected("n2", /*may_bootstrap=*/true);
  missing.OnConnected("n3", /*may_bootstrap=*/true);
  EXPECT_EQ(missing.Describe(At(12)), "");
  missing.OnDisconnected(At(13), "n2", "it has closed the connection");
  EXPECT_EQ(missing.Describe(At(15)), "n2 (no connection for 2 s: it has closed the connection)");
}

}  // namespace
}  // namespace tidemark::net
