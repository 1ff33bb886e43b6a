#include "harness/recording/read_conversation.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "common/base/concat.h"
#include "common/json/from_node.h"
#include "common/json/json.h"
#include "common/text/text_file.h"
#include "common/text/whole_file.h"
#include "harness/recording/input_text.h"
#include "harness/recording/message_text.h"
#include "harness/transcript/lines.h"
#include "node/recording/codec.h"
#include "node/recording/files.h"
#include "node/recording/output_codec.h"

namespace tidemark::recording {
namespace {

// --- Files of `harness record` ------------------------------------------------------------------

absl::StatusOr<Conversation> ReadLines(const std::string& path, std::string_view text) {
  Conversation read;
  size_t number = 0;
  int64_t us = 0;
  for (const std::string_view line : transcript::SplitLines(text)) {
    ++number;
    if (line.empty()) continue;
    const absl::StatusOr<wire::Json> json = wire::ParseJson(line, wire::kFromNode);
    if (!json.ok() || !json->is_object()) {
      // The disk was full, or the process was killed.
      if (std::string_view(line.end(), text.end()).find_first_of("\r\n") == text.npos) break;
      return absl::DataLossError(Concat(path, ":", number, ": no line of a recording"));
    }
    if (read.node.empty()) read.node = NameInInit(*json);
    const wire::Json* const time = json->Find("us");
    if (time != nullptr && time->is_number()) us = time->AsInt64().value_or(us);
    if (us == 0) continue;  // the first line, which says what was run
    // A follower may pass on a client's request, whose `src` is the client.
    const std::string dest = TextAt(*json, "dest");
    const bool passed_on = !dest.empty() && dest != read.node;
    const bool sent = !read.node.empty() && (TextAt(*json, "src") == read.node || passed_on);
    read.lines.push_back({us, sent, std::string(line)});
  }
  if (!read.node.empty()) return read;
  return absl::DataLossError(Concat(path, " has no init, which names the node"));
}

// --- Recordings of `node --record` --------------------------------------------------------------

class PartReader {
 public:
  PartReader(std::string path, const RecordedFile& file, Conversation* to)
      : path_(std::move(path)), file_(file), to_(to) {}

  absl::Status Read() {
    for (const std::string_view part : file_.parts) {
      const auto kind = static_cast<Part>(part.front());
      absl::Status read;
      if (kind == Part::kInputs) {
        ++steps_;
        read = Take(ReadInputs(part.substr(1), file_.format));
      }
      if (kind == Part::kOutput) read = Take(OutputLines(file_.node, part.substr(1), file_.format));
      if (!read.ok()) return AtStep(path_, steps_, read);
    }
    return absl::OkStatus();
  }

 private:
  absl::Status Take(const absl::StatusOr<StepInputs>& step) {
    if (!step.ok()) return step.status();
    // The node's own clock begins anywhere.
    if (!began_) began_ = step->now;
    us_ = file_.unix_us + (step->now - *began_).us;
    for (const server::Input& input : step->inputs) {
      const bool shown = std::holds_alternative<server::ClientRequest>(input) ||
                         std::holds_alternative<server::PeerMessage>(input);
      if (shown) to_->lines.push_back({us_, false, InputText(file_.node, input)});
    }
    return absl::OkStatus();
  }

  absl::Status Take(const absl::StatusOr<std::vector<std::string>>& lines) {
    if (!lines.ok()) return lines.status();
    for (const std::string& line : *lines) {
      const size_t message = line.find(R"({"src")");
      const bool sent = line.starts_with("sends ") || line.starts_with("answers ");
      if (sent && message != line.npos) to_->lines.push_back({us_, true, line.substr(message)});
    }
    return absl::OkStatus();
  }

  const std::string path_;
  const RecordedFile& file_;
  Conversation* const to_;
  uint64_t steps_ = 0;  // of this file
  std::optional<Time> began_;
  int64_t us_ = 0;
};

absl::StatusOr<Conversation> ReadParts(const std::map<uint64_t, std::string>& paths) {
  Conversation read;
  for (const auto& [number, path] : paths) {
    const auto file = ReadRecordedFile(storage::PosixFileSystem(), path);
    if (absl::IsDataLoss(file.status()) && paths.size() > 1) {
      read.left_out.emplace_back(file.status().message());
      continue;
    }
    if (!file.ok()) return file.status();
    if (!(*file)->node.empty()) read.node = (*file)->node;
    if (absl::Status parts = PartReader(path, **file, &read).Read(); !parts.ok()) return parts;
  }
  if (!read.node.empty()) return read;
  return absl::DataLossError(Concat(paths.begin()->second, " is empty, or ends in its first line"));
}

}  // namespace

absl::StatusOr<Conversation> ReadConversation(const std::string& path) {
  const auto found = FindFiles(*storage::PosixFileSystem(), path);
  if (found.ok() && !found->empty()) return ReadParts(*found);
  const absl::StatusOr<std::string> text = ReadWholeFile(path);
  if (!text.ok()) return text.status();
  if (CanBeRecording(*text)) return ReadParts({{0, path}});
  // The clean text would not show whether its last line was cut off.
  if (const absl::StatusOr<std::string> clean = CleanText(*text); !clean.ok()) {
    return absl::InvalidArgumentError(Concat(path, ":", std::string(clean.status().message())));
  }
  return ReadLines(path, *text);
}

}  // namespace tidemark::recording
