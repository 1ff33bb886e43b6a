#include "client_cli/calls/call_driver.h"

#include <poll.h>

#include <cstddef>
#include <cstdint>
#include <vector>

#include "client/core.h"
#include "client_cli/calls/node_links.h"
#include "common/base/time.h"
#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

// Like a real clock, this one advances between any two readings.
class SilentTickingLinks final : public NodeLinks {
 public:
  Time Now() const override { return now_ = now_ + Duration{1}; }
  Time NextDeadline() const override { return Time::Never(); }
  void AppendPollFds(std::vector<pollfd>* /*fds*/) const override {}
  std::vector<client::Event> TakeEvents() override { return {}; }
  void Connect(size_t /*endpoint*/) override {}
  void Disconnect(size_t /*endpoint*/) override {}
  void Send(std::vector<client::ClientCore::Message> /*messages*/) override {}

 private:
  mutable Time now_;
};

// Otherwise the pump would go on waiting for a call that has ended.
TEST(Calls, WorkReportsATimeoutWheneverTheDeadlinePasses) {
  for (int64_t us = 10; us < 20; ++us) {
    SilentTickingLinks links;
    CallDriver calls(&links, 1);
    const Duration timeout{us};
    const uint64_t call =
        calls.Start({R"({"type": "echo"})", {{0}, links.Now() + timeout, timeout}});
    bool reported = false;
    while (!calls.HasEnded(call)) reported = calls.DoPendingWork();
    EXPECT_TRUE(reported) << us;
  }
}

}  // namespace
}  // namespace tidemark::cli
