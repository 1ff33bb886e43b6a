#include "node/server/reads/ryw_decision.h"

#include <array>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "gtest/gtest.h"

namespace tidemark::server {
namespace {

constexpr Index kSeen(10);
constexpr Index kBehind(9);

struct Case {
  const char* what;
  RywSituation situation;
  RywDecision expected;
};

TEST(RywDecision, FollowsTheTable) {
  const std::vector<Case> cases = {
      {"a follower that has applied the index serves",
       {.applied = kSeen, .need = kSeen, .prefer_follower = true},
       RywDecision::kServeAsFollower},
      {"a follower that has applied the index serves even after the wait has ended",
       {.applied = kSeen,
        .need = kSeen,
        .prefer_follower = true,
        .ended = {.before_redirect = true},
        .leader_known = true},
       RywDecision::kServeAsFollower},
      {"a follower refuses a foreign token, although the index is applied",
       {.refused = true, .applied = kSeen, .need = kSeen, .prefer_follower = true},
       RywDecision::kRefuse},
      {"a leader refuses a foreign token",
       {.refused = true, .leads = true, .applied = kSeen, .need = kSeen},
       RywDecision::kRefuse},
      {"a token lets a follower serve from an unapplied entry",
       {.applied = kBehind, .need = kSeen, .prefer_follower = true, .proved = true},
       RywDecision::kServeProved},
      {"a token lets a follower serve even after the wait has ended",
       {.applied = kBehind,
        .need = kSeen,
        .prefer_follower = true,
        .proved = true,
        .ended = {.before_redirect = true},
        .leader_known = true},
       RywDecision::kServeProved},
      {"a read that prefers the leader is forwarded despite its token",
       {.applied = kBehind, .need = kSeen, .proved = true, .leader_known = true},
       RywDecision::kForwardPreferred},
      {"a follower that lacks one entry waits",
       {.applied = kBehind, .need = kSeen, .prefer_follower = true, .leader_known = true},
       RywDecision::kWaitForEntries},
      {"a follower without a leader waits",
       {.applied = kBehind, .need = kSeen, .prefer_follower = true},
       RywDecision::kWaitForEntries},
      {"a follower without a leader waits even if the entries will be slow",
       {.applied = kBehind, .need = kSeen, .prefer_follower = true, .waiting_helps = false},
       RywDecision::kWaitForEntries},
      {"a follower redirects if the leader would answer sooner",
       {.applied = kBehind,
        .need = kSeen,
        .prefer_follower = true,
        .waiting_helps = false,
        .leader_known = true},
       RywDecision::kForwardBehind},
      {"a follower redirects when the wait has ended",
       {.applied = kBehind,
        .need = kSeen,
        .prefer_follower = true,
        .ended = {.before_redirect = true},
        .leader_known = true},
       RywDecision::kForwardBehind},
      {"a read that prefers the leader is forwarded, although the index is applied",
       {.applied = kSeen, .need = kSeen, .leader_known = true},
       RywDecision::kForwardPreferred},
      {"a leader that has applied the index serves",
       {.leads = true, .applied = kSeen, .need = kSeen},
       RywDecision::kServeAsLeader},
      {"a leader also serves a read that prefers a follower",
       {.leads = true, .applied = kSeen, .need = kSeen, .prefer_follower = true},
       RywDecision::kServeAsLeader},
      {"a leader that lacks the index first asks a quorum",
       {.leads = true, .applied = kBehind, .need = kSeen, .prefer_follower = true},
       RywDecision::kConfirm},
      {"a redirect waits until a leader is known",
       {.applied = kBehind,
        .need = kSeen,
        .prefer_follower = true,
        .ended = {.before_redirect = true}},
       RywDecision::kWaitForLeader},
      {"a read that prefers the leader waits until a leader is known",
       {.applied = kSeen, .need = kSeen},
       RywDecision::kWaitForLeader},
  };
  for (const Case& c : cases) EXPECT_EQ(DecideRyw(c.situation), c.expected) << c.what;
}

// Calls `check` with each combination of the rule's inputs, and with the combination's number.
void ForEachSituation(const auto& check) {
  using protocol::IfBehind;
  RywSituation s;
  // These bindings stop compiling if a field is added, so no input can be left out.
  auto& [refused, leads, applied, need, prefer_follower, proved, waiting_helps, ended, leader_known,
         bounds, level] = s;
  auto& [before_redirect, client_max, for_freshness] = ended;
  auto& [if_behind, fresh, stale_will_do] = bounds;
  auto& [in_log, in_state, log_is_empty] = level;
  const std::array flags = {&refused,       &leads,           &prefer_follower, &proved,
                            &waiting_helps, &before_redirect, &client_max,      &for_freshness,
                            &leader_known,  &fresh,           &stale_will_do,   &in_log,
                            &in_state,      &log_is_empty};
  const std::array indexes = {Index(), kBehind, kSeen};
  const std::array<std::optional<IfBehind>, 4> choices = {std::nullopt, IfBehind::kWait,
                                                          IfBehind::kRedirect, IfBehind::kFail};
  const size_t count = (indexes.size() * indexes.size() * choices.size()) << flags.size();
  for (size_t number = 0; number < count && !::testing::Test::HasFailure(); ++number) {
    size_t rest = number;
    const auto digit = [&rest](size_t base) { return std::exchange(rest, rest / base) % base; };
    for (bool* const flag : flags) *flag = digit(2) == 1;
    applied = indexes[digit(indexes.size())];
    need = indexes[digit(indexes.size())];
    if_behind = choices[digit(choices.size())];
    check(s, number);
  }
}

// A node serves a read only if the node has applied the read's index, or if the read's token proves
// that the entry at that index is committed.
TEST(RywDecision, NeverServesBelowTheRequiredIndex) {
  std::set<RywDecision> reached;
  ForEachSituation([&reached](const RywSituation& s, size_t number) {
    const RywDecision decision = DecideRyw(s);
    reached.insert(decision);
    const bool serves_applied =
        decision == RywDecision::kServeAsFollower || decision == RywDecision::kServeAsLeader;
    if (!serves_applied && decision != RywDecision::kServeProved) return;
    EXPECT_TRUE(serves_applied ? s.applied >= s.need : s.proved) << "combination " << number;
    EXPECT_FALSE(s.refused) << "combination " << number;
    EXPECT_TRUE(s.bounds.fresh || s.bounds.stale_will_do) << "combination " << number;
  });
  EXPECT_EQ(reached.size(), static_cast<size_t>(RywDecision::kRefuseBehind) + 1);
}

}  // namespace
}  // namespace tidemark::server
