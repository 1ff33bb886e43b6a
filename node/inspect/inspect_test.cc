#include <sys/stat.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/inspect/check.h"
#include "node/inspect/dump.h"
#include "node/inspect/node_directories.h"
#include "node/kv/commands/command_bytes.h"
#include "node/kv/state_machine.h"
#include "node/raft/types.h"
#include "node/server/peer_messages.h"
#include "node/server/records.h"
#include "node/storage/files/file_system.h"
#include "node/storage/node_storage.h"
#include "node/storage/testing/simulated_file_system.h"
#include "node/wire/disk/state_codec.h"
#include "protocol/command.h"

namespace tidemark::inspect {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::Optional;
using testing::StartsWith;

constexpr char kNode[] = "data/n1";
constexpr char kLog[] = "data/n1/log-0000000000000001";
constexpr char kSnapshot[] = "data/n1/snapshot-0000000000000003-0000000000000002";

const raft::Configuration kConfiguration{
    ClusterId(0xc1), {Member{"n1", Incarnation(0xa1)}, Member{"n2", Incarnation(0xa2)}}};
const protocol::Command kOpening{{0, 0, 0}, protocol::RegisterWriter{"n1", 0xa1, 1}};
const protocol::Command kWrite{{2, 1, 1}, protocol::Write{"\"k\"", "[1,2]"}};

server::Record EntryAt(uint64_t index, decltype(raft::Entry::body) body) {
  return std::make_shared<raft::Entry>(raft::Entry{{Term(2), Index(index)}, std::move(body)});
}

server::Record CommandAt(uint64_t index, const protocol::Command& command) {
  return EntryAt(index, kv::EncodeCommand(command));
}

// The encoded state after entry 3, which is `last`.
std::string State(const protocol::Command& last) {
  kv::StateMachine machine;
  machine.BeginTerm(1, 2, 7);
  machine.Configure(1, 0xc1, Limits());
  machine.Apply(2, kOpening);
  machine.Apply(3, last);
  std::string bytes;
  std::vector<kv::StatePart> parts;
  machine.BeginSnapshot();
  for (bool more = true; more;) {
    more = machine.NextSnapshotParts(1'000, &parts);
    for (const kv::StatePart& part : parts) wire::AppendStatePart(part, &bytes);
  }
  return bytes;
}

class Inspect : public testing::Test {
 protected:
  storage::NodeStorage OpenNode(const std::string& id) {
    absl::StatusOr<storage::NodeStorage> node = storage::OpenNodeStorage(
        &files_, "data", {id, {"n1", "n2"}}, Incarnation(0xa1), {.segment_bytes = 16'384});
    EXPECT_TRUE(node.ok()) << node.status();
    return *std::move(node);
  }

  // Creates a node with four entries, and perhaps with a snapshot of the first three.
  void MakeNode(bool with_snapshot) {
    storage::NodeStorage node = OpenNode("n1");
    node.log->Append({raft::HardState{Term(2), {"n2", Incarnation(0xa2)}},
                      EntryAt(1, raft::ConfigurationEntry{kConfiguration, raft::TermStamp(7)}),
                      server::WriterRegistrationRecord{1, 7}, CommandAt(2, kOpening),
                      CommandAt(3, kWrite), CommandAt(4, kWrite)});
    ASSERT_TRUE(node.log->Sync().ok());
    if (with_snapshot) TakeSnapshot(kWrite, &node);
  }

  // Of the first three entries, the last of which is `last`.
  void TakeSnapshot(const protocol::Command& last, storage::NodeStorage* node) {
    raft::Snapshot snapshot;
    snapshot.last_included = {Term(2), Index(3)};
    snapshot.configuration = kConfiguration;
    ASSERT_TRUE(node->snapshots->BeginSnapshot(snapshot).ok());
    ASSERT_TRUE(node->snapshots->AppendState(State(last)).ok());
    ASSERT_TRUE(node->snapshots->FinishSnapshot().ok());
  }

  void Flip(const std::string& path, size_t at) {
    std::string bytes = files_.ReadContents(path);
    ASSERT_LT(at, bytes.size());
    bytes[at] ^= 1;
    files_.SetContents(path, bytes);
  }

  CheckResult Check() {
    const uint64_t operations = files_.operation_count();
    CheckResult result = CheckNode(&files_, kNode);
    EXPECT_EQ(files_.operation_count(), operations) << "it has changed something";
    return result;
  }

  std::vector<std::string> Dump(bool keys = false) {
    std::vector<std::string> lines;
    const uint64_t operations = files_.operation_count();
    verdict_ = DumpNode(&files_, kNode, {.include_keys = keys},
                        [&](std::string_view line) { lines.emplace_back(line); });
    EXPECT_EQ(files_.operation_count(), operations) << "it has changed something";
    for (const std::string& line : lines) EXPECT_TRUE(json::ParseJson(line).ok()) << line;
    return lines;
  }

  // How many of the lines are entries of the log.
  static size_t Entries(const std::vector<std::string>& lines) {
    return static_cast<size_t>(std::ranges::count_if(
        lines, [](const auto& line) { return line.contains("\"entry\": "); }));
  }

  storage::SimulatedFileSystem files_;
  DirectoryStatus verdict_ = DirectoryStatus::kHealthy;
};

// --- Where nodes are ----------------------------------------------------------------------------

TEST_F(Inspect, FindsTheNodesOfADirectory) {
  OpenNode("n2");
  OpenNode("n1");
  ASSERT_TRUE(files_.MakeDirectories("data/something").ok());
  files_.SetContents("data/notes.txt", "bring milk");
  const FoundDirectories found = *FindNodeDirectories(files_, "data");
  EXPECT_THAT(found.paths, ElementsAre("data/n1", "data/n2"));
  EXPECT_THAT(found.warnings, ElementsAre(HasSubstr("data/notes.txt does not belong to a node"),
                                          HasSubstr("data/something")));
  EXPECT_THAT(FindNodeDirectories(files_, "data/n1")->paths, ElementsAre("data/n1"));
  EXPECT_TRUE(absl::IsNotFound(FindNodeDirectories(files_, "data/something").status()));
}

// A copy has no lock, and its identity may be lost.
TEST_F(Inspect, FindsWhatIsLeftOfANode) {
  OpenNode("n2");
  MakeNode(true);
  for (const char* name : {"identity", "lock"}) {
    ASSERT_TRUE(files_.Remove(Concat(kNode, "/", name)).ok());
  }
  EXPECT_THAT(FindNodeDirectories(files_, "data")->paths, ElementsAre("data/n1", "data/n2"));
  EXPECT_THAT(FindNodeDirectories(files_, kNode)->paths, ElementsAre(kNode));
  EXPECT_EQ(Check().status, DirectoryStatus::kDamaged);
}

// A file system that is mounted at --data-dir, as a user sees it who is not root.
class MountedFiles final : public storage::FileSystem {
 public:
  absl::StatusOr<std::vector<std::string>> List(const std::string& directory) const override {
    if (directory == "data") return std::vector<std::string>{"lost+found", "n1", "n2"};
    if (directory == "data/n1") return std::vector<std::string>{"identity"};
    return absl::PermissionDeniedError(directory);
  }
  bool Exists(const std::string& /*path*/) const override { return true; }
  absl::StatusOr<std::unique_ptr<storage::File>> Open(const std::string&, OpenMode) override {
    return No();
  }
  absl::Status MakeDirectories(const std::string&) override { return No(); }
  absl::Status SyncDirectory(const std::string&) override { return No(); }
  absl::Status Rename(const std::string&, const std::string&) override { return No(); }
  absl::Status Remove(const std::string&) override { return No(); }
  absl::StatusOr<std::unique_ptr<storage::DirectoryLock>> LockExclusive(
      const std::string&) override {
    return No();
  }
  absl::StatusOr<std::unique_ptr<storage::DirectoryLock>> LockShared(const std::string&) override {
    return No();
  }

 private:
  static absl::Status No() { return absl::UnimplementedError("not needed"); }
};

TEST(InspectMounted, LeavesLostAndFoundAlone) {
  const FoundDirectories found = *FindNodeDirectories(MountedFiles(), "data");
  EXPECT_THAT(found.paths, ElementsAre("data/n1", "data/n2"));
  EXPECT_THAT(found.warnings, ElementsAre(HasSubstr("data/lost+found may not be read")));
}

// --- Check --------------------------------------------------------------------------------------

// Each of these files can be anything that is not a file.
TEST(InspectOnDisk, FindsAllThatKeepsANodeFromStarting) {
  namespace fs = std::filesystem;
  const std::string dir = std::string(testing::TempDir()) + "/inspect_on_disk";
  fs::remove_all(dir);
  fs::create_directories(dir);
  storage::FileSystem* const files = storage::PosixFileSystem();
  const auto start = [&] {
    return storage::OpenNodeStorage(files, dir, {"n1", {"n1"}}, Incarnation(1),
                                    {.segment_bytes = 16'384})
        .status();
  };
  ASSERT_EQ(start(), absl::OkStatus());
  size_t refused = 0;
  for (const char* name : {"spare", "reserve", "snapshot.taking", "snapshot.receiving"}) {
    const std::string path = Concat(dir, "/n1/", name);
    for (const char* kind : {"directory", "pipe", "link"}) {
      SCOPED_TRACE(Concat(name, " is a ", kind));
      fs::remove_all(path);
      if (kind[0] == 'd') fs::create_directory(path);
      if (kind[0] == 'p') {
        ASSERT_EQ(mkfifo(path.c_str(), 0600), 0);
      }
      if (kind[0] == 'l') fs::create_symlink("/nowhere/file", path);
      const CheckResult checked = CheckNode(files, dir + "/n1");
      const absl::Status started = start();
      EXPECT_EQ(checked.problems.empty(), started.ok()) << started;
      refused += !started.ok();
    }
    fs::remove_all(path);
  }
  EXPECT_EQ(refused, 8u);
}

TEST_F(Inspect, SaysWhatANodeRemembers) {
  MakeNode(true);
  const CheckResult result = Check();
  EXPECT_EQ(result.status, DirectoryStatus::kHealthy);
  EXPECT_THAT(result.problems, IsEmpty());
  const std::string bytes = std::to_string(files_.ReadContents(kSnapshot).size());
  EXPECT_EQ(
      result.summary,
      "n1: incarnation 00000000000000a1, cluster 000000c1, last entry 4 of term 2, current term "
      "2, snapshot up to entry 3 (1 keys, " +
          bytes + " bytes), log of entries 1 to 4 in 1 segment");
}

// Operators choose the survivor of a cluster by this. A node that has voted or heard a heartbeat
// may have a newer term than another one, and an older log.
TEST_F(Inspect, TellsTheTermOfTheLastEntryFromTheCurrentOne) {
  MakeNode(false);
  {
    storage::NodeStorage node = OpenNode("n1");
    node.log->Append({raft::HardState{Term(3), {}}});
    ASSERT_TRUE(node.log->Sync().ok());
  }
  EXPECT_THAT(Check().summary, HasSubstr(", last entry 4 of term 2, current term 3, "));
}

TEST_F(Inspect, TakesTheLastEntryFromASnapshotThatReachesFurther) {
  {
    storage::NodeStorage node = OpenNode("n1");
    node.log->Append({raft::HardState{Term(3), {}}});
    ASSERT_TRUE(node.log->Sync().ok());
    TakeSnapshot(kWrite, &node);
  }
  EXPECT_THAT(Check().summary, HasSubstr(", last entry 3 of term 2, current term 3, "));
}

TEST_F(Inspect, SaysAndShowsThatAMemoryHasRolledBack) {
  MakeNode(false);
  {
    storage::NodeStorage node = OpenNode("n1");
    node.log->Append({server::RollbackRecord{{Term(2), Index(9)}}});
    ASSERT_TRUE(node.log->Sync().ok());
  }
  EXPECT_THAT(Check().summary, HasSubstr("it was rolled back and lacks entry 9 of term 2"));
  EXPECT_THAT(Dump(),
              testing::Contains(HasSubstr(R"("rolled_back": {"lost_term": 2, "lost_index": 9})")));
}

// The data of such a node is known to be wrong, so another survivor should be preferred.
TEST_F(Inspect, SaysThatANodeIsUnderQuarantine) {
  MakeNode(false);
  {
    storage::NodeStorage node = OpenNode("n1");
    node.log->Append({server::QuarantineRecord{Index(3)}});
    ASSERT_TRUE(node.log->Sync().ok());
  }
  EXPECT_THAT(Check().summary, HasSubstr("; it is under quarantine, because other nodes had "
                                         "another state or another committed entry at index 3"));
}

TEST_F(Inspect, SaysThatItsNodeWasRemoved) {
  MakeNode(false);
  {
    storage::NodeStorage node = OpenNode("n1");
    node.log->Append({server::RemovalRecord{Index(9)}});
    ASSERT_TRUE(node.log->Sync().ok());
  }
  EXPECT_THAT(Check().summary, HasSubstr("removed from its cluster, as entry 9 says"));
}

TEST_F(Inspect, SaysThatANewNodeRemembersNothing) {
  OpenNode("n1");
  EXPECT_EQ(Check().summary,
            "n1: incarnation 00000000000000a1, no cluster yet, no entry, current term 0, no "
            "snapshot, log "
            "empty behind entry 0 in 1 segment");
}

TEST_F(Inspect, SaysThatAFirstStartCameToNoEnd) {
  ASSERT_TRUE(files_.MakeDirectories(kNode).ok());
  ASSERT_TRUE(files_.LockExclusive("data/n1/lock").ok());
  const CheckResult result = Check();
  EXPECT_EQ(result.status, DirectoryStatus::kHealthy);
  EXPECT_THAT(result.summary, HasSubstr("no data"));
}

TEST_F(Inspect, SaysThatAnIdentityIsLost) {
  MakeNode(true);
  ASSERT_TRUE(files_.Remove("data/n1/identity").ok());
  EXPECT_EQ(Check().status, DirectoryStatus::kDamaged);
  const std::vector<std::string> lines = Dump();
  EXPECT_EQ(Entries(lines), 4u);
  EXPECT_THAT(lines.at(0), StartsWith(R"({"snapshot")"));
  EXPECT_THAT(lines.back(), StartsWith(R"({"problem": "data/n1/identity is damaged)"));
}

TEST_F(Inspect, SaysThatATailIsTorn) {
  {
    storage::NodeStorage node = OpenNode("n1");
    const protocol::Command large{{2, 1, 1}, protocol::Write{"\"k\"", std::string(3'000, '1')}};
    node.log->Append({EntryAt(1, raft::ConfigurationEntry{kConfiguration, raft::TermStamp(7)})});
    node.log->Append({CommandAt(2, large)});
    ASSERT_TRUE(node.log->Sync().ok());
  }
  std::string bytes = files_.ReadContents(kLog);
  bytes.replace(1'024, 512, 512, '\0');  // one sector was not written
  files_.SetContents(kLog, bytes);
  const CheckResult result = Check();
  EXPECT_EQ(result.status, DirectoryStatus::kHealthy);
  EXPECT_THAT(result.summary, HasSubstr("entries 1 to 1"));
  EXPECT_THAT(result.summary, HasSubstr("half-written bytes at its end"));
}

TEST_F(Inspect, WarnsOfADiskThatHasChangedWhatIsNotInUse) {
  MakeNode(true);
  Flip(kLog, files_.ReadContents(kLog).size() - 2'000);
  const CheckResult result = Check();
  EXPECT_EQ(result.status, DirectoryStatus::kHealthy);
  EXPECT_NE(result.summary, "");
  EXPECT_THAT(result.warnings,
              ElementsAre(StartsWith(std::string(kLog) + " had changed at byte ")));
}

TEST_F(Inspect, NamesAllThatIsDamaged) {
  MakeNode(true);
  Flip(kSnapshot, files_.ReadContents(kSnapshot).size() - 1);
  Flip(kLog, 600);
  const CheckResult result = Check();
  EXPECT_EQ(result.status, DirectoryStatus::kDamaged);
  EXPECT_EQ(result.summary, "");
  EXPECT_THAT(result.problems,
              ElementsAre(StartsWith(std::string(kSnapshot) + " is damaged at byte "),
                          StartsWith(std::string(kLog) + " is damaged at byte ")));
}

TEST_F(Inspect, DoesNotBlameTheLogForTheSnapshot) {
  MakeNode(true);
  Flip(kSnapshot, 30);
  EXPECT_THAT(Check().problems, ElementsAre(StartsWith(kSnapshot)));
}

TEST_F(Inspect, LeavesANodeThatRunsAlone) {
  const storage::NodeStorage running = OpenNode("n1");
  const CheckResult result = Check();
  EXPECT_EQ(result.status, DirectoryStatus::kInUse);
  EXPECT_EQ(result.problems.size(), 1u);
  Dump();
  EXPECT_EQ(verdict_, DirectoryStatus::kInUse);
}

TEST_F(Inspect, SaysWhatNoNodeHasPutThere) {
  MakeNode(true);
  files_.SetContents("data/n1/log-1.bak", "old");
  const CheckResult result = Check();
  EXPECT_EQ(result.status, DirectoryStatus::kHealthy);
  EXPECT_THAT(result.warnings,
              ElementsAre(StartsWith("data/n1/log-1.bak does not belong to a node")));
}

TEST_F(Inspect, SaysThatADirectoryIsNotCalledAsItsNodes) {
  MakeNode(true);
  ASSERT_TRUE(files_.MakeDirectories("data/backup").ok());
  const std::vector<std::string> names = *files_.List(kNode);
  for (const std::string& name : names) {
    files_.SetContents("data/backup/" + name, files_.ReadContents("data/n1/" + name));
  }
  CheckResult result = CheckNode(&files_, "data/backup");
  EXPECT_EQ(result.status, DirectoryStatus::kHealthy);
  EXPECT_THAT(result.summary, StartsWith("data/backup, of n1: incarnation "));
  EXPECT_THAT(result.warnings,
              ElementsAre("data/backup contains data of node n1, which does not use "
                          "it, because its directory is data/n1"));
  EXPECT_THAT(CheckNode(&files_, "data/n1/").warnings, IsEmpty());

  ASSERT_TRUE(files_.Remove("data/n1/identity").ok());
  result = CheckNode(&files_, "data/backup");
  EXPECT_THAT(result.warnings,
              ElementsAre(AllOf(HasSubstr("data/backup contains the data of node n1"),
                                HasSubstr("with the name n1: rename it"))));
}

TEST_F(Inspect, SaysThatANodeHasMovedItsDirectoryAside) {
  storage::Identity identity;
  identity.owner.id = "n1";
  for (const char* name :
       {"data/n1.rolled-back", "data/n1.rolled-back-2/", "data/n1.former", "n1.former-10"}) {
    EXPECT_THAT(
        MisnamedDirectoryWarning(files_, name, identity),
        Optional(AllOf(HasSubstr("moved it aside itself: delete it"), Not(HasSubstr("rename")))));
  }
  for (const char* name :
       {"data/n2.former", "data/n1.former-", "data/n1.former-old", "data/n1.x"}) {
    EXPECT_THAT(MisnamedDirectoryWarning(files_, name, identity), Optional(HasSubstr("rename it")));
  }
}

TEST_F(Inspect, SaysThatASnapshotIsOfAnotherCluster) {
  MakeNode(true);
  const std::string snapshot = files_.ReadContents(kSnapshot);
  files_ = storage::SimulatedFileSystem();
  {
    storage::NodeStorage node = OpenNode("n1");
    raft::Configuration other = kConfiguration;
    other.cluster = ClusterId(0xc2);
    node.log->Append({EntryAt(1, raft::ConfigurationEntry{other, raft::TermStamp(7), {}}),
                      CommandAt(2, kOpening), CommandAt(3, kWrite)});
    ASSERT_TRUE(node.log->Sync().ok());
  }
  files_.SetContents(kSnapshot, snapshot);
  const CheckResult result = Check();
  EXPECT_EQ(result.status, DirectoryStatus::kDamaged);
  EXPECT_THAT(result.problems,
              ElementsAre(HasSubstr("one of the two was put here from elsewhere")));
}

TEST_F(Inspect, LetsTheNodeStartThereafter) {
  MakeNode(true);
  Check();
  Dump();
  EXPECT_EQ(OpenNode("n1").recovered.log.size(), 4u);
}

// --- Dump ---------------------------------------------------------------------------------------

TEST_F(Inspect, ShowsWhoseMemoryItIs) {
  OpenNode("n1");
  EXPECT_EQ(Dump().at(0),
            R"({"identity": {"directory": "data/n1", "node_id": "n1", "node_ids": ["n1", "n2"], )"
            R"("incarnation": "00000000000000a1", "cluster": null}})");
  EXPECT_EQ(verdict_, DirectoryStatus::kHealthy);
}

TEST_F(Inspect, ShowsEachRecord) {
  MakeNode(false);
  std::vector<std::string> lines = Dump();
  ASSERT_GE(lines.size(), 7u);
  // Leave out the identity and the records that begin a segment.
  lines.erase(lines.begin(), lines.end() - 6);
  uint64_t offset = 0;
  std::vector<std::string> records;
  for (const std::string& line : lines) {
    const json::Json json = *json::ParseJson(line);
    EXPECT_EQ(json.Find("file")->string_value(), kLog);
    EXPECT_GT(*json.Find("offset")->AsUint64(), offset);
    offset = *json.Find("offset")->AsUint64();
    records.push_back(
        "{" + line.substr(line.find(std::to_string(offset)) + std::to_string(offset).size() + 2));
  }
  EXPECT_THAT(
      records,
      ElementsAre(
          R"({"hard_state": {"term": 2, "voted_for": {"node_id": "n2", "incarnation": "00000000000000a2"}}})",
          R"({"entry": {"term": 2, "index": 1, "configuration": {"cluster": "000000c1", "stamp": "00000007", )"
          R"("level": 1, "members": [{"node_id": "n1", "incarnation": "00000000000000a1", "role": "voter"}, )"
          R"({"node_id": "n2", "incarnation": "00000000000000a2", "role": "voter"}], "limits": {"max_line_bytes": 1048576, )"
          R"("max_key_bytes": 1048576, "max_value_bytes": 1048576, "max_answer_bytes": 2097152}}}})",
          R"({"writer_number": 1, "bits": "0000000000000007"})", testing::_, testing::_,
          AllOf(HasSubstr(R"("term": 2, "index": 4)"), HasSubstr(R"("value": [1, 2])"))));
}

// Whoever has to restore the data from this must not apply them once more.
TEST_F(Inspect, MarksTheEntriesThatTheSnapshotContains) {
  MakeNode(true);
  const auto expect_marked = [&] {
    for (const std::string& line : Dump()) {
      const json::Json json = *json::ParseJson(line);
      const json::Json* const entry = json.Find("entry");
      const bool contained = entry != nullptr && *entry->Find("index")->AsUint64() <= 3;
      EXPECT_EQ(json.Find("in_snapshot") != nullptr, contained) << line;
    }
  };
  expect_marked();
  Flip(kSnapshot, 30);  // Its name still says how far it goes.
  expect_marked();
}

TEST_F(Inspect, ShowsTheSnapshotAndItsKeysIfAsked) {
  MakeNode(true);
  const std::string line = Dump().at(1);
  EXPECT_THAT(line, StartsWith(std::string(R"({"snapshot": {"file": ")") + kSnapshot +
                               R"(", "term": 2, "index": 3, "bytes": )"));
  EXPECT_THAT(line,
              HasSubstr(R"("configuration": {"cluster": "000000c1", "level": 1, "members": [{)"));
  EXPECT_THAT(line, HasSubstr(R"("state": {"last_applied": 3, "cluster": "000000c1", )"
                              R"("limits": {"max_line_bytes": 1048576, "max_key_bytes": 1048576, )"
                              R"("max_value_bytes": 1048576, "max_answer_bytes": 2097152}, )"
                              R"("membership": {"changed_at": )"));
  EXPECT_THAT(line, HasSubstr(R"("terms": [{"term": 2, "first": 1, "stamp": "00000007"}], )"
                              R"("writers": 1, "outcomes": 1, "keys": 1, "hash": ")"));
  EXPECT_EQ(Dump(true).at(2), R"({"key": "k", "value": [1, 2]})");
  EXPECT_THAT(Dump(false).at(2), StartsWith(R"({"file": )"));
}

TEST_F(Inspect, ShowsWhatStandsBesideDamage) {
  MakeNode(true);
  Flip(kSnapshot, 30);
  const std::vector<std::string> lines = Dump();
  EXPECT_EQ(verdict_, DirectoryStatus::kDamaged);
  EXPECT_THAT(lines.at(0), StartsWith(R"({"identity")"));
  EXPECT_THAT(lines.at(1), StartsWith(std::string(R"({"problem": ")") + kSnapshot));
  EXPECT_THAT(lines.back(), HasSubstr(R"("index": 4)"));
}

// They may be all that is left of the data.
TEST_F(Inspect, ShowsTheKeysBeforeTheDamageInASnapshot) {
  protocol::Txn txn;
  for (int i = 1'000; i < 2'000; ++i) {
    const std::string value = Concat("\"", std::string(1'000, 'v'), "\"");
    txn.ops.push_back({protocol::TxnOp::Kind::kWrite, Concat("\"", i, "\""), value});
  }
  {
    storage::NodeStorage node = OpenNode("n1");
    TakeSnapshot({{2, 1, 1}, txn}, &node);
  }
  Flip(kSnapshot, files_.ReadContents(kSnapshot).size() - 100);  // in the last of four blocks
  const std::vector<std::string> lines = Dump(true);
  EXPECT_EQ(verdict_, DirectoryStatus::kDamaged);
  const auto problem = std::ranges::find_if(
      lines, [](const std::string& line) { return line.starts_with(R"({"problem")"); });
  ASSERT_NE(problem, lines.end());
  EXPECT_THAT(*problem, HasSubstr(kSnapshot));
  EXPECT_GT(problem - lines.begin(), 500);
  for (auto line = lines.begin() + 1; line != problem; ++line) {
    EXPECT_THAT(*line, StartsWith(R"({"key": "1)"));
  }
}

// Without a backup, this is all that is left of the data.
class InspectDamaged : public Inspect {
 protected:
  // Creates a log of three segments.
  InspectDamaged() {
    {
      storage::NodeStorage node = OpenNode("n1");
      for (uint64_t index = 1; index <= 40; ++index) {
        const protocol::Command command{{2, index, index},
                                        protocol::Write{"\"k\"", std::string(900, '1')}};
        node.log->Append({CommandAt(index, command)});
        EXPECT_TRUE(node.log->Sync().ok());
      }
    }
    for (const int number : {1, 2, 3}) {
      std::vector<std::string> lines = Dump();
      std::erase_if(lines,
                    [&](const std::string& line) { return !line.contains(Segment(number)); });
      entries_.push_back(Entries(lines));
      EXPECT_GT(entries_.back(), 5u);
    }
  }
  static std::string Segment(int number) { return Concat("data/n1/log-000000000000000", number); }
  void Cut(int number, size_t bytes) {
    files_.SetContents(Segment(number), files_.ReadContents(Segment(number)).substr(0, bytes));
  }
  // How many entries are printed. There must be a problem, and the same ones as in Check.
  size_t Left() {
    const std::vector<std::string> lines = Dump();
    EXPECT_EQ(verdict_, DirectoryStatus::kDamaged);
    for (const std::string& problem : Check().problems) {
      EXPECT_THAT(lines, testing::Contains(HasSubstr(problem)));
    }
    return Entries(lines);
  }

  std::vector<size_t> entries_;  // by segment
};

TEST_F(InspectDamaged, ShowsAllWithoutAnIdentity) {
  Flip("data/n1/identity", 20);
  EXPECT_EQ(Left(), 40u);
  ASSERT_TRUE(files_.Remove("data/n1/identity").ok());
  EXPECT_EQ(Left(), 40u);
}

TEST_F(InspectDamaged, ShowsTheRecordsOfASegmentThatWasCutOff) {
  Cut(3, 16'000);
  EXPECT_EQ(Left(), 40u);
  Cut(3, 4'096);
  EXPECT_EQ(Left(), 40u - entries_[2] + 4);
  Cut(3, 50);
  EXPECT_EQ(Left(), 40u - entries_[2]);
}

TEST_F(InspectDamaged, ShowsTheRecordsBehindADamagedHeader) {
  Flip(Segment(2), 91);
  EXPECT_EQ(Left(), 40u);
  Flip(Segment(2), 24);  // The position from which the records are counted.
  EXPECT_EQ(Left(), 40u - entries_[1]);
}

TEST_F(InspectDamaged, ShowsTheOtherSegmentsIfOneIsMissing) {
  ASSERT_TRUE(files_.Remove(Segment(2)).ok());
  EXPECT_EQ(Left(), 40u - entries_[1]);
}

// Each file is intact, and the node does not start.
TEST_F(Inspect, SaysInADumpWhatDoesNotBelongTogether) {
  MakeNode(true);
  const std::string snapshot = files_.ReadContents(kSnapshot);
  files_ = storage::SimulatedFileSystem();
  {
    storage::NodeStorage node = OpenNode("n1");
    raft::Configuration other = kConfiguration;
    other.cluster = ClusterId(0xc2);
    node.log->Append({EntryAt(1, raft::ConfigurationEntry{other, raft::TermStamp(7), {}})});
    ASSERT_TRUE(node.log->Sync().ok());
    while (*node.log->PreallocateStep()) continue;
  }
  files_.SetContents(kSnapshot, snapshot);
  EXPECT_THAT(Dump(), testing::Contains(StartsWith(R"({"problem": )")));
  EXPECT_EQ(verdict_, DirectoryStatus::kDamaged);
}

TEST_F(Inspect, ShowsWhatStandsBeforeDamage) {
  MakeNode(false);
  const std::string whole = files_.ReadContents(kLog);
  Flip(kLog, whole.find_last_not_of('\0') - 4);
  const std::vector<std::string> lines = Dump();
  EXPECT_EQ(verdict_, DirectoryStatus::kDamaged);
  EXPECT_THAT(lines.at(lines.size() - 2), HasSubstr(R"("index": 3)"));
  EXPECT_THAT(lines.back(), StartsWith(std::string(R"({"problem": ")") + kLog));
}

}  // namespace
}  // namespace tidemark::inspect
