// Tests what a port does with clients beyond its limit. The test moves the clock.
#include <deque>
#include <functional>
#include <future>
#include <optional>
#include <string>
#include <vector>

#include "common/net/endpoint.h"
#include "common/testing/await.h"
#include "common/testing/client.h"
#include "common/testing/stopped_clock.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/net/clients/client_port.h"

namespace tidemark::net {
namespace {

using ::testing::HasSubstr;
using ::testing::Optional;

class PortAtItsLimit : public ::testing::Test {
 protected:
  ~PortAtItsLimit() override {
    for (IoThread& thread : threads_) thread.Stop();
  }

  // The port speaks lines, but its idle connections give way like those of HTTP.
  void Open(const ClientOptions& options, size_t thread_count = 1) {
    std::vector<IoThread*> threads;
    while (threads.size() < thread_count) threads.push_back(&threads_.emplace_back());
    port_.emplace(threads, Listen({"127.0.0.1", 0})->fd, options, &limits_, NewPlainTransport,
                  &core_);
    const ListeningSocket listening = *Listen({"127.0.0.1", 0});
    at_ = listening.endpoint.port();
    Protocol protocol = LineProtocol();
    protocol.port_kind = ClientPortKind::kHttp;
    port_->ListenOn(listening.fd, NewPlainTransport, protocol);
  }
  void RunInEachThread(const std::function<void()>& task) {
    for (IoThread& thread : threads_) {
      std::promise<void> done;
      thread.loop()->Post([&] {
        task();
        done.set_value();
      });
      done.get_future().wait();
    }
  }
  // A turn of a loop runs tasks three times, so seven tasks in a row span a whole turn.
  void PassSeconds(int seconds) {
    while (seconds-- > 0) {
      clock_.Advance(Duration::Millis(1'001));
      for (int task = 0; task < 7; ++task) RunInEachThread([] {});
    }
  }
  Client* Connect() { return &clients_.emplace_back(at_); }
  // The connection itself answers a malformed line, so no core is needed.
  static Client* ExpectServed(Client* client) {
    EXPECT_THAT(client->SendAndReadLine("[]"), Optional(HasSubstr(R"("code": 12)")));
    return client;
  }
  static void ExpectTurnedAway(Client* client) {
    EXPECT_THAT(client->ReadLine(), Optional(HasSubstr("as many connections as it accepts")));
  }
  void ExpectSpare(Client* client) {
    ExpectServed(client);
    EXPECT_EQ(port_->counters().spare_connections, 1u);
  }

  const StoppedClock clock_;
  SharedLimits limits_{Limits()};
  Mailbox core_{size_t{32} << 20, [] {}};
  std::deque<IoThread> threads_;
  std::optional<ClientPort> port_;
  uint16_t at_ = 0;
  std::deque<Client> clients_;
};

TEST_F(PortAtItsLimit, ReplacesAnIdleConnectionOfAnyThread) {
  Open({.max_connections = 2}, /*thread_count=*/2);
  Client* const active = ExpectServed(Connect());
  Client* const idle = ExpectServed(Connect());
  PassSeconds(1);
  ExpectServed(active);
  PassSeconds(1);
  ExpectServed(Connect());
  ExpectTurnedAway(idle);
  EXPECT_EQ(port_->counters().connections, 2u);
}

TEST_F(PortAtItsLimit, GivesASpareIfTheIdleConnectionHasBecomeActive) {
  Open({.max_connections = 1});
  Client* const first = ExpectServed(Connect());
  PassSeconds(2);
  ExpectServed(first);
  ExpectSpare(Connect());
  EXPECT_EQ(port_->counters().connections, 1u);
}

TEST_F(PortAtItsLimit, ClosesTheWatchersOfAllThreadsBeforeAnyRequest) {
  limits_.set_free_memory(4);
  Open({.bytes_per_connection = 1}, /*thread_count=*/2);
  // The first thread gets both requests, and the second thread both watchers.
  for (int i = 0; i < 4; ++i) {
    Connect()->Send(i % 2 == 0 ? R"({"type": "status", "msg_id": 1})"
                               : R"({"type": "changes", "msg_id": 1, "max_wait_ms": 9000})");
    clients_.back().Send("\n");
    ExpectServed(&clients_.back());
  }
  limits_.set_free_memory(2);
  port_->EnforceMemoryLimit();
  ASSERT_TRUE(Await([this] { return port_->counters().connections == 2; }));
  for (const int client : {0, 2}) ExpectServed(&clients_[client]);
}

TEST_F(PortAtItsLimit, CountsALingeringSocket) {
  Open({.max_connections = 1});
  ExpectServed(Connect());
  PassSeconds(2);
  ExpectServed(Connect())->CloseOutput();
  ASSERT_TRUE(Await([this] { return port_->counters().connections == 0; }));
  ExpectSpare(Connect());
}

TEST_F(PortAtItsLimit, ReplacesOnlyAFewConnectionsAtOnce) {
  const ClientOptions options{.max_connections = 12};
  Open(options);
  while (clients_.size() < options.max_connections) ExpectServed(Connect());
  PassSeconds(2);
  // The thread is busy meanwhile, and so finds all these clients together.
  RunInEachThread([&] {
    for (size_t i = 0; i <= options.max_replaced_sockets(); ++i) Connect();
  });
  ExpectSpare(&clients_.back());
}

TEST_F(PortAtItsLimit, GivesASpareAtBothKindsOfLimit) {
  Open({.max_connections = 2, .reserved_connections = 1, .bytes_per_connection = 1});
  for (int i = 0; i < 2; ++i) ExpectServed(Connect());
  EXPECT_EQ(port_->counters().spare_connections, 1u);
  limits_.set_free_memory(1);
  ExpectServed(Connect());
  ExpectServed(Connect());
  EXPECT_EQ(port_->counters().spare_connections, 2u);
}

TEST_F(PortAtItsLimit, ClosesAConnectionAsSoonAsItsMemoryIsNeeded) {
  limits_.set_free_memory(1);
  Open({.bytes_per_connection = 1});
  ExpectServed(Connect());
  limits_.set_free_memory(0);
  port_->EnforceMemoryLimit();
  EXPECT_TRUE(Await([this] { return port_->counters().connections == 0; }));
}

TEST_F(PortAtItsLimit, FreesABufferAsSoonAsItsMemoryIsNeeded) {
  limits_.set_free_memory(100'000);
  Open({.max_buffered_bytes = 1'000});
  Connect()->Send(std::string(2'000, ' '));
  ASSERT_TRUE(Await([this] { return port_->counters().buffered_bytes == 2'000; }));
  RunInEachThread([this] { limits_.set_free_memory(0); });
  port_->EnforceMemoryLimit();
  RunInEachThread([this] { EXPECT_EQ(port_->counters().buffered_bytes, 0u); });
}

}  // namespace
}  // namespace tidemark::net
