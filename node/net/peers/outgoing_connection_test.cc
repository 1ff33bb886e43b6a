// Connections to a peer that breaks them, does not read, or reads a snapshot. The test plays the
// peer.
#include "node/net/peers/outgoing_connection.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/net/clock.h"
#include "common/net/endpoint.h"
#include "common/testing/await.h"
#include "common/testing/stopped_clock.h"
#include "gtest/gtest.h"
#include "node/net/testing/peer_node.h"
#include "node/wire/peer/frame.h"

namespace tidemark::net {
namespace {

constexpr Duration kTimeout = Duration::Millis(30'000);

Hello HelloFrom(const NodeId& node) {
  Hello hello;
  hello.node = {node, Incarnation(5)};
  hello.node_ids = {"n1", "n2"};
  return hello;
}

server::PeerMessage ToN2(server::PeerBody body) {
  return {{{"n1", Incarnation(5)}, {"n2", Incarnation(5)}, {}}, std::move(body)};
}

server::PeerMessage ChunkOf(size_t bytes) {
  raft::InstallSnapshot install;
  install.term = Term(1);
  install.chunk.snapshot.last_included = {Term(1), Index(9)};
  install.chunk.snapshot.configuration = {ClusterId(1), {Member{"n1", Incarnation(5)}}};
  install.chunk.snapshot.file_bytes = bytes;
  install.chunk.bytes = std::string(bytes, 'x');
  return ToN2(raft::Body(std::move(install)));
}

// Waits until `fd` is readable; false if it is not before `deadline`.
bool AwaitReadable(int fd, Time deadline) {
  pollfd one{fd, POLLIN, 0};
  const int64_t left = (deadline - Now()).ToMillis();
  return left > 0 && poll(&one, 1, static_cast<int>(left)) == 1;
}

class OutgoingTest : public ::testing::Test {
 protected:
  OutgoingTest() : listening_(*Listen({"127.0.0.1", 0})) {
    n1_.link_options.cluster = {{"n2", {"127.0.0.1", listening_.endpoint.port()}}};
  }
  ~OutgoingTest() override {
    close(listening_.fd);
    for (const int fd : accepted_) close(fd);
  }

  // Returns the next connection of n1, which is blocking; -1 if none comes.
  int Accept() {
    if (!AwaitReadable(listening_.fd, Now() + kTimeout)) return -1;
    return accepted_.emplace_back(accept(listening_.fd, nullptr, nullptr));
  }
  // The same, after both have said hello. Also returns what the connection is for.
  std::pair<int, ConnectionPurpose> AcceptAndSendHello() {
    const int fd = Accept();
    std::string theirs;
    while (!ParseHello(theirs)->has_value()) {
      char byte = 0;
      if (recv(fd, &byte, 1, 0) != 1) return {-1, ConnectionPurpose::kMessages};
      theirs += byte;
    }
    EXPECT_EQ((*ParseHello(theirs))->hello.to, "n2");
    std::string hello;
    AppendHello(HelloFrom("n2"), &hello);
    EXPECT_EQ(send(fd, hello.data(), hello.size(), 0), static_cast<ssize_t>(hello.size()));
    return {fd, (*ParseHello(theirs))->hello.purpose};
  }
  // Starts n1, and returns its connection for messages once it uses that.
  int Connect() {
    const StoppedClock clock;  // otherwise n1 calls again if the hello is late
    n1_.Start();
    const auto [fd, purpose] = AcceptAndSendHello();
    EXPECT_EQ(purpose, ConnectionPurpose::kMessages);
    EXPECT_TRUE(n1_.AwaitInput<server::PeerConnected>());
    return fd;
  }
  // The same for snapshots, of which a few bytes have been sent then.
  int ConnectForSnapshots() {
    Connect();
    int fd = -1;
    // The two further connections may arrive in either order.
    for (int i = 0; i < 2; ++i) {
      const auto [accepted, purpose] = AcceptAndSendHello();
      if (purpose == ConnectionPurpose::kSnapshots) fd = accepted;
    }
    EXPECT_TRUE(Await([&] {
      n1_.Send({ChunkOf(1)});
      return AwaitReadable(fd, Now() + Duration::Millis(10));
    }));
    return fd;
  }

  const ListeningSocket listening_;
  std::vector<int> accepted_;
  PeerNode n1_{"n1"};
};

TEST_F(OutgoingTest, TellsWhenAConnectionBeginsAndEnds) {
  shutdown(Connect(), SHUT_RDWR);
  EXPECT_TRUE(n1_.AwaitInput<server::PeerDisconnected>());
  EXPECT_TRUE(n1_.AwaitLog("it has closed the connection"));
}

TEST_F(OutgoingTest, CallsThatWaitForTheSameNameAllGetItsAddresses) {
  IoThread thread;
  std::atomic<int> resolved = 0;
  const auto count = [&resolved](const absl::StatusOr<std::vector<Endpoint>>& found) {
    if (found.ok() && found->front().IsLoopback() && found->front().port() == 7) ++resolved;
  };
  for (const int expected : {2, 4}) {
    thread.loop()->Post([&] {
      for (int i = 0; i < 2; ++i) thread.loop()->Resolve({"localhost", 7}, count);
    });
    EXPECT_TRUE(Await([&] { return resolved == expected; }));
  }
  thread.Stop();
}

TEST_F(OutgoingTest, EndsWhenItsHelloBecomesWrong) {
  const int fd = Connect();
  n1_.BecomeAnotherIncarnation();
  ASSERT_TRUE(AwaitReadable(fd, Now() + kTimeout));
  char byte = 0;
  EXPECT_EQ(recv(fd, &byte, 1, 0), 0) << "the end of the connection";
}

TEST_F(OutgoingTest, RefusesAPeerWithoutItsCertificate) {
  n1_.context.uses_certificates = true;
  n1_.Start();
  ASSERT_GE(AcceptAndSendHello().first, 0);
  EXPECT_TRUE(n1_.AwaitLog("certificate of n2 does not contain"));
}

TEST_F(OutgoingTest, GivesUpWhoDoesNotSayHello) {
  n1_.link_options.handshake_timeout = Duration::Millis(50);
  n1_.Start();
  EXPECT_TRUE(n1_.AwaitLog("it does not answer"));
}

TEST_F(OutgoingTest, DropsWhatAPeerDoesNotRead) {
  n1_.context.options.max_unsent_bytes = size_t{1} << 20;
  n1_.context.options.liveness_timeout = kTimeout;
  ASSERT_GE(ConnectForSnapshots(), 0);
  // The system buffers some MiB for the two sockets.
  for (int i = 0; i < 100; ++i) n1_.Send({ChunkOf(size_t{1} << 20)});
  EXPECT_TRUE(n1_.AwaitLog("further messages to it are dropped"));
}

server::PeerMessage QuestionOf(uint64_t number, size_t bytes) {
  const server::ForwardRead read{std::string(bytes, 'x'), Index(1), {}};
  return ToN2(server::PeerRequest{1, number, read});
}

// Reads from a connection with a peer's messages.
class Reader {
 public:
  explicit Reader(int fd) : fd_(fd) {}

  // Reads until such a message comes. Returns how many have come before it.
  template <typename Matches>
  size_t CountBefore(const Matches& matches) {
    for (size_t count = 0;; ++count) {
      const std::optional<server::PeerMessage> message = Next();
      if (!message || matches(message->body)) return count;
    }
  }

 private:
  std::optional<server::PeerMessage> Next() {
    size_t length = FirstLength();
    while (length == 0 || received_.size() < length) {
      const ssize_t got = recv(fd_, buffer_.data(), buffer_.size(), 0);
      if (got <= 0) ADD_FAILURE() << "the connection broke";
      if (got <= 0) return std::nullopt;
      received_.append(buffer_.data(), static_cast<size_t>(got));
      length = FirstLength();
    }
    auto message = wire::DecodeFrame(std::string_view(received_).substr(0, length));
    EXPECT_TRUE(message.ok()) << message.status();
    received_.erase(0, length);
    return *std::move(message);
  }

  size_t FirstLength() const { return wire::FrameLength(received_, size_t{1} << 30).value(); }

  const int fd_;
  std::string received_;
  std::vector<char> buffer_ = std::vector<char>(1 << 16);
};

// A follower forwards many large requests, and repeats them, over a slow link.
TEST_F(OutgoingTest, LargeQuestionsWaitWhileThePeerHasMuchToRead) {
  constexpr size_t kQuestions = 24;
  n1_.context.options.liveness_timeout = kTimeout;
  const int fd = Connect();
  ASSERT_GE(fd, 0);
  std::vector<server::PeerMessage> questions;
  for (uint64_t i = 0; i < kQuestions; ++i) questions.push_back(QuestionOf(i, 1'000'000));
  std::vector<server::PeerMessage> all;
  for (int i = 0; i < 3; ++i) all.append_range(questions);
  all.push_back(QuestionOf(kQuestions, 1'000'000));
  all.push_back(ToN2(raft::Body(raft::AppendEntries{.term = Term(1)})));
  n1_.Send(all);
  Reader reader(fd);
  // The system buffers some MiB for the two sockets.
  const size_t before = reader.CountBefore(
      [](const server::PeerBody& body) { return std::holds_alternative<raft::Body>(body); });
  EXPECT_LT(before, kQuestions / 2) << "messages of consensus overtake them";
  const size_t after = reader.CountBefore([](const server::PeerBody& body) {
    return std::get<server::PeerRequest>(body).number == kQuestions;
  });
  EXPECT_LT(before + after, 2 * kQuestions) << "they are repeated";
}

TEST_F(OutgoingTest, SendsADelayedCommitNoticeEvenIfNothingFollowsIt) {
  const int fd = Connect();
  ASSERT_GE(fd, 0);
  for (uint64_t index = 1; index <= 10; ++index) {
    n1_.Send({ToN2(raft::Body(raft::CommitNotice{Term(1), {Term(1), Index(index)}}))});
  }
  const size_t before = Reader(fd).CountBefore([](const server::PeerBody& body) {
    return std::get<raft::CommitNotice>(std::get<raft::Body>(body)).committed_entry.index ==
           Index(10);
  });
  EXPECT_EQ(before, 9u);
}

TEST_F(OutgoingTest, SendsSnapshotsNoFasterThanAllowed) {
  constexpr size_t kChunks = 16;
  constexpr size_t kPieceBytes = 250'000;
  n1_.context.options.snapshot_bytes_per_s = 4'000'000;
  // Slow is not dead.
  n1_.context.options.liveness_timeout = Duration::Millis(200);
  const int fd = ConnectForSnapshots();
  ASSERT_GE(fd, 0);
  const Time begun_at = Now();
  for (size_t i = 0; i < kChunks; ++i) n1_.Send({ChunkOf(kPieceBytes)});
  std::vector<char> buffer(1 << 16);
  for (size_t received = 0; received < kChunks * kPieceBytes;) {
    const ssize_t got = recv(fd, buffer.data(), buffer.size(), 0);
    ASSERT_GT(got, 0) << "the connection broke after " << received << " bytes";
    received += static_cast<size_t>(got);
  }
  EXPECT_GT(Now() - begun_at, Duration::Millis(700)) << "a second, but for what is sent at once";
}

}  // namespace
}  // namespace tidemark::net
