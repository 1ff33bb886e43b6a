// Nodes accept each other only by their certificates.
#include <fstream>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "common/testing/await.h"
#include "common/testing/certificates_fixture.h"
#include "common/testing/client.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/net/security.h"
#include "node/net/testing/peer_node.h"

namespace tidemark::net {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

Hello SecureHelloOf(const NodeId& node) {
  Hello hello;
  hello.node = {node, Incarnation(5)};
  hello.node_ids = {"n1", "n2", "n3"};
  return hello;
}

struct SecureNode {
  SecureNode(const NodeId& id, const TlsFiles& files, const std::string& shared_name = "")
      : peers(id) {
    absl::StatusOr<std::unique_ptr<Security>> loaded =
        Security::Load(id, {.peers = files, .shared_peer_name = shared_name});
    EXPECT_TRUE(loaded.ok()) << loaded.status();
    security = *std::move(loaded);
    security->Configure(&peers.context);
  }

  std::unique_ptr<Security> security;
  PeerNode peers;
  const uint16_t port_number = peers.address().port;
};

class SecurePeersTest : public ::testing::Test {
 protected:
  SecurePeersTest() {
    TrustIn("peer-ca.pem");
    UseCertificateOf("n1");
    n1_ = std::make_unique<SecureNode>("n1", TlsFilesOf("own", "trusted"));
    n2_ = std::make_unique<SecureNode>("n2", TlsFilesOf("n2", "peer-ca"));
    n1_->peers.link_options.cluster = {{"n2", n2_->peers.address()}};
    n1_->peers.Start();
  }

  // Writes down the CA that signs the certificates of nodes.
  static void TrustIn(const std::string& ca) {
    std::ofstream(PathOf("trusted.pem")) << std::ifstream(PathOf(ca)).rdbuf();
  }
  static void UseCertificateOf(const std::string& node) {
    for (const char* type : {".pem", ".key"}) {
      std::ofstream(PathOf(Concat("own", type))) << std::ifstream(PathOf(node + type)).rdbuf();
    }
  }
  // Says hello as `node` and returns the answer's refusal, or the problem of the connection.
  std::string Refusal(const Tls* tls, const NodeId& node) {
    Client client(n1_->port_number, tls);
    return RefusalOf(&client, node);
  }
  static std::string RefusalOf(Client* client, const NodeId& node,
                               ConnectionPurpose purpose = ConnectionPurpose::kMessages) {
    Hello own = SecureHelloOf(node);
    own.purpose = purpose;
    std::string hello;
    AppendHello(own, &hello);
    client->Send(hello);
    const std::string answer = client->ReadUntil(/*is_complete=*/[](std::string_view received) {
      const auto parsed = ParseHello(received);
      return parsed.ok() && *parsed;
    });
    if (!client->problem().empty()) return client->problem();
    const auto parsed = ParseHello(answer);
    return parsed.ok() && *parsed ? (**parsed).hello.refusal : "closed";
  }

  std::unique_ptr<SecureNode> n1_;
  std::unique_ptr<SecureNode> n2_;  // does not answer before it is started
};

TEST_F(SecurePeersTest, AHelloMustFitTheCertificate) {
  const auto n2 = LoadClientTls("n2", "peer-ca");
  EXPECT_EQ(Refusal(n2.get(), "n2"), "");
  EXPECT_THAT(Refusal(n2.get(), "n3"),
              HasSubstr("certificate of n3 does not contain the name URI:tidemark:node/n3"));
}

TEST_F(SecurePeersTest, ASharedCertificateFitsEveryHello) {
  n1_ = std::make_unique<SecureNode>("n1", TlsFilesOf("n2", "peer-ca"), "tidemark:node/n2");
  n1_->peers.Start();
  EXPECT_EQ(Refusal(LoadClientTls("n2", "peer-ca").get(), "n3"), "");
  EXPECT_THAT(Refusal(LoadClientTls("n1", "peer-ca").get(), "n3"), HasSubstr("certificate of n3"));
}

TEST_F(SecurePeersTest, AConnectionForUrgentMessagesKeepsItsCertificateInItsNewThread) {
  const auto tls = LoadClientTls("n2", "peer-ca");
  Client honest(n1_->port_number, tls.get());
  EXPECT_EQ(RefusalOf(&honest, "n2", ConnectionPurpose::kUrgent), "");
  Client mistaken(n1_->port_number, tls.get());
  EXPECT_THAT(RefusalOf(&mistaken, "n3", ConnectionPurpose::kUrgent),
              HasSubstr("certificate of n3"));
}

TEST_F(SecurePeersTest, ACertificateThatIsNotTrustedAnyMoreEndsItsConnection) {
  const auto tls = LoadClientTls("n2", "peer-ca");
  Client n2(n1_->port_number, tls.get());
  ASSERT_EQ(RefusalOf(&n2, "n2"), "");
  TrustIn("other-ca.pem");
  EXPECT_THAT(n1_->security->Reload(/*force=*/true).problems, IsEmpty());
  n1_->peers.RecheckCertificates();
  EXPECT_TRUE(n1_->peers.AwaitLog("is not accepted any more"));
}

// What is sent while a new connection is made would be lost, also heartbeats.
TEST_F(SecurePeersTest, ConnectionsStayWhileTheirCertificatesAreAccepted) {
  n2_->peers.Start();
  ASSERT_TRUE(n1_->peers.AwaitInput<server::PeerConnected>());
  EXPECT_TRUE(n1_->security->Reload(/*force=*/true).peer_certificates_changed);
  n1_->peers.RecheckCertificates();
  const raft::Header header{n1_->peers.node(), n2_->peers.node(), {}};
  n1_->peers.Send({{header, raft::Body(raft::CommitNotice())}});
  EXPECT_TRUE(n2_->peers.AwaitInput<server::PeerMessage>());

  TrustIn("other-ca.pem");
  EXPECT_TRUE(n1_->security->Reload(/*force=*/false).peer_certificates_changed);
  n1_->peers.RecheckCertificates();
  EXPECT_TRUE(n1_->peers.AwaitInput<server::PeerDisconnected>());
}

// Every other node would refuse this one.
TEST_F(SecurePeersTest, TheCertificateOfAnotherNodeIsNotPutIntoUse) {
  const auto n2 = LoadClientTls("n2", "peer-ca");
  UseCertificateOf("n2");
  EXPECT_THAT(n1_->security->Reload(/*force=*/true).problems,
              ElementsAre(AllOf(HasSubstr("is not the certificate of n1"),
                                HasSubstr("former certificate for other nodes stays in use"))));
  EXPECT_THAT(Client(n1_->port_number, n2.get()).CertificateUris(),
              ElementsAre("tidemark:node/n1"));
}

TEST_F(SecurePeersTest, OtherCertificatesAreRefused) {
  EXPECT_THAT(Refusal(LoadClientTls("", "peer-ca").get(), "n2"),
              HasSubstr("asks for a certificate"));
  EXPECT_THAT(Refusal(LoadClientTls("named-like-a-node", "peer-ca").get(), "n2"),
              HasSubstr("does not know who signed"));
  EXPECT_THAT(Refusal(LoadClientTls("admin", "peer-ca").get(), "n2"),
              HasSubstr("does not know who signed"));
  EXPECT_NE(Refusal(nullptr, "n2"), "") << "without TLS";
}

}  // namespace
}  // namespace tidemark::net
