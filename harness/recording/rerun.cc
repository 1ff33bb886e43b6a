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

using recorder::FindFiles;
using recorder::OutputLines;
using recorder::Part;
using recorder::ReadInputs;
using recorder::ReadRecordedFile;
using recorder::ReadSnapshotChunk;
using recorder::ReadStart;
using recorder::RecordedFile;
using recorder::Start;
using recorder::StepInputs;

namespace {

// The lines of `output` that are not among those of `other`, in order.
std::vector<std::string> Missing(const std::vector<std::string>& output,
                                 std::vector<std::string> other) {
  std::vector<std::string> missing;
  for (const std::string& line : output) {
    const auto found = std::find(other.begin(), other.end(), line);
    if (found == other.end()) {
      missing.push_back(line);
    } else {
      other.erase(found);
    }
  }
  return missing;
}

class Runner {
 public:
  Runner(storage::FileSystem* files, bool colour) : files_(files), colour_(colour) {}

  absl::Status Run(uint64_t number, const std::string& path) {
    const auto file = ReadRecordedFile(files_, path);
    if (absl::IsDataLoss(file.status())) {
      if (damage_.ok()) damage_ = file.status();
      LeaveOut(number, std::string(file.status().message()));
      return absl::OkStatus();
    }
    if (!file.ok()) return file.status();
    const NodeId& node = (*file)->node;
    if (!name_.empty() && !node.empty() && node != name_) {
      LeaveOut(number, Concat(path, " names ", node, ", and the files before it ", name_));
      return absl::OkStatus();
    }
    if (number != next_number_) {
      if (next_number_ > 0) ConcatTo(&result_.notes, path, ": the file before it is missing\n");
      node_.reset();
    }
    path_ = path;
    format_ = (*file)->format;
    release_ = (*file)->release;
    if (!node.empty()) name_ = node;
    inputs_ = {};
    skipped_ = 0;
    bool continues = true;
    const AbortReport report([&] { EndProcess(continues); });
    const std::vector<std::string_view>& parts = (*file)->parts;
    for (const std::string_view& part : parts) {
      continues = &part != &parts.back();
      absl::Status taken = Take(part);
      if (!taken.ok()) return AtStep(path, result_.steps, taken);
      if (!result_.difference.empty()) return absl::OkStatus();
    }
    Note(**file);
    // A truncated file lacks steps, so the node's state is unknown until its next start.
    if (!(*file)->complete) node_.reset();
    next_number_ = number + 1;
    return absl::OkStatus();
  }

  const RerunResult& result() const { return result_; }
  // Returns the error of the first damaged file, or OK.
  const absl::Status& damage() const { return damage_; }

 private:
  // Skips a file, which makes the node's state unknown until its next start.
  void LeaveOut(uint64_t number, const std::string& why) {
    ConcatTo(&result_.notes, why, ": it is left out\n");
    node_.reset();
    next_number_ = number + 1;
  }

  absl::Status Take(std::string_view part) {
    const auto kind = static_cast<Part>(part.front());
    const std::string_view bytes = part.substr(1);
    if (kind == Part::kStart) return Begin(bytes);
    if (node_ == nullptr) {
      ++skipped_;
      return absl::OkStatus();
    }
    switch (kind) {
      case Part::kStart:
      case Part::kEnd:
        break;
      case Part::kSnapshot: {
        const absl::StatusOr<raft::SnapshotChunk> chunk = ReadSnapshotChunk(bytes);
        return chunk.ok() ? node_->Take(*chunk) : chunk.status();
      }
      case Part::kRecovered: {
        const absl::StatusOr<server::Record> record = wire::DecodeRecord(bytes);
        if (!record.ok()) return record.status();
        return node_->Take(*record);
      }
      case Part::kInputs:
        return Step(bytes);
      case Part::kOutput:
        return Compare(part);
    }
    return absl::DataLossError(Concat("unknown part ", static_cast<int>(kind)));
  }

  absl::Status Begin(std::string_view bytes) {
    absl::StatusOr<Start> start = ReadStart(bytes, format_);
    if (!start.ok()) return start.status();
    ++result_.starts;
    inputs_ = {};
    node_ = std::make_unique<RecordedNode>(name_, *std::move(start), format_);
    return absl::OkStatus();
  }

  absl::Status Step(std::string_view bytes) {
    if (++result_.steps % 1024 == 0) Progress::ReportPart(Concat("step ", result_.steps));
    absl::StatusOr<StepInputs> step = ReadInputs(bytes, format_);
    if (!step.ok()) return step.status();
    inputs_ = bytes;
    for (const server::Input& input : step->inputs) {
      result_.requests += std::holds_alternative<protocol::ClientRequest>(input) ? 1 : 0;
      result_.messages += std::holds_alternative<server::PeerMessage>(input) ? 1 : 0;
    }
    return node_->Step(*std::move(step));
  }

  absl::Status Compare(std::string_view expected) {
    if (inputs_.empty()) return absl::DataLossError("an output without inputs");
    if (expected == node_->output()) return absl::OkStatus();
    const auto lines = OutputLines(name_, expected.substr(1), format_);
    if (!lines.ok()) return lines.status();
    const auto actual = OutputLines(name_, node_->output().substr(1), format_);
    if (!actual.ok()) return actual.status();
    result_.difference = StepText();
    AppendDifference(Missing(*lines, *actual), Missing(*actual, *lines));
    result_.difference += AdviceOnRelease();
    return absl::OkStatus();
  }

  // Reports a failed assertion in the replayed node, and exits. This is the rerun's result, not a
  // crash of the harness.
  [[noreturn]] void EndProcess(bool continues) const {
    const std::string text = Concat(
        inputs_.empty() ? OneLine(Concat(path_, ": the start of ", name_)) + "\n" : StepText(),
        continues
            ? "The recorded node went on here. So either this program has another node, or the "
              "recording was changed.\n"
            : "The recording ends here too: the recorded node has stopped in the same step.\n",
        AdviceOnRelease());
    Progress::Hide();
    std::fputs(text.c_str(), stderr);
    std::_Exit(kStopped);
  }

  // Returns an empty text if this program's release has made the recording.
  std::string AdviceOnRelease() const {
    if (release_.empty() || release_ == protocol::kVersion) return "";
    const std::string release = OneLine(release_);
    return Concat("Release ", release, " made this recording, and this harness is of release ",
                  protocol::kVersion, ", whose node may act differently. For an exact rerun, use ",
                  "the harness of release ", release, ".\n");
  }

  // Describes the current step and its inputs.
  std::string StepText() const {
    const absl::StatusOr<StepInputs> step = ReadInputs(inputs_, format_);
    TM_ASSERT(step.ok());
    std::string text = Concat(OneLine(path_), ": step ", result_.steps, ", at ",
                              step->now.us / 1000, " ms of ", OneLine(name_), "'s clock\n");
    for (const server::Input& input : step->inputs) {
      ConcatTo(&text, "  input     ", transcript::Shortened(InputText(name_, input)), "\n");
    }
    return text;
  }

  void AppendDifference(const std::vector<std::string>& expected,
                        const std::vector<std::string>& actual) {
    for (size_t i = 0; i < std::max(expected.size(), actual.size()); ++i) {
      const std::string_view a = i < expected.size() ? expected[i] : std::string_view("nothing");
      const std::string_view b = i < actual.size() ? actual[i] : std::string_view("nothing");
      result_.difference += transcript::DifferenceText(transcript::DiffBytes(a, b), colour_);
    }
  }

  void Note(const RecordedFile& file) {
    if (skipped_ > 0) {
      ConcatTo(&result_.notes, path_,
               ": files before it were removed (--record-bytes) or are damaged, so it is not known "
               "with which state it begins. ",
               skipped_, " parts are left out\n");
    }
    if (file.complete) return;
    const std::string torn = file.torn_bytes == 0 ? ""
                                                  : Concat(", and its last ", file.torn_bytes,
                                                           " bytes are no whole step");
    ConcatTo(&result_.notes, path_, " has no end mark", torn,
             ": the node was killed, or the end of the file is missing\n");
  }

  storage::FileSystem* const files_;
  const bool colour_;
  RerunResult result_;
  uint64_t next_number_ = 0;  // the number expected for the next file
  std::string path_;
  uint32_t format_ = 0;  // the format version of `path_`
  std::string release_;  // the release that wrote `path_`
  NodeId name_;
  std::unique_ptr<RecordedNode> node_;
  std::string_view inputs_;  // the encoded inputs of the last step
  absl::Status damage_;
  uint64_t skipped_ = 0;  // parts of this file skipped because the node's state is unknown
};

}  // namespace

absl::StatusOr<RerunResult> Rerun(storage::FileSystem* files, const std::string& path,
                                  bool colour) {
  absl::StatusOr<std::map<uint64_t, std::string>> found = FindFiles(*files, path);
  if (!found.ok()) return found.status();
  if (found->empty() && files->Exists(path + "/.")) {
    if (const auto names = files->List(path); !names.ok()) return names.status();
    return absl::InvalidArgumentError(
        Concat(path, " is a directory without a recording of `node --record`"));
  }
  if (found->empty()) (*found)[0] = path;
  Runner runner(files, colour);
  for (const auto& [number, file] : *found) {
    if (absl::Status run = runner.Run(number, file); !run.ok()) return run;
    if (!runner.result().difference.empty()) return runner.result();
  }
  if (runner.result().starts > 0) return runner.result();
  if (!runner.damage().ok()) return runner.damage();
  return absl::FailedPreconditionError(
      Concat(path,
             " contains no start of its node, so nothing can be run again. The file with the start "
             "was removed (record with a larger --record-bytes) or is damaged"));
}

}  // namespace tidemark::recording
