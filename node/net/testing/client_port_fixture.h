// A port for clients with two I/O threads. The test plays the core thread.
#ifndef TIDEMARK_NODE_NET_TESTING_CLIENT_PORT_FIXTURE_H_
#define TIDEMARK_NODE_NET_TESTING_CLIENT_PORT_FIXTURE_H_

#include <netinet/in.h>
#include <sys/socket.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/net/doorbell.h"
#include "common/net/endpoint.h"
#include "gtest/gtest.h"
#include "node/net/clients/client_port.h"

namespace tidemark::net {

class ClientPortTest : public ::testing::Test {
 protected:
  ClientPortTest()
      : core_mailbox_(size_t{32} << 20, [this] { doorbell_.Ring(); }), limits_(Limits()) {
    options_.node = "n1";
    options_.initial_max_requests = 64;
  }
  ~ClientPortTest() override {
    for (const auto& thread : threads_) thread->Stop();
  }

  static std::string EchoLine(int msg_id, const std::string& payload) {
    return Concat(R"({"body": {"type": "echo", "msg_id": )", msg_id, R"(, "echo": )", payload,
                  "}}\n");
  }

  void Listen() {
    const absl::StatusOr<ListeningSocket> listening = net::Listen({"127.0.0.1", 0});
    ASSERT_TRUE(listening.ok()) << listening.status();
    port_number_ = listening->endpoint.port();
    std::vector<IoThread*> threads;
    for (int i = 0; i < 2; ++i) {
      threads_.push_back(std::make_unique<IoThread>());
      threads.push_back(threads_.back().get());
    }
    port_ = std::make_unique<ClientPort>(threads, listening->fd, options_, &limits_,
                                         NewPlainTransport, &core_mailbox_);
  }

  // Returns the next `count` requests that arrive at the core thread. Aborts if none comes within
  // thirty seconds.
  std::vector<protocol::ClientRequest> AwaitRequests(size_t count) {
    while (received_requests_.size() < count) {
      TM_ASSERT(doorbell_.Wait(30'000).rung);
      MailboxContents mail = core_mailbox_.TakeAll();
      for (server::Input& input : mail.inputs) {
        received_requests_.push_back(std::move(std::get<protocol::ClientRequest>(input)));
      }
      if (mail.was_full) port_->ResumeReading();
    }
    std::vector<protocol::ClientRequest> requests(received_requests_.begin(),
                                                  received_requests_.begin() + count);
    received_requests_.erase(received_requests_.begin(), received_requests_.begin() + count);
    return requests;
  }
  // Whether no request has arrived that AwaitRequests has not returned.
  bool HasNoMoreRequests() {
    return received_requests_.empty() && core_mailbox_.TakeAll().inputs.empty();
  }
  void AnswerEcho(const protocol::ClientRequest& request) {
    port_->Send(
        {request.from, protocol::EchoOk{std::get<protocol::EchoRequest>(request.body).echo}});
    port_->Flush();
  }
  // Returns the node's end of a connection, which is in this process, too.
  int AcceptedSocket() const {
    for (int fd = 0; fd < 1'000; ++fd) {
      sockaddr_in local_address = {};
      socklen_t size = sizeof local_address;
      const bool is_our_port =
          getsockname(fd, reinterpret_cast<sockaddr*>(&local_address), &size) == 0 &&
          local_address.sin_family == AF_INET && ntohs(local_address.sin_port) == port_number_;
      if (is_our_port && RemoteEndpoint(fd).size() > 0) return fd;
    }
    return -1;
  }

  ClientOptions options_;
  uint16_t port_number_ = 0;
  Doorbell doorbell_;
  Mailbox core_mailbox_;
  SharedLimits limits_;
  std::vector<std::unique_ptr<IoThread>> threads_;
  std::unique_ptr<ClientPort> port_;
  std::vector<protocol::ClientRequest> received_requests_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_TESTING_CLIENT_PORT_FIXTURE_H_
