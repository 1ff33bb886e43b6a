#include "node/host/local_node.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/host/exit_status.h"
#include "node/kv/commands/command_bytes.h"
#include "node/storage/testing/simulated_file_system.h"

namespace tidemark::host {
namespace {

using ::testing::HasSubstr;

// Starts nodes on a disk in memory, and is their front end.
class LocalNodeTest : public ::testing::Test, public FrontEnd {
 protected:
  void Emit(const server::Event& /*event*/) override {}
  void Log(logging::Level /*level*/, std::string text) override { log_ += text + '\n'; }
  void Send(server::PeerMessage message) override { sent_.push_back(std::move(message)); }
  void SendReply(protocol::Reply&& reply) override {
    if (aborts_) std::abort();
    answers_.push_back(std::move(reply.body));
  }
  void AdoptLimits(const Limits& limits) override { limits_ = limits; }

  absl::Status Start(std::vector<NodeId> node_ids = {"n1"}) {
    node_.reset();
    auto start = std::make_unique<NodeStarter>(
        files_, start_options_, storage::DirectoryOwner{"n1", std::move(node_ids)}, nullptr);
    auto opened = start->Open();
    if (!opened.ok()) return opened.status();
    node_ = std::make_unique<LocalNode>(server::Options(), std::move(start), *std::move(opened),
                                        disk_workers::RunMode::kInline, now_, this);
    node_->Start(now_);
    return node_->status();
  }
  void Give(server::Input input) { node_->Step(now_, std::span(&input, 1)); }
  // Runs until the node has answered; null: it has ended.
  const protocol::ReplyBody* Ask(protocol::RequestBody body) {
    answers_.clear();
    Give(protocol::ClientRequest{{"c1", 1, false}, std::move(body), {}});
    while (answers_.empty() && node_->status().ok()) {
      now_ = node_->deadline();
      Give(server::DeadlinePassed{});
    }
    return answers_.empty() ? nullptr : &answers_.front();
  }
  const protocol::ReplyBody* Write() {
    return Ask(protocol::WriteRequest{protocol::Write{"\"x\"", "7"}});
  }
  void Hear(raft::Body body) {
    Give(server::PeerMessage{{kLeader, node_->server().raft().self(), kCluster}, std::move(body)});
  }
  // Starts the node, and n2 sends it the first entry of cluster c1, whose members are n1 to n3.
  void StartAsFollower() {
    ASSERT_EQ(Start({"n1", "n2", "n3"}), absl::OkStatus());
    raft::ConfigurationEntry first;
    first.configuration = {kCluster,
                           {node_->server().raft().self(), kLeader, Member{"n3", Incarnation(33)}}};
    raft::AppendEntries append;
    append.term = Term(1);
    append.entries = {
        std::make_shared<const raft::Entry>(raft::Entry{{Term(1), Index(1)}, std::move(first)})};
    append.round = 1;
    append.boot_id = raft::BootId(2);
    Hear(std::move(append));
  }
  // n2 sends it an entry with this body after the last one, and says that it is committed.
  void TakeCommitted(decltype(raft::Entry::body) body) {
    const raft::LogPosition last = node_->server().raft().log().last_position();
    raft::AppendEntries append;
    append.term = Term(1);
    append.prev = last;
    append.entries = {std::make_shared<const raft::Entry>(
        raft::Entry{{Term(1), last.index.Next()}, std::move(body)})};
    append.commit_index = last.index.Next();
    append.round = 2;
    append.boot_id = raft::BootId(2);
    Hear(std::move(append));
  }
  // Starts the node as a follower, and then again with --join for the same cluster.
  void RestartToJoin(const std::string& directory) {
    files_ = storage::PosixFileSystem();  // which moves directories
    start_options_.directory = ::testing::TempDir() + directory;
    std::filesystem::remove_all(start_options_.directory);
    StartAsFollower();
    start_options_.cluster_to_join = kCluster;
    ASSERT_EQ(Start({"n1", "n2", "n3"}), absl::OkStatus());
  }
  // n2 sends it a configuration without this node, and says that it is committed.
  void TakeRemoval() {
    raft::ConfigurationEntry without;
    without.configuration = {kCluster, {kLeader}};
    without.configuration.removed = {{node_->server().raft().self()}};
    TakeCommitted(std::move(without));
  }
  // A new cluster is forced on the node, and takes a write.
  void ExpectOfUseAgain() {
    start_options_.force_new_cluster = kCluster;
    ASSERT_EQ(Start({"n1", "n2", "n3"}), absl::OkStatus());
    ASSERT_NE(Write(), nullptr);
    EXPECT_TRUE(std::holds_alternative<protocol::WriteOk>(answers_.front()));
  }
  // Adds a record to the directory of the node, which ends.
  void Record(server::Record record, std::vector<NodeId> node_ids = {"n1"}) {
    node_.reset();
    auto opened = storage::OpenNodeStorage(files_, start_options_.directory,
                                           {"n1", std::move(node_ids)}, {}, {});
    ASSERT_TRUE(opened.ok()) << opened.status();
    opened->log->Append({std::move(record)});
    ASSERT_EQ(opened->log->Sync(), absl::OkStatus());
  }
  Incarnation incarnation() const { return node_->server().raft().identity().self.incarnation; }

  static inline const Member kLeader{"n2", Incarnation(22)};
  static constexpr ClusterId kCluster{0xc1};
  // A leader says that this node had an entry which it lacks.
  static constexpr server::RollbackRecord kMark{{Term(2), Index(9)}};

  storage::SimulatedFileSystem simulated_;
  storage::FileSystem* files_ = &simulated_;
  StartOptions start_options_{.directory = "data"};
  Time now_;
  bool aborts_ = false;  // at the next reply
  std::unique_ptr<LocalNode> node_;
  std::string log_;
  std::vector<server::PeerMessage> sent_;
  std::vector<protocol::ReplyBody> answers_;
  std::optional<Limits> limits_;
};

TEST_F(LocalNodeTest, RemembersWhatItHasAnswered) {
  ASSERT_EQ(Start(), absl::OkStatus());
  ASSERT_NE(Write(), nullptr);
  EXPECT_TRUE(std::holds_alternative<protocol::WriteOk>(answers_.front()));
  EXPECT_EQ(limits_, Limits());
  const Incarnation first = incarnation();

  ASSERT_EQ(Start(), absl::OkStatus());
  EXPECT_EQ(incarnation(), first);
  const auto* read = std::get_if<protocol::ReadOk>(Ask(protocol::ReadRequest{"\"x\""}));
  ASSERT_NE(read, nullptr);
  EXPECT_EQ(read->value, "7");
}

TEST_F(LocalNodeTest, AnAbortInAnyThreadsStepSavesTheRecording) {
  const std::string folder = ::testing::TempDir() + "/aborted/";
  std::filesystem::remove_all(folder);
  std::filesystem::create_directories(folder);
  start_options_.recording.path = folder + "n1";
  ASSERT_EQ(Start(), absl::OkStatus());
  aborts_ = true;
  EXPECT_DEATH(std::thread([this] { Ask(protocol::EchoRequest{"\"the fatal one\""}); }).join(), "");
  std::ostringstream recorded;
  for (const auto& file : std::filesystem::directory_iterator(folder)) {
    recorded << std::ifstream(file.path()).rdbuf();
  }
  EXPECT_THAT(recorded.str(), HasSubstr("the fatal one"));
}

TEST_F(LocalNodeTest, GoesOnWhenItCannotBeRecorded) {
  start_options_.recording.path = "/dev/null/recording";
  ASSERT_EQ(Start(), absl::OkStatus());
  EXPECT_THAT(log_, HasSubstr("n1 goes on without recording: "));
  log_.clear();
  ASSERT_NE(Write(), nullptr);
  EXPECT_TRUE(std::holds_alternative<protocol::WriteOk>(answers_.front()));
  EXPECT_THAT(log_, ::testing::Not(HasSubstr("recording")));
}

TEST_F(LocalNodeTest, WithoutADirectoryIsAnotherIncarnationEachTime) {
  start_options_.directory.clear();
  ASSERT_EQ(Start(), absl::OkStatus());
  EXPECT_THAT(log_, HasSubstr("keeps its data only in memory"));
  ASSERT_NE(Write(), nullptr);
  EXPECT_TRUE(std::holds_alternative<protocol::WriteOk>(answers_.front()));
}

TEST_F(LocalNodeTest, DoesNotStartInAnotherCluster) {
  ASSERT_EQ(Start(), absl::OkStatus());
  const absl::Status refused = Start({"n1", "n2"});
  EXPECT_TRUE(storage::IsOtherClusterError(refused)) << refused;
  EXPECT_EQ(ExitStatusOf(refused), kExitStorage);
  EXPECT_THAT(std::string(refused.message()),
              HasSubstr("n1 cannot start: data/n1 contains the data"));
}

TEST_F(LocalNodeTest, DoesNotStartOnADirectoryThatIsInUse) {
  ASSERT_EQ(Start(), absl::OkStatus());
  NodeStarter second(files_, start_options_, {"n1", {"n1"}}, nullptr);
  EXPECT_EQ(ExitStatusOf(second.Open().status()), kExitStorage);
}

TEST_F(LocalNodeTest, ForcesANewClusterOnceItIsSaidInPlaceOfWhich) {
  ASSERT_EQ(Start(), absl::OkStatus());
  ASSERT_NE(Write(), nullptr);
  const ClusterId cluster = node_->server().raft().log().configuration()->cluster;

  start_options_.force_new_cluster = ClusterId();
  const absl::Status unnamed = Start();
  EXPECT_EQ(ExitStatusOf(unnamed), kExitUsage) << unnamed;

  start_options_.force_new_cluster = cluster;
  ASSERT_EQ(Start(), absl::OkStatus());
  EXPECT_THAT(log_, HasSubstr("forced a new cluster"));
  EXPECT_NE(node_->server().raft().log().configuration()->cluster, cluster);
}

// Its log says that it was removed.
TEST_F(LocalNodeTest, ForcesANewClusterOnANodeThatWasRemoved) {
  StartAsFollower();
  raft::ConfigurationEntry without;
  without.configuration = {kCluster, {kLeader}};
  without.configuration.removed = {{node_->server().raft().self()}};
  TakeCommitted(std::move(without));
  ASSERT_TRUE(node_->server().raft().removal_index());
  const Incarnation removed = incarnation();
  ExpectOfUseAgain();
  EXPECT_NE(incarnation(), removed);
}

// Its log has a registration of its writer that its disk has forgotten.
TEST_F(LocalNodeTest, ForcesANewClusterOnANodeThatHasGoneBack) {
  StartAsFollower();
  const Member self = node_->server().raft().self();
  TakeCommitted(
      kv::EncodeCommand({{}, protocol::RegisterWriter{self.id, self.incarnation.value(), 5, 7}}));
  ASSERT_EQ(ExitStatusOf(node_->status()), kExitRolledBack);
  ExpectOfUseAgain();
}

// Whoever follows the advice for a node under quarantine deletes the only data.
TEST_F(LocalNodeTest, IsNotUnderQuarantineWhenANewClusterIsForced) {
  StartAsFollower();
  Record(server::QuarantineRecord{Index(1)}, {"n1", "n2", "n3"});
  ASSERT_EQ(Start({"n1", "n2", "n3"}), absl::OkStatus());
  EXPECT_THAT(log_, HasSubstr("n1 is under quarantine"));
  log_.clear();
  ExpectOfUseAgain();
  EXPECT_THAT(log_, HasSubstr("forced a new cluster"));
  EXPECT_THAT(log_, ::testing::Not(HasSubstr("under quarantine")));
}

TEST_F(LocalNodeTest, DoesNotStartOnADirectoryThatHasGoneBack) {
  files_ = storage::PosixFileSystem();  // which moves directories
  start_options_.directory = ::testing::TempDir() + "/rolled-back";
  std::filesystem::remove_all(start_options_.directory);
  ASSERT_EQ(Start(), absl::OkStatus());
  const Incarnation first = incarnation();
  Record(kMark);
  const absl::Status refused = Start();
  EXPECT_EQ(ExitStatusOf(refused), kExitRolledBack);
  EXPECT_THAT(std::string(refused.message()), HasSubstr("lacks entry 9 of term 2"));

  start_options_.rejoin_on_rollback = true;
  ASSERT_EQ(Start(), absl::OkStatus());
  EXPECT_NE(incarnation(), first);
  const std::string aside = start_options_.directory + "/n1.rolled-back";
  EXPECT_TRUE(files_->Exists(aside + "/identity"));
  EXPECT_THAT(log_, HasSubstr("it was moved to " + aside));

  Record(kMark);
  ASSERT_EQ(Start(), absl::OkStatus());
  EXPECT_TRUE(files_->Exists(aside + "/identity")) << "the first copy stays";
  EXPECT_TRUE(files_->Exists(aside + "-2/identity"));
}

// n1 has founded its cluster alone, and is still started as it was then.
TEST_F(LocalNodeTest, FoundsNoSecondClusterAfterItHasMovedItsDirectoryAside) {
  files_ = storage::PosixFileSystem();  // which moves directories
  start_options_.rejoin_on_rollback = true;
  for (const bool crashes : {false, true}) {
    const std::string directory = start_options_.directory = ::testing::TempDir() + "/founder";
    std::filesystem::remove_all(directory);
    ASSERT_EQ(Start(), absl::OkStatus());
    ASSERT_TRUE(node_->server().raft().cluster());
    Record(kMark);
    // The crash comes before there is a new directory.
    if (crashes) std::filesystem::rename(directory + "/n1", directory + "/n1.rolled-back");
    for (int start = 0; start < 2; ++start) {
      log_.clear();
      ASSERT_EQ(Start(), absl::OkStatus());
      EXPECT_TRUE(std::holds_alternative<protocol::Error>(*Write()));
      EXPECT_FALSE(node_->server().raft().cluster());
      EXPECT_THAT(log_, HasSubstr("n1 does not bootstrap a cluster"));
      std::filesystem::remove_all(directory + "/n1.rolled-back");  // as the log advises
    }
  }
}

TEST_F(LocalNodeTest, FoundsNoClusterAfterItHasBegunAnewToJoinOne) {
  files_ = storage::PosixFileSystem();  // which moves directories
  start_options_.directory = ::testing::TempDir() + "/joiner";
  std::filesystem::remove_all(start_options_.directory);
  StartAsFollower();
  node_.reset();
  start_options_.cluster_to_join = ClusterId(0xc2);
  NodeStarter joins(files_, start_options_, {"n1", {"n1"}, /*node_ids_may_differ=*/true}, nullptr);
  ASSERT_EQ(joins.Open().status(), absl::OkStatus());
  start_options_.cluster_to_join.reset();
  ASSERT_EQ(Start(), absl::OkStatus());
  EXPECT_FALSE(node_->server().raft().cluster());
}

// Its leader says that it once had entry 9.
TEST_F(LocalNodeTest, BeginsAnewWhenItLearnsThatItsDirectoryWasRolledBack) {
  files_ = storage::PosixFileSystem();  // which moves directories
  start_options_.directory = ::testing::TempDir() + "/rolled-back";
  start_options_.rejoin_on_rollback = true;
  std::filesystem::remove_all(start_options_.directory);
  StartAsFollower();
  const Incarnation first = incarnation();
  Hear(raft::RollbackNotice{Term(1), 1, {Term(1), Index(9)}, raft::BootId(2)});

  EXPECT_EQ(node_->status(), absl::OkStatus());
  EXPECT_NE(incarnation(), first);
  EXPECT_THAT(log_, HasSubstr("it was moved to " + start_options_.directory + "/n1.rolled-back"));
}

TEST_F(LocalNodeTest, JoinsAnotherClusterWithoutItsData) {
  files_ = storage::PosixFileSystem();  // which moves directories
  start_options_.directory = ::testing::TempDir() + "/joins";
  std::filesystem::remove_all(start_options_.directory);
  StartAsFollower();
  const Incarnation first = incarnation();
  start_options_.cluster_to_join = kCluster;
  ASSERT_EQ(Start({"n1", "n2", "n3"}), absl::OkStatus());
  EXPECT_EQ(incarnation(), first) << "its data is that of this cluster";

  start_options_.cluster_to_join = ClusterId(0xc2);
  ASSERT_EQ(Start({"n1", "n2", "n3"}), absl::OkStatus());
  EXPECT_NE(incarnation(), first);
  EXPECT_TRUE(node_->server().raft().log().empty());
  const std::string aside = start_options_.directory + "/n1.former";
  EXPECT_TRUE(files_->Exists(aside + "/identity"));
  EXPECT_THAT(
      log_, HasSubstr("its directory belongs to cluster 000000c1. The data was moved to " + aside));
}

// The entry that it lacks is of a cluster that does not exist any more.
TEST_F(LocalNodeTest, JoinsAnotherClusterWithoutDataThatWasRolledBack) {
  files_ = storage::PosixFileSystem();  // which moves directories
  start_options_.directory = ::testing::TempDir() + "/joins-rolled-back";
  std::filesystem::remove_all(start_options_.directory);
  StartAsFollower();
  Record(kMark, {"n1", "n2", "n3"});
  start_options_.cluster_to_join = kCluster;
  EXPECT_EQ(ExitStatusOf(Start({"n1", "n2", "n3"})), kExitRolledBack);

  start_options_.cluster_to_join = ClusterId(0xc2);
  ASSERT_EQ(Start({"n1", "n2", "n3"}), absl::OkStatus());
  EXPECT_TRUE(node_->server().raft().log().empty());
  EXPECT_TRUE(files_->Exists(start_options_.directory + "/n1.former/identity"));
}

// The cluster would refuse it as the one that was removed.
TEST_F(LocalNodeTest, JoinsTheClusterThatRemovedItWithoutItsData) {
  files_ = storage::PosixFileSystem();  // which moves directories
  start_options_.directory = ::testing::TempDir() + "/joins-again";
  std::filesystem::remove_all(start_options_.directory);
  StartAsFollower();
  const Incarnation first = incarnation();
  TakeRemoval();
  start_options_.cluster_to_join = kCluster;
  ASSERT_EQ(Start({"n1", "n2", "n3"}), absl::OkStatus());
  EXPECT_NE(incarnation(), first);
  EXPECT_THAT(log_, HasSubstr("it was removed from cluster 000000c1"));
}

// Its directory does not say so when it starts.
TEST_F(LocalNodeTest, JoinsWithoutItsDataWhenItIsToldThatItWasRemovedWhileItWasDown) {
  RestartToJoin("/told-late");
  const Incarnation first = incarnation();
  Hear(raft::RemovalNotice{Index(8)});

  EXPECT_EQ(node_->status(), absl::OkStatus());
  EXPECT_NE(incarnation(), first);
  EXPECT_TRUE(files_->Exists(start_options_.directory + "/n1.former/identity"));
  EXPECT_THAT(log_, HasSubstr("it was removed from cluster 000000c1"));
}

TEST_F(LocalNodeTest, JoinsWithoutItsDataWhenItFindsItsRemovalWhileItCatchesUp) {
  RestartToJoin("/found-late");
  const Incarnation first = incarnation();
  Hear(raft::AppendEntries{.term = Term(1),
                           .prev = node_->server().raft().log().last_position(),
                           .commit_index = Index(2),
                           .round = 2,
                           .boot_id = raft::BootId(2)});
  TakeRemoval();
  EXPECT_NE(incarnation(), first);
}

// A new leader does not know what is committed until its no-op is.
TEST_F(LocalNodeTest, JoinsWithoutItsDataAlthoughANewLeaderDidNotKnowOfItsRemoval) {
  RestartToJoin("/new-leader");
  const Incarnation first = incarnation();
  Hear(raft::AppendEntries{.term = Term(2),
                           .prev = node_->server().raft().log().last_position(),
                           .commit_index = Index(1),
                           .round = 1,
                           .boot_id = raft::BootId(2)});
  Hear(raft::RemovalNotice{Index(8)});
  EXPECT_NE(incarnation(), first);
}

// The flag is still there from the day on which it joined. An empty node would be sent all data
// again, although the operator has just removed it.
TEST_F(LocalNodeTest, StaysRemovedIfItIsRemovedWhileItFollows) {
  RestartToJoin("/removed-later");
  const Incarnation first = incarnation();
  TakeCommitted(raft::NoOp{});
  TakeRemoval();
  EXPECT_EQ(incarnation(), first);
  EXPECT_TRUE(node_->server().raft().removal_index());
}

// The flag may have been right before a new cluster was forced on this node.
TEST_F(LocalNodeTest, KeepsTheDataOfAClusterThatHasNoOtherVoter) {
  ASSERT_EQ(Start(), absl::OkStatus());
  ASSERT_NE(Write(), nullptr);
  start_options_.cluster_to_join = ClusterId(0xc2);
  const absl::Status refused = Start();
  EXPECT_EQ(ExitStatusOf(refused), kExitStorage) << refused;
  EXPECT_THAT(std::string(refused.message()), HasSubstr("of which it is the only voter"));
}

TEST_F(LocalNodeTest, KeepsTheDataOfAClusterWhoseOtherMembersAreLearners) {
  StartAsFollower();
  raft::ConfigurationEntry others_learn;
  others_learn.configuration = {
      kCluster,
      {node_->server().raft().self(), raft::ConfiguredMember(kLeader, MemberRole::kLearner)}};
  TakeCommitted(std::move(others_learn));
  start_options_.cluster_to_join = ClusterId(0xc2);
  EXPECT_THAT(std::string(Start({"n1", "n2", "n3"}).message()), HasSubstr("the only voter"));
}

// Otherwise somebody who sees identities could compute the secret.
TEST(NodeStartTest, DrawsTheSecretFromTheEntropyItself) {
  NodeStarter start(storage::PosixFileSystem(), {}, {"n1", {"n1"}}, [] { return uint64_t{42}; });
  EXPECT_EQ(start.GenerateStartParameters(Incarnation(1)).secret, 42u);
}

TEST(ProblemWithLearnersTest, NamesWhoIsUnknownAndWhoIsMissing) {
  EXPECT_EQ(ProblemWithLearners({}, {"n1"}), "");
  EXPECT_EQ(ProblemWithLearners({"n2"}, {"n1", "n2"}), "");
  EXPECT_THAT(ProblemWithLearners({"n3"}, {"n1", "n2"}), HasSubstr("names n3"));
  EXPECT_THAT(ProblemWithLearners({"n1", "n2"}, {"n1", "n2"}), HasSubstr("no node that votes"));
}

TEST_F(LocalNodeTest, EndsWhereItsDiskFails) {
  ASSERT_EQ(Start(), absl::OkStatus());
  simulated_.FailNext();
  EXPECT_EQ(Write(), nullptr) << "nothing is acknowledged";
  EXPECT_EQ(ExitStatusOf(node_->status()), kExitDiskFailed);
  EXPECT_THAT(std::string(node_->status().message()), HasSubstr("n1 stops: "));
}

// The start applies most of this log while it reads it.
TEST_F(LocalNodeTest, KeepsTheChangesOfALongLogOverARestart) {
  start_options_.storage.resident_log_bytes = 1'000;
  ASSERT_EQ(Start(), absl::OkStatus());
  for (int i = 0; i < 100; ++i) ASSERT_NE(Write(), nullptr);
  const protocol::ChangesRequest all{{.from_start = true}};
  const protocol::ChangePage before = std::get<protocol::ChangesOk>(*Ask(all)).page;
  ASSERT_EQ(before.changes.size(), 100u);
  ASSERT_EQ(Start(), absl::OkStatus());
  ASSERT_GT(node_->server().raft().log().base().index, Index(50));
  const auto* const after = std::get_if<protocol::ChangesOk>(Ask(all));
  ASSERT_NE(after, nullptr);
  EXPECT_EQ(after->page.changes, before.changes);

  start_options_.storage.change_history_bytes = 1'024;
  ASSERT_EQ(Start(), absl::OkStatus());
  EXPECT_EQ(std::get<protocol::Error>(*Ask(all)).reason, protocol::Reason::kCompacted);
}

// Ticks take all the room that they can get, and each start begins a term.
TEST_F(LocalNodeTest, ServesReadsAfterRestartsOnAFullDisk) {
  ASSERT_EQ(Start(), absl::OkStatus());
  ASSERT_NE(Ask(protocol::WriteRequest{protocol::Write{"1", "7", {}, 3'600'000}}), nullptr);
  simulated_.set_capacity_bytes(0);
  for (const size_t bytes : {500'000, 20'000, 1'000, 1}) {
    const protocol::WriteRequest write{protocol::Write{"2", std::string(bytes, '7')}};
    while (std::holds_alternative<protocol::WriteOk>(*Ask(write))) continue;
    ASSERT_EQ(std::get<protocol::Error>(answers_.front()).reason, protocol::Reason::kNoRoom);
  }
  for (int start = 0; start < 5; ++start) {
    for (const Time end = now_ + Duration::Millis(10'000); now_ < end;) {
      now_ = std::min(node_->deadline(), end);
      Give(server::DeadlinePassed{});
    }
    ASSERT_EQ(Start(), absl::OkStatus());
    EXPECT_TRUE(std::holds_alternative<protocol::ReadOk>(*Ask(protocol::ReadRequest{"1"})))
        << start;
  }
}

TEST_F(LocalNodeTest, DoesNotStartWhereItsSegmentsAreTooSmallForTheCluster) {
  ASSERT_EQ(Start(), absl::OkStatus());
  ASSERT_NE(Write(), nullptr);
  start_options_.storage.segment_bytes = Limits().line_bytes;
  const absl::Status refused = Start();
  EXPECT_EQ(ExitStatusOf(refused), kExitStorage) << refused;
  EXPECT_EQ(node_, nullptr) << "it has not begun";
}

TEST_F(LocalNodeTest, EndsWhenItLearnsThatItsSegmentsAreTooSmallForTheCluster) {
  start_options_.storage.segment_bytes = Limits().line_bytes;
  const absl::Status ended = Start();
  ASSERT_NE(ended, absl::OkStatus());
  EXPECT_EQ(ExitStatusOf(ended), kExitStorage) << ended;
  EXPECT_THAT(std::string(ended.message()), HasSubstr("n1 stops: "));
}

}  // namespace
}  // namespace tidemark::host
