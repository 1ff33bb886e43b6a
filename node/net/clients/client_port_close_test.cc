// Tests that clients get their answers when the node closes their connections.
#include <unistd.h>

#include <optional>
#include <string>
#include <variant>

#include "common/base/concat.h"
#include "common/net/endpoint.h"
#include "common/testing/await.h"
#include "common/testing/client.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/net/clients/client_port.h"
#include "node/net/testing/client_port_fixture.h"

namespace tidemark::net {
namespace {

using ::testing::AllOf;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Optional;

TEST_F(ClientPortTest, AfterFinishNewRequestsAreRefusedAndOpenOnesAnswered) {
  Listen();
  Client client(at_);
  Client idle(at_);
  client.Send(Echo(1, "1"));
  const protocol::ClientRequest asked = Asked(1)[0];
  port_->StopListening();
  port_->Finish();
  EXPECT_EQ(idle.Line(), std::nullopt);
  client.Send(Echo(2, "2"));
  EXPECT_THAT(client.Line(),
              Optional(AllOf(HasSubstr(R"("in_reply_to": 2)"), HasSubstr("is shutting down"))));
  AnswerEcho(asked);
  EXPECT_THAT(client.Line(), Optional(HasSubstr(R"("in_reply_to": 1)")));
  EXPECT_EQ(client.Line(), std::nullopt);
  EXPECT_TRUE(Await([this] {
    const absl::StatusOr<ListeningSocket> next = net::Listen({"127.0.0.1", at_});
    if (next.ok()) close(next->fd);
    return next.ok();
  })) << "the port is free again";
}

// More than the client's system takes unless it reads, and less than that of a node that stops.
constexpr int kUnreadAnswers = 40;

class UnreadAnswersTest : public ClientPortTest {
 protected:
  void AskAndAnswer(Client* client) {
    for (int i = 0; i < kUnreadAnswers; ++i) client->Send(Echo(i, "1"));
    for (protocol::ClientRequest& one : Asked(kUnreadAnswers)) {
      std::get<protocol::EchoRequest>(one.body).echo = Concat("\"", std::string(20'000, 'x'), "\"");
      AnswerEcho(one);
    }
  }
  // The client has not noticed the end, and sends another request before it reads.
  void ExpectAllAnswers(Client* client) {
    ASSERT_TRUE(Await([this] { return port_->counts().connections == 0; }));
    EXPECT_EQ(port_->counts().sockets(), 1u) << "the process has to wait";
    SendBeforeReadingAllAnswers(client);
  }
  void SendBeforeReadingAllAnswers(Client* client) {
    client->Send(Echo(kUnreadAnswers, "1"));
    for (int i = 0; i < kUnreadAnswers; ++i) {
      ASSERT_THAT(client->Line(), Optional(EndsWith("x\"}}"))) << i;
    }
    EXPECT_TRUE(Await([this] { return port_->counts().sockets() == 0; }));
  }
};

TEST_F(UnreadAnswersTest, ArriveWhenTheNodeIsToldToStop) {
  Listen();
  Client client(at_);
  AskAndAnswer(&client);
  port_->Finish();
  ExpectAllAnswers(&client);
  EXPECT_EQ(client.Line(), std::nullopt);
  EXPECT_EQ(client.problem(), "");
}

TEST_F(UnreadAnswersTest, WaitInTheNodeAndNotInTheKernel) {
  Listen();
  Client client(at_);
  AskAndAnswer(&client);
  ASSERT_TRUE(Await([this] { return port_->counts().buffered_bytes > 200'000; }));
  EXPECT_LT(UndeliveredBytes(AcceptedSocket()), 2 * kUnsentInKernel);
}

TEST_F(UnreadAnswersTest, ArriveWhenTheNodeFails) {
  Listen();
  Client client(at_);
  client.Send(Echo(1, "1"));
  Asked(1);  // is never answered
  AskAndAnswer(&client);
  port_->Abandon();
  ExpectAllAnswers(&client);
}

TEST_F(UnreadAnswersTest, ArriveWhenTheClientIsDisconnected) {
  options_.line_timeout = Duration::Millis(50);
  Listen();
  Client client(at_);
  AskAndAnswer(&client);
  client.Send("{");
  ASSERT_TRUE(Await([this] { return port_->counts().disconnected == 1; }));
  SendBeforeReadingAllAnswers(&client);
  EXPECT_THAT(client.Line(), Optional(HasSubstr("a line had no end after")));
}

TEST_F(ClientPortTest, OpenRequestsAreAnsweredBeforeAClientIsDisconnected) {
  options_.line_timeout = Duration::Millis(50);
  Listen();
  Client client(at_);
  client.Send(Echo(1, "1") + "{");
  const protocol::ClientRequest request = Asked(1)[0];
  ASSERT_TRUE(Await([this] { return port_->counts().disconnected == 1; }));
  client.Send("\n" + Echo(2, "2"));
  AnswerEcho(request);
  EXPECT_THAT(client.Line(), Optional(HasSubstr("echo_ok")));
  EXPECT_THAT(client.Line(), Optional(HasSubstr("a line had no end after")));
  EXPECT_EQ(client.Line(), std::nullopt);
  EXPECT_TRUE(NothingElseAsked());
}

}  // namespace
}  // namespace tidemark::net
