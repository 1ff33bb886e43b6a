// Nodes join and leave a cluster of real processes, or lose their data, while clients use it.
#include <string>
#include <utility>
#include <vector>

#include "client/client.h"
#include "cluster/testing/served_cluster.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/network/recorded_clients.h"

namespace tidemark::network {

using cluster::ServedCluster;
using cluster::StringMember;

namespace {

using client::ChangeMember;
using Kind = ChangeMember::Kind;
using ::testing::IsEmpty;

const std::vector<std::string> kFirst = {"n1", "n2", "n3"};
const std::vector<std::string> kAll = {"n1", "n2", "n3", "n4", "n5"};

class MembersTest : public ::testing::Test {
 protected:
  void SetUp() override {
    for (const std::string& name : kFirst) StartFirst(name);
    AwaitMembers(kFirst);
  }
  // Starts a node that may create the cluster.
  void StartFirst(const std::string& name) {
    cluster_.Start(name, {"--bootstrap", "--cluster", cluster_.ClusterFlagFor(kFirst)});
  }
  // Starts a node that is not in the cluster yet, or is no more, and knows one member.
  void StartNew(const std::string& name, const std::string& member) {
    cluster_.Start(name, {"--cluster", cluster_.ClusterFlagFor({name, member})});
  }
  void Change(ChangeMember change) {
    ASSERT_EQ(client::ErrorText(session_.Call(std::move(change))), "");
  }
  void AwaitMembers(const std::vector<std::string>& names) {
    ASSERT_EQ(cluster_.AwaitMembers(names), absl::OkStatus());
  }
  void EmptyDisk(const std::string& name) {
    cluster_.process(name).Kill();
    cluster_.Wipe(name);
  }
  void AwaitRemovalKnown(const std::string& name) {
    EXPECT_EQ(cluster_.AwaitReply(
                  name, R"("type": "read", "key": "x")",
                  [](const json::Json& read) { return StringMember(read, "reason") == "removed"; }),
              absl::OkStatus());
  }
  // Waits until the configuration says that clients reach n3 at this machine.
  void AwaitN3At(const std::string& machine) {
    const std::string address = cluster_.EndpointsOf({machine})[0];
    const auto names_it = [&](const json::Json& reply) {
      const json::Json* const members = reply.Find("members");
      return members != nullptr && members->items().size() == 3 &&
             StringMember(members->items()[2], "client") == address;
    };
    ASSERT_EQ(cluster_.AwaitReply("n1", R"("type": "members")", names_it), absl::OkStatus());
    AwaitMembers(kFirst);
  }
  // Expects that the clients have got an answer to everything that they have asked.
  static void ExpectNoErrors(RecordedClients* clients) {
    EXPECT_TRUE(clients->recorder().AwaitWrites(20, ServedCluster::kTimeout));
    EXPECT_THAT(clients->Finish(), IsEmpty());
    EXPECT_EQ(clients->refused_count(), 0u);
    EXPECT_EQ(clients->indeterminate_count(), 0u);
  }

  ServedCluster cluster_{kAll};
  client::Client client_{{.endpoints = cluster_.EndpointsOf(kAll)}};
  client::Session session_ = client_.NewSession();
};

TEST_F(MembersTest, ClientsSeeNothingOfItWhileAllNodesButOneAreReplaced) {
  RecordedClients clients(cluster_.EndpointsOf(kAll), 5);
  StartNew("n4", "n1");
  Change({.kind = Kind::kAdd, .node = "n4"});
  StartNew("n5", "n2");
  Change({.kind = Kind::kAdd, .node = "n5"});
  AwaitMembers(kAll);
  Change({.kind = Kind::kRemove, .node = "n1"});
  Change({.kind = Kind::kRemove, .node = "n2"});
  AwaitMembers({"n3", "n4", "n5"});
  cluster_.process("n1").Kill();
  cluster_.process("n2").Kill();

  // n3 loses its data and has another address. It becomes a voter again: without it, n5 alone
  // would be no majority.
  EmptyDisk("n3");
  cluster_.ChangePeerPort("n3");
  StartNew("n3", "n4");
  ASSERT_EQ(cluster_.AwaitReadmission("n3"), absl::OkStatus());
  cluster_.process("n4").Kill();
  EXPECT_EQ(client::ErrorText(session_.Call(client::Write{"y", 1})), "");
  ExpectNoErrors(&clients);
}

// `members_run` does this for longer.
TEST_F(MembersTest, EachNodeLosesItsDataAndIsAMemberAgainByItself) {
  RecordedClients clients(cluster_.EndpointsOf(kFirst), 5);
  for (const std::string& name : kFirst) {
    EmptyDisk(name);
    StartFirst(name);
    ASSERT_EQ(cluster_.AwaitReadmission(name), absl::OkStatus());
  }
  ExpectNoErrors(&clients);
}

TEST_F(MembersTest, ARemovedNodeSaysSoAndJoinsAgainWithoutItsData) {
  Change({.kind = Kind::kRemove, .node = "n3"});
  AwaitMembers({"n1", "n2"});
  AwaitRemovalKnown("n3");
  const auto status = cluster_.Ask("n1", R"("type": "status")");
  ASSERT_TRUE(status.ok()) << status.status();
  cluster_.process("n3").Kill();
  Change({.kind = Kind::kAdd, .node = "n3"});
  cluster_.Start("n3", {"--cluster", cluster_.ClusterFlagFor({"n2", "n3"}), "--join",
                        StringMember(*status, "cluster")});
  AwaitMembers(kFirst);
}

TEST_F(MembersTest, ANodeThatWasRemovedWhileItWasDownJoinsAgainWithoutItsData) {
  const auto status = cluster_.Ask("n1", R"("type": "status")");
  ASSERT_TRUE(status.ok()) << status.status();
  // Until n3 has a log, there is no data that could be in its way.
  ASSERT_EQ(cluster_.AwaitReadmission("n3"), absl::OkStatus());
  cluster_.process("n3").Kill();
  Change({.kind = Kind::kRemove, .node = "n3"});
  AwaitMembers({"n1", "n2"});
  Change({.kind = Kind::kAdd, .node = "n3"});
  cluster_.Start("n3", {"--cluster", cluster_.ClusterFlagFor({"n2", "n3"}), "--join",
                        StringMember(*status, "cluster")});
  AwaitN3At("n3");  // it has said hello as the former incarnation first
}

TEST_F(MembersTest, AReplacedMachineThatComesBackIsToldSoAndTakesNothingFromTheMember) {
  ASSERT_EQ(cluster_.AwaitReadmission("n3"), absl::OkStatus());
  cluster_.process("n3").Kill();
  cluster_.AddMachine("spare", "n3");
  StartNew("spare", "n1");
  AwaitN3At("spare");
  StartFirst("n3");
  AwaitRemovalKnown("n3");
  cluster_.process("spare").Kill();
  ASSERT_EQ(cluster_.AwaitInLog("n1", "which was removed").status(), absl::OkStatus());
  StartNew("spare", "n1");
  cluster_.process("n2").Kill();
  EXPECT_EQ(cluster_.AwaitReply(
                "n1", R"("type": "write", "key": "x", "value": 1)",
                [](const json::Json& reply) { return StringMember(reply, "type") == "write_ok"; }),
            absl::OkStatus());
}

TEST_F(MembersTest, ANameJoinsAtAnotherAddressWhileItsRemovedProcessRuns) {
  Change({.kind = Kind::kRemove, .node = "n3"});
  AwaitMembers({"n1", "n2"});
  AwaitRemovalKnown("n3");
  cluster_.AddMachine("spare", "n3");
  StartNew("spare", "n1");
  Change({.kind = Kind::kAdd, .node = "n3"});
  AwaitN3At("spare");
}

}  // namespace
}  // namespace tidemark::network
