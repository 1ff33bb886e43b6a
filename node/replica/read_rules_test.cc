// The rules for reads that depend on their arguments only.
#include <optional>

#include "node/replica/read_decision.h"
#include "node/replica/testing/replica_fixture.h"
#include "node/server/reads/verdict.h"

namespace tidemark::replica::testing {
namespace {

// The copy of cluster 2, which was restored from a backup of cluster 1 that ended at index 100.
class ReplicaAfterRestore : public ::testing::Test {
 protected:
  ReplicaAfterRestore() {
    const protocol::Session position{2, uint64_t{1} << 33, 2, 22};
    const protocol::FeedHeader header{.terms = {{2, 1, 1, 11}, position}, .parents = {{1, 100}}};
    EXPECT_TRUE(copy_
                    .Apply({.after_index = position.index,
                            .position = position,
                            .ends_load = true,
                            .header = header},
                           nullptr)
                    .ok());
    store_.set_applied_index(Index(position.index));
  }
  std::optional<Index> Need(const protocol::ClientRequest& request) {
    return MinIndexAtReplica(store_, request, *server::ReadIn(request.body));
  }

  LocalCopy copy_;
  server::StoreView store_{&copy_};
};

TEST_F(ReplicaAfterRestore, AnIndexThatTheRestoreSkippedIsNotCovered) {
  const protocol::ReadRequest read{JsonString("x")};
  EXPECT_EQ(Need({.body = read, .seen_index = Index(100)}), Index(100));
  EXPECT_EQ(Need({.body = read, .seen_index = Index(101)}), std::nullopt);
  EXPECT_EQ(Need({.body = protocol::ScanRequest{.last_write_index = Index(101)}}), std::nullopt);
}

TEST_F(ReplicaAfterRestore, ATokenOfTheFormerClusterNeedsAcceptRestored) {
  const protocol::Session kept{1, 100, 1, 11};
  const protocol::Session lost{1, 101, 1, 11};
  for (const bool accepts : {false, true}) {
    EXPECT_EQ(Need({{}, ReadOf("x"), kept, accepts}).has_value(), accepts);
    EXPECT_EQ(Need({{}, ChangesRequestFor("", kept), {}, accepts}).has_value(), accepts);
    EXPECT_EQ(Need({{}, ReadOf("x"), lost, accepts}), std::nullopt);
    EXPECT_EQ(Need({{}, ChangesRequestFor("", lost), {}, accepts}), std::nullopt);
  }
}

bool IsAllowed(ReadDecision::Action action, const ReadSituation& s) {
  using enum ReadDecision::Action;
  const bool must_stay = s.if_behind && s.if_behind != protocol::IfBehind::kRedirect;
  switch (action) {
    case kServe:
      return !s.is_behind &&
             (s.confirmation ? s.confirmation == server::ConfirmationStatus::kConfirmed
                             : s.is_fresh);
    case kServeStale:
      return !s.is_behind && !s.confirmation && s.in_outage && s.is_within_stale_if_error;
    case kWaitForEntries:
    case kWaitForFreshness:
    case kWaitForConfirmation:
      return !(s.expired_waits.redirect_wait && s.expired_waits.client_max_wait &&
               s.expired_waits.freshness_wait);
    case kForward:
      return !must_stay || !s.prefer_follower || s.confirmation || s.is_fresh_as_of_arrival;
    case kRefuseBehind:
      return s.is_behind && must_stay;
    case kRefuseStale:
      break;
  }
  return !s.is_fresh && (must_stay || !s.can_forward || !s.expired_waits.redirect_wait);
}

TEST(ReplicaReadDecision, KeepsTheGuaranteesAndEndsEachWaitInEverySituation) {
  for (unsigned number = 0; number < 1u << 15; ++number) {
    ReadSituation s;
    unsigned bits = number;
    for (bool* const flag : {&s.prefer_follower, &s.accepts_stale, &s.is_behind, &s.is_fresh,
                             &s.is_within_stale_if_error, &s.is_fresh_as_of_arrival, &s.can_forward,
                             &s.in_outage, &s.expired_waits.redirect_wait,
                             &s.expired_waits.client_max_wait, &s.expired_waits.freshness_wait}) {
      *flag = bits % 2 == 1;
      bits /= 2;
    }
    if (bits % 4 < 3) s.if_behind = static_cast<protocol::IfBehind>(bits % 4);
    if (bits / 4 < 3) s.confirmation = static_cast<server::ConfirmationStatus>(bits / 4);
    ASSERT_TRUE(IsAllowed(DecideRead(s).action, s)) << number;
  }
}

}  // namespace
}  // namespace tidemark::replica::testing
