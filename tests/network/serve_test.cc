// Clusters of real processes that talk over TCP.
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

#include "cluster/node_program.h"
#include "cluster/testing/served_cluster.h"
#include "common/base/concat.h"
#include "common/testing/await.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/storage/files/file_system.h"
#include "node/storage/wal/identity.h"
#include "tests/network/lasting_leader.h"

namespace tidemark::network {

using cluster::ServedCluster;
using cluster::StringMember;

namespace {

using ::testing::HasSubstr;

constexpr Duration kTimeToExit = Duration::Millis(30'000);

std::string TypeOf(const absl::StatusOr<json::Json>& body) {
  return body.ok() ? StringMember(*body, "type") : std::string(body.status().message());
}

std::string SessionIn(const absl::StatusOr<json::Json>& body) {
  const json::Json* session = body.ok() ? body->Find("session") : nullptr;
  return session == nullptr ? "{}" : session->Canonical();
}

void ExpectInLog(const ServedCluster& cluster, const std::string& name, const std::string& text) {
  EXPECT_EQ(cluster.AwaitInLog(name, text).status(), absl::OkStatus());
}

TEST(ServeTest, ASessionFromOneNodeIsHonouredByAnother) {
  ServedCluster cluster({"n1", "n2", "n3"});
  cluster.StartAll({"--bootstrap"});
  for (int i = 0; i < 20; ++i) {
    const auto written =
        cluster.Ask("n1", Concat(R"("type": "write", "key": "x", "session": {}, "value": )", i));
    ASSERT_EQ(TypeOf(written), "write_ok") << cluster.LogOf("n1");
    for (const char* name : {"n2", "n3"}) {
      const auto read =
          cluster.Ask(name, Concat(R"("type": "ryw_read", "key": "x", )",
                                   R"("last_write_index": 0, "session": )", SessionIn(written)));
      ASSERT_EQ(TypeOf(read), "ryw_read_ok") << name;
      EXPECT_EQ(read->Find("value")->Canonical(), Concat(i)) << name;
    }
  }
}

TEST(ServeTest, AClusterUsesTlsBetweenNodesAndWithClients) {
  const auto dir = cluster::TempDir::Create();
  const std::string certificates = dir->path() + "/certificates/";
  ASSERT_EQ(std::system(Concat("tools/certs ", certificates, " n1 n2 n3").c_str()), 0);
  const auto tls = net::Tls::Load(
      {certificates + "write.pem", certificates + "write.key", certificates + "client-ca.pem"});
  ASSERT_TRUE(tls.ok()) << tls.status();
  ServedCluster cluster({"n1", "n2", "n3"});
  cluster.UseTls(tls->get());
  for (const std::string name : {"n1", "n2", "n3"}) {
    const std::string own = certificates + name;
    cluster.Start(name, {"--bootstrap", "--client-cert", own + "-client.pem", "--client-key",
                         own + "-client.key", "--client-ca", certificates + "client-ca.pem",
                         "--peer-cert", own + ".pem", "--peer-key", own + ".key", "--peer-ca",
                         certificates + "peer-ca.pem"});
  }
  ASSERT_EQ(TypeOf(cluster.Ask("n1", R"("type": "write", "key": "x", "value": "secret")")),
            "write_ok")
      << cluster.LogOf("n1");
  const auto read = cluster.Ask("n2", R"("type": "read", "key": "x")");
  ASSERT_EQ(TypeOf(read), "read_ok");
  EXPECT_EQ(StringMember(*read, "value"), "secret");
}

TEST(ServeTest, WhatWasAcknowledgedIsThereAfterAllNodesWereKilled) {
  ServedCluster cluster({"n1", "n2", "n3"});
  cluster.StartAll({"--bootstrap"});
  ASSERT_EQ(TypeOf(cluster.Ask("n2", R"("type": "write", "key": "x", "value": "kept")")),
            "write_ok");
  for (const char* name : {"n1", "n2", "n3"}) cluster.process(name).Kill();
  cluster.StartAll();
  const auto read = cluster.Ask("n3", R"("type": "read", "key": "x")");
  ASSERT_EQ(TypeOf(read), "read_ok") << cluster.LogOf("n3");
  EXPECT_EQ(StringMember(*read, "value"), "kept");
}

// Nobody starts an election by itself, so only the handover can give the cluster its next leader.
TEST(ServeTest, ALeaderThatIsToldToStopHandsOverAndExits) {
  constexpr int kWrites = 100;
  ServedCluster cluster({"n1", "n2", "n3"});
  ASSERT_EQ(StartWithLastingLeader(&cluster), absl::OkStatus());
  ASSERT_EQ(TypeOf(cluster.Ask("n1", R"("type": "write", "key": 0, "value": 0)")), "write_ok");
  for (int i = 1; i <= kWrites; ++i) {
    if (i == kWrites / 4) kill(cluster.process("n1").pid(), SIGTERM);
    const std::string write = Concat(R"("type": "write", "key": )", i, R"(, "value": )", i);
    ASSERT_EQ(TypeOf(cluster.Ask("n2", write)), "write_ok") << cluster.LogOf("n1");
  }
  ExpectInLog(cluster, "n1", "hands its leadership");
  EXPECT_EQ(cluster.process("n1").Reap(kTimeToExit), cluster::ExitStatus{});
  for (int i = 0; i <= kWrites; ++i) {
    const auto read = cluster.Ask("n2", Concat(R"("type": "read", "key": )", i));
    ASSERT_EQ(TypeOf(read), "read_ok") << i;
    EXPECT_EQ(read->Find("value")->Canonical(), Concat(i));
  }
}

TEST(ServeTest, AFollowerThatIsToldToStopAnswersWhatWasAsked) {
  ServedCluster cluster({"n1", "n2", "n3"});
  ASSERT_EQ(StartWithLastingLeader(&cluster), absl::OkStatus());
  ASSERT_EQ(TypeOf(cluster.Ask("n1", R"("type": "write", "key": "x", "value": 1)")), "write_ok");
  ASSERT_EQ(kill(cluster.process("n1").pid(), SIGSTOP), 0);
  net::Client client(cluster.client_port("n2"));
  client.Send("{\"body\": {\"type\": \"write\", \"msg_id\": 1, \"key\": \"x\", \"value\": 2}}\n");
  EXPECT_THAT(
      client.SendAndReadLine(R"({"body": {"type": "echo", "msg_id": 2, "echo": 1}})").value_or(""),
      HasSubstr("echo_ok"));
  ASSERT_EQ(kill(cluster.process("n2").pid(), SIGTERM), 0);
  ExpectInLog(cluster, "n2", "is told to stop");
  ASSERT_EQ(kill(cluster.process("n1").pid(), SIGCONT), 0);
  EXPECT_THAT(client.ReadLine().value_or(""), HasSubstr("write_ok"));
  EXPECT_EQ(cluster.process("n2").Reap(kTimeToExit), cluster::ExitStatus{});
}

// A client must know that its write did not happen, or it has to assume the worst.
TEST(ServeTest, ANodeWithoutALeaderThatIsToldToStopAnswersAllTheSame) {
  ServedCluster cluster({"n1", "n2", "n3"});
  cluster.Start("n1");
  net::Client client(cluster.client_port("n1"));
  client.Send("{\"body\": {\"type\": \"write\", \"msg_id\": 1, \"key\": \"x\", \"value\": 2}}\n");
  EXPECT_THAT(
      client.SendAndReadLine(R"({"body": {"type": "echo", "msg_id": 2, "echo": 1}})").value_or(""),
      HasSubstr("echo_ok"));
  ASSERT_EQ(kill(cluster.process("n1").pid(), SIGTERM), 0);
  const std::string answer = client.ReadLine().value_or("");
  EXPECT_THAT(answer, HasSubstr(R"("in_reply_to": 1)"));
  EXPECT_THAT(answer, HasSubstr(R"("code": 11)"));
  EXPECT_EQ(cluster.process("n1").Reap(kTimeToExit), cluster::ExitStatus{});
}

// The client is slow to read, and sends another request before it has noticed the end.
TEST(ServeTest, ANodeThatIsToldToStopLosesNoAnswerThatIsOnItsWay) {
  constexpr int kRequests = 16;
  const auto dir = cluster::TempDir::Create();
  const std::string certificates = dir->path() + "/certificates/";
  ASSERT_EQ(std::system(Concat("tools/certs ", certificates, " n1").c_str()), 0);
  const auto tls = net::Tls::Load({"", "", certificates + "client-ca.pem"});
  ASSERT_TRUE(tls.ok()) << tls.status();
  for (const net::Tls* used : {static_cast<net::Tls*>(nullptr), tls->get()}) {
    ServedCluster cluster({"n1"});
    cluster.UseTls(used);
    const std::string own = certificates + "n1-client";
    std::vector<std::string> flags = {"--bootstrap"};
    if (used != nullptr) {
      flags.insert(flags.end(), {"--client-cert", own + ".pem", "--client-key", own + ".key"});
    }
    cluster.Start("n1", flags);
    const std::string big = Concat(R"("key": "big", "value": ")", std::string(50'000, 'b'), "\"");
    ASSERT_EQ(TypeOf(cluster.Ask("n1", R"("type": "write", )" + big)), "write_ok");
    net::Client client(cluster.client_port("n1"), used);
    const std::string request = R"({"body": {"type": "txn", "msg_id": 1, )"
                                R"("txn": [["append", "l", 1], ["r", "big", null]]}})"
                                "\n";
    for (int i = 0; i < kRequests; ++i) client.Send(request);
    const auto has_all = [](const json::Json& read) {
      return read.Find("value") != nullptr && read.Find("value")->items().size() == kRequests;
    };
    ASSERT_EQ(cluster.AwaitReply("n1", R"("type": "read", "key": "l")", has_all), absl::OkStatus());
    // Once the node has closed this one, it has come to the other one too, or does so at once.
    net::Client idle(cluster.client_port("n1"), used);
    ASSERT_NE(idle.SendAndReadLine(R"({"body": {"type": "echo", "msg_id": 1, "echo": 1}})"),
              std::nullopt);
    ASSERT_EQ(kill(cluster.process("n1").pid(), SIGTERM), 0);
    ASSERT_EQ(idle.ReadLine(), std::nullopt);
    client.Send(request);
    for (int i = 0; i < kRequests; ++i) {
      ASSERT_THAT(client.ReadLine().value_or("").substr(0, 100), HasSubstr("txn_ok")) << i;
    }
    EXPECT_EQ(cluster.process("n1").Reap(kTimeToExit), cluster::ExitStatus{});
  }
}

// What `node dump` prints about the data of a stopped node.
std::string DumpOf(const ServedCluster& cluster, const std::string& name) {
  const auto dir = cluster::TempDir::Create();
  const std::string output = dir->path() + "/dump";
  const std::string command =
      Concat(*FindNodeProgram(""), " dump ", cluster.data_dir(), "/", name, " > ", output);
  EXPECT_EQ(std::system(command.c_str()), 0);
  std::ifstream file(output);
  return std::string(std::istreambuf_iterator<char>(file), {});
}

TEST(ServeTest, TheFirstEntryHasTheAddressesOfAllMembers) {
  ServedCluster cluster({"n1", "n2", "n3"});
  cluster.Start("n1", {"--bootstrap"});
  cluster.Start("n2", {"--bootstrap", "--advertise-client", "n2.example:1"});
  cluster.Start("n3", {"--bootstrap", "--advertise-peer", "n3.example:2"});
  ASSERT_EQ(TypeOf(cluster.Ask("n2", R"("type": "write", "key": "x", "value": 1)")), "write_ok");
  // The other two may have been that majority. The next one needs the disk of n2.
  cluster.process("n3").Kill();
  ASSERT_EQ(TypeOf(cluster.Ask("n2", R"("type": "write", "key": "x", "value": 2)")), "write_ok");
  cluster.process("n2").Kill();
  const std::string dump = DumpOf(cluster, "n2");
  EXPECT_THAT(dump,
              HasSubstr(Concat(R"("client_address": "127.0.0.1:)", cluster.client_port("n1"))));
  EXPECT_THAT(dump, HasSubstr(R"("client_address": "n2.example:1")"));
  EXPECT_THAT(dump, HasSubstr(R"("peer_address": "n3.example:2")"));
}

TEST(ServeTest, NoClusterIsCreatedUnlessAllNodesHaveTheFlag) {
  ServedCluster cluster({"n1", "n2"});
  cluster.Start("n1", {"--bootstrap", "--request-timeout-ms", "300"});
  cluster.Start("n2");
  const auto written = cluster.Ask("n1", R"("type": "write", "key": "x", "value": 1)");
  ASSERT_EQ(TypeOf(written), "error");
  EXPECT_EQ(StringMember(*written, "reason"), "not_bootstrapped");
}

TEST(ServeTest, ANodeThatCannotBootstrapNamesThoseThatAreMissing) {
  ServedCluster cluster({"n1", "n2", "n3"});
  cluster.Start("n1", {"--bootstrap"});
  cluster.Start("n2");
  ExpectInLog(cluster, "n1", "lacks n2 (it does not bootstrap a cluster), n3 (no");
}

TEST(ServeTest, NodesThatWereStartedForDifferentClustersSayWhoTheOtherIs) {
  ServedCluster cluster({"n1", "n2", "n3"});
  cluster.Start("n1", {"--bootstrap", "--cluster", cluster.ClusterFlagFor({"n1", "n2"})});
  cluster.Start("n2", {"--bootstrap"});
  ExpectInLog(cluster, "n1", "n2 was started with the nodes n1, n2, n3");
  ExpectInLog(cluster, "n2", "n1 was started with the nodes n1, n2, and");
}

// n1 is the one that bootstraps new clusters.
TEST(ServeTest, AnEmptiedNodeJoinsItsClusterThoughItMayBootstrap) {
  ServedCluster cluster({"n1", "n2", "n3"});
  cluster.StartAll({"--bootstrap"});
  ASSERT_EQ(TypeOf(cluster.Ask("n1", R"("type": "write", "key": "x", "value": "kept")")),
            "write_ok");
  for (const char* name : {"n1", "n2", "n3"}) cluster.process(name).Kill();
  cluster.Wipe("n1");
  cluster.StartAll({"--bootstrap"});
  const auto read = cluster.Ask("n1", R"("type": "read", "key": "x")");
  ASSERT_EQ(TypeOf(read), "read_ok") << cluster.LogOf("n1");
  EXPECT_EQ(StringMember(*read, "value"), "kept");
}

// Somebody has exchanged the nodes' volumes. Without the check, a new and empty cluster would take
// writes, and clients would find none of their data.
TEST(ServeTest, ANodeBesideDataOfItsClusterBootstrapsNone) {
  ServedCluster cluster({"n1", "n2"});
  const std::string first = cluster.data_dir() + "/first";
  const std::string second = cluster.data_dir() + "/second";
  cluster.Start("n1", {"--bootstrap", "--data-dir", first});
  cluster.Start("n2", {"--bootstrap", "--data-dir", second});
  ASSERT_EQ(TypeOf(cluster.Ask("n1", R"("type": "write", "key": "x", "value": 1)")), "write_ok");
  for (const std::string& directory : {first + "/n1", second + "/n2"}) {
    const auto names_its_cluster = [&directory] {
      const auto identity = storage::ReadIdentity(storage::PosixFileSystem(), directory);
      return identity.ok() && identity->has_value() && (*identity)->cluster;
    };
    ASSERT_TRUE(net::Await(names_its_cluster, ServedCluster::kTimeout));
  }
  for (const char* name : {"n1", "n2"}) cluster.process(name).Kill();
  cluster.Start("n1", {"--bootstrap", "--data-dir", second, "--request-timeout-ms", "1000"});
  cluster.Start("n2", {"--bootstrap", "--data-dir", first});
  const auto written = cluster.Ask("n1", R"("type": "write", "key": "x", "value": 2)");
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_EQ(StringMember(*written, "reason"), "not_bootstrapped");
  ExpectInLog(cluster, "n1", Concat("n1 does not bootstrap a cluster, because ", second, "/n2 "));
  ExpectInLog(cluster, "n2", Concat("n2 does not bootstrap a cluster, because ", first, "/n1 "));
}

// Otherwise its directory would belong to another cluster than the one in the flag, and be moved
// aside at each start.
TEST(ServeTest, ANodeThatIsToJoinAClusterJoinsNoOther) {
  ServedCluster cluster({"n1", "n2"});
  cluster.Start("n1", {"--bootstrap", "--cluster", cluster.ClusterFlagFor({"n1"})});
  ASSERT_EQ(TypeOf(cluster.Ask("n1", R"("type": "write", "key": "x", "value": 1)")), "write_ok");
  const auto status = cluster.Ask("n1", R"("type": "status")");
  ASSERT_TRUE(status.ok()) << status.status();
  cluster.Start("n2", {"--join", "deadbeef"});
  ExpectInLog(cluster, "n2",
              Concat("n2 is in cluster deadbeef or is to join it, and n1 in cluster ",
                     StringMember(*status, "cluster")));
}

// A new cluster would have another id than the one in the flag.
TEST(ServeTest, ANodeThatIsToJoinAClusterBootstrapsNone) {
  ServedCluster cluster({"n1"});
  cluster.Start("n1", {"--bootstrap", "--join", "deadbeef"});
  ExpectInLog(cluster, "n1", "it waits for the leader of cluster deadbeef");
}

// Starts `node serve` with `args` and returns how it ends and what it says.
struct Ended {
  cluster::ExitStatus status;
  std::string log;
};
Ended RunServe(std::vector<std::string> args) {
  const auto dir = cluster::TempDir::Create();
  args.insert(args.begin(), {*FindNodeProgram(""), "serve"});
  const std::string log = dir->path() + "/stderr";
  const auto process = cluster::Process::Spawn({args, log});
  const cluster::ExitStatus status = (*process)->Reap(kTimeToExit);
  std::ifstream file(log);
  return {status, std::string(std::istreambuf_iterator<char>(file), {})};
}

TEST(ServeTest, WrongFlagsAreExplainedInASentence) {
  struct Case {
    std::vector<std::string> args;
    std::string sentence;
  };
  const std::string one = "n1=127.0.0.1:0";
  const std::vector<Case> cases = {
      {{}, "--id is missing"},
      {{"--id", "n1"}, "--cluster is missing"},
      {{"--id", "n1", "--cluster", one}, "--data-dir is missing"},
      {{"--id", "n1", "--cluster", one, "--in-memory", "--data-dir", "d"}, "contradict each other"},
      {{"--id", "n2", "--cluster", one, "--in-memory"}, "--cluster does not name this node"},
      {{"--id", "n1", "--cluster", "n1", "--in-memory"}, "NAME=HOST:PORT"},
      {{"--id", "n1", "--cluster", one, "--in-memory", "--snapshot-send-bytes-per-s", "1000"},
       "give at least 131072"},
      {{"--id", "n1", "--cluster", one + "," + one, "--in-memory"}, "names n1 twice"},
      {{"--id", "n1", "--cluster", "n2=127.0.0.1, n1 = 127.0.0.1, n1=127.0.0.1", "--in-memory"},
       "names n1 twice"},
      {{"--id", "n1", "--cluster", one, "--in-memory", "--client-listen", "::1"}, "in brackets"},
  };
  for (const Case& one_case : cases) {
    const Ended ended = RunServe(one_case.args);
    EXPECT_EQ(ended.status, (cluster::ExitStatus{2, 0})) << one_case.sentence;
    EXPECT_THAT(ended.log, HasSubstr(one_case.sentence));
  }
}

TEST(ServeTest, OptionsMayComeFromAFileAndTheEnvironment) {
  const auto dir = cluster::TempDir::Create();
  const std::string config = dir->path() + "/config";
  std::ofstream(config) << "id = \"n1\"\ncluster = \"n1=127.0.0.1,n2=127.0.0.1:5\"\n"
                        << "peer-listen = \"no address:\"\nin-memory = true\n";
  ASSERT_EQ(setenv("TIDEMARK_CLIENT_LISTEN", "127.0.0.1:0", 1), 0);
  const Ended ended = RunServe({"--config", config});
  unsetenv("TIDEMARK_CLIENT_LISTEN");
  EXPECT_EQ(ended.status, (cluster::ExitStatus{2, 0}));
  EXPECT_THAT(ended.log, HasSubstr("--peer-listen: \"no address:\" is no address"));
}

TEST(ServeTest, APortThatIsInUseIsNamed) {
  ServedCluster cluster({"n1"});
  cluster.Start("n1", {"--bootstrap"});
  ASSERT_EQ(TypeOf(cluster.Ask("n1", R"("type": "write", "key": "x", "value": 1)")), "write_ok");
  const std::string port = Concat("127.0.0.1:", cluster.client_port("n1"));
  const Ended ended = RunServe({"--id", "n1", "--cluster", "n1=127.0.0.1:0", "--in-memory",
                                "--client-listen", port, "--peer-listen", "127.0.0.1:0"});
  EXPECT_EQ(ended.status, (cluster::ExitStatus{9, 0}));
  EXPECT_THAT(ended.log, HasSubstr(Concat("cannot listen on ", port)));
}

}  // namespace
}  // namespace tidemark::network
