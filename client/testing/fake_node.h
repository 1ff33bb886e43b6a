// A node's port for clients, on which a test says what the node would say. All functions wait for
// at most thirty seconds, and then abort the test.
#ifndef TIDEMARK_CLIENT_TESTING_FAKE_NODE_H_
#define TIDEMARK_CLIENT_TESTING_FAKE_NODE_H_

#include <cstdint>
#include <string>
#include <string_view>

namespace tidemark::client {

// One connection of a client.
class FakeConnection {
 public:
  explicit FakeConnection(int fd) : fd_(fd) {}
  ~FakeConnection() { Close(); }
  FakeConnection(FakeConnection&& other) noexcept;
  FakeConnection& operator=(FakeConnection&&) = delete;

  // Returns the body of the next request, without its msg_id, which is stored in `*id`.
  std::string Receive(int64_t* msg_id);
  std::string Receive() { return Receive(&last_msg_id_); }
  // Answers a request. `body` is an object without in_reply_to.
  void Reply(int64_t msg_id, std::string_view body);
  // Answers the request that Receive() has returned last.
  void Reply(std::string_view body) { Reply(last_msg_id_, body); }
  void Send(std::string_view bytes);
  void Close();
  // Waits until the client has closed the connection.
  void AwaitClose();

 private:
  std::string ReadLine();
  bool ReadMore();

  int fd_;
  std::string read_buffer_;
  int64_t last_msg_id_ = 0;
};

class FakeNode {
 public:
  FakeNode();
  ~FakeNode();
  FakeNode(const FakeNode&) = delete;
  FakeNode& operator=(const FakeNode&) = delete;

  std::string endpoint() const;  // "127.0.0.1:40913"
  FakeConnection Accept();
  // From now on connections are refused.
  void Close();

 private:
  int fd_;
  uint16_t port_ = 0;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_TESTING_FAKE_NODE_H_
