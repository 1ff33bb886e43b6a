#include "node/flags/node_flags.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::flags {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST(NodeFlags, ReachTheServer) {
  NodeFlags flags;
  flags.learners = {"n5", "n4", "n5"};
  flags.max_open_bytes = 2'000'000;
  const server::Options options = ToServerOptions(flags);
  EXPECT_THAT(options.raft.learners, ElementsAre("n4", "n5"));
  EXPECT_EQ(options.max_open_bytes, 2'000'000u);
}

TEST(NodeFlags, SnapshotsFollowTheStateUnlessTheirDistanceIsGiven) {
  NodeFlags flags;
  EXPECT_EQ(ToServerOptions(flags).snapshot_state_percent, 100u);
  EXPECT_EQ(ToStartOptions(flags).storage.resident_log_bytes, 16u << 20);
  flags.recording.path = "recorded";
  EXPECT_EQ(ToStartOptions(flags).storage.resident_log_bytes, flags.recording.max_bytes);
  CLI::App app;
  AddStorageFlags(&app, &flags);
  app.parse("--snapshot-log-bytes 16777216");
  EXPECT_FALSE(ToServerOptions(flags).snapshot_state_percent);
  EXPECT_EQ(ToStartOptions(flags).storage.resident_log_bytes, 0u);
}

TEST(NodeFlags, ASmallerLeastDistanceKeepsTheDefaultMode) {
  NodeFlags flags{.data_dir = "data"};
  CLI::App app;
  AddStorageFlags(&app, &flags);
  app.parse("--min-snapshot-log-bytes 65536");
  EXPECT_EQ(ToServerOptions(flags).snapshot_log_bytes, 65'536u);
  EXPECT_EQ(ToServerOptions(flags).snapshot_state_percent, 100u);
  EXPECT_TRUE(ToServerOptions(flags).raft.log_on_disk);
  EXPECT_EQ(ToStartOptions(flags).storage.resident_log_bytes, 65'536u);
}

TEST(NodeFlags, AStartKeepsAsManyChangesAsTheNode) {
  NodeFlags flags;
  flags.change_history_bytes = 512 << 20;
  EXPECT_EQ(ToStartOptions(flags).storage.change_history_bytes, 512u << 20);
}

TEST(NodeFlags, TimesMustLeaveRoomForAHeartbeat) {
  NodeFlags flags;
  flags.election_timeout_ms = {300, 600};
  flags.heartbeat_ms = 299;
  EXPECT_EQ(FindFlagConflict(flags), "");
  flags.heartbeat_ms = 300;
  EXPECT_THAT(FindFlagConflict(flags), HasSubstr("--heartbeat-ms must be smaller"));
  flags.election_timeout_ms = {601, 600};
  EXPECT_THAT(FindFlagConflict(flags), HasSubstr("MIN must not be greater than MAX"));
}

TEST(NodeFlags, ANewClusterBeginsWithDataAndJoinsNoOther) {
  NodeFlags flags;
  CLI::App app;
  AddStorageFlags(&app, &flags);
  app.parse("--force-new-cluster");
  EXPECT_THAT(FindFlagConflict(flags), HasSubstr("--force-new-cluster needs --data-dir"));
  flags.data_dir = "data";
  EXPECT_EQ(FindFlagConflict(flags), "");
  flags.join = "deadbeef";
  EXPECT_THAT(FindFlagConflict(flags), HasSubstr("--force-new-cluster and --join contradict"));
}

}  // namespace
}  // namespace tidemark::flags
