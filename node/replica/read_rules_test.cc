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
    EXPECT_TRUE(
        copy_
            .Apply(
                {.after = position.index, .position = position, .loaded = true, .header = header},
                nullptr)
            .ok());
    store_.set_applied(Index(position.index));
  }
  std::optional<Index> Need(const protocol::ClientRequest& request) {
    return NeedIn(store_, request, *server::ReadIn(request.body));
  }

  Copy copy_;
  server::StoreView store_{&copy_};
};

TEST_F(ReplicaAfterRestore, AnIndexThatTheRestoreSkippedIsNotCovered) {
  const protocol::ReadRequest read{Text("x")};
  EXPECT_EQ(Need({.body = read, .seen_index = Index(100)}), Index(100));
  EXPECT_EQ(Need({.body = read, .seen_index = Index(101)}), std::nullopt);
  EXPECT_EQ(Need({.body = protocol::ScanRequest{.last_write_index = Index(101)}}), std::nullopt);
}

TEST_F(ReplicaAfterRestore, ATokenOfTheFormerClusterNeedsAcceptRestored) {
  const protocol::Session kept{1, 100, 1, 11};
  const protocol::Session lost{1, 101, 1, 11};
  for (const bool accepts : {false, true}) {
    EXPECT_EQ(Need({{}, ReadOf("x"), kept, accepts}).has_value(), accepts);
    EXPECT_EQ(Need({{}, ChangesOf("", kept), {}, accepts}).has_value(), accepts);
    EXPECT_EQ(Need({{}, ReadOf("x"), lost, accepts}), std::nullopt);
    EXPECT_EQ(Need({{}, ChangesOf("", lost), {}, accepts}), std::nullopt);
  }
}

bool IsAllowed(ReadDecision::Action action, const ReadSituation& s) {
  using enum ReadDecision::Action;
  const bool must_stay = s.if_behind && s.if_behind != protocol::IfBehind::kRedirect;
  switch (action) {
    case kServe:
      return !s.behind &&
             (s.confirmation ? s.confirmation == server::Confirmation::kConfirmed : s.fresh);
    case kServeStale:
      return !s.behind && !s.confirmation && s.in_outage && s.stale_will_do;
    case kWaitForEntries:
    case kWaitForFreshness:
    case kWaitForConfirmation:
      return !(s.ended.before_redirect && s.ended.client_max && s.ended.for_freshness);
    case kForward:
      return !must_stay || !s.prefer_follower || s.confirmation || s.has_all_before_arrival;
    case kRefuseBehind:
      return s.behind && must_stay;
    case kRefuseStale:
      break;
  }
  return !s.fresh && (must_stay || !s.can_forward || !s.ended.before_redirect);
}

TEST(ReplicaReadDecision, KeepsTheGuaranteesAndEndsEachWaitInEverySituation) {
  for (unsigned number = 0; number < 1u << 15; ++number) {
    ReadSituation s;
    unsigned bits = number;
    for (bool* const flag :
         {&s.prefer_follower, &s.accepts_stale, &s.behind, &s.fresh, &s.stale_will_do,
          &s.has_all_before_arrival, &s.can_forward, &s.in_outage, &s.ended.before_redirect,
          &s.ended.client_max, &s.ended.for_freshness}) {
      *flag = bits % 2 == 1;
      bits /= 2;
    }
    if (bits % 4 < 3) s.if_behind = static_cast<protocol::IfBehind>(bits % 4);
    if (bits / 4 < 3) s.confirmation = static_cast<server::Confirmation>(bits / 4);
    ASSERT_TRUE(IsAllowed(DecideRead(s).action, s)) << number;
  }
}

}  // namespace
}  // namespace tidemark::replica::testing
