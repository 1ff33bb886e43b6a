// Tests what the drivers of nodes and of read replicas share.
#include "node/serve/driver.h"

#include <fcntl.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <fstream>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/net/clock.h"
#include "common/testing/await.h"
#include "common/testing/client.h"
#include "common/testing/stopped_clock.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

using ::testing::HasSubstr;
using ::testing::Optional;

// Answers no request. It runs `task` once its port is open, and then fails or is told to stop.
class DriverWithoutCore final : public Driver {
 public:
  DriverWithoutCore(const ClientServingOptions& side, Signals* signals, logging::Log* log)
      : Driver(side, Limits(), signals, log) {}
  ~DriverWithoutCore() override {
    is_destroyed_ = true;
    StopThreads();
  }

  using Driver::SetLimits;
  using Driver::SetMemoryForClients;
  uint64_t free_memory() const { return limits_.free_memory(); }
  const ClientCounters& counts() const { return client_port_->counters(); }
  // From now on, time passes but no connection is served or closed.
  void StallConnections() {
    threads_[0]->loop()->Post([this] {
      EXPECT_TRUE(Await(
          [this] {
            clock_.Advance(Duration::Millis(20));
            return is_destroyed_.load();
          },
          Duration::Millis(120'000)));
    });
  }

  std::function<void(uint16_t port)> task;
  bool fails = false;
  bool has_given_up_requests = false;

 private:
  absl::Status StartCore() override {
    const ListeningSocket listening = *Listen({"127.0.0.1", 0});
    ServeClients({.clients = {listening}});
    task(listening.endpoint.port());
    if (fails) return absl::InternalError("the core has failed");
    std::raise(SIGTERM);
    return absl::OkStatus();
  }
  void Step() override {
    alarm(0);  // otherwise it would end this process
    has_given_up_requests |= phase() == Phase::kAborting;
    clock_.Advance(Duration::Millis(1'000));
    EndStep(Duration());
  }
  Time CoreDeadline() const override { return Time(); }

  const StoppedClock clock_;
  std::atomic<bool> is_destroyed_ = false;
};

class AnyDriver : public ::testing::Test {
 protected:
  static constexpr uint64_t kMiB = uint64_t{1} << 20;
  static constexpr Limits kLongAnswers{.answer_bytes = 64 * kMiB};

  ~AnyDriver() override { close(log_fd_); }

  // Each regular connection needs one MiB of free memory.
  void RunWith(std::optional<uint64_t> memory_mib, const std::function<void(uint16_t)>& task) {
    ClientServingOptions side{.id = "n1", .clients = {.bytes_per_connection = kMiB}};
    if (memory_mib) side.memory_limit = [bytes = *memory_mib * kMiB] { return bytes; };
    driver_.emplace(side, &signals_, &log_).task = task;
    const host::ExitStatus status = driver_->Run();
    EXPECT_EQ(status != host::kExitOk, driver_->fails) << status;
  }
  // The refusal of the second line shows that the request has been read.
  void OpenRequestAt(uint16_t port) {
    EXPECT_THAT(client_.emplace(port).SendAndReadLine("{\"type\": \"status\", \"msg_id\": 1}\n[]"),
                Optional(HasSubstr(R"("code": 12)")));
  }
  std::vector<std::string> MemoryWarnings() const {
    std::vector<std::string> warnings;
    std::ifstream log(log_path_);
    for (std::string line; std::getline(log, line);) {
      if (line.contains("MiB of memory")) warnings.push_back(line);
    }
    return warnings;
  }

  const std::string log_path_ = ::testing::TempDir() + "/any_driver_log";
  const int log_fd_ = open(log_path_.c_str(), O_WRONLY | O_CREAT | O_TRUNC, 0600);
  Signals signals_;  // before all threads
  logging::Log log_{log_fd_, {}};
  std::optional<DriverWithoutCore> driver_;
  std::optional<Client> client_;
};

TEST_F(AnyDriver, WarnsOfLittleMemoryOnceIfTheClusterHasTheUsualLimits) {
  RunWith(255, [this](uint16_t) { driver_->SetLimits(Limits()); });
  EXPECT_THAT(MemoryWarnings(), ::testing::ElementsAre(::testing::EndsWith("at least 256 MiB")));
}

TEST_F(AnyDriver, WarnsOnceIfOnlyTheClustersLongMessagesNeedMoreMemory) {
  RunWith(256, [this](uint16_t) {
    EXPECT_TRUE(driver_->SetLimits(kLongAnswers));
    EXPECT_FALSE(driver_->SetLimits(kLongAnswers));
  });
  EXPECT_THAT(MemoryWarnings(), ::testing::ElementsAre(HasSubstr("allow long messages")));
}

TEST_F(AnyDriver, GivesClientsAFixedAmountOfMemoryOnlyWithoutTheGuard) {
  RunWith(std::nullopt, [this](uint16_t) { EXPECT_EQ(driver_->free_memory(), 1'024 * kMiB); });
  RunWith(4'096, [this](uint16_t) { EXPECT_EQ(driver_->free_memory(), 0u); });
}

TEST_F(AnyDriver, ClosesConnectionsAsSoonAsTheirMemoryIsNeeded) {
  RunWith(4'096, [this](uint16_t port) {
    driver_->SetMemoryForClients(kMiB);
    OpenRequestAt(port);
    driver_->SetMemoryForClients(0);
    EXPECT_THAT(client_->ReadLine(), Optional(HasSubstr("for lack of memory")));
  });
}

TEST_F(AnyDriver, DoesNotStopAtOnceWhileASpareConnectionHasAnOpenRequest) {
  RunWith(4'096, [this](uint16_t port) {
    OpenRequestAt(port);
    EXPECT_EQ(driver_->counts().spare_connections, 1u);
  });
  EXPECT_TRUE(driver_->has_given_up_requests);
}

TEST_F(AnyDriver, WaitsALimitedTimeForASpareConnectionAfterItsCoreHasFailed) {
  Time failed_at;
  RunWith(4'096, [&](uint16_t port) {
    OpenRequestAt(port);
    failed_at = Now();
    driver_->fails = true;
    driver_->StallConnections();
  });
  EXPECT_GE((Now() - failed_at).ToMillis(), 500);
  EXPECT_EQ(driver_->counts().spare_connections, 1u);
}

}  // namespace
}  // namespace tidemark::net
