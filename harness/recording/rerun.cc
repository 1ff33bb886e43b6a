#include "harness/recording/rerun.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <memory>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "common/base/abort_report.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/process/progress.h"
#include "common/text/one_line.h"
#include "harness/recording/input_text.h"
#include "harness/recording/recorded_node.h"
#include "harness/transcript/match/difference_text.h"
#include "node/recorder/codec.h"
#include "node/recorder/files.h"
#include "node/recorder/output_codec.h"
#include "node/wire/disk/binary.h"
#include "protocol/version.h"

namespace tidemark::recording {

using recorder::FindRecordingFiles;
using recorder::FormatOutputLines;
using recorder::PartType;
using recorder::ReadInputs;
using recorder::ReadRecordedFile;
using recorder::ReadSnapshotChunk;
using recorder::ReadStart;
using recorder::RecordedFile;
using recorder::ServerStart;
using recorder::StepInputs;

namespace {

// The lines of `output` that are not among those of `other_lines`, in order.
std::vector<std::string> LinesOnlyIn(const std::vector<std::string>& output,
                                     std::vector<std::string> other_lines) {
  std::vector<std::string> unmatched_lines;
  for (const std::string& line : output) {
    const auto found = std::ranges::find(other_lines, line);
    if (found == other_lines.end()) {
      unmatched_lines.push_back(line);
    } else {
      other_lines.erase(found);
    }
  }
  return unmatched_lines;
}

class Rerunner {
 public:
  Rerunner(storage::FileSystem* file_system, bool colour)
      : file_system_(file_system), colour_(colour) {}

  absl::Status RerunFile(uint64_t number, const std::string& path) {
    const auto file = ReadRecordedFile(file_system_, path);
    if (absl::IsDataLoss(file.status())) {
      if (first_damage_error_.ok()) first_damage_error_ = file.status();
      SkipFile(number, std::string(file.status().message()));
      return absl::OkStatus();
    }
    if (!file.ok()) return file.status();
    const NodeId& node = (*file)->node;
    if (!node_name_.empty() && !node.empty() && node != node_name_) {
      SkipFile(number, Concat(path, " names ", node, ", and the files before it ", node_name_));
      return absl::OkStatus();
    }
    if (number != next_file_number_) {
      if (next_file_number_ > 0) {
        ConcatTo(&result_.notes, path, ": the file before it is missing\n");
      }
      node_.reset();
    }
    path_ = path;
    format_ = (*file)->format;
    release_ = (*file)->release;
    if (!node.empty()) node_name_ = node;
    last_inputs_ = {};
    skipped_part_count_ = 0;
    bool has_more_parts = true;
    const AbortReport report([&] { ReportAbortAndExit(has_more_parts); });
    const std::vector<std::string_view>& parts = (*file)->parts;
    for (const std::string_view& part : parts) {
      has_more_parts = &part != &parts.back();
      absl::Status status = HandlePart(part);
      if (!status.ok()) return AnnotateWithStep(path, result_.step_count, status);
      if (!result_.difference.empty()) return absl::OkStatus();
    }
    AddFileNotes(**file);
    // A truncated file lacks steps, so the node's state is unknown until its next start.
    if (!(*file)->is_complete) node_.reset();
    next_file_number_ = number + 1;
    return absl::OkStatus();
  }

  const RerunResult& result() const { return result_; }
  // Returns the error of the first damaged file, or OK.
  const absl::Status& first_damage_error() const { return first_damage_error_; }

 private:
  // Skips a file, which makes the node's state unknown until its next start.
  void SkipFile(uint64_t number, const std::string& reason) {
    ConcatTo(&result_.notes, reason, ": it is left out\n");
    node_.reset();
    next_file_number_ = number + 1;
  }

  absl::Status HandlePart(std::string_view part) {
    const auto kind = static_cast<PartType>(part.front());
    const std::string_view bytes = part.substr(1);
    if (kind == PartType::kStart) return StartNode(bytes);
    if (node_ == nullptr) {
      ++skipped_part_count_;
      return absl::OkStatus();
    }
    switch (kind) {
      case PartType::kStart:
      case PartType::kEnd:
        break;
      case PartType::kSnapshot: {
        const absl::StatusOr<raft::SnapshotChunk> chunk = ReadSnapshotChunk(bytes);
        return chunk.ok() ? node_->LoadInitial(*chunk) : chunk.status();
      }
      case PartType::kRecovered: {
        const absl::StatusOr<server::Record> record = wire::DecodeRecord(bytes);
        if (!record.ok()) return record.status();
        return node_->LoadInitial(*record);
      }
      case PartType::kInputs:
        return RunStep(bytes);
      case PartType::kOutput:
        return CompareOutput(part);
    }
    return absl::DataLossError(Concat("unknown part ", static_cast<int>(kind)));
  }

  absl::Status StartNode(std::string_view bytes) {
    absl::StatusOr<ServerStart> start = ReadStart(bytes, format_);
    if (!start.ok()) return start.status();
    ++result_.start_count;
    last_inputs_ = {};
    node_ = std::make_unique<RecordedNode>(node_name_, *std::move(start));
    return absl::OkStatus();
  }

  absl::Status RunStep(std::string_view bytes) {
    if (++result_.step_count % 1024 == 0) Progress::ReportPart(Concat("step ", result_.step_count));
    absl::StatusOr<StepInputs> step = ReadInputs(bytes, format_);
    if (!step.ok()) return step.status();
    last_inputs_ = bytes;
    for (const server::Input& input : step->inputs) {
      result_.request_count += std::holds_alternative<protocol::ClientRequest>(input) ? 1 : 0;
      result_.message_count += std::holds_alternative<server::PeerMessage>(input) ? 1 : 0;
    }
    return node_->Step(*std::move(step));
  }

  absl::Status CompareOutput(std::string_view expected) {
    if (last_inputs_.empty()) return absl::DataLossError("an output without inputs");
    if (expected == node_->output()) return absl::OkStatus();
    const auto expected_lines = FormatOutputLines(node_name_, expected.substr(1), format_);
    if (!expected_lines.ok()) return expected_lines.status();
    const auto actual_lines = FormatOutputLines(node_name_, node_->output().substr(1));
    if (!actual_lines.ok()) return actual_lines.status();
    result_.difference = DescribeStep();
    AppendDifference(LinesOnlyIn(*expected_lines, *actual_lines),
                     LinesOnlyIn(*actual_lines, *expected_lines));
    result_.difference += ReleaseMismatchAdvice();
    return absl::OkStatus();
  }

  // Reports a failed assertion in the replayed node, and exits. This is the rerun's result, not a
  // crash of the harness.
  [[noreturn]] void ReportAbortAndExit(bool has_more_parts) const {
    const std::string text = Concat(
        last_inputs_.empty() ? OneLine(Concat(path_, ": the start of ", node_name_)) + "\n"
                             : DescribeStep(),
        has_more_parts
            ? "The recorded node went on here. So either this program has another node, or the "
              "recording was changed.\n"
            : "The recording ends here too: the recorded node has stopped in the same step.\n",
        ReleaseMismatchAdvice());
    Progress::Hide();
    std::fputs(text.c_str(), stderr);
    std::_Exit(kExitAssertionFailed);
  }

  // Returns an empty text if this program's release has made the recording.
  std::string ReleaseMismatchAdvice() const {
    if (release_.empty() || release_ == protocol::kVersion) return "";
    const std::string release = OneLine(release_);
    return Concat("Release ", release, " made this recording, and this harness is of release ",
                  protocol::kVersion, ", whose node may act differently. For an exact rerun, use ",
                  "the harness of release ", release, ".\n");
  }

  // Describes the current step and its inputs.
  std::string DescribeStep() const {
    const absl::StatusOr<StepInputs> step = ReadInputs(last_inputs_, format_);
    TM_ASSERT(step.ok());
    std::string text = Concat(OneLine(path_), ": step ", result_.step_count, ", at ",
                              step->now.us / 1000, " ms of ", OneLine(node_name_), "'s clock\n");
    for (const server::Input& input : step->inputs) {
      ConcatTo(&text, "  input     ", transcript::Shortened(DescribeInput(node_name_, input)),
               "\n");
    }
    return text;
  }

  void AppendDifference(const std::vector<std::string>& expected,
                        const std::vector<std::string>& actual) {
    for (size_t i = 0; i < std::max(expected.size(), actual.size()); ++i) {
      const std::string_view expected_line =
          i < expected.size() ? expected[i] : std::string_view("nothing");
      const std::string_view actual_line =
          i < actual.size() ? actual[i] : std::string_view("nothing");
      result_.difference +=
          transcript::FormatDifference(transcript::DiffBytes(expected_line, actual_line), colour_);
    }
  }

  void AddFileNotes(const RecordedFile& file) {
    if (skipped_part_count_ > 0) {
      ConcatTo(&result_.notes, path_,
               ": files before it were removed (--record-bytes) or are damaged, so it is not known "
               "with which state it begins. ",
               skipped_part_count_, " parts are left out\n");
    }
    if (file.is_complete) return;
    const std::string torn_text = file.torn_bytes == 0 ? ""
                                                       : Concat(", and its last ", file.torn_bytes,
                                                                " bytes are no whole step");
    ConcatTo(&result_.notes, path_, " has no end mark", torn_text,
             ": the node was killed, or the end of the file is missing\n");
  }

  storage::FileSystem* const file_system_;
  const bool colour_;
  RerunResult result_;
  uint64_t next_file_number_ = 0;  // the number expected for the next file
  std::string path_;
  uint32_t format_ = 0;  // the format version of `path_`
  std::string release_;  // the release that wrote `path_`
  NodeId node_name_;
  std::unique_ptr<RecordedNode> node_;
  std::string_view last_inputs_;  // the encoded inputs of the last step
  absl::Status first_damage_error_;
  // Parts of this file skipped because the node's state is unknown.
  uint64_t skipped_part_count_ = 0;
};

}  // namespace

absl::StatusOr<RerunResult> Rerun(storage::FileSystem* file_system, const std::string& path,
                                  bool colour) {
  absl::StatusOr<std::map<uint64_t, std::string>> paths_by_number =
      FindRecordingFiles(*file_system, path);
  if (!paths_by_number.ok()) return paths_by_number.status();
  if (paths_by_number->empty() && file_system->Exists(path + "/.")) {
    if (const auto names = file_system->List(path); !names.ok()) return names.status();
    return absl::InvalidArgumentError(
        Concat(path, " is a directory without a recording of `node --record`"));
  }
  if (paths_by_number->empty()) (*paths_by_number)[0] = path;
  Rerunner rerunner(file_system, colour);
  for (const auto& [number, file] : *paths_by_number) {
    if (absl::Status status = rerunner.RerunFile(number, file); !status.ok()) return status;
    if (!rerunner.result().difference.empty()) return rerunner.result();
  }
  if (rerunner.result().start_count > 0) return rerunner.result();
  if (!rerunner.first_damage_error().ok()) return rerunner.first_damage_error();
  return absl::FailedPreconditionError(
      Concat(path,
             " contains no start of its node, so nothing can be run again. The file with the start "
             "was removed (record with a larger --record-bytes) or is damaged"));
}

}  // namespace tidemark::recording
