#include "client/testing/fake_node.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"

namespace tidemark::client {
namespace {

void AwaitReadable(int fd) {
  constexpr int kTimeoutMs = 30'000;
  pollfd readable{fd, POLLIN, 0};
  TM_ASSERT(poll(&readable, 1, kTimeoutMs) == 1);
}

}  // namespace

// --- FakeConnection ---

FakeConnection::FakeConnection(FakeConnection&& other) noexcept
    : fd_(std::exchange(other.fd_, -1)),
      read_buffer_(std::move(other.read_buffer_)),
      last_msg_id_(other.last_msg_id_) {}

// Returns false at the end.
bool FakeConnection::ReadMore() {
  AwaitReadable(fd_);
  char bytes[65536];
  const ssize_t received_bytes = recv(fd_, bytes, sizeof bytes, 0);
  if (received_bytes > 0) read_buffer_.append(bytes, static_cast<size_t>(received_bytes));
  return received_bytes > 0;
}

std::string FakeConnection::ReadLine() {
  size_t end;
  while ((end = read_buffer_.find('\n')) == std::string::npos) TM_ASSERT(ReadMore());
  std::string line = read_buffer_.substr(0, end);
  read_buffer_.erase(0, end + 1);
  return line;
}

std::string FakeConnection::Receive(int64_t* msg_id) {
  const std::string line = ReadLine();
  const std::string_view prefix = R"({"body": {"msg_id": )";
  TM_ASSERT(line.starts_with(prefix));
  size_t digit_count = 0;
  *msg_id = std::stoll(line.substr(prefix.size()), &digit_count);
  // Without ", " after the id, and without the last brace.
  const size_t fields_offset = prefix.size() + digit_count + 2;
  return Concat("{", line.substr(fields_offset, line.size() - fields_offset - 1));
}

void FakeConnection::Reply(int64_t msg_id, std::string_view body) {
  Send(Concat(R"({"body": {"in_reply_to": )", msg_id, ", ", body.substr(1), "}\n"));
}

void FakeConnection::Send(std::string_view bytes) {
  TM_ASSERT(send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL) ==
            static_cast<ssize_t>(bytes.size()));
}

void FakeConnection::Close() {
  if (fd_ >= 0) close(std::exchange(fd_, -1));
}

void FakeConnection::AwaitClose() {
  while (ReadMore()) {
  }
}

// --- FakeNode ---

FakeNode::FakeNode() : fd_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  TM_ASSERT(bind(fd_, generic, size) == 0);
  TM_ASSERT(listen(fd_, SOMAXCONN) == 0);
  TM_ASSERT(getsockname(fd_, generic, &size) == 0);
  port_ = ntohs(address.sin_port);
}

FakeNode::~FakeNode() { Close(); }

std::string FakeNode::endpoint() const { return Concat("127.0.0.1:", port_); }

FakeConnection FakeNode::Accept() {
  AwaitReadable(fd_);
  const int fd = accept4(fd_, nullptr, nullptr, SOCK_CLOEXEC);
  TM_ASSERT(fd >= 0);
  return FakeConnection(fd);
}

void FakeNode::Close() {
  if (fd_ >= 0) close(std::exchange(fd_, -1));
}

}  // namespace tidemark::client
