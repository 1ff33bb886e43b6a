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
  Client client(port_number_);
  Client idle(port_number_);
  client.Send(EchoLine(1, "1"));
  const protocol::ClientRequest asked = AwaitRequests(1)[0];
  port_->StopListening();
  port_->BeginShutdown();
  EXPECT_EQ(idle.ReadLine(), std::nullopt);
  client.Send(EchoLine(2, "2"));
  EXPECT_THAT(client.ReadLine(),
              Optional(AllOf(HasSubstr(R"("in_reply_to": 2)"), HasSubstr("is shutting down"))));
  AnswerEcho(asked);
  EXPECT_THAT(client.ReadLine(), Optional(HasSubstr(R"("in_reply_to": 1)")));
  EXPECT_EQ(client.ReadLine(), std::nullopt);
  EXPECT_TRUE(Await([this] {
    const absl::StatusOr<ListeningSocket> next = net::Listen({"127.0.0.1", port_number_});
    if (next.ok()) close(next->fd);
    return next.ok();
  })) << "the port is free again";
}

// More than the client's system takes unless it reads, and less than that of a node that stops.
constexpr int kUnreadAnswers = 40;

class UnreadAnswersTest : public ClientPortTest {
 protected:
  void AskAndAnswer(Client* client) {
    for (int i = 0; i < kUnreadAnswers; ++i) client->Send(EchoLine(i, "1"));
    for (protocol::ClientRequest& one : AwaitRequests(kUnreadAnswers)) {
      std::get<protocol::EchoRequest>(one.body).echo = Concat("\"", std::string(20'000, 'x'), "\"");
      AnswerEcho(one);
    }
  }
  // The client has not noticed the end, and sends another request before it reads.
  void ExpectAllAnswers(Client* client) {
    ASSERT_TRUE(Await([this] { return port_->counters().connections == 0; }));
    EXPECT_EQ(port_->counters().socket_count(), 1u) << "the process has to wait";
    SendBeforeReadingAllAnswers(client);
  }
  void SendBeforeReadingAllAnswers(Client* client) {
    client->Send(EchoLine(kUnreadAnswers, "1"));
    for (int i = 0; i < kUnreadAnswers; ++i) {
      ASSERT_THAT(client->ReadLine(), Optional(EndsWith("x\"}}"))) << i;
    }
    EXPECT_TRUE(Await([this] { return port_->counters().socket_count() == 0; }));
  }
};

TEST_F(UnreadAnswersTest, ArriveWhenTheNodeIsToldToStop) {
  Listen();
  Client client(port_number_);
  AskAndAnswer(&client);
  port_->BeginShutdown();
  ExpectAllAnswers(&client);
  EXPECT_EQ(client.ReadLine(), std::nullopt);
  EXPECT_EQ(client.problem(), "");
}

TEST_F(UnreadAnswersTest, WaitInTheNodeAndNotInTheKernel) {
  Listen();
  Client client(port_number_);
  AskAndAnswer(&client);
  ASSERT_TRUE(Await([this] { return port_->counters().buffered_bytes > 200'000; }));
  EXPECT_LT(UndeliveredBytes(AcceptedSocket()), 2 * kMaxKernelUnsentBytes);
}

TEST_F(UnreadAnswersTest, ArriveWhenTheNodeFails) {
  Listen();
  Client client(port_number_);
  client.Send(EchoLine(1, "1"));
  AwaitRequests(1);  // is never answered
  AskAndAnswer(&client);
  port_->AbandonRequests();
  ExpectAllAnswers(&client);
}

TEST_F(UnreadAnswersTest, ArriveWhenTheClientIsDisconnected) {
  options_.line_timeout = Duration::Millis(50);
  Listen();
  Client client(port_number_);
  AskAndAnswer(&client);
  client.Send("{");
  ASSERT_TRUE(Await([this] { return port_->counters().disconnected_clients == 1; }));
  SendBeforeReadingAllAnswers(&client);
  EXPECT_THAT(client.ReadLine(), Optional(HasSubstr("a line had no end after")));
}

TEST_F(ClientPortTest, OpenRequestsAreAnsweredBeforeAClientIsDisconnected) {
  options_.line_timeout = Duration::Millis(50);
  Listen();
  Client client(port_number_);
  client.Send(EchoLine(1, "1") + "{");
  const protocol::ClientRequest request = AwaitRequests(1)[0];
  ASSERT_TRUE(Await([this] { return port_->counters().disconnected_clients == 1; }));
  client.Send("\n" + EchoLine(2, "2"));
  AnswerEcho(request);
  EXPECT_THAT(client.ReadLine(), Optional(HasSubstr("echo_ok")));
  EXPECT_THAT(client.ReadLine(), Optional(HasSubstr("a line had no end after")));
  EXPECT_EQ(client.ReadLine(), std::nullopt);
  EXPECT_TRUE(HasNoMoreRequests());
}

}  // namespace
}  // namespace tidemark::net
