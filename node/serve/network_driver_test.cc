// Runs a node in this process, to test options that cannot be set with flags.
#include "node/serve/network_driver.h"

#include <fcntl.h>
#include <unistd.h>

#include <csignal>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/base/concat.h"
#include "common/testing/await.h"
#include "common/testing/client.h"
#include "common/text/whole_file.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/wire/peer/frame.h"

namespace tidemark::net {
namespace {

using ::testing::HasSubstr;
using ::testing::Optional;

class DriverTest : public ::testing::Test {
 protected:
  explicit DriverTest(NetworkOptions options)
      : log_path_(::testing::TempDir() + "/driver_log"),
        log_fd_(open(log_path_.c_str(), O_WRONLY | O_CREAT | O_TRUNC, 0600)),
        log_(log_fd_, {}),
        driver_(std::move(options), &signals_, &log_),
        thread_([this] { status_ = driver_.Run(); }) {}
  ~DriverTest() override {
    kill(getpid(), SIGTERM);
    thread_.join();
    alarm(0);  // otherwise it would end this process
    close(log_fd_);
    EXPECT_EQ(status_, host::kExitOk);
  }

  static NetworkOptions OptionsOfN1() {
    NetworkOptions options;
    options.id = "n1";
    options.cluster = {{"n1", {"127.0.0.1", 0}}};
    options.client_listen = options.peer_listen = {"127.0.0.1", 0};
    options.clients.node = "n1";
    return options;
  }
  // Returns the port after `text` in the node's log.
  uint16_t PortAfter(const std::string& text) {
    std::string log;
    EXPECT_TRUE(Await([&] {
      log = *ReadWholeFile(log_path_);
      return log.contains("listens for clients") && log.back() == '\n';
    }));
    return static_cast<uint16_t>(std::stoul(log.substr(log.find(text) + text.size())));
  }
  uint16_t ClientPort() { return PortAfter("for clients on 127.0.0.1:"); }
  uint16_t PeerPort() { return PortAfter("for nodes on 127.0.0.1:"); }

  const std::string log_path_;
  const int log_fd_;
  Signals signals_;  // before all threads
  logging::Log log_;
  NetworkDriver driver_;
  host::ExitStatus status_ = host::kExitOk;
  std::thread thread_;
};

// Runs a node whose mailbox counts as full as soon as it holds anything.
class FullMailboxTest : public DriverTest {
 protected:
  FullMailboxTest() : DriverTest(WithTinyMailbox(OptionsOfN1())) {}

  static NetworkOptions WithTinyMailbox(NetworkOptions options) {
    options.cluster["n2"] = {"127.0.0.1", 1};
    options.mailbox_bytes = 1;
    return options;
  }
};

class MemoryGuardAtFeatureLevel1Test : public DriverTest {
 protected:
  MemoryGuardAtFeatureLevel1Test() : DriverTest(WithGuardAtLevel1(OptionsOfN1())) {}

  static NetworkOptions WithGuardAtLevel1(NetworkOptions options) {
    options.server.raft.newest_level = raft::kFirstLevel;
    options.data_capacity = [](uint64_t) { return uint64_t{1} << 20; };
    return options;
  }
};

TEST_F(MemoryGuardAtFeatureLevel1Test, TheNodeWarnsOfDataGrowthIfItCannotEnforceALimit) {
  Client client(ClientPort());
  for (int key = 0; key < 40; ++key) {
    ASSERT_THAT(
        client.SendAndReadLine(Concat(R"({"body": {"type": "write", "msg_id": 1, "key": )", key,
                                      R"(, "value": ")", std::string(50'000, 'v'), R"("}})")),
        Optional(HasSubstr("write_ok")));
  }
  EXPECT_TRUE(Await([&] { return ReadWholeFile(log_path_)->contains("the data has grown to"); }));
}

TEST_F(FullMailboxTest, AllClientsAreHeardInTheEnd) {
  constexpr int kRequests = 100;
  std::vector<std::unique_ptr<Client>> clients;
  for (int i = 0; i < 20; ++i) clients.push_back(std::make_unique<Client>(ClientPort()));
  for (int i = 0; i < kRequests; ++i) {
    for (const auto& client : clients) {
      client->Send("{\"body\": {\"type\": \"echo\", \"msg_id\": 1, \"echo\": 1}}\n");
    }
  }
  for (const auto& client : clients) {
    for (int i = 0; i < kRequests; ++i) {
      ASSERT_THAT(client->ReadLine(), Optional(HasSubstr("echo_ok")));
    }
  }
}

// Each message is for a former incarnation of n1, which counts it.
TEST_F(FullMailboxTest, AllMessagesOfOtherNodesAreHeardInTheEnd) {
  constexpr int kMessages = 100;
  const Member n2{"n2", Incarnation(5)};
  Hello hello;
  hello.node = n2;
  hello.node_ids = {"n1", "n2"};
  std::string bytes;
  AppendHello(hello, &bytes);
  Client peer(PeerPort());
  const raft::CommitNotice notice{Term(1), {Term(1), Index(1)}};
  const server::PeerMessage message{{n2, {"n1", Incarnation(5)}, {}}, raft::Body(notice)};
  for (int i = 0; i < kMessages; ++i) {
    wire::AppendFrame(message, wire::kNewestPeerVersion, &bytes);
    peer.Send(bytes);
    bytes.clear();
  }
  Client client(ClientPort());
  EXPECT_TRUE(Await([&] {
    const std::optional<std::string> status =
        client.SendAndReadLine(R"({"body": {"type": "status", "msg_id": 1}})");
    return status && status->contains(Concat("\"rejected_messages\": ", kMessages));
  }));
}

}  // namespace
}  // namespace tidemark::net
