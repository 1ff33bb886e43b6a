#include "bench/compare/generator/link.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <utility>

namespace tidemark::generator {

void Fail(const std::string& why) {
  std::fprintf(stderr, "%s\n", why.c_str());
  std::exit(2);
}

Link::Link(int port, bool tls, int epoll, void* tag)
    : fd_(socket(AF_INET, SOCK_STREAM, 0)), epoll_(epoll), tag_(tag) {
  const int on = 1;
  const timeval timeout = {.tv_sec = 30};
  setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  const sockaddr_in address = {.sin_family = AF_INET,
                               .sin_port = htons(static_cast<uint16_t>(port)),
                               .sin_addr = {htonl(INADDR_LOOPBACK)}};
  if (connect(fd_, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
    Fail("cannot connect to port " + std::to_string(port) + ": " + std::strerror(errno));
  }
  if (tls) {
    // The server is the benchmark's own, so its certificate is not verified.
    static SSL_CTX* const context = SSL_CTX_new(TLS_client_method());
    ssl_ = SSL_new(context);
    SSL_set_fd(ssl_, fd_);
    SSL_set_mode(ssl_, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    if (SSL_connect(ssl_) != 1) Fail("the handshake of TLS has failed");
    SSL_set_read_ahead(ssl_, 1);
  }
  fcntl(fd_, F_SETFL, O_NONBLOCK);
  Watch(EPOLL_CTL_ADD);
}

Link::~Link() {
  SSL_free(ssl_);
  close(fd_);
}

void Link::Watch(int how) {
  epoll_event event = {.events = EPOLLIN, .data = {.ptr = tag_}};
  if (blocked_) event.events |= EPOLLOUT;
  epoll_ctl(epoll_, how, fd_, &event);
}

size_t Link::Moved(long result) const {
  if (result > 0) return static_cast<size_t>(result);
  const bool later =
      ssl_ ? SSL_want(ssl_) != SSL_NOTHING && errno == EAGAIN : result < 0 && errno == EAGAIN;
  if (!later) Fail("the server has closed a connection");
  return 0;
}

void Link::Flush() {
  size_t done = 0;
  while (done < out.size()) {
    const size_t size = out.size() - done;
    const size_t sent = Moved(ssl_ ? SSL_write(ssl_, &out[done], static_cast<int>(size))
                                   : send(fd_, &out[done], size, 0));
    if (sent == 0) break;
    done += sent;
  }
  out.erase(0, done);
  if (std::exchange(blocked_, !out.empty()) == out.empty()) Watch(EPOLL_CTL_MOD);
}

void Link::Receive() {
  static char bytes[1 << 18];
  size_t got = 0;
  do {
    errno = 0;
    got = Moved(ssl_ ? SSL_read(ssl_, bytes, sizeof bytes) : recv(fd_, bytes, sizeof bytes, 0));
    in.append(bytes, got);
  } while (got > 0 && ssl_ && SSL_has_pending(ssl_));
}

}  // namespace tidemark::generator
