#include "common/net/endpoint.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <unistd.h>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

Endpoint WithNumber(const char* number) {
  sockaddr_in6 six = {};
  six.sin6_family = AF_INET6;
  if (inet_pton(AF_INET6, number, &six.sin6_addr) == 1) {
    return Endpoint(reinterpret_cast<const sockaddr*>(&six), sizeof six);
  }
  sockaddr_in four = {};
  four.sin_family = AF_INET;
  EXPECT_EQ(inet_pton(AF_INET, number, &four.sin_addr), 1) << number;
  return Endpoint(reinterpret_cast<const sockaddr*>(&four), sizeof four);
}

// Where other machines cannot listen in, nodes may do without TLS.
TEST(EndpointTest, OnlyThisMachineReachesALoopbackAddress) {
  for (const char* number : {"127.0.0.1", "127.9.9.9", "::1"}) {
    EXPECT_TRUE(WithNumber(number).IsLoopback()) << number;
  }
  for (const char* number : {"0.0.0.0", "10.0.0.1", "::", "2001:db8::1"}) {
    EXPECT_FALSE(WithNumber(number).IsLoopback()) << number;
  }
}

TEST(EndpointTest, AListenerTakesOnePortAtAllAddressesThatThisMachineHas) {
  const auto sockets = ListenAtAll(
      {"db1", 0},
      std::vector{WithNumber("192.0.2.1"), WithNumber("127.0.2.1"), WithNumber("127.0.2.2")});
  ASSERT_TRUE(sockets.ok()) << sockets.status();
  ASSERT_EQ(sockets->size(), 2u);
  const uint16_t port = sockets->front().endpoint.port();
  EXPECT_EQ(sockets->back().endpoint, WithNumber("127.0.2.2").WithPort(port));
  close(sockets->front().fd);
  // Otherwise some clients of the name would reach another process.
  const auto second =
      ListenAtAll({"db1", port}, std::vector{sockets->front().endpoint, sockets->back().endpoint});
  EXPECT_THAT(std::string(second.status().message()),
              ::testing::ContainsRegex("at 127.0.2.2:.*another process"));
  close(sockets->back().fd);
}

TEST(EndpointTest, AFastLinkIsGivenUpAfterLittleMoreThanTheLeastTime) {
  const ListeningSocket listening = *Listen({"127.0.0.1", 0});
  const int fd = *StartConnecting(listening.endpoint);
  pollfd connected{fd, POLLOUT, 0};
  ASSERT_EQ(poll(&connected, 1, 30'000), 1);
  AllowForRoundTrips(fd, Duration::Millis(1'500));
  tcp_info info = {};
  socklen_t size = sizeof info;
  ASSERT_EQ(getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size), 0);
  unsigned limit_ms = 0;
  size = sizeof limit_ms;
  ASSERT_EQ(getsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &limit_ms, &size), 0);
  // The first measurement has a variance of half itself, so a packet is sent again after three.
  EXPECT_NEAR(limit_ms, 1'500 + 6 * info.tcpi_rtt / 1'000.0, 1.5);
  close(fd);
  close(listening.fd);
}

}  // namespace
}  // namespace tidemark::net
