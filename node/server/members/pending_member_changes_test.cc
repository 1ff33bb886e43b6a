// Each membership change that waits, against each later change of the same nodes.
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "node/server/testing/cluster.h"
#include "node/server/testing/sessions.h"
#include "protocol/request_fields.h"

namespace tidemark::server::testing {
namespace {

using protocol::ChangeMember;
using ChangeKind = ChangeMember::Kind;

// n1 leads. n3 is the old node, and n4 the new one.
struct TwoChanges {
  MemberRole old_role = MemberRole::kVoter;
  ChangeMember awaited;
  std::optional<ChangeMember> later;
  NodeId asked;
  // Otherwise n4 answers heartbeats, but gets no entries until the later change is accepted.
  bool new_node_is_down = false;
};

std::string Described(const ChangeMember& change) {
  return Concat(protocol::TypeOf(change.kind), " ", change.node, " ", change.replacement,
                change.role == MemberRole::kLearner ? " as a learner" : "");
}

std::string Described(const TwoChanges& changes) {
  return Concat("at ", changes.asked, ": ", Described(changes.awaited), ", then ",
                changes.later ? Described(*changes.later) : "nothing",
                changes.old_role == MemberRole::kLearner ? "; n3 was a learner" : "",
                changes.new_node_is_down ? "; n4 is down" : "");
}

std::vector<TwoChanges> AllPairsOfChanges() {
  const std::vector<ChangeMember> awaited = {
      {ChangeKind::kAdd, "n4"},     {ChangeKind::kAdd, "n4", "", MemberRole::kLearner},
      {ChangeKind::kRemove, "n3"},  {ChangeKind::kReplace, "n3", "n4"},
      {ChangeKind::kPromote, "n3"}, {ChangeKind::kDemote, "n3"}};
  std::vector<std::optional<ChangeMember>> later = {std::nullopt};
  for (const char* node : {"n3", "n4"}) {
    for (const ChangeKind kind :
         {ChangeKind::kAdd, ChangeKind::kRemove, ChangeKind::kPromote, ChangeKind::kDemote}) {
      later.emplace_back(ChangeMember{kind, node});
    }
    later.emplace_back(ChangeMember{ChangeKind::kReplace, node, "n5"});
  }
  std::vector<TwoChanges> all;
  for (const MemberRole role : {MemberRole::kVoter, MemberRole::kLearner}) {
    for (const ChangeMember& first : awaited) {
      for (const std::optional<ChangeMember>& second : later) {
        for (const char* asked : {"n1", "n2", "n3"}) {
          all.push_back({role, first, second, asked, false});
          if (first.kind == ChangeKind::kReplace) all.push_back({role, first, second, asked, true});
        }
      }
    }
  }
  return all;
}

// Returns whether the leader's committed configuration is what the awaited change asks for.
bool HasRequestedRoles(const Cluster& cluster, const TwoChanges& changes) {
  const raft::Raft& raft = cluster.node("n1").raft();
  const auto role_of = [&](const NodeId& node) {
    const raft::ConfiguredMember* member =
        raft.log().ConfigurationAt(raft.commit_index())->Find(node);
    return member == nullptr ? std::nullopt : std::optional(member->role);
  };
  switch (changes.awaited.kind) {
    case ChangeKind::kAdd:
      return role_of("n4") == changes.awaited.role;
    case ChangeKind::kRemove:
      return !role_of("n3");
    case ChangeKind::kReplace:
      return !role_of("n3") && role_of("n4") == changes.old_role;
    case ChangeKind::kPromote:
      return role_of("n3") == MemberRole::kVoter;
    case ChangeKind::kDemote:
      return role_of("n3") == MemberRole::kLearner;
  }
  return false;
}

void LoseEntriesFor(const NodeId& node, Cluster* cluster) {
  cluster->should_drop = [node](const PeerMessage& message) {
    const auto* const append = RaftMessageIn<raft::AppendEntries>(message);
    return message.header.to.id == node && append != nullptr && !append->entries.empty();
  };
}

Cluster::Setup WithN3As(MemberRole role) {
  Cluster::Setup setup;
  setup.options.request_timeout = Duration::Millis(3'000);
  if (role == MemberRole::kLearner) setup.options.raft.learners = {"n3"};
  return setup;
}

struct ReplyToWait {
  bool says_complete = false;
  bool was_complete = false;  // at some time between the request and the reply
};

ReplyToWait PlayChanges(const TwoChanges& changes) {
  Cluster cluster(WithN3As(changes.old_role));
  cluster.Write("n1", "x", "0");
  cluster.AdvanceTime(100);
  if (!changes.new_node_is_down) cluster.Join("n4");
  cluster.Join("n5");
  LoseEntriesFor("n4", &cluster);
  ReplyToWait reply;
  cluster.on_output = [&](const Output&) {
    reply.was_complete = reply.was_complete || HasRequestedRoles(cluster, changes);
  };
  const int64_t id = cluster.Send(
      changes.asked,
      protocol::WriteRequest{.operation = changes.awaited, .wait_for_completion = true});
  cluster.AdvanceTime(5);
  if (changes.later) cluster.Ask("n1", protocol::WriteRequest{*changes.later});
  cluster.should_drop = nullptr;
  EXPECT_TRUE(cluster.AdvanceUntil([&] { return cluster.FindReplyBody(id) != nullptr; }));
  const auto* const ok = std::get_if<protocol::ChangeMemberOk>(cluster.FindReplyBody(id));
  EXPECT_NE(ok, nullptr) << Described(changes);
  reply.says_complete = ok != nullptr && !ok->is_changing;
  return reply;
}

TEST(AwaitedChange, IsReportedAsCompleteOnlyWithTheRequestedRoles) {
  for (const TwoChanges& changes : AllPairsOfChanges()) {
    const ReplyToWait reply = PlayChanges(changes);
    EXPECT_TRUE(reply.was_complete || !reply.says_complete) << Described(changes);
    if (!changes.later) {
      EXPECT_EQ(reply.says_complete, !changes.new_node_is_down) << Described(changes);
    }
  }
}

TEST(AwaitedChange, IsIncompleteWhileTheVoterHasLostItsData) {
  Cluster cluster(WithN3As(MemberRole::kVoter));
  cluster.Write("n1", "x", "0");
  LoseEntriesFor("n3", &cluster);
  cluster.Restart("n3", /*wipe=*/true);
  cluster.AdvanceTime(1'000);
  const int64_t id = cluster.Send(
      "n1", protocol::WriteRequest{.operation = ChangeMember{ChangeKind::kPromote, "n3"},
                                   .wait_for_completion = true});
  cluster.AdvanceTime(500);
  EXPECT_EQ(cluster.FindReplyBody(id), nullptr);
  cluster.should_drop = nullptr;
  ASSERT_TRUE(cluster.AdvanceUntil([&] { return cluster.FindReplyBody(id) != nullptr; }));
  EXPECT_FALSE(std::get<protocol::ChangeMemberOk>(*cluster.FindReplyBody(id)).is_changing);
}

// The demotion arrives at each moment at which the promotion may still be under way.
TEST(AwaitedChange, NoPromotionFollowsADemotionThatWasReportedAsComplete) {
  int reported = 0;
  for (int64_t after_ms = 0; after_ms < 60; ++after_ms) {
    Cluster::Setup setup = WithN3As(MemberRole::kLearner);
    setup.delay = Duration::Millis(10);
    Cluster cluster(setup);
    for (const char* node : {"n1", "n2"}) cluster.Write(node, "x", "0");
    cluster.AdvanceTime(1'000 + after_ms);
    const auto n3_votes = [&] {
      return cluster.node("n1").raft().log().configuration()->Find("n3")->is_voter();
    };
    // n2 learns what is committed, but gets a new configuration late.
    cluster.delays_for_message = [](const PeerMessage& message) {
      const auto* const append = RaftMessageIn<raft::AppendEntries>(message);
      const bool configures =
          append != nullptr && std::ranges::any_of(append->entries, [](const raft::EntryRef& one) {
            return ConfigurationIn(*one) != nullptr;
          });
      return std::vector{Duration::Millis(configures ? 40 : 0)};
    };
    cluster.Send("n1", protocol::WriteRequest{ChangeMember{ChangeKind::kPromote, "n3"}});
    const int64_t id = cluster.Send(
        "n2", protocol::WriteRequest{.operation = ChangeMember{ChangeKind::kDemote, "n3"},
                                     .wait_for_completion = true});
    ASSERT_TRUE(cluster.AdvanceUntil([&] { return cluster.FindReplyBody(id) != nullptr; }));
    if (std::get<protocol::ChangeMemberOk>(*cluster.FindReplyBody(id)).is_changing) continue;
    ++reported;
    EXPECT_FALSE(n3_votes() || cluster.AdvanceUntil(n3_votes, 500)) << after_ms;
  }
  EXPECT_EQ(reported, 60);
}

TEST(AwaitedChange, APromotionGoesOnAfterADemotionThatWasRefused) {
  Cluster cluster(WithN3As(MemberRole::kLearner));
  cluster.Write("n1", "x", "0");
  LoseEntriesFor("n3", &cluster);
  cluster.Ask("n1", protocol::WriteRequest{ChangeMember{ChangeKind::kPromote, "n3"}});
  ChangeMember outdated{ChangeKind::kDemote, "n3"};
  outdated.if_changed_at = 1;
  EXPECT_TRUE(
      std::holds_alternative<protocol::Error>(cluster.Ask("n1", protocol::WriteRequest{outdated})));
  cluster.should_drop = nullptr;
  EXPECT_TRUE(cluster.AdvanceUntil(
      [&] { return cluster.node("n1").raft().log().configuration()->Find("n3")->is_voter(); }));
}

TEST(ReplacedMember, StaysUntilItsReplacementHasAllData) {
  for (const MemberRole role : {MemberRole::kVoter, MemberRole::kLearner}) {
    Cluster cluster(WithN3As(role));
    cluster.Write("n1", "x", "0");
    cluster.Join("n4");
    LoseEntriesFor("n4", &cluster);
    cluster.Ask("n1", protocol::WriteRequest{ChangeMember{ChangeKind::kReplace, "n3", "n4"}});
    cluster.AdvanceTime(5'000);
    EXPECT_EQ(ValueOf(cluster.RywRead("n3", "x", 0)), "0");
    cluster.should_drop = nullptr;
    EXPECT_TRUE(
        cluster.AdvanceUntil([&] { return cluster.node("n3").raft().removal_index() > Index(); }));
    EXPECT_GT(cluster.node("n4").applied_index(), Index());
  }
}

}  // namespace
}  // namespace tidemark::server::testing
