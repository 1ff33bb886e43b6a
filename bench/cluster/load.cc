// Keeps one request under way on each of many connections, and prints how long the answers took:
//
//   load --ports=7411,7421 --connections=64 --seconds=5 '{"body": {"type": "read", "msg_id": 1,
//   "key": 1}}'
//
// It does next to nothing with an answer, so that it takes little from the nodes on the same
// machine. The last line of its output is a JSON object.
#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "common/base/assert.h"
#include "common/net/clock.h"

namespace tidemark::bench {
namespace {

struct Options {
  std::vector<uint16_t> ports;
  size_t connections = 1;
  int64_t seconds = 5;
  std::string request;
};

struct Results {
  std::vector<int64_t> times_us;  // of successful requests
  int64_t errors = 0;
};

class Connection {
 public:
  explicit Connection(uint16_t port) : fd_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    const int yes = 1;
    (void)setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    TM_ASSERT(connect(fd_, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0);
  }

  int fd() const { return fd_; }
  void Send(const std::string& request) {
    sent_at_ = net::Now();
    TM_ASSERT(send(fd_, request.data(), request.size(), MSG_NOSIGNAL) ==
              static_cast<ssize_t>(request.size()));
  }
  // Reads what is there. Returns true if that completes the answer, which is counted.
  bool Receive(Results* results) {
    char bytes[65'536];
    const ssize_t got = recv(fd_, bytes, sizeof bytes, 0);
    TM_ASSERT(got > 0);
    answer_.append(bytes, static_cast<size_t>(got));
    if (answer_.back() != '\n') return false;
    if (answer_.contains("\"type\": \"error\"")) {
      ++results->errors;
    } else {
      results->times_us.push_back((net::Now() - sent_at_).us);
    }
    answer_.clear();
    return true;
  }

 private:
  const int fd_;
  Time sent_at_;
  std::string answer_;
};

Results Run(const Options& options) {
  const int epoll = epoll_create1(EPOLL_CLOEXEC);
  std::vector<Connection> connections;
  for (size_t i = 0; i < options.connections; ++i) {
    connections.emplace_back(options.ports[i % options.ports.size()]);
    epoll_event event = {.events = EPOLLIN, .data = {.u64 = i}};
    TM_ASSERT(epoll_ctl(epoll, EPOLL_CTL_ADD, connections[i].fd(), &event) == 0);
  }
  Results results;
  const Time end = net::Now() + Duration::Millis(options.seconds * 1'000);
  for (Connection& connection : connections) connection.Send(options.request);
  while (net::Now() < end) {
    epoll_event events[64];
    const int ready = epoll_wait(epoll, events, 64, 100);
    for (int i = 0; i < ready; ++i) {
      Connection& connection = connections[events[i].data.u64];
      if (connection.Receive(&results)) connection.Send(options.request);
    }
  }
  return results;
}

void Print(Results results, int64_t seconds) {
  std::vector<int64_t>& times = results.times_us;
  std::ranges::sort(times);
  const auto percentile = [&times](size_t percent) {
    return times.empty() ? 0 : static_cast<long long>(times[(times.size() - 1) * percent / 100]);
  };
  std::printf(
      "{\"per_second\": %lld, \"errors\": %lld, \"p50_us\": %lld, \"p99_us\": %lld, \"max_us\": "
      "%lld}\n",
      static_cast<long long>(times.size()) / static_cast<long long>(seconds),
      static_cast<long long>(results.errors), percentile(50), percentile(99), percentile(100));
}

int Main(int argc, char** argv) {
  CLI::App app("Sends one request after the other on each connection");
  Options options;
  app.add_option("--ports", options.ports, "The ports of the nodes on this machine")
      ->delimiter(',')
      ->required();
  app.add_option("--connections", options.connections,
                 "How many connections to open, spread over the ports");
  app.add_option("--seconds", options.seconds, "How long to send requests");
  app.add_option("request", options.request, "The request, a line of JSON")->required();
  CLI11_PARSE(app, argc, argv);
  options.request.push_back('\n');
  Print(Run(options), options.seconds);
  return 0;
}

}  // namespace
}  // namespace tidemark::bench

int main(int argc, char** argv) { return tidemark::bench::Main(argc, argv); }
