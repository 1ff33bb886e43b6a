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
       {.applied_index = kSeen, .min_index = kSeen, .prefer_follower = true},
       RywDecision::kServeAsFollower},
      {"a follower that has applied the index serves even after the wait has ended",
       {.applied_index = kSeen,
        .min_index = kSeen,
        .prefer_follower = true,
        .expired = {.redirect_wait = true},
        .is_leader_known = true},
       RywDecision::kServeAsFollower},
      {"a follower refuses a foreign token, although the index is applied",
       {.is_session_refused = true,
        .applied_index = kSeen,
        .min_index = kSeen,
        .prefer_follower = true},
       RywDecision::kRefuseSession},
      {"a leader refuses a foreign token",
       {.is_session_refused = true, .is_leader = true, .applied_index = kSeen, .min_index = kSeen},
       RywDecision::kRefuseSession},
      {"a token lets a follower serve from an unapplied entry",
       {.applied_index = kBehind,
        .min_index = kSeen,
        .prefer_follower = true,
        .is_commit_proved = true},
       RywDecision::kServeProved},
      {"a token lets a follower serve even after the wait has ended",
       {.applied_index = kBehind,
        .min_index = kSeen,
        .prefer_follower = true,
        .is_commit_proved = true,
        .expired = {.redirect_wait = true},
        .is_leader_known = true},
       RywDecision::kServeProved},
      {"a read that prefers the leader is forwarded despite its token",
       {.applied_index = kBehind,
        .min_index = kSeen,
        .is_commit_proved = true,
        .is_leader_known = true},
       RywDecision::kForwardPreferred},
      {"a follower that lacks one entry waits",
       {.applied_index = kBehind,
        .min_index = kSeen,
        .prefer_follower = true,
        .is_leader_known = true},
       RywDecision::kWaitForEntries},
      {"a follower without a leader waits",
       {.applied_index = kBehind, .min_index = kSeen, .prefer_follower = true},
       RywDecision::kWaitForEntries},
      {"a follower without a leader waits even if the entries will be slow",
       {.applied_index = kBehind,
        .min_index = kSeen,
        .prefer_follower = true,
        .is_waiting_faster = false},
       RywDecision::kWaitForEntries},
      {"a follower redirects if the leader would answer sooner",
       {.applied_index = kBehind,
        .min_index = kSeen,
        .prefer_follower = true,
        .is_waiting_faster = false,
        .is_leader_known = true},
       RywDecision::kForwardBehind},
      {"a follower redirects when the wait has ended",
       {.applied_index = kBehind,
        .min_index = kSeen,
        .prefer_follower = true,
        .expired = {.redirect_wait = true},
        .is_leader_known = true},
       RywDecision::kForwardBehind},
      {"a read that prefers the leader is forwarded, although the index is applied",
       {.applied_index = kSeen, .min_index = kSeen, .is_leader_known = true},
       RywDecision::kForwardPreferred},
      {"a leader that has applied the index serves",
       {.is_leader = true, .applied_index = kSeen, .min_index = kSeen},
       RywDecision::kServeAsLeader},
      {"a leader also serves a read that prefers a follower",
       {.is_leader = true, .applied_index = kSeen, .min_index = kSeen, .prefer_follower = true},
       RywDecision::kServeAsLeader},
      {"a leader that lacks the index first asks a quorum",
       {.is_leader = true, .applied_index = kBehind, .min_index = kSeen, .prefer_follower = true},
       RywDecision::kConfirmWithQuorum},
      {"a redirect waits until a leader is known",
       {.applied_index = kBehind,
        .min_index = kSeen,
        .prefer_follower = true,
        .expired = {.redirect_wait = true}},
       RywDecision::kWaitForLeader},
      {"a read that prefers the leader waits until a leader is known",
       {.applied_index = kSeen, .min_index = kSeen},
       RywDecision::kWaitForLeader},
  };
  for (const Case& c : cases) EXPECT_EQ(DecideRyw(c.situation), c.expected) << c.what;
}

// Calls `check` with each combination of the rule's inputs, and with the combination's number.
void ForEachSituation(const auto& check) {
  using protocol::IfBehind;
  RywSituation s;
  // These bindings stop compiling if a field is added, so no input can be left out.
  auto& [is_session_refused, is_leader, applied_index, min_index, prefer_follower, is_proved,
         is_waiting_faster, expired, is_leader_known, bounds, level] = s;
  auto& [redirect_wait, client_max_wait, freshness_wait] = expired;
  auto& [if_behind, is_fresh, may_serve_stale] = bounds;
  auto& [in_log, in_state, log_is_empty] = level;
  const std::array flags = {&is_session_refused, &is_leader,     &prefer_follower, &is_proved,
                            &is_waiting_faster,  &redirect_wait, &client_max_wait, &freshness_wait,
                            &is_leader_known,    &is_fresh,      &may_serve_stale, &in_log,
                            &in_state,           &log_is_empty};
  const std::array indexes = {Index(), kBehind, kSeen};
  const std::array<std::optional<IfBehind>, 4> choices = {std::nullopt, IfBehind::kWait,
                                                          IfBehind::kRedirect, IfBehind::kFail};
  const size_t count = (indexes.size() * indexes.size() * choices.size()) << flags.size();
  for (size_t number = 0; number < count && !::testing::Test::HasFailure(); ++number) {
    size_t rest = number;
    const auto digit = [&rest](size_t base) { return std::exchange(rest, rest / base) % base; };
    for (bool* const flag : flags) *flag = digit(2) == 1;
    applied_index = indexes[digit(indexes.size())];
    min_index = indexes[digit(indexes.size())];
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
    EXPECT_TRUE(serves_applied ? s.applied_index >= s.min_index : s.is_commit_proved)
        << "combination " << number;
    EXPECT_FALSE(s.is_session_refused) << "combination " << number;
    EXPECT_TRUE(s.bounds.is_fresh || s.bounds.may_serve_stale) << "combination " << number;
  });
  EXPECT_EQ(reached.size(), static_cast<size_t>(RywDecision::kRefuseBehind) + 1);
}

}  // namespace
}  // namespace tidemark::server
