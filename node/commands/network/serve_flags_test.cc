// Tests that flags of `serve` set the corresponding server options.
#include "node/commands/network/serve_flags.h"

#include <cstdint>
#include <string>

#include "CLI/CLI.hpp"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

using ::testing::ElementsAre;

NetworkOptions OptionsOfServe(const std::string& more,
                              const std::string& storage = "--data-dir d") {
  ServeFlags flags;
  CLI::App app;
  AddServeFlags(&app, &flags);
  app.parse("--id n1 --cluster n1=db1,n2=db2,n3=db3 " + storage + " " + more);
  NetworkOptions options;
  EXPECT_EQ(ToOptions(flags, &options), "");
  EXPECT_EQ(SetAdvertisedAddresses(flags, &options), "");
  return options;
}

// The simulators use DefaultServeOptions(), so it must agree with the defaults of `serve`.
TEST(ServeFlags, DefaultsMatchTheOptionsUsedInSimulations) {
  for (const server::Options& options :
       {OptionsOfServe("--memory-guard 16GiB").server, flags::DefaultServeOptions()}) {
    EXPECT_EQ(options.raft.heartbeat, Duration::Millis(30));
    EXPECT_EQ(options.raft.election_timeout_min, Duration::Millis(150));
    EXPECT_EQ(options.raft.election_timeout_max, Duration::Millis(300));
    EXPECT_TRUE(options.raft.fast_reads);
    EXPECT_TRUE(options.raft.accept_any_probe_reply);
    EXPECT_TRUE(options.raft.log_on_disk);
    EXPECT_TRUE(options.raft.readmit);
    EXPECT_EQ(options.raft.newest_level, raft::kNewestLevel);
    EXPECT_TRUE(options.wait_from_reply);
    EXPECT_EQ(options.keep_fresh, Duration::Millis(1'000));
    EXPECT_EQ(options.mode, server::Mode::kServe);
    EXPECT_EQ(options.applied_bytes_per_step, 256u << 10);
    EXPECT_EQ(options.snapshot_log_bytes, 16u << 20);
    EXPECT_EQ(options.snapshot_state_percent, 100u);
  }
}

TEST(ServeFlags, TimeoutFlagsSetTheServerOptions) {
  const server::Options options =
      OptionsOfServe(
          "--heartbeat-ms 11 --election-timeout-ms 222 333 --request-timeout-ms 444 "
          "--follower-wait-ms 55")
          .server;
  EXPECT_EQ(options.raft.heartbeat, Duration::Millis(11));
  EXPECT_EQ(options.raft.election_timeout_min, Duration::Millis(222));
  EXPECT_EQ(options.raft.election_timeout_max, Duration::Millis(333));
  EXPECT_EQ(options.request_timeout, Duration::Millis(444));
  EXPECT_EQ(options.follower_wait, Duration::Millis(55));
}

TEST(ServeFlags, PassingFollowerWaitMsSelectsAFixedWait) {
  EXPECT_FALSE(OptionsOfServe("--follower-wait-ms 100").server.wait_from_reply);
}

TEST(ServeFlags, HttpMaxStalenessSetsTheFreshnessCheckIntervalUpToFourSeconds) {
  const auto kept = [](const std::string& bound) {
    return OptionsOfServe("--http-max-staleness-ms " + bound).server.keep_fresh;
  };
  EXPECT_EQ(kept("250"), Duration::Millis(250));
  EXPECT_EQ(kept("60000"), Duration::Millis(4'000));
  EXPECT_EQ(kept("0"), Duration::Millis(4'000));
}

TEST(ServeFlags, LimitFlagsSetTheServerOptions) {
  const server::Options options =
      OptionsOfServe(
          "--max-open-bytes 100001 --max-waiting-reads 2 --max-waiting-changes 3 "
          "--change-history-bytes 4004 --max-line-bytes 5005 --max-key-bytes 66 "
          "--max-value-bytes 77 --max-answer-bytes 88")
          .server;
  EXPECT_EQ(options.max_open_bytes, 100'001u);
  EXPECT_EQ(options.max_waiting_reads, 2u);
  EXPECT_EQ(options.max_waiting_changes, 3u);
  EXPECT_EQ(options.change_history_bytes, 4'004u);
  EXPECT_EQ(options.raft.limits,
            (Limits{.line_bytes = 5'005, .key_bytes = 66, .value_bytes = 77, .answer_bytes = 88}));
}

TEST(ServeFlags, MemberRoleFlagsSetTheRaftOptions) {
  const raft::Options options =
      OptionsOfServe("--prefer-leader 'n2, n1' --learners n3 --readmit ask").server.raft;
  EXPECT_THAT(options.preferred_leaders, ElementsAre("n2", "n1"));
  EXPECT_THAT(options.learners, ElementsAre("n3"));
  EXPECT_FALSE(options.readmit);
}

TEST(ServeFlags, AdvertiseFlagsSetTheRaftAddresses) {
  const raft::Options options =
      OptionsOfServe("--advertise-peer far:1 --advertise-client far:2").server.raft;
  EXPECT_EQ(options.peer_address, "far:1");
  EXPECT_EQ(options.client_address, "far:2");
}

TEST(ServeFlags, BootstrapFlagsEnableImmediateBootstrapUnlessTheNodeJoins) {
  for (const char* flags : {"--bootstrap", "--bootstrap-until 2020-01-31T12:00:00Z"}) {
    const server::Options options = OptionsOfServe(flags).server;
    EXPECT_TRUE(options.raft.may_bootstrap) << flags;
    EXPECT_EQ(options.bootstrap_after, Duration()) << flags;
  }
  for (const char* flags : {"", "--bootstrap --join 0000abcd"}) {
    const server::Options options = OptionsOfServe(flags).server;
    EXPECT_FALSE(options.raft.may_bootstrap) << flags;
    EXPECT_FALSE(options.bootstrap_after) << flags;
  }
}

TEST(ServeFlags, StorageFlagsSetTheServerAndStartupOptions) {
  const NetworkOptions options = OptionsOfServe(
      "--snapshot-log-bytes 100000 --segment-bytes 33554432 --on-rollback rejoin --join 0000abcd "
      "--snapshot-send-bytes-per-s 200000");
  EXPECT_EQ(options.server.snapshot_log_bytes, 100'000u);
  EXPECT_EQ(options.server.raft.keep_log_bytes, 25'000u);
  EXPECT_EQ(options.server.raft.max_log_bytes, 200'000u);
  EXPECT_EQ(options.start.storage.segment_bytes, 32u << 20);
  EXPECT_TRUE(options.start.rejoin_on_rollback);
  EXPECT_EQ(options.start.cluster_to_join, ClusterId(0xabcd));
  EXPECT_TRUE(options.start.compares_backups);
  EXPECT_EQ(options.peers.snapshot_bytes_per_s, 200'000u);
  EXPECT_FALSE(OptionsOfServe("", "--in-memory").server.raft.log_on_disk);
}

TEST(ServeFlags, TheHistoryGrowsUnlessItsSizeIsGiven) {
  EXPECT_TRUE(OptionsOfServe("").history_may_grow);
  EXPECT_FALSE(OptionsOfServe("--change-history-bytes 16777216").history_may_grow);
}

TEST(ServeFlags, LittleMemoryLowersTheDefaultBoundsButNoGivenOne) {
  const NetworkOptions small = OptionsOfServe("--memory-guard 256MiB");
  EXPECT_LT(3 * small.mailbox_bytes + small.server.max_open_bytes +
                small.server.raft.max_log_bytes + small.clients.max_buffered_bytes +
                small.peers.max_unsent_bytes,
            70u << 20);
  EXPECT_LT(small.server.raft.max_inflight_bytes.value(), small.peers.max_unsent_bytes);
  EXPECT_LT(small.server.max_feed_bytes.value(), small.clients.refusal_threshold_bytes);
  EXPECT_EQ(small.start.storage.resident_log_bytes, small.server.snapshot_log_bytes);
  for (const char* flags :
       {"--memory-guard 256MiB --max-open-bytes 67108864 --snapshot-log-bytes 16777216",
        "--memory-guard off"}) {
    const server::Options options = OptionsOfServe(flags).server;
    EXPECT_EQ(options.max_open_bytes, 64u << 20) << flags;
    EXPECT_EQ(options.snapshot_log_bytes, 16u << 20) << flags;
  }
}

TEST(ServeFlags, LittleMemoryLowersOnlyTheDefaultNumberOfTlsConnections) {
  const auto with_tls = [](const std::string& flags, uint64_t free_memory = 0) {
    return OptionsOfServe("--client-cert c --client-key k " + flags)
        .clients.ConnectionLimit(free_memory);
  };
  EXPECT_EQ(with_tls("--memory-guard 256MiB"), 682u);
  EXPECT_EQ(with_tls("--memory-guard 256MiB --max-connections 10000"), 10'000u);
  EXPECT_EQ(with_tls("--memory-guard 256MiB", 64 << 20), 682u + 1'024);
  EXPECT_EQ(with_tls("--memory-guard 1GiB", 600 << 20), 10'000u);
  EXPECT_EQ(with_tls("--memory-guard 1GiB --max-connections 7", 600 << 20), 7u);
  EXPECT_EQ(with_tls("--memory-guard 14GiB"), 10'000u);
  EXPECT_EQ(with_tls("--memory-guard off"), 10'000u);
  EXPECT_EQ(OptionsOfServe("--memory-guard 256MiB").clients.ConnectionLimit(0), 10'000u);
}

TEST(ServeFlags, DataCapacityIsLowerInMemoryOnlyModeOrOnASharedMachine) {
  const uint64_t on_disk = OptionsOfServe("--memory-guard 1GiB").data_capacity(0);
  EXPECT_LT(on_disk, 1u << 30);
  EXPECT_GT(on_disk, OptionsOfServe("--memory-guard 512MiB").data_capacity(0));
  EXPECT_GT(on_disk, OptionsOfServe("--memory-guard 1GiB", "--in-memory").data_capacity(0));
  EXPECT_GT(OptionsOfServe("").data_capacity(0),
            2 * OptionsOfServe("--dev --nodes 3").data_capacity(0));
  EXPECT_FALSE(OptionsOfServe("--memory-guard off").data_capacity);
}

TEST(ServeFlags, TheMemoryGuardTakesNoOtherWordAndNoTinySize) {
  for (const char* text : {"on", "15MiB"}) {
    ClientServingOptions side;
    EXPECT_THAT(ApplyMemoryGuardFlag(text, {}, /*non_io_threads=*/0, /*process_count=*/1, &side),
                ::testing::HasSubstr("at least 16MiB"));
    EXPECT_FALSE(side.memory_limit);
  }
}

}  // namespace
}  // namespace tidemark::net
