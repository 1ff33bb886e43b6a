// Starts one of several real nodes on an older copy of its data directory.
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "cluster/node_program.h"
#include "cluster/process.h"
#include "cluster/real_world.h"
#include "cluster/temp_dir.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/crash/test_client.h"

namespace tidemark::crash {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

constexpr Duration kRollbackTimeout = Duration::Millis(60'000);

class RolledBackTest : public ::testing::Test {
 protected:
  RolledBackTest()
      : dir_(*cluster::TempDir::Create()),
        program_(*FindNodeProgram("")),
        world_(Options()),
        dialogue_(&world_, kRollbackTimeout) {}

  std::string Data(const std::string& name) const { return dir_.path() + "/data/" + name; }
  cluster::WorldOptions Options() const {
    cluster::WorldOptions options;
    options.node_names = {"n1", "n2", "n3"};
    options.command = {program_};
    options.data_dir = dir_.path() + "/data";
    return options;
  }
  // Puts back an older copy of n3's directory. In the meantime n3 has acknowledged entries and
  // registered a writer, so the rollback is detected no matter which node leads.
  void PutN3Back() {
    ASSERT_TRUE(world_.StartAndInit({"n1", "n2", "n3"}).ok());
    ASSERT_EQ(TypeOf(*dialogue_.Ask("n1", WriteBody("x", "0"))), "write_ok");
    ASSERT_TRUE(world_.Kill("n3").ok());
    fs::copy(Data("n3"), dir_.path() + "/old", fs::copy_options::recursive);
    Start({});
    for (const char* value : {"1", "2", "3"}) {
      ASSERT_EQ(TypeOf(*dialogue_.Ask("n3", WriteBody("x", value))), "write_ok");
    }
    ASSERT_TRUE(world_.Kill("n3").ok());
    fs::remove_all(Data("n3"));
    fs::copy(dir_.path() + "/old", Data("n3"), fs::copy_options::recursive);
  }
  void Start(const std::vector<std::string>& args) {
    ASSERT_TRUE(world_.Start("n3", args).ok());
    ASSERT_TRUE(world_.Init("n3").ok());
  }
  bool N3Learns() {
    for (int tries = 0; tries < 600; ++tries) {
      const auto status = dialogue_.Ask("n3", StatusBody());
      const json::Json* unlisted = status.ok() ? status->Find("unlisted") : nullptr;
      if (unlisted != nullptr && unlisted->is_bool() && unlisted->bool_value()) return true;
      dialogue_.PollFor(Duration::Millis(50));
    }
    return false;
  }

  cluster::TempDir dir_;
  std::string program_;
  cluster::RealWorld world_;
  TestClient dialogue_;
};

TEST_F(RolledBackTest, StopsWithAStatusOfItsOwnAndStartsNoMore) {
  PutN3Back();
  Start({});
  const auto ended = dialogue_.AwaitExit("n3");
  ASSERT_TRUE(ended.ok()) << ended.status();
  EXPECT_EQ(*ended, (cluster::ExitStatus{7, 0}));
  EXPECT_EQ(TypeOf(*dialogue_.Ask("n1", WriteBody("x", "4"))), "write_ok") << "two go on";

  ASSERT_TRUE(world_.Start("n3", {}).ok());
  EXPECT_FALSE(world_.Init("n3").ok());
  const auto again = dialogue_.AwaitExit("n3");
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(*again, (cluster::ExitStatus{7, 0}));

  Start({"--on-rollback", "rejoin"});
  EXPECT_TRUE(N3Learns());
  EXPECT_TRUE(fs::exists(Data("n3.rolled-back") + "/identity"));
  EXPECT_TRUE(fs::exists(Data("n3") + "/identity"));
}

TEST_F(RolledBackTest, BeginsAnewWhereItIsFoundOut) {
  PutN3Back();
  Start({"--on-rollback", "rejoin"});
  EXPECT_TRUE(N3Learns());
  EXPECT_TRUE(fs::exists(Data("n3.rolled-back") + "/identity"));
  EXPECT_EQ(TypeOf(*dialogue_.Ask("n3", WriteBody("x", "4"))), "write_ok");
}

}  // namespace
}  // namespace tidemark::crash
