// Tests which certificates of a real node the client accepts.
#include "client/network.h"

#include <cstdlib>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "cluster/temp_dir.h"
#include "cluster/testing/served_cluster.h"
#include "common/base/concat.h"
#include "common/net/io_thread.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

class HostNameTest : public ::testing::Test {
 protected:
  // Starts a node whose certificate, which the client trusts, has these alternative names. Returns
  // when it has answered as `host`.
  void Serve(const std::string& names, const std::string& host) {
    const std::string key = dir_.path() + "/key";
    const std::string command = Concat(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes "
        "-subj /CN=n1 -addext subjectAltName=",
        names, " -keyout '", key, "' -out '", certificate_, "'");
    ASSERT_EQ(std::system(command.c_str()), 0);
    cluster_.Start("n1", {"--bootstrap", "--client-cert", certificate_, "--client-key", key});
    Client client(OptionsFor(host));
    ASSERT_EQ(ErrorText(client.NewSession().Call(Read{"x"})), "") << cluster_.LogOf("n1");
  }

  Options OptionsFor(const std::string& host) const {
    return {.endpoints = {Concat(host, ":", cluster_.client_port("n1"))},
            .tls = Tls{.ca = certificate_}};
  }

  // Returns why the client does not connect to the node as `host`.
  std::string WhyNot(const std::string& host) const {
    std::promise<Event> first;
    bool reported = false;
    net::IoThread thread;
    const std::unique_ptr<Network> network = *Network::Create(
        thread.io(), OptionsFor(host),
        [&](Event event) {
          if (!std::exchange(reported, true)) first.set_value(std::move(event));
        },
        [](size_t, std::string_view) {});
    thread.loop()->Post([&network] { network->Connect(0); });
    const Event event = first.get_future().get();
    thread.Stop();
    const auto* refused = std::get_if<Disconnected>(&event);
    return refused != nullptr ? refused->detail : "it connects";
  }

  const cluster::TempDir dir_ = *cluster::TempDir::Create();
  const std::string certificate_ = dir_.path() + "/certificate";
  cluster::ServedCluster cluster_{{"n1"}};
};

TEST_F(HostNameTest, TheAddressBehindANameIsNotEnough) {
  ASSERT_NO_FATAL_FAILURE(Serve("DNS:db1.example,IP:127.0.0.1", "127.0.0.1"));
  EXPECT_THAT(WhyNot("localhost"), ::testing::ContainsRegex("certificate.*localhost"));
}

TEST_F(HostNameTest, TheNameOfAnAddressIsNotEnough) {
  ASSERT_NO_FATAL_FAILURE(Serve("DNS:localhost", "localhost"));
  EXPECT_THAT(WhyNot("127.0.0.1"), ::testing::ContainsRegex("certificate.*127.0.0.1"));
}

}  // namespace
}  // namespace tidemark::client
