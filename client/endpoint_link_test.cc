#include "client/endpoint_link.h"

#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <future>
#include <optional>
#include <string>

#include "common/net/io_thread.h"
#include "common/testing/stopped_clock.h"
#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

// A name that has two addresses, at which somebody accepts connections and says nothing.
class TwoAddressesTest : public ::testing::Test {
 protected:
  ~TwoAddressesTest() override {
    thread_.Stop();
    close(first_.fd);
    close(second_.fd);
  }
  // Returns "connected", or why that is impossible. With a token, the node has to accept that.
  std::string Connect(const std::string& token) {
    link_.emplace(
        thread_.io(), net::Address{"db1", 7411}, /*tls=*/nullptr,
        ConnectionOptions{token, 100, /*connect_timeout=*/Duration::Millis(20)},
        EndpointLink::Callbacks{
            .on_connected = [this] { result_.set_value("connected"); },
            .on_disconnected = [this](const std::string& why, bool) { result_.set_value(why); },
            .on_line = nullptr});
    thread_.loop()->Post([this] { link_->ConnectTo({first_.endpoint, second_.endpoint}); });
    std::future<std::string> result = result_.get_future();
    const auto status = result.wait_for(std::chrono::seconds(30));
    return status == std::future_status::ready ? result.get() : "nothing";
  }

  const net::ListeningSocket first_ = *net::Listen({"127.0.0.1", 0});
  const net::ListeningSocket second_ = *net::Listen({"127.0.0.1", 0});
  std::promise<std::string> result_;
  net::IoThread thread_;
  std::optional<EndpointLink> link_;
};

TEST_F(TwoAddressesTest, TheSecondIsTriedIfTheFirstRefuses) {
  const net::StoppedClock clock;
  shutdown(first_.fd, SHUT_RDWR);
  EXPECT_EQ(Connect(/*token=*/""), "connected");
}

TEST_F(TwoAddressesTest, AnAddressWhereNobodyAnswersIsGivenUp) {
  EXPECT_EQ(Connect("id.secret"), "no answer");
}

}  // namespace
}  // namespace tidemark::client
