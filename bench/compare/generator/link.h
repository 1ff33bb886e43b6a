// A connection to a server on the loopback interface, with its buffers.
#ifndef TIDEMARK_BENCH_COMPARE_GENERATOR_LINK_H_
#define TIDEMARK_BENCH_COMPARE_GENERATOR_LINK_H_

#include <openssl/types.h>

#include <string>

namespace tidemark::generator {

// Prints `why` and ends the process with status 2.
[[noreturn]] void Fail(const std::string& why);

class Link {
 public:
  // `epoll` reports this connection's events with `tag`.
  Link(int port, bool tls, int epoll, void* tag);
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;
  ~Link();

  // Sends as much of `out` as the socket takes. An event follows when it takes more.
  void Flush();
  // Appends what has arrived to `in`.
  void Receive();

  std::string in;
  std::string out;

 private:
  void Watch(int how);
  // The bytes that a call has moved, given its result.
  size_t Moved(long result) const;

  const int fd_;
  const int epoll_;
  void* const tag_;
  SSL* ssl_ = nullptr;
  bool blocked_ = false;
};

}  // namespace tidemark::generator

#endif  // TIDEMARK_BENCH_COMPARE_GENERATOR_LINK_H_
