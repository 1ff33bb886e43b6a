#include "node/recorder/recorder.h"

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/recorder/codec.h"
#include "node/recorder/files.h"
#include "node/recorder/output_codec.h"
#include "node/storage/files/file_system.h"

namespace tidemark::recorder {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class RecorderTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::filesystem::remove_all(folder_);
    std::filesystem::create_directories(folder_);
  }

  // Begins a recorder, as a start of the node does.
  void Start() {
    recorder_.reset();
    recorder_ = std::make_unique<Recorder>(&files_, options_, "n1");
    recorder_->RecordStart({}, {}, nullptr);
  }
  void Step(int64_t us, const std::string& echo = "1") {
    const server::Input input =
        protocol::ClientRequest{{"c1", us, false}, protocol::EchoRequest{echo}, {}};
    recorder_->RecordInputs(Time{us}, std::span(&input, 1));
    recorder_->RecordOutput({});
  }
  // What a killed process leaves.
  void Kill() {
    recorder_->Flush();
    const std::string bytes = Bytes("n1.1");
    recorder_.reset();
    Put("n1.1", bytes);
  }

  std::string Bytes(const std::string& name) {
    const auto file = files_.Open(folder_ + name, storage::FileSystem::OpenMode::kRead);
    std::string bytes(*(*file)->Size(), '\0');
    EXPECT_EQ((*file)->ReadAt(0, bytes.size(), bytes.data()), absl::OkStatus());
    return bytes;
  }
  void Put(const std::string& name, std::string_view bytes) {
    const auto file = files_.Open(folder_ + name, storage::FileSystem::OpenMode::kCreate);
    EXPECT_EQ((*file)->WriteAt(0, bytes), absl::OkStatus());
  }
  std::unique_ptr<RecordedFile> Read(const std::string& name) {
    auto file = ReadRecordedFile(&files_, folder_ + name);
    EXPECT_EQ(file.status(), absl::OkStatus());
    return file.ok() ? *std::move(file) : std::make_unique<RecordedFile>();
  }
  // The times of the steps in a file.
  std::vector<int64_t> Times(const RecordedFile& file) {
    std::vector<int64_t> times;
    for (const std::string_view part : file.parts) {
      if (static_cast<PartType>(part.front()) != PartType::kInputs) continue;
      times.push_back(ReadInputs(part.substr(1))->now.us);
    }
    return times;
  }

  const std::string folder_ = ::testing::TempDir() + "/recorder_test/";
  storage::FileSystem& files_ = *storage::PosixFileSystem();
  Options options_{.path = folder_ + "n1"};
  std::unique_ptr<Recorder> recorder_;
};

TEST_F(RecorderTest, ACompleteFileEndsWithItsMark) {
  Start();
  Step(5);
  recorder_->Flush();
  Step(6);
  recorder_.reset();
  const auto file = Read("n1.1");
  EXPECT_TRUE(file->is_complete);
  EXPECT_EQ(file->torn_bytes, 0);
  EXPECT_THAT(Times(*file), ElementsAre(5, 6));
}

TEST_F(RecorderTest, TheFileOfAKilledNodeHasNoEndMark) {
  Start();
  Step(5);
  Kill();
  const auto file = Read("n1.1");
  EXPECT_FALSE(file->is_complete);
  EXPECT_EQ(file->torn_bytes, 0);
  EXPECT_THAT(Times(*file), ElementsAre(5));
}

TEST_F(RecorderTest, NothingMayFollowTheEndMark) {
  Start();
  recorder_.reset();
  Put("n1.1", Bytes("n1.1") + "more");
  const auto file = Read("n1.1");
  EXPECT_FALSE(file->is_complete);
  EXPECT_EQ(file->torn_bytes, 4);
}

TEST_F(RecorderTest, EachStartBeginsAnotherFile) {
  Start();
  Step(5);
  Start();
  Step(6);
  recorder_.reset();
  EXPECT_THAT(Times(*Read("n1.1")), ElementsAre(5));
  EXPECT_THAT(Times(*Read("n1.2")), ElementsAre(6));
}

TEST_F(RecorderTest, TheOldestFilesMakeRoom) {
  options_.max_bytes = 80'000;
  Start();
  for (int64_t us = 1; us <= 40; ++us) {
    Step(us, std::string(5'000, '1'));
    recorder_->Flush();
  }
  EXPECT_EQ(recorder_->status(), absl::OkStatus());
  const auto left = FindRecordingFiles(files_, options_.path);
  uint64_t bytes = 0;
  for (const auto& [number, path] : *left) bytes += Bytes(path.substr(folder_.size())).size();
  EXPECT_GT(left->begin()->first, 1);
  EXPECT_GT(bytes, options_.max_bytes / 2);
  EXPECT_LE(bytes, options_.max_bytes);
}

TEST_F(RecorderTest, TheRecordingGoesOnIfSomebodyHasRemovedAnOldFile) {
  options_.max_bytes = 80'000;
  Start();
  for (int64_t us = 1; us <= 40; ++us) {
    Step(us, std::string(5'000, '1'));
    recorder_->Flush();
    if (us == 10) {
      ASSERT_EQ(files_.Remove(folder_ + "n1.1"), absl::OkStatus());
    }
  }
  EXPECT_EQ(recorder_->status(), absl::OkStatus());
  const std::string last = FindRecordingFiles(files_, options_.path)->rbegin()->second;
  EXPECT_THAT(Times(*Read(last.substr(folder_.size()))), ::testing::Contains(40));
}

// Both would write to the same files.
TEST_F(RecorderTest, TwoNodesWithOnePathDoNotOverwriteEachOther) {
  options_.max_bytes = 80'000;
  Start();
  Step(5);
  recorder_->Flush();
  Recorder other(&files_, options_, "n2");
  other.RecordStart({}, {}, nullptr);
  EXPECT_THAT(std::string(other.status().message()), HasSubstr("--record DIR/"));
  // A node of the same name, in another cluster, counts on from the same file.
  Recorder same_name(&files_, options_, "n1");
  same_name.RecordStart({}, {}, nullptr);
  EXPECT_EQ(same_name.status(), absl::OkStatus());
  for (int64_t us = 6; us <= 9; ++us) {
    Step(us, std::string(5'000, '1'));
    recorder_->Flush();
  }
  EXPECT_THAT(std::string(recorder_->status().message()), HasSubstr("n1.2 is the recording of"));
  same_name.Flush();
  EXPECT_THAT(Times(*Read("n1.1")), ElementsAre(5, 6, 7));
  EXPECT_EQ(Read("n1.2")->node, "n1");
}

// A node with 20 GB of data would write all of them before it serves.
TEST_F(RecorderTest, DataThatIsTooLargeIsNotWritten) {
  options_.max_bytes = 80'000;
  Start();
  Step(5);
  recorder_.reset();
  for (const size_t entry_bytes : {5'000, 3'975}) {
    server::RecoveredState recovered;
    for (uint64_t index = 1; index <= 20; ++index) {
      recovered.log.push_back(std::make_shared<raft::Entry>(
          raft::Entry{{Term(1), Index(index)}, raft::Payload(std::string(entry_bytes, '1'))}));
    }
    recorder_ = std::make_unique<Recorder>(&files_, options_, "n1");
    recorder_->RecordStart({}, recovered, nullptr);
    EXPECT_THAT(std::string(recorder_->status().message()), HasSubstr("--record-bytes"));
    recorder_.reset();
    EXPECT_FALSE(files_.Exists(folder_ + "n1.2"));
  }
}

TEST_F(RecorderTest, AFileThatIsNoRecordingStays) {
  Put("n1.1", "a letter");
  Start();
  EXPECT_THAT(std::string(recorder_->status().message()), HasSubstr("n1.1 is no recording"));
  EXPECT_EQ(Bytes("n1.1"), "a letter");
}

TEST_F(RecorderTest, AnotherFormatIsRefusedByItsName) {
  Put("n1.1", R"({"tidemark_recording": 2, "node": "n1", "version": "0.0.9"})"
              "\n");
  const auto read = ReadRecordedFile(&files_, folder_ + "n1.1");
  EXPECT_EQ(read.status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(read.status().message()), HasSubstr("has format 2"));
}

server::Options RecordAndReadBack(const server::Options& options) {
  ServerStart start{.options = options};
  start.parameters.identity = {.self = {"n1", Incarnation(1)}, .node_ids = {"n1"}};
  std::string part;
  AppendStart(start, &part);
  return ReadStart(part.substr(1)).value().options;
}

TEST(StartCodecTest, KeepsTheModeAndTheApplyLimitOfServe) {
  EXPECT_EQ(RecordAndReadBack({.mode = server::Mode::kStdio}).mode, server::Mode::kStdio);
  const server::Options serve =
      RecordAndReadBack({.mode = server::Mode::kServe, .applied_bytes_per_step = 7});
  EXPECT_EQ(serve.mode, server::Mode::kServe);
  EXPECT_EQ(serve.applied_bytes_per_step, 7u);
}

TEST(OutputCodecTest, OutputsThatDifferHaveOtherBytes) {
  std::vector<server::Output> outputs(9);
  outputs[1].batch_number = 1;
  outputs[2].first_needed_index = Index(1);
  outputs[3].durable_commit_index = Index(1);
  outputs[4].deadline = Time{1};
  outputs[5].is_rolled_back = true;
  outputs[6].has_more_work = true;
  outputs[7].replies.push_back({{"c1", 1, false}, protocol::ReadOk{"1"}, {}, {}});
  outputs[8].replies.push_back({{"c1", 1, false}, protocol::ReadOk{"2"}, {}, {}});
  std::vector<std::string> bytes;
  for (const server::Output& output : outputs) AppendOutput("n1", output, &bytes.emplace_back());
  for (size_t i = 0; i < bytes.size(); ++i) {
    for (size_t k = 0; k < i; ++k) EXPECT_NE(bytes[i], bytes[k]) << i << " and " << k;
    EXPECT_EQ(FormatOutputLines("n1", bytes[i].substr(1)).status(), absl::OkStatus());
  }
}

// Texts of each length are copied in a way of their own.
TEST(InputCodecTest, TextsOfAnyLengthAreWrittenWhole) {
  std::vector<server::Input> inputs;
  std::string text;
  for (char letter = 'a'; letter <= 'z'; ++letter) {
    inputs.emplace_back(protocol::ClientRequest{{text, 7, true}, protocol::EchoRequest{text}, {}});
    text += letter;
  }
  std::string part;
  AppendInputs(Time{5}, inputs, &part);
  const absl::StatusOr<StepInputs> read = ReadInputs(part.substr(1));
  ASSERT_EQ(read.status(), absl::OkStatus());
  ASSERT_EQ(read->inputs.size(), inputs.size());
  for (size_t i = 0; i < inputs.size(); ++i) {
    const auto& request = std::get<protocol::ClientRequest>(read->inputs[i]);
    EXPECT_EQ(request.from, std::get<protocol::ClientRequest>(inputs[i]).from);
    EXPECT_EQ(request.body, std::get<protocol::ClientRequest>(inputs[i]).body);
  }
}

}  // namespace
}  // namespace tidemark::recorder
