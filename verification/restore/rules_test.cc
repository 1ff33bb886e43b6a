// Plays the schedules behind the rules for backups and restores (docs/backup.md).
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/server/backup/pending_backups.h"
#include "node/storage/files/bytes.h"
#include "node/storage/node_storage.h"
#include "node/storage/snapshot/snapshot_format.h"
#include "protocol/backup_download.h"
#include "protocol/request_codec.h"
#include "verification/restore/test_cluster.h"
#include "xxhash.h"

namespace tidemark::restore {
namespace {

using protocol::Reason;
using protocol::RequestBody;
using testing::HasSubstr;

std::optional<Reason> ReasonIn(const protocol::Reply& reply) {
  const auto* const error = std::get_if<protocol::Error>(&reply.body);
  return error == nullptr ? std::nullopt : error->reason;
}

RequestBody Get(std::string key, uint64_t last_write_index = 0) {
  return protocol::RywReadRequest{std::move(key), Index(last_write_index), true};
}

class Backups : public testing::Test {
 protected:
  void SetUp() override { Begin({"n1", "n2", "n3"}); }

  void Begin(const std::vector<NodeId>& names, const std::string& backup = "") {
    Prepare(names, backup);
    for (const NodeId& name : names) EXPECT_EQ(site_->Start(name), absl::OkStatus());
    EXPECT_TRUE(site_->AwaitConvergence()) << site_->log();
  }
  void Prepare(const std::vector<NodeId>& names, const std::string& backup) {
    site_ = std::make_unique<TestCluster>(names, ++sites_);
    if (backup.empty()) return;
    for (const NodeId& name : names) EXPECT_EQ(site_->Restore(name, backup), absl::OkStatus());
  }

  static protocol::ClientRequest InSession(RequestBody body,
                                           std::optional<protocol::Session> token) {
    return {{.has_session = true}, std::move(body), token, /*accept_restored=*/true};
  }
  // At the last node, which is no founder if there are several.
  protocol::Reply Ask(RequestBody body, std::optional<protocol::Session> token = {}) {
    return site_->Ask(site_->names().back(), InSession(std::move(body), token)).value();
  }
  protocol::Session Write(protocol::Write write) {
    return Ask(protocol::WriteRequest{std::move(write)}).session.value();
  }
  protocol::Session Write(std::string key) { return Write({std::move(key), "1"}); }
  std::string Backup(const NodeId& name) {
    const absl::StatusOr<std::string> file = site_->TakeBackup(name);
    EXPECT_EQ(file.status(), absl::OkStatus());
    return file.value_or("");
  }
  // Writes what takes three chunks even when it is compressed.
  void Fill() {
    Random random(1);
    for (int key = 0; key < 900; ++key) {
      std::string value = "\"";
      while (value.size() < 990) AppendHex(random.Next(), 16, &value);
      Write({Concat(key), value + "\""});
    }
  }
  const kv::StateMachine& State(const NodeId& name) {
    return site_->node(name)->server().machine();
  }

  std::unique_ptr<TestCluster> site_;
  uint64_t sites_ = 0;
};

TEST_F(Backups, AtAFollowerIncludeWhatItHasNotApplied) {
  Backup("n3");
  site_->Isolate("n3");
  ASSERT_TRUE(
      site_->Ask("n1", InSession(protocol::WriteRequest{protocol::Write{"7", "1"}}, {}))->session);
  EXPECT_FALSE(site_->TakeBackup("n3").ok());
  site_->set_drop_filter(nullptr);
  EXPECT_TRUE(ParseBackup(Backup("n3"))->state->Get("7"));
}

TEST_F(Backups, AreNotGivenByALeaderThatIsCutOff) {
  ASSERT_TRUE(site_->node("n1")->server().raft().is_leader());
  site_->Isolate("n1");
  EXPECT_FALSE(site_->TakeBackup("n1").ok());
}

TEST_F(Backups, KeepTheirFileWhileNewerSnapshotsAreTaken) {
  Fill();
  protocol::BackupDownload slow;
  std::string file = *slow.AcceptChunk(std::get<protocol::BackupOk>(Ask(slow.next_request()).body));
  ASSERT_FALSE(slow.is_complete());
  for (int i = 0; i < 3; ++i) {
    Write(Concat(1000 + i));
    Backup("n3");
  }
  while (!slow.is_complete()) {
    file += *slow.AcceptChunk(std::get<protocol::BackupOk>(Ask(slow.next_request()).body));
  }
  EXPECT_EQ(ParseBackup(file)->state->size(), 900u);
}

TEST_F(Backups, GiveUpTheFileOfAReceiverThatHasGone) {
  Fill();
  const auto first = std::get<protocol::BackupOk>(Ask(protocol::BackupRequest{}).body);
  const protocol::Reply beyond = Ask(protocol::BackupRequest{first.checksum, first.file_bytes});
  EXPECT_THAT(std::get<protocol::Error>(beyond.body).text, HasSubstr("offset"));
  site_->RunFor(server::PendingBackups::kFileIdleTimeout);
  EXPECT_EQ(ReasonIn(Ask(protocol::BackupRequest{first.checksum, 1})), Reason::kCompacted);
}

TEST_F(Backups, KeepTheirFileFromTheLatestPieceUntilTheLastOne) {
  Fill();
  protocol::BackupDownload slow;
  uint64_t checksum = 0;
  while (!slow.is_complete()) {
    site_->RunFor(Duration::Millis(290'000));
    const auto chunk = std::get<protocol::BackupOk>(Ask(slow.next_request()).body);
    checksum = chunk.checksum;
    EXPECT_LE(slow.AcceptChunk(chunk).value().size(), 192u << 10);
  }
  EXPECT_EQ(ReasonIn(Ask(protocol::BackupRequest{checksum, 1})), Reason::kCompacted);
}

TEST_F(Backups, KeepAFileUntilEightOthersAreRead) {
  Fill();
  std::vector<uint64_t> files;
  for (int i = 0; i < 9; ++i) {
    Write(Concat(1000 + i));
    files.push_back(std::get<protocol::BackupOk>(Ask(protocol::BackupRequest{}).body).checksum);
  }
  EXPECT_EQ(ReasonIn(Ask(protocol::BackupRequest{files[0], 1})), Reason::kCompacted);
  EXPECT_TRUE(
      std::holds_alternative<protocol::BackupOk>(Ask(protocol::BackupRequest{files[1], 1}).body));
}

TEST_F(Backups, KeepTheirFileForASecondReceiver) {
  Fill();
  const auto first = std::get<protocol::BackupOk>(Ask(protocol::BackupRequest{}).body);
  Backup("n3");
  const protocol::Reply next = Ask(protocol::BackupRequest{first.checksum, 1});
  EXPECT_TRUE(std::holds_alternative<protocol::BackupOk>(next.body));
}

TEST_F(Backups, NeedNoNewSnapshotIfTheLastOneHasEverything) {
  Fill();
  const std::string file = Backup("n3");
  site_->disk("n3")->set_capacity_bytes(site_->disk("n3")->used_bytes() + (64 << 10));
  EXPECT_TRUE(Backup("n3") == file);
}

TEST_F(Backups, FailOnAFullDiskUntilThereIsRoom) {
  Fill();
  site_->disk("n3")->set_capacity_bytes(site_->disk("n3")->used_bytes() + (64 << 10));
  EXPECT_EQ(ReasonIn(Ask(protocol::BackupRequest{})), Reason::kNoRoom);
  site_->disk("n3")->set_capacity_bytes(uint64_t{1} << 30);
  EXPECT_EQ(ParseBackup(Backup("n3"))->state->size(), 900u);
}

TEST_F(Backups, ThatChangeOnTheNodesDiskDoNotComplete) {
  auto chunk = std::get<protocol::BackupOk>(Ask(protocol::BackupRequest{}).body);
  chunk.data[20] = chunk.data[20] == 'A' ? 'B' : 'A';
  EXPECT_TRUE(absl::IsDataLoss(protocol::BackupDownload().AcceptChunk(chunk).status()));
}

using Restores = Backups;

TEST_F(Restores, RefuseEveryCutAndEveryChangeBeforeTheyWrite) {
  Write("7");
  const std::string file = Backup("n1");
  Prepare({"a"}, "");
  for (size_t at = 0; at < file.size(); ++at) {
    std::string changed = file;
    changed[at] ^= 1;
    ASSERT_FALSE(site_->Restore("a", changed).ok()) << at;
    ASSERT_FALSE(site_->Restore("a", file.substr(0, at)).ok()) << at;
  }
  EXPECT_FALSE(site_->Restore("a", file + "x").ok());
  EXPECT_FALSE(site_->disk("a")->Exists("data"));
}

TEST_F(Restores, RefuseTheFormatOfALaterRelease) {
  std::string file = Backup("n1");
  file[8] = 99;  // node/storage/README.md has the header
  const size_t checked = storage::SnapshotHeaderBytes(file).value() - sizeof(uint64_t);
  storage::PutInteger(uint64_t{XXH3_64bits(file.data(), checked)}, &file[checked]);
  Prepare({"a"}, "");
  EXPECT_THAT(site_->Restore("a", file).ToString(), HasSubstr("it has format 99"));
  EXPECT_FALSE(site_->disk("a")->Exists("data"));
}

TEST_F(Restores, NeverOverwriteData) {
  const std::string file = Backup("n1");
  site_->Crash("n1");
  EXPECT_TRUE(absl::IsAlreadyExists(site_->Restore("n1", file)));
  Write("7");
  const std::string newer = Backup("n2");
  Prepare({"a"}, newer);
  EXPECT_TRUE(absl::IsAlreadyExists(site_->Restore("a", file)));
  EXPECT_EQ(site_->Restore("a", newer), absl::OkStatus());
  EXPECT_EQ(site_->disk("a")->ReadContents("data/a/restored"), newer);
}

TEST_F(Restores, AcceptTheDirectoriesOfNodesThatHaveOnlyWaited) {
  const protocol::Session token = Write("7");
  const std::string file = Backup("n1");
  Prepare({"a", "b", "c"}, "");
  for (const char* name : {"a", "b"}) ASSERT_EQ(site_->Start(name), absl::OkStatus());
  site_->RunFor(Duration::Millis(5'000));
  EXPECT_TRUE(storage::IsInUseError(site_->Restore("a", file)));
  for (const NodeId& name : site_->names()) {
    site_->Crash(name);
    ASSERT_EQ(site_->Restore(name, file), absl::OkStatus());
  }
  for (const NodeId& name : site_->names()) ASSERT_EQ(site_->Start(name), absl::OkStatus());
  ASSERT_TRUE(site_->AwaitConvergence()) << site_->log();
  EXPECT_TRUE(std::holds_alternative<protocol::RywReadOk>(Ask(Get("7"), token).body));
}

TEST_F(Restores, AcceptANodeThatHasVotedButNotOneWithTheFirstEntry) {
  const protocol::Session token = Write("7");
  const std::string file = Backup("n1");
  Prepare({"a", "b"}, "");
  site_->set_drop_filter([](const server::PeerMessage& message) {
    const auto* const body = std::get_if<raft::Body>(&message.body);
    return body != nullptr && std::holds_alternative<raft::AppendEntries>(*body);
  });
  for (const char* name : {"a", "b"}) ASSERT_EQ(site_->Start(name), absl::OkStatus());
  ASSERT_TRUE(site_->RunUntil([this] { return site_->node("a")->server().raft().is_leader(); }));
  for (const char* name : {"a", "b"}) site_->Crash(name);
  site_->set_drop_filter(nullptr);
  EXPECT_TRUE(absl::IsAlreadyExists(site_->Restore("a", file)));
  site_->Wipe("a");
  for (const char* name : {"a", "b"}) {
    ASSERT_EQ(site_->Restore(name, file), absl::OkStatus());
    ASSERT_EQ(site_->Start(name), absl::OkStatus());
  }
  ASSERT_TRUE(site_->AwaitConvergence()) << site_->log();
  EXPECT_TRUE(std::holds_alternative<protocol::RywReadOk>(Ask(Get("7"), token).body));
}

// The first start is cut off at each of its operations, also when its log has an entry while its
// identity names no cluster yet.
TEST_F(Restores, AcceptADirectoryExactlyIfItsLogHasNoEntry) {
  const protocol::Session token = Write("7");
  const std::string file = Backup("n1");
  const auto crash_at = [this](uint64_t operation) {
    site_ = std::make_unique<TestCluster>(std::vector<NodeId>{"a"}, operation);
    site_->disk("a")->FailAt(operation);
    const bool ran =
        site_->Start("a").ok() && site_->AwaitConvergence() && site_->node("a") != nullptr;
    site_->Crash("a");
    site_->disk("a")->FailAt(uint64_t{1} << 40);
    return !ran;
  };
  int refused = 0;
  for (uint64_t at = 1; crash_at(at); ++at) {
    SCOPED_TRACE(at);
    const bool has_entry = !storage::OpenNodeStorage(site_->disk("a"), "data", {"a", {"a"}},
                                                     Incarnation(1), {4 * 4096})
                                .value()
                                .recovered.log.empty();
    crash_at(at);
    ASSERT_EQ(site_->Restore("a", file).ok(), !has_entry);
    refused += has_entry;
    if (has_entry) continue;
    ASSERT_EQ(site_->Start("a"), absl::OkStatus());
    ASSERT_TRUE(std::holds_alternative<protocol::RywReadOk>(Ask(Get("7"), token).body));
  }
  EXPECT_GT(refused, 0);
}

TEST_F(Restores, RefuseWhatIsLeftOfADirectoryThatHadEntries) {
  const std::string file = Backup("n1");
  for (const auto& [name, lost] : {std::pair("n2", "identity"), {"n3", "log-0000000000000001"}}) {
    site_->Crash(name);
    ASSERT_EQ(site_->disk(name)->Remove(Concat("data/", name, "/", lost)), absl::OkStatus());
    EXPECT_TRUE(absl::IsAlreadyExists(site_->Restore(name, file))) << lost;
  }
}

TEST_F(Restores, ThatChangeOnTheDiskPreventTheStart) {
  std::string file = Backup("n1");
  Prepare({"a"}, file);
  file.back() ^= 1;
  site_->disk("a")->SetContents("data/a/restored", file);
  EXPECT_THAT(site_->Start("a").ToString(), HasSubstr("restore again"));
}

TEST_F(Restores, OfOneBackupRepeatIndexesButNoToken) {
  const std::string file = Backup("n1");
  Begin({"a"}, file);
  const protocol::Session first = Write("7");
  Begin({"a"}, file);
  const protocol::Session second = Write("7");
  EXPECT_EQ(first.index, second.index);
  EXPECT_NE(first.stamp, second.stamp);
  EXPECT_EQ(ReasonIn(Ask(Get("7"), first)), Reason::kTokenOtherCluster);
}

// A lone node has nobody who would notice that it begins an empty cluster.
TEST_F(Restores, SurviveAFailureAtEveryOperation) {
  const protocol::Session token = Write("7");
  const std::string file = Backup("n1");
  bool failed = true;
  for (uint64_t at = 1; failed; ++at) {
    SCOPED_TRACE(at);
    Prepare({"a"}, "");
    ASSERT_EQ(site_->disk("a")->MakeDirectories("media"), absl::OkStatus());
    site_->disk("a")->SetContents("media/backup", file);
    site_->disk("a")->FailAt(at);
    failed = !site_->Restore("a", file).ok();
    if (failed) {
      site_->Crash("a");
      if (site_->disk("a")->Exists("data/a/restored.new")) {
        EXPECT_THAT(site_->Start("a").ToString(), HasSubstr("not finished"));
      }
      const absl::Status again = site_->Restore("a", file);
      ASSERT_TRUE(again.ok() || site_->disk("a")->Exists("data/a/restored")) << again;
    }
    failed = !site_->Start("a").ok() || !site_->AwaitConvergence() || site_->node("a") == nullptr ||
             failed;
    site_->disk("a")->FailAt(uint64_t{1} << 40);
    if (site_->node("a") == nullptr) {
      ASSERT_EQ(site_->Start("a"), absl::OkStatus());
    }
    ASSERT_TRUE(std::holds_alternative<protocol::RywReadOk>(Ask(Get("7"), token).body));
  }
}

TEST_F(Restores, KeepVersionsLifetimesAndLimits) {
  Write({.key = "7", .value = "1", .ttl_ms = 60'000});
  site_->RunFor(Duration::Millis(20'000));
  const std::string file = Backup("n2");
  const Limits limits = State("n2").limits();
  const protocol::KeyMeta before = ParseBackup(file)->state->MetaOf("7").value();
  ASSERT_LT(before.ttl_ms.value(), 45'000u);
  Prepare({"a", "b"}, file);
  site_->options()->raft.limits = kMinLimits;
  for (const char* name : {"a", "b"}) ASSERT_EQ(site_->Start(name), absl::OkStatus());
  ASSERT_TRUE(site_->RunUntil([this] { return State("b").size() > 0; }));
  EXPECT_EQ(State("b").MetaOf("7"), before);
  EXPECT_EQ(State("b").limits(), limits);
  site_->RunFor(Duration::Millis(static_cast<int64_t>(*before.ttl_ms) - 1'000));
  EXPECT_TRUE(State("b").Get("7"));
  site_->RunFor(Duration::Millis(3'000));
  EXPECT_FALSE(State("b").Get("7"));
}

TEST_F(Restores, HonourExactlyTheTokensThatTheBackupCovers) {
  const protocol::Session kept = Write("7");
  const std::string file = Backup("n2");
  const protocol::Session lost = Write("8");
  protocol::Session other_stamp = kept;
  other_stamp.stamp ^= 1;
  Begin({"a", "b"}, file);
  const protocol::Session next = Ask(Get("7"), kept).session.value();
  EXPECT_NE(next.cluster, kept.cluster);
  EXPECT_GT(next.index, kept.index + kv::kIndexesSkippedByRestore);
  EXPECT_EQ(ReasonIn(Ask(Get("8"), lost)), Reason::kTokenLostHistory);
  EXPECT_EQ(ReasonIn(Ask(Get("7"), other_stamp)), Reason::kTokenLostHistory);
  EXPECT_EQ(ReasonIn(Ask(protocol::WriteRequest{protocol::Write{"9", "1"}}, lost)),
            Reason::kTokenLostHistory);
  EXPECT_FALSE(State("b").Get("9"));
  // The parent has gone on beyond the skipped indexes, and has drawn the same stamp.
  protocol::Session far = next;
  far.cluster = kept.cluster;
  EXPECT_EQ(ReasonIn(Ask(Get("7"), far)), Reason::kTokenLostHistory);
}

TEST_F(Restores, RefuseAnIndexThatWasLost) {
  const protocol::Session kept = Write("7");
  const std::string file = Backup("n2");
  const protocol::Session lost = Write("8");
  EXPECT_EQ(ParseBackup(file)->ValidateToken(kept, lost.index), protocol::Verdict::kLostHistory);
  Begin({"a", "b"}, file);
  EXPECT_EQ(ReasonIn(Ask(Get("8", lost.index), kept)), Reason::kTokenLostHistory);
  EXPECT_EQ(ReasonIn(Ask(Get("8", lost.index))), Reason::kTokenLostHistory);
  // So a client has several tokens judged.
  EXPECT_TRUE(Ask(Get("7", Write("9").index), kept).session);
}

TEST_F(Restores, RefuseEveryRequestOfASessionWhoseSecondIndexWasLost) {
  const protocol::Session kept = Write("7");
  const std::string file = Backup("n2");
  const protocol::Session lost = Write("8");
  Begin({"a", "b"}, file);
  const protocol::LogIndex present = Write("9").index;
  for (const RequestBody& body : std::vector<RequestBody>{
           protocol::ReadRequest{"8"}, Get("8", present),
           protocol::WriteRequest{protocol::Write{"8", "2"}},
           protocol::WriteRequest{protocol::Txn{{{protocol::TxnOp::Kind::kRead, "8", ""}}}},
           protocol::ScanRequest{}, protocol::ChangesRequest{}, protocol::BackupRequest{}}) {
    protocol::ClientRequest request = InSession(body, kept);
    protocol::AddSeenIndex(lost.index, &request);
    const protocol::Reply reply = site_->Ask("b", request).value();
    EXPECT_EQ(ReasonIn(reply), Reason::kTokenLostHistory) << body.index();
    EXPECT_FALSE(reply.session);
  }
  EXPECT_FALSE(State("b").Get("8"));
}

TEST_F(Restores, GiveNoBackupToASessionThatTheyRefuse) {
  const protocol::Session kept = Write("7");
  const std::string file = Backup("n2");
  const protocol::Session lost = Write("8");
  Begin({"a", "b"}, file);
  EXPECT_EQ(ReasonIn(Ask(protocol::BackupRequest{}, lost)), Reason::kTokenLostHistory);
  protocol::Session future = Write("9");
  future.index += 100;
  EXPECT_EQ(ReasonIn(Ask(protocol::BackupRequest{}, future)), Reason::kTokenFromFuture);
  ++future.cluster;
  EXPECT_EQ(ReasonIn(Ask(protocol::BackupRequest{}, future)), Reason::kTokenOtherCluster);
  EXPECT_TRUE(
      std::holds_alternative<protocol::BackupOk>(Ask(protocol::BackupRequest{}, kept).body));
}

TEST_F(Restores, RefuseAClientThatWouldKeepItsOldToken) {
  protocol::ClientRequest request = InSession(Get("7"), Write("7"));
  request.accept_restored = false;
  Begin({"a"}, Backup("n2"));
  EXPECT_EQ(ReasonIn(site_->Ask("a", request).value()), Reason::kTokenOtherCluster);
}

TEST_F(Restores, AreNoticedByAWatcher) {
  const protocol::Session kept = Write("7");
  const std::string file = Backup("n2");
  const protocol::Session lost = Write("8");
  Begin({"a", "b"}, file);
  EXPECT_EQ(ReasonIn(Ask(protocol::ChangesRequest{{.since = kept}})), Reason::kCompacted);
  EXPECT_EQ(ReasonIn(Ask(protocol::ChangesRequest{{.since = lost}})), Reason::kTokenLostHistory);
}

TEST_F(Restores, LetNoOldWriterAndNoLostLockAct) {
  const auto client =
      std::get<protocol::OpenOk>(Ask(protocol::WriteRequest{protocol::RegisterClient{}}).body);
  const std::string file = Backup("n2");
  const protocol::LogIndex lock = Write({"7", "1", {.index = 0}}).index;
  Begin({"a", "b"}, file);
  const protocol::WriteId id{client.client, 1, 1, client.secret};
  EXPECT_EQ(ReasonIn(Ask(protocol::WriteRequest{protocol::Write{"8", "1"}, id})),
            Reason::kOutcomeForgotten);
  EXPECT_GT(Write({"7", "2", {.index = 0}}).index, lock + kv::kIndexesSkippedByRestore / 2);
  EXPECT_EQ(ReasonIn(Ask(protocol::WriteRequest{protocol::Delete{"7", {.index = lock}}})),
            Reason::kIndexMismatch);
}

bool IsSnapshotForC(const server::PeerMessage& message) {
  const auto* const body = std::get_if<raft::Body>(&message.body);
  return message.header.to.id == "c" && body != nullptr &&
         std::holds_alternative<raft::InstallSnapshot>(*body);
}

TEST_F(Restores, JudgeTokensThatCameBeforeTheData) {
  const protocol::Session kept = Write("7");
  Prepare({"a", "b", "c"}, Backup("n2"));
  site_->options()->request_timeout = Duration::Millis(10'000);
  // c hears the leader, but gets no snapshot.
  site_->set_drop_filter(IsSnapshotForC);
  int served = 0;
  for (const NodeId& name : site_->names()) {
    ASSERT_EQ(site_->Start(name), absl::OkStatus());
    site_->Send(name, InSession(Get("7"), kept), [&served](const protocol::Reply& reply) {
      served += std::holds_alternative<protocol::RywReadOk>(reply.body);
    });
  }
  site_->RunFor(Duration::Millis(3'000));
  ASSERT_EQ(site_->node("c")->server().raft().leader(), "a");
  EXPECT_EQ(served, 2);
  site_->set_drop_filter(nullptr);
  EXPECT_TRUE(site_->RunUntil([&served] { return served == 3; }));
}

TEST_F(Restores, LetNoWriteOvertakeAPollThatCameBeforeTheData) {
  const protocol::Session kept = Write("7");
  Prepare({"a", "b", "c"}, Backup("n2"));
  site_->options()->request_timeout = Duration::Millis(10'000);
  site_->set_drop_filter(IsSnapshotForC);
  for (const NodeId& name : site_->names()) ASSERT_EQ(site_->Start(name), absl::OkStatus());
  site_->RunFor(Duration::Millis(3'000));
  // Only a write with its client's id can leave a node that has no data.
  const auto client = std::get<protocol::OpenOk>(
      site_->Ask("a", {.body = protocol::WriteRequest{protocol::RegisterClient{}}}).value().body);
  const auto write = [&](uint64_t seq) -> protocol::ClientRequest {
    const protocol::WriteId id{client.client, seq, seq, client.secret};
    return {.body = protocol::WriteRequest{protocol::Write{"7", Concat(seq)}, id}};
  };
  const protocol::ClientRequest poll = InSession(
      protocol::ChangesRequest{{.key = "7"}, {}, Duration::Millis(5'000), {Duration()}}, kept);

  EXPECT_EQ(ReasonIn(site_->Ask("c", poll).value()), Reason::kBehind);
  EXPECT_TRUE(std::holds_alternative<protocol::WriteOk>(site_->Ask("c", write(1)).value().body))
      << "a poll that has failed delays no write";

  std::optional<protocol::ReplyBody> polled;
  site_->Send("c", poll, [&](const protocol::Reply& reply) { polled = reply.body; });
  site_->Send("c", write(2), [](const protocol::Reply&) {});
  site_->RunFor(Duration::Millis(500));
  site_->set_drop_filter(nullptr);
  ASSERT_TRUE(site_->RunUntil([&] { return polled.has_value(); }));
  EXPECT_THAT(std::get<protocol::ChangesOk>(*polled).page.changes,
              testing::ElementsAre(testing::Field(&protocol::Change::value, "2")));
}

TEST_F(Restores, ASecondTimeMakeAnotherIncarnation) {
  const std::string file = Backup("n2");
  Begin({"a", "b", "c"}, file);
  const protocol::Session token = Write("7");
  const Member former = site_->node("a")->server().raft().self();
  site_->Wipe("a");
  ASSERT_EQ(site_->Restore("a", file), absl::OkStatus());
  ASSERT_EQ(site_->Start("a"), absl::OkStatus());
  ASSERT_TRUE(site_->AwaitConvergence());
  EXPECT_NE(site_->node("a")->server().raft().self(), former);
  EXPECT_TRUE(site_->Ask("a", InSession(Get("7"), token))->session);
}

TEST_F(Restores, OfOneNodeOfARunningClusterAreReported) {
  const std::string file = Backup("n2");
  Write("7");
  site_->Wipe("n3");
  ASSERT_EQ(site_->Restore("n3", file), absl::OkStatus());
  ASSERT_EQ(site_->Start("n3"), absl::OkStatus());
  ASSERT_TRUE(site_->AwaitConvergence());
  EXPECT_TRUE(State("n3").Get("7"));
  EXPECT_THAT(site_->log(), HasSubstr("n3 has joined a running cluster"));
}

}  // namespace
}  // namespace tidemark::restore
