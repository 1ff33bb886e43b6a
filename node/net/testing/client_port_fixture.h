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
  ClientPortTest() : core_(size_t{32} << 20, [this] { bell_.Ring(); }), limits_(Limits()) {
    options_.node = "n1";
    options_.first_requests = 64;
  }
  ~ClientPortTest() override {
    for (const auto& thread : threads_) thread->Stop();
  }

  static std::string Echo(int msg_id, const std::string& what) {
    return Concat(R"({"body": {"type": "echo", "msg_id": )", msg_id, R"(, "echo": )", what, "}}\n");
  }

  void Listen() {
    const absl::StatusOr<ListeningSocket> listening = net::Listen({"127.0.0.1", 0});
    ASSERT_TRUE(listening.ok()) << listening.status();
    at_ = listening->endpoint.port();
    std::vector<IoThread*> threads;
    for (int i = 0; i < 2; ++i) {
      threads_.push_back(std::make_unique<IoThread>());
      threads.push_back(threads_.back().get());
    }
    port_ = std::make_unique<ClientPort>(threads, listening->fd, options_, &limits_,
                                         NewPlainTransport, &core_);
  }

  // Returns the next `count` requests that arrive at the core thread. Aborts if none comes within
  // thirty seconds.
  std::vector<protocol::ClientRequest> Asked(size_t count) {
    while (asked_.size() < count) {
      TM_ASSERT(bell_.Wait(30'000).rung);
      MailboxContents mail = core_.TakeAll();
      for (server::Input& input : mail.inputs) {
        asked_.push_back(std::move(std::get<protocol::ClientRequest>(input)));
      }
      if (mail.was_full) port_->ResumeReading();
    }
    std::vector<protocol::ClientRequest> first(asked_.begin(), asked_.begin() + count);
    asked_.erase(asked_.begin(), asked_.begin() + count);
    return first;
  }
  // Whether no request has arrived that Asked has not returned.
  bool NothingElseAsked() { return asked_.empty() && core_.TakeAll().inputs.empty(); }
  void AnswerEcho(const protocol::ClientRequest& request) {
    port_->Send(
        {request.from, protocol::EchoOk{std::get<protocol::EchoRequest>(request.body).echo}});
    port_->Flush();
  }
  // Returns the node's end of a connection, which is in this process, too.
  int AcceptedSocket() const {
    for (int fd = 0; fd < 1'000; ++fd) {
      sockaddr_in own = {};
      socklen_t size = sizeof own;
      const bool here = getsockname(fd, reinterpret_cast<sockaddr*>(&own), &size) == 0 &&
                        own.sin_family == AF_INET && ntohs(own.sin_port) == at_;
      if (here && RemoteEndpoint(fd).size() > 0) return fd;
    }
    return -1;
  }

  ClientOptions options_;
  uint16_t at_ = 0;
  Doorbell bell_;
  Mailbox core_;
  SharedLimits limits_;
  std::vector<std::unique_ptr<IoThread>> threads_;
  std::unique_ptr<ClientPort> port_;
  std::vector<protocol::ClientRequest> asked_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_TESTING_CLIENT_PORT_FIXTURE_H_
