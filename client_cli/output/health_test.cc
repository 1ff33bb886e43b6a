#include "client_cli/output/health.h"

#include <algorithm>
#include <string>
#include <vector>

#include "common/base/concat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "protocol/error_phrases.h"

namespace tidemark::cli {
namespace {

// The answers of a healthy cluster, whose voters come first.
std::vector<HealthProbe> ProbesOf(int voters, int learners = 0) {
  protocol::MembersOk members;
  for (int i = 1; i <= voters + learners; ++i) {
    const MemberRole role = i <= voters ? MemberRole::kVoter : MemberRole::kLearner;
    members.members.push_back({Concat("n", i), role, role, "", Concat("db", i, ":7411")});
  }
  std::vector<HealthProbe> probes;
  for (const protocol::MemberState& member : members.members) {
    protocol::StatusOk status;
    status.cluster = ClusterId(7);
    status.commit_index = Index(5);
    status.leader = "n1";
    probes.push_back({member.node, status, members});
  }
  return probes;
}

TEST(Health, ANodeMayStopIfAMajorityOfVotersIsLeft) {
  for (const auto& [voters, down, may_stop] : {std::tuple(1, 0, false),
                                               {2, 0, false},
                                               {3, 0, true},
                                               {3, 1, false},
                                               {4, 1, false},
                                               {5, 1, true},
                                               {5, 2, false}}) {
    std::vector<HealthProbe> probes = ProbesOf(voters, /*learners=*/2);
    for (size_t i = 0; i < static_cast<size_t>(down); ++i) probes[i].problem = "no answer";
    const ClusterHealth health = EvaluateHealth(probes);
    EXPECT_EQ(health.can_stop_one_node(), may_stop) << voters << " voters, " << down << " down";
    EXPECT_EQ(health.is_healthy, down == 0);
  }
}

TEST(Health, NoNodeMayStopWhileOneDoesNotCountOrTheMembersChange) {
  std::vector<HealthProbe> wiped = ProbesOf(3);
  wiped[2].status->is_unlisted = true;
  EXPECT_FALSE(EvaluateHealth(wiped).can_stop_one_node());
  std::vector<HealthProbe> changing = ProbesOf(3);
  changing[2].members->is_changing = true;
  changing[2].members->changed_at = Index(9);
  EXPECT_FALSE(EvaluateHealth(changing).can_stop_one_node());
}

TEST(Health, ARemovedNodeIsNotSaidToBeJoining) {
  std::vector<HealthProbe> probes = ProbesOf(1);
  probes[0].members.reset();
  probes[0].status->is_unlisted = probes[0].is_removed = true;
  EXPECT_EQ(EvaluateHealth(probes).nodes.at(0).problem, "it was removed from the cluster");
}

TEST(Health, AFullDiskDegradesTheClusterAlthoughReadsAreServed) {
  std::vector<HealthProbe> probes = ProbesOf(3);
  probes[2].status->disk_full = true;
  EXPECT_EQ(
      RenderHealth(EvaluateHealth(probes)),
      "n1  voter  ready\nn2  voter  ready\nn3  voter  ready, but its disk is full\n"
      "degraded: the disk of n3 is full; 3 of 3 voters are ready; one node may be stopped now");
  probes[1].status->disk_full = true;
  probes[1].problem = "no answer";
  const ClusterHealth health = EvaluateHealth(probes);
  EXPECT_FALSE(health.is_healthy);
  EXPECT_THAT(
      RenderHealth(health),
      testing::AllOf(testing::HasSubstr("n2  voter  not ready: its disk is full; no answer"),
                     testing::HasSubstr("degraded: the disks of n2, n3 are full; 2 of 3")));
}

// Forces a cluster of its own on the node.
void Force(HealthProbe* probe) {
  probe->status->cluster = ClusterId(8);
  probe->status->role = protocol::Role::kLeader;
  std::erase_if(probe->members->members, [&](const auto& one) { return one.node != probe->name; });
}

void Fence(HealthProbe* probe) {
  probe->status->leader = "";
  probe->problem = Concat(probe->name, " is fenced, because n3", protocol::phrases::kForcedCluster,
                          "00000008 in place of 00000007; nothing was done: try again");
}

constexpr char kWaysOut[] =
    "To move a fenced node to the new cluster, start it with --join=00000008 and add it as a "
    "member.\n"
    "If the new cluster is a mistake, stop the nodes of cluster 00000008 and then restart those "
    "of cluster 00000007.\n";

TEST(Health, FencedNodesGetBothWaysOutAndNoAdviceAgainstARestart) {
  std::vector<HealthProbe> probes = ProbesOf(3);
  Fence(&probes[0]);
  Fence(&probes[1]);
  probes[2] = {.name = "db3:7411", .problem = "it cannot be reached"};
  const std::string end = Concat(
      kWaysOut,
      "unavailable: no member is ready, and the fenced nodes need one of the remedies above");
  EXPECT_EQ(RenderHealth(EvaluateHealth(probes)),
            "n1  voter  not ready: it is fenced by the new cluster 00000008\n"
            "n2  voter  not ready: it is fenced by the new cluster 00000008\n"
            "n3  voter  not ready: it cannot be reached\n" +
                end);
  // Nodes that have applied nothing since their restart list no members.
  for (HealthProbe& probe : probes) probe.members.reset();
  EXPECT_THAT(RenderHealth(EvaluateHealth(probes)), ::testing::EndsWith(end));
}

TEST(Health, AFencedNodeLeavesTheVerdictOnAClusterThatServes) {
  std::vector<HealthProbe> probes = ProbesOf(3);
  Fence(&probes[1]);
  EXPECT_THAT(RenderHealth(EvaluateHealth(probes)),
              ::testing::EndsWith(Concat(kWaysOut,
                                         "degraded: 2 of 3 voters are ready; do not stop a voter "
                                         "now, because no majority would be left")));
  Force(&probes[2]);
  EXPECT_THAT(RenderHealth(EvaluateHealth(probes)),
              ::testing::HasSubstr(Concat(kWaysOut, "degraded: the nodes belong to different")));
}

TEST(Health, AReplicaThatPassesOnTheErrorOfAFencedNodeIsNotFenced) {
  std::vector<HealthProbe> probes = ProbesOf(1);
  Fence(&probes[0]);
  probes[0].status->role = protocol::Role::kReplica;
  EXPECT_TRUE(EvaluateHealth(probes).fences.empty());
}

TEST(Health, TwoClustersAreNamedWithTheirNodesInAnyOrderOfTheEndpoints) {
  std::vector<HealthProbe> probes = ProbesOf(3);
  Force(&probes[2]);
  // It has restarted, and has had no leader since.
  probes[1].status->commit_index = {};
  probes[1].status->leader = "";
  probes[1].members->members.clear();
  probes[1].problem = "no answer";
  probes.push_back({.name = "silent", .problem = "it cannot be reached"});
  do {
    EXPECT_EQ(RenderHealth(EvaluateHealth(probes)),
              "n1      00000007  voter  ready\n"
              "n2      00000007  voter  not ready: it knows no leader\n"
              "n3      00000008  voter  ready, leads\n"
              "silent  -         -      not ready: it cannot be reached\n"
              "degraded: the nodes belong to different clusters: 00000007 (n1, n2) and 00000008 "
              "(n3)");
  } while (std::ranges::next_permutation(probes, {}, &HealthProbe::name).found);
}

TEST(Health, TwoClustersAreDegradedAndNoNodeMayStopHoweverManyAreReady) {
  for (const char* const problem : {"", "no answer"}) {
    std::vector<HealthProbe> probes = ProbesOf(5);
    Force(&probes[4]);
    for (HealthProbe& probe : probes) probe.problem = problem;
    const ClusterHealth health = EvaluateHealth(probes);
    EXPECT_FALSE(health.is_healthy);
    EXPECT_THAT(json::Json::Object(HealthAsJson(health)).ToMessageText(),
                ::testing::AllOf(::testing::HasSubstr(R"("state": "degraded", "may_stop": false)"),
                                 ::testing::HasSubstr(R"("leader": null)"),
                                 ::testing::HasSubstr(R"("cluster": "00000008")")));
  }
}

TEST(Health, AnEmptyNodeThatHasHeardOfAnotherClusterIsNoSecondCluster) {
  std::vector<HealthProbe> probes = ProbesOf(3);
  probes[0].status->cluster = ClusterId(8);
  probes[0].status->commit_index = {};
  probes[0].status->is_unlisted = true;
  probes[0].members->members.clear();
  EXPECT_THAT(RenderHealth(EvaluateHealth(probes)),
              ::testing::HasSubstr("\ndegraded: 2 of 3 voters"));
}

TEST(Health, AReplicaOfAnotherClusterIsTheStrangerEvenAsTheFirstEndpoint) {
  std::vector<HealthProbe> probes = ProbesOf(3);
  probes.insert(probes.begin(), HealthProbe(probes[0]));
  probes[0].name = "r1";
  probes[0].status->role = protocol::Role::kReplica;
  probes[0].status->cluster = ClusterId(8);
  EXPECT_THAT(RenderHealth(EvaluateHealth(probes)),
              ::testing::HasSubstr("r1  replica  not ready: it belongs to another cluster\n"
                                   "degraded: 3 of 3"));
}

TEST(Health, AMemberThatDeniesAccessIsNotChecked) {
  std::vector<HealthProbe> probes = ProbesOf(3);
  probes[2] = {
      .name = "db3", .problem = "wrong token", .rejects_client = true, .is_read_denied = true};
  EXPECT_THAT(RenderHealth(EvaluateHealth(probes)),
              ::testing::HasSubstr("n3  voter  not checked: wrong token\ndegraded: 2 of 3"));
  probes[0].problem = probes[1].problem = "no answer";
  EXPECT_THAT(RenderHealth(EvaluateHealth(probes)), ::testing::HasSubstr("\nunknown: "));
}

TEST(Health, AStrangerThatDeniesAccessDoesNotHideAnOutage) {
  std::vector<HealthProbe> probes = ProbesOf(3);
  for (HealthProbe& probe : probes) probe.problem = "no answer";
  probes.push_back(
      {.name = "db9", .problem = "wrong token", .rejects_client = true, .is_read_denied = true});
  EXPECT_THAT(RenderHealth(EvaluateHealth(probes)), ::testing::HasSubstr("\nunavailable: "));
}

// What the former machine of n3 answers when it returns.
HealthProbe ReplacedN3(const std::string& peer_address) {
  HealthProbe probe = ProbesOf(3)[2];
  probe.status->node.incarnation = Incarnation(99);
  probe.status->leader = "";
  probe.members->members[2].peer_address = peer_address;
  probe.problem = "no answer";
  return probe;
}

TEST(Health, AReplacedMachineAmongTheEndpointsLeavesTheClusterHealthy) {
  for (const char* former_address : {"", "former:7412"}) {
    for (int position = 0; position <= 3; ++position) {
      std::vector<HealthProbe> probes = ProbesOf(3);
      probes[0].status->applied_index = Index(5);
      probes.insert(probes.begin() + position, ReplacedN3(former_address));
      EXPECT_THAT(RenderHealth(EvaluateHealth(probes)),
                  ::testing::HasSubstr("n3  voter  ready\nn3  -      not ready: another machine "
                                       "has taken its place\nhealthy: 3 of 3"));
    }
  }
}

TEST(Health, AReplacedMachineDoesNotStandInForASilentMember) {
  HealthProbe told = ReplacedN3("");
  told.members.reset();
  told.is_removed = true;
  for (const HealthProbe& replaced : {ReplacedN3("former:7412"), told}) {
    std::vector<HealthProbe> probes = ProbesOf(3);
    probes[2] = replaced;
    probes.push_back({.name = "db3", .problem = "db3 cannot be reached"});
    const ClusterHealth health = EvaluateHealth(probes);
    EXPECT_FALSE(health.can_stop_one_node());
    EXPECT_EQ(health.nodes[2].problem, "db3 cannot be reached");
  }
}

TEST(Health, ASilentEndpointIsKnownByItsAddress) {
  std::vector<HealthProbe> probes = ProbesOf(3);
  probes[2] = {.name = "db3", .problem = "db3 cannot be reached"};
  EXPECT_EQ(RenderHealth(EvaluateHealth(probes)),
            "n1  voter  ready\nn2  voter  ready\nn3  voter  not ready: db3 cannot be reached\n"
            "degraded: 2 of 3 voters are ready; do not stop a voter now, because no majority would "
            "be left");
}

// Only the sidecar, which comes last, has answered.
std::vector<HealthProbe> ProbesAtASidecar(bool members_refuse) {
  std::vector<HealthProbe> probes = ProbesOf(3);
  HealthProbe sidecar = probes[0];
  sidecar.name = "sidecar";
  sidecar.status->role = protocol::Role::kReplica;
  for (HealthProbe& probe : probes) {
    probe = {.name = probe.name, .problem = "no", .rejects_client = members_refuse};
  }
  probes.push_back(sidecar);
  return probes;
}

TEST(Health, ASidecarShowsThatTheClusterIsAvailableButNotThatANodeMayStop) {
  for (const bool members_refuse : {false, true}) {
    std::vector<HealthProbe> probes = ProbesAtASidecar(members_refuse);
    EXPECT_TRUE(EvaluateHealth(probes).is_healthy);
    EXPECT_FALSE(EvaluateHealth(probes).can_stop_one_node());
    probes.back().problem = "no leader";
    EXPECT_THAT(RenderHealth(EvaluateHealth(probes)), ::testing::HasSubstr("\nunavailable: "));
  }
}

TEST(Health, AtASidecarASilentMemberIsDownIfOthersAnswer) {
  std::vector<HealthProbe> probes = ProbesAtASidecar(/*members_refuse=*/true);
  probes[2].rejects_client = false;
  EXPECT_THAT(RenderHealth(EvaluateHealth(probes)), ::testing::HasSubstr("\ndegraded: "));
}

TEST(Health, WarnsWhenTheDataIsNearItsLimit) {
  const auto judge = [](uint64_t data_bytes) {
    std::vector<HealthProbe> probes = ProbesOf(1);
    probes[0].status->data_bytes = data_bytes;
    probes[0].status->max_data_bytes = 100'000'000;
    return EvaluateHealth(probes);
  };
  using ::testing::HasSubstr;
  EXPECT_THAT(RenderHealth(judge(80'000'000)), ::testing::Not(HasSubstr("warning")));
  EXPECT_THAT(RenderHealth(judge(99'999'990)), HasSubstr("more than 10 bytes fail with data_full"));
  EXPECT_THAT(RenderHealth(judge(200'000'000)), HasSubstr("add data fail with data_full"));
  EXPECT_EQ(HealthAsJson(judge(200'000'000)).back().first, "warning");
}

TEST(Health, WarnsOfCertificatesByTheRuleOfTheAlert) {
  constexpr int64_t kHour = 3'600;
  constexpr int64_t kDay = 24 * kHour;
  for (const auto& [remaining, lifetime, when] : {std::tuple(21 * kDay, 365 * kDay, ""),
                                                  {20 * kDay, 365 * kDay, "expires in 20 days"},
                                                  {7 * kHour, kDay, ""},
                                                  {6 * kHour, kDay, "expires in 6 hours"},
                                                  {-4 * kDay, 365 * kDay, "has expired"}}) {
    std::vector<HealthProbe> probes = ProbesOf(3);
    probes[1].status->certificates = {{"peers", 20 * kHour, kDay, false},
                                      {"clients", remaining, lifetime, false}};
    const ClusterHealth health = EvaluateHealth(probes);
    const json::Json body = json::Json::Object(HealthAsJson(health));
    EXPECT_TRUE(health.is_healthy && health.can_stop_one_node());
    EXPECT_EQ(body.Find("warning"), nullptr);
    const json::Json* const warning = body.Find("certificate_warning");
    ASSERT_EQ(warning != nullptr, *when != '\0') << remaining;
    if (warning == nullptr) continue;
    const std::string text = Concat("a certificate for the clients of n2 ", when);
    EXPECT_EQ(warning->string_value(), text);
    EXPECT_THAT(RenderHealth(health),
                ::testing::HasSubstr(Concat("\nwarning: ", text, "\nhealthy: ")));
  }
}

TEST(Health, NoNodeMayStopIfAVoterCannotStartAgain) {
  std::vector<HealthProbe> probes = ProbesOf(3, /*learners=*/1);
  probes[3].status->certificates = {{"peers", -1, 1'000, true}};
  EXPECT_TRUE(EvaluateHealth(probes).can_stop_one_node());
  probes[1].status->certificates = probes[3].status->certificates;
  EXPECT_FALSE(EvaluateHealth(probes).can_stop_one_node());
  EXPECT_THAT(
      RenderHealth(EvaluateHealth(probes)),
      ::testing::HasSubstr(
          "\nhealthy: 3 of 3 voters are ready; do not stop a voter now, because n2 could not"));
}

TEST(Health, TwoEndpointsOfOneNodeGetOneCertificateWarning) {
  std::vector<HealthProbe> probes = ProbesOf(3);
  probes[1].status->certificates = {{"peers", -1, 1'000, false}};
  probes.push_back(probes[1]);
  EXPECT_EQ(EvaluateHealth(probes).certificate_warnings.size(), 1u);
}

TEST(Health, TheFirstVoterThatCannotStartAgainIsNamed) {
  std::vector<HealthProbe> probes = ProbesOf(3);
  probes[1].status->certificates = probes[2].status->certificates = {{"peers", -1, 1'000, true}};
  EXPECT_EQ(EvaluateHealth(probes).voter_with_expired_cert, "n2");
}

TEST(Health, NothingIsSaidAboutTheCertificatesOfASilentNode) {
  std::vector<HealthProbe> probes = ProbesOf(3);
  probes[1].status->certificates = {{"peers", -1, 1'000, true}, {"clients", -1, 1'000, true}};
  probes[1].status.reset();
  const ClusterHealth health = EvaluateHealth(probes);
  EXPECT_THAT(health.certificate_warnings, ::testing::IsEmpty());
  EXPECT_EQ(health.voter_with_expired_cert, "");
}

}  // namespace
}  // namespace tidemark::cli
