// Wrong certificates, tokens and files. Each must be refused with a text that a person understands,
// on both sides.
#include "node/net/security.h"

#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/net/doorbell.h"
#include "common/testing/await.h"
#include "common/testing/certificates_fixture.h"
#include "common/testing/client.h"
#include "common/testing/stopped_clock.h"
#include "common/tls/sha256.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/net/clients/client_port.h"

namespace tidemark::net {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::Optional;

// --- Files ---

std::string ErrorOf(const SecurityOptions& options) {
  const auto security = Security::Load("n1", options);
  return security.ok() ? "none" : std::string(security.status().message());
}

TEST(SecurityFilesTest, ErrorsNameTheFileAndSayWhatToDo) {
  const TlsFiles good = TlsFilesOf("n1-client", "client-ca");
  EXPECT_EQ(ErrorOf({.clients = good, .peers = TlsFilesOf("n1", "peer-ca")}), "none");
  const auto with = [&good](std::string TlsFiles::* file, const std::string& name) {
    SecurityOptions options{.clients = good};
    options.clients.*file = PathOf(name);
    return ErrorOf(options);
  };
  EXPECT_THAT(with(&TlsFiles::certificate, "missing.pem"),
              AllOf(HasSubstr("missing.pem"), HasSubstr("No such file")));
  EXPECT_THAT(with(&TlsFiles::certificate, "garbage.pem"), HasSubstr("garbage.pem"));
  EXPECT_THAT(with(&TlsFiles::key, "missing.key"), HasSubstr("missing.key"));
  EXPECT_THAT(with(&TlsFiles::key, "n2-client.key"), HasSubstr("n1-client.pem"));
  EXPECT_THAT(with(&TlsFiles::ca, "missing.pem"), HasSubstr("missing.pem"));
  EXPECT_THAT(with(&TlsFiles::ca, "garbage.pem"), HasSubstr("garbage.pem"));
  EXPECT_THAT(ErrorOf({.clients = {PathOf("admin.pem"), PathOf("encrypted.key"), ""}}),
              HasSubstr("without a password"));
  EXPECT_THAT(ErrorOf({.clients = TlsFilesOf("expired", "")}), HasSubstr("has expired: renew it"));
  for (const char* name : {"n2", "read"}) {
    EXPECT_THAT(ErrorOf({.peers = TlsFilesOf(name, "peer-ca")}),
                HasSubstr("is not the certificate of n1"));
  }
}

TEST(SecurityFilesTest, NodesShareACertificateOnlyWhereTheOperatorSaysSo) {
  SecurityOptions options{.peers = TlsFilesOf("elsewhere", "client-ca")};
  EXPECT_THAT(ErrorOf(options), HasSubstr("--peer-cert-name"));
  options.shared_peer_name = "db2.example";
  EXPECT_THAT(ErrorOf(options), HasSubstr("is not the certificate of n1"));
  for (const char* name : {"DB1.example", "db1.example.", "DNS:db1.example"}) {
    options.shared_peer_name = name;
    EXPECT_EQ(ErrorOf(options), "none") << name;
  }
}

TEST(SecurityFilesTest, EachWarningComesOnce) {
  const auto security = Security::Load("n1", {.peers = TlsFilesOf("n1", "peer-ca")});
  ASSERT_TRUE(security.ok());
  const auto after = [&](int days) {
    return (*security)->TakeNewWarnings(std::time(nullptr) + days * 86'400L + 3'600);
  };
  EXPECT_THAT(after(0), IsEmpty());
  EXPECT_THAT(after(360), ElementsAre(HasSubstr("n1.pem expires within 5 days")));
  EXPECT_THAT(after(360), IsEmpty());
  EXPECT_THAT(after(361), ElementsAre(HasSubstr("within 4 days")));
  EXPECT_THAT(after(365), ElementsAre(HasSubstr("has expired")));
  EXPECT_THAT(after(369), ElementsAre(HasSubstr("4 days ago")));
  EXPECT_THAT(after(370), ElementsAre(HasSubstr("5 days ago")));
}

TEST(SecurityFilesTest, TheCertificatesOfAllRolesAreWatchedBeyondTheirExpiry) {
  const auto security = Security::Load("n1", {.clients = TlsFilesOf("n1-client", ""),
                                              .peers = TlsFilesOf("n1", "peer-ca"),
                                              .upstreams = TlsFilesOf("read", "client-ca")});
  ASSERT_TRUE(security.ok());
  for (const int days : {360, 369}) {
    const std::time_t now = std::time(nullptr) + days * 86'400L;
    EXPECT_THAT(
        (*security)->TakeNewWarnings(now),
        ElementsAre(HasSubstr("n1-client.pem"), HasSubstr("n1.pem"), HasSubstr("read.pem")));
    std::vector<std::string> ports;
    for (const protocol::CertificateStatus& one : (*security)->CertificatesAt(now)) {
      ports.push_back(one.port);
      EXPECT_NEAR(one.remaining_seconds, (365 - days) * 86'400, 3'600);
      EXPECT_EQ(one.blocks_start, days > 365);
    }
    EXPECT_THAT(ports, ElementsAre("clients", "peers", "upstreams"));
  }
}

TEST(SecurityFilesTest, AMalformedLineOfTokensIsNamed) {
  const std::string path = PathOf("bad-tokens");
  for (const char* line : {"c1", "c1 write", "c1 write abc", "c.1 write 0", "c1 boss 0"}) {
    std::ofstream(path) << "# comment\n\n" << line << "\n";
    EXPECT_THAT(ErrorOf({.tokens_file = path}), HasSubstr("bad-tokens, line 3")) << line;
  }
}

TEST(SecurityFilesTest, TokensThatCannotBeReadAreNamed) {
  EXPECT_THAT(ErrorOf({.tokens_file = PathOf("missing")}), HasSubstr("missing"));
  EXPECT_THAT(ErrorOf({.tokens_file = CertificateDir()}),
              AllOf(HasSubstr(CertificateDir()), HasSubstr("Is a directory")));
}

TEST(SecurityFilesTest, OtherMachinesNeedTlsAndAuthentication) {
  const auto endpoint = [](const char* host) {
    const auto listening = Listen({host, 0});
    close(listening->fd);
    return listening->endpoint;
  };
  const Endpoint everywhere = endpoint("0.0.0.0");
  const Endpoint here = endpoint("127.0.0.1");
  const auto check = [](const SecurityOptions& options, const Endpoint& clients,
                        const Endpoint& peers) {
    return std::string((*Security::Load("n1", options))->CheckExposure(clients, peers).message());
  };
  EXPECT_EQ(check({}, here, here), "");
  EXPECT_THAT(check({}, everywhere, here), HasSubstr("--client-cert"));
  EXPECT_THAT(check({}, here, everywhere), HasSubstr("--peer-cert"));
  EXPECT_EQ(check({.insecure_network = true}, everywhere, everywhere), "");
  EXPECT_THAT(check({.clients = TlsFilesOf("n1-client", "")}, everywhere, here),
              HasSubstr("use --tokens or --client-ca"));
  EXPECT_EQ(check({.clients = TlsFilesOf("n1-client", "client-ca")}, everywhere, here), "");
}

// Whoever has begun a handshake earlier must not get in with a certificate that was revoked since.
TEST(SecurityFilesTest, ACertificateThatIsRevokedDuringTheHandshakeIsRefused) {
  const std::string ca = PathOf("ca-during-handshake.pem");
  const auto copy = [&ca](const std::string& from) {
    std::ofstream(ca) << std::ifstream(PathOf(from)).rdbuf();
  };
  copy("client-ca.pem");
  TlsFiles files = TlsFilesOf("n1-client", "");
  files.ca = ca;
  const auto node_tls = Tls::Load(files, {.side = Side::kAccepts});
  ASSERT_TRUE(node_tls.ok()) << node_tls.status();
  const auto client_tls = LoadClientTls("write");
  int fds[2];
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
  const std::unique_ptr<Transport> node = (*node_tls)->Accept(fds[0]);
  const std::unique_ptr<Transport> client = client_tls->Connect(fds[1]);
  copy("client-ca-with-revocation.pem");
  ASSERT_THAT((*node_tls)->Reload(/*always=*/true).problems, IsEmpty());
  IoResult last{IoResult::State::kAwaitsReadable};
  while (last.state == IoResult::State::kAwaitsReadable) {
    (void)client->Handshake();
    last = node->Handshake();
  }
  EXPECT_EQ(last.state, IoResult::State::kFailed);
  EXPECT_EQ(node->problem(), "its certificate is not accepted any more");
  for (const int fd : fds) close(fd);
}

// --- Clients ---

// A port for clients. In place of a node, a thread answers each request that arrives with echo_ok.
class SecureClientsTest : public ::testing::Test {
 protected:
  SecureClientsTest()
      : mailbox_(size_t{32} << 20, [this] { bell_.Ring(); }),
        limits_(Limits()),
        tokens_(PathOf("tokens")) {
    SetTokens({{"reader", "read"}, {"writer", "write"}});
  }
  ~SecureClientsTest() override {
    if (core_.joinable()) core_.join();
    thread_.Stop();
  }

  // Each token's secret is "secret".
  void SetTokens(const std::vector<std::pair<std::string, std::string>>& tokens) {
    std::ofstream file(tokens_);
    for (const auto& [id, access] : tokens) {
      file << id << " " << access << " " << Sha256("secret") << "\n";
    }
  }
  void AddToken(const std::string& id, const std::string& access, const std::string& secret) {
    std::ofstream(tokens_, std::ios::app) << id << " " << access << " " << Sha256(secret) << "\n";
  }

  void Start(SecurityOptions options) {
    absl::StatusOr<std::unique_ptr<Security>> security = Security::Load("n1", options);
    ASSERT_TRUE(security.ok()) << security.status();
    security_ = *std::move(security);
    const auto listening = Listen({"127.0.0.1", 0});
    port_number_ = listening->endpoint.port();
    ClientOptions clients;
    clients.node = "n1";
    clients.handshake_timeout = handshake_timeout_;
    security_->Configure(&clients);
    port_ = std::make_unique<ClientPort>(std::vector<IoThread*>{&thread_}, listening->fd, clients,
                                         &limits_, security_->client_transport(), &mailbox_);
    core_ = std::thread([this] { AnswerRequests(); });
  }
  void StartWithEverything() {
    Start({.clients = TlsFilesOf("n1-client", "client-ca"), .tokens_file = tokens_});
  }
  void StopCore() { stop_ = true; }

  void AnswerRequests() {
    while (!stop_) {
      bell_.Wait(20);
      for (server::Input& input : mailbox_.TakeAll().inputs) {
        ++asked_;
        port_->Send({std::get<protocol::ClientRequest>(input).from, protocol::EchoOk{"1"}});
      }
      port_->Flush();
    }
  }

  // What the client at the other end of `tls` is told: its connection's problem, or the reply.
  std::string Told(const Tls& tls, const std::string& line) {
    Client client(port_number_, &tls);
    const std::optional<std::string> reply = client.SendAndReadLine(line);
    return reply ? *reply : client.problem();
  }

  Doorbell bell_;
  Mailbox mailbox_;
  SharedLimits limits_;
  const std::string tokens_;
  Duration handshake_timeout_ = Duration::Millis(10'000);
  IoThread thread_;
  std::unique_ptr<Security> security_;
  std::unique_ptr<ClientPort> port_;
  uint16_t port_number_ = 0;
  std::atomic<bool> stop_ = false;
  std::atomic<int> asked_ = 0;  // requests that have reached the node
  std::thread core_;
};

const std::vector<std::string> kReads = {
    R"("type": "read", "key": 1)",
    R"("type": "ryw_read", "key": 1, "last_write_index": 0)",
    R"("type": "status")",
    R"("type": "echo", "echo": 1)",
};
const std::vector<std::string> kWrites = {
    R"("type": "write", "key": 1, "value": 1)",
    R"("type": "cas", "key": 1, "from": 1, "to": 2)",
    R"("type": "delete", "key": 1)",
    R"("type": "txn", "txn": [["r", 1, null]])",
    R"("type": "open")",
    R"("type": "fate", "write_id": {"writer": 1, "seq": 1, "tag": "0000000000000001"})",
};

const std::vector<std::string> kAdministration = {
    R"("type": "transfer_leader")",
    R"("type": "add_member", "node": "n3")",
};

std::string LineOf(const std::string& body) {
  return Concat(R"({"body": {"msg_id": 1, )", body, "}}");
}
std::string AuthOf(const std::string& token) {
  return LineOf(Concat(R"("type": "auth", "token": ")", token, "\""));
}

TEST_F(SecureClientsTest, ACertificateGivesTheAccessThatItNames) {
  StartWithEverything();
  const auto reader = LoadClientTls("read");
  const auto writer = LoadClientTls("write");
  for (const std::string& body : kReads) {
    EXPECT_THAT(Told(*reader, LineOf(body)), HasSubstr("echo_ok")) << body;
  }
  for (const std::string& body : kWrites) {
    EXPECT_THAT(Told(*writer, LineOf(body)), HasSubstr("echo_ok")) << body;
    EXPECT_THAT(Told(*reader, LineOf(body)),
                AllOf(HasSubstr("\"code\": 10"), HasSubstr("needs the access \\\"write\\\"")))
        << body;
  }
  const auto admin = LoadClientTls("admin");
  for (const std::string& body : kAdministration) {
    EXPECT_THAT(Told(*admin, LineOf(body)), HasSubstr("echo_ok")) << body;
    EXPECT_THAT(Told(*writer, LineOf(body)), HasSubstr("needs the access \\\"admin\\\"")) << body;
  }
  StopCore();
}

TEST_F(SecureClientsTest, WithoutAuthenticationNothingIsAllowed) {
  StartWithEverything();
  for (const char* name : {"", "no-access", "named-like-a-node"}) {
    const auto tls = LoadClientTls(name);
    for (const std::string& body : kReads) {
      EXPECT_THAT(Told(*tls, LineOf(body)), HasSubstr("has \\\"none\\\": authenticate")) << name;
    }
  }
  StopCore();
}

// The parts of a handshake may arrive at any moment.
TEST_F(SecureClientsTest, EveryHandshakeSucceeds) {
  StartWithEverything();
  const auto tls = LoadClientTls("read");
  for (int i = 0; i < 200; ++i) {
    ASSERT_THAT(Told(*tls, LineOf(kReads[0])), HasSubstr("echo_ok")) << i;
  }
  StopCore();
}

TEST_F(SecureClientsTest, WhoDoesNotFinishTheHandshakeIsDisconnected) {
  handshake_timeout_ = Duration::Millis(50);
  StartWithEverything();
  const auto tls = LoadClientTls("read");
  StoppedClock clock;
  Client reader(port_number_, tls.get());
  EXPECT_THAT(reader.SendAndReadLine(LineOf(kReads[0])), Optional(HasSubstr("echo_ok")));
  clock.Resume();
  Client silent(port_number_);
  EXPECT_EQ(silent.ReadLine(), std::nullopt);
  EXPECT_TRUE(Await([this] { return port_->counters().connections == 1; }));
  EXPECT_THAT(reader.SendAndReadLine(LineOf(kReads[0])), Optional(HasSubstr("echo_ok")));
  StopCore();
}

TEST_F(SecureClientsTest, WrongCertificatesAreRefused) {
  StartWithEverything();
  const std::string status = LineOf(kReads[2]);
  EXPECT_THAT(Told(*LoadClientTls("forged"), status), HasSubstr("the other side"));
  EXPECT_THAT(Told(*LoadClientTls("n2"), status), HasSubstr("does not know who signed"));
  EXPECT_THAT(Told(*LoadClientTls("n1-client"), status), HasSubstr("the other side"));
  StopCore();
}

TEST_F(SecureClientsTest, TheClientRefusesANodeOfAnotherCa) {
  StartWithEverything();
  const auto tls = LoadClientTls("", "other-ca");
  EXPECT_THAT(Client(port_number_, tls.get()).problem(), HasSubstr("was not signed by the CA in"));
  StopCore();
}

TEST_F(SecureClientsTest, AClientWithoutTlsIsToldToUseIt) {
  StartWithEverything();
  Client client(port_number_);
  EXPECT_THAT(client.SendAndReadLine(LineOf(kReads[2])), Optional(HasSubstr("with TLS only")));
  EXPECT_EQ(client.ReadLine(), std::nullopt);
  StopCore();
}

TEST_F(SecureClientsTest, ATokenGivesItsAccess) {
  StartWithEverything();
  const auto tls = LoadClientTls("");
  Client client(port_number_, tls.get());
  EXPECT_THAT(client.SendAndReadLine(AuthOf("reader.secret")),
              Optional(HasSubstr(R"("type": "auth_ok", "in_reply_to": 1, "msg_id": 0, )"
                                 R"("access": "read")")));
  EXPECT_THAT(client.SendAndReadLine(LineOf(kReads[0])), Optional(HasSubstr("echo_ok")));
  EXPECT_THAT(client.SendAndReadLine(LineOf(kWrites[0])), Optional(HasSubstr("needs the access")));
  EXPECT_THAT(client.SendAndReadLine(AuthOf("writer.secret")), Optional(HasSubstr("auth_ok")));
  EXPECT_THAT(client.SendAndReadLine(LineOf(kWrites[0])), Optional(HasSubstr("echo_ok")));
  StopCore();
}

TEST_F(SecureClientsTest, WrongTokensAreRefusedSlowlyAndThreeTimes) {
  StartWithEverything();
  const auto tls = LoadClientTls("");
  for (const char* token : {"reader.Secret", "nobody.secret", "secret", ".", "reader."}) {
    EXPECT_THAT(Told(*tls, AuthOf(token)), HasSubstr("the token is not valid")) << token;
  }
  Client client(port_number_, tls.get());
  const Time begun_at = Now();
  for (int i = 0; i < 2; ++i) {
    EXPECT_THAT(client.SendAndReadLine(AuthOf("reader.wrong")),
                Optional(HasSubstr("is not valid")));
  }
  // Lines that arrive together with the third wrong token count for nothing.
  const std::string behind = Concat("\n", AuthOf("reader.secret"), "\n", LineOf(kReads[0]));
  EXPECT_THAT(client.SendAndReadLine(Concat(AuthOf("reader.wrong"), behind)),
              Optional(HasSubstr("is not valid")));
  EXPECT_EQ(client.ReadLine(), std::nullopt);
  EXPECT_GT(Now() - begun_at, Duration::Millis(500)) << "one attempt in a second";
  EXPECT_THAT(Told(*LoadClientTls("read"), LineOf(kReads[0])), HasSubstr("echo_ok"));
  EXPECT_EQ(asked_, 1);
  StopCore();
}

TEST_F(SecureClientsTest, ARevokedTokenEndsItsConnections) {
  StartWithEverything();
  const auto tls = LoadClientTls("");
  Client reader(port_number_, tls.get());
  Client writer(port_number_, tls.get());
  EXPECT_THAT(reader.SendAndReadLine(AuthOf("reader.secret")), Optional(HasSubstr("auth_ok")));
  EXPECT_THAT(writer.SendAndReadLine(AuthOf("writer.secret")), Optional(HasSubstr("auth_ok")));
  EXPECT_FALSE(security_->Reload(/*force=*/false).client_access_changed);
  SetTokens({{"writer", "read"}});
  EXPECT_TRUE(security_->Reload(/*force=*/false).client_access_changed);
  port_->RecheckAccess();
  EXPECT_THAT(reader.ReadLine(), Optional(HasSubstr("is not accepted any more")));
  EXPECT_EQ(reader.ReadLine(), std::nullopt);
  EXPECT_THAT(writer.SendAndReadLine(LineOf(kWrites[0])), Optional(HasSubstr("has \\\"read\\\"")));
  StopCore();
}

// Tokens are changed while the cluster works.
TEST_F(SecureClientsTest, ATokenDoesNotConcernTheConnectionsOfNodes) {
  Start({.peers = TlsFilesOf("n1", "peer-ca"), .tokens_file = tokens_});
  AddToken("another", "read", "secret");
  const Security::ReloadSummary reloaded = security_->Reload(/*force=*/false);
  EXPECT_TRUE(reloaded.client_access_changed);
  EXPECT_FALSE(reloaded.peer_certificates_changed);
  StopCore();
}

TEST_F(SecureClientsTest, ATokenThatAnotherOneReplacesEndsItsConnections) {
  StartWithEverything();
  const auto tls = LoadClientTls("");
  Client reader(port_number_, tls.get());
  EXPECT_THAT(reader.SendAndReadLine(AuthOf("reader.secret")), Optional(HasSubstr("auth_ok")));
  SetTokens({{"writer", "write"}});
  AddToken("reader", "admin", "another secret");
  ASSERT_THAT(security_->Reload(/*force=*/true).problems, IsEmpty());
  port_->RecheckAccess();
  EXPECT_THAT(reader.ReadLine(), Optional(HasSubstr("is not accepted any more")));
  StopCore();
}

TEST_F(SecureClientsTest, ARevokedCertificateEndsItsConnections) {
  const std::string ca = PathOf("ca-that-changes.pem");
  const auto copy = [&ca](const std::string& from) {
    std::ofstream(ca) << std::ifstream(PathOf(from)).rdbuf();
  };
  copy("client-ca.pem");
  SecurityOptions options{.clients = TlsFilesOf("n1-client", "")};
  options.clients.ca = ca;
  Start(options);
  const auto writer_tls = LoadClientTls("write");
  const auto reader_tls = LoadClientTls("read");
  Client writer(port_number_, writer_tls.get());
  Client reader(port_number_, reader_tls.get());
  EXPECT_THAT(writer.SendAndReadLine(LineOf(kWrites[0])), Optional(HasSubstr("echo_ok")));
  EXPECT_THAT(reader.SendAndReadLine(LineOf(kReads[0])), Optional(HasSubstr("echo_ok")));
  copy("client-ca-with-revocation.pem");
  EXPECT_TRUE(security_->Reload(/*force=*/false).client_access_changed);
  port_->RecheckAccess();
  EXPECT_THAT(writer.ReadLine(), Optional(HasSubstr("is not accepted any more")));
  EXPECT_THAT(reader.SendAndReadLine(LineOf(kReads[0])), Optional(HasSubstr("echo_ok")));
  EXPECT_THAT(Told(*writer_tls, LineOf(kReads[0])), HasSubstr("revoked"));
  StopCore();
}

// A client would take an error with in_reply_to as a denial, and give up.
TEST_F(SecureClientsTest, ATokenOnABadLineIsUnavailableAfterTwoSeconds) {
  StartWithEverything();
  const auto tls = LoadClientTls("");
  Client reader(port_number_, tls.get());
  SetTokens({{"reader", "raed"}});
  StoppedClock clock;
  EXPECT_THAT(security_->Reload(/*force=*/true).problems,
              ElementsAre(HasSubstr("line 1: \"raed\" is no access")));
  EXPECT_THAT(reader.SendAndReadLine(AuthOf("reader.secret")), Optional(HasSubstr("auth_ok")));
  clock.Advance(Duration::Millis(2'000));
  EXPECT_TRUE(security_->Reload(/*force=*/false).client_access_changed);
  clock.Resume();
  port_->RecheckAccess();
  const auto is_unavailable = AllOf(HasSubstr("\"code\": 11"), Not(HasSubstr("in_reply_to")));
  EXPECT_THAT(reader.ReadLine(), Optional(is_unavailable));
  EXPECT_THAT(Told(*tls, AuthOf("reader.secret")), is_unavailable);
  EXPECT_THAT(Told(*tls, AuthOf("writer.secret")), HasSubstr("access_denied"));
  StopCore();
}

TEST_F(SecureClientsTest, AFileThatCouldNotBeReadIsReadLater) {
  StartWithEverything();
  SetTokens({{"writer", "write"}});
  rlimit descriptors = {};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &descriptors), 0);
  const rlimit none{0, descriptors.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none), 0);
  const Security::ReloadSummary failed = security_->Reload(/*force=*/false);
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &descriptors), 0);
  EXPECT_THAT(failed.problems, ElementsAre(HasSubstr("Too many open files")));
  EXPECT_TRUE(security_->Reload(/*force=*/false).client_access_changed);
  EXPECT_FALSE(security_->Reload(/*force=*/false).client_access_changed);
  EXPECT_THAT(Told(*LoadClientTls(""), AuthOf("reader.secret")), HasSubstr("is not valid"));
  StopCore();
}

// As some programs do that copy files with their times.
TEST_F(SecureClientsTest, AFileThatChangesUnderItsOldTimeIsReadAgain) {
  StartWithEverything();
  const auto time = std::filesystem::last_write_time(tokens_);
  SetTokens({{"READER", "read"}, {"writer", "write"}});
  std::filesystem::last_write_time(tokens_, time);
  EXPECT_TRUE(security_->Reload(/*force=*/false).client_access_changed);
  StopCore();
}

TEST_F(SecureClientsTest, WithoutTokensThereIsNoAuth) {
  Start({.clients = TlsFilesOf("n1-client", "")});
  EXPECT_THAT(Told(*LoadClientTls(""), AuthOf("reader.secret")), HasSubstr("without --tokens"));
  EXPECT_THAT(Told(*LoadClientTls(""), LineOf(kWrites[0])), HasSubstr("echo_ok"));
  StopCore();
}

}  // namespace
}  // namespace tidemark::net
