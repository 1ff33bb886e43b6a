#include "harness/recording/line_recorder.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <system_error>
#include <utility>

#include "common/base/concat.h"
#include "common/base/fatal_message.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"
#include "common/json/object_writer.h"
#include "common/posix/descriptors.h"
#include "common/process/names.h"
#include "common/text/one_line.h"
#include "common/text/streams.h"
#include "harness/recording/message_text.h"
#include "node/storage/wal/identity.h"

namespace tidemark::recording {
namespace {

int64_t NowUs() {
  return std::chrono::duration_cast<std::chrono::microseconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}

bool IsMessage(const json::Json& json) {
  if (!json.is_object() || json.Find("us") != nullptr) return false;
  for (const char* name : {"src", "dest"}) {
    const json::Json* const endpoint = json.Find(name);
    if (endpoint == nullptr || !endpoint->is_string()) return false;
  }
  const json::Json* const body = json.Find("body");
  return body != nullptr && body->is_object();
}

// Returns `text`, sanitized if it is not valid UTF-8, which would make the file unparsable.
std::string ToValidUtf8(std::string_view text) {
  std::string quoted;
  json::AppendQuoted(text, &quoted);
  return json::ParseJson(quoted).ok() ? std::string(text) : OneLine(text);
}

// Returns the JSON note that records a `line` which is not a message.
std::string FormatNote(LineRecorder::Direction direction, std::string_view line) {
  std::string text;
  json::ObjectWriter object(&text);
  json::ObjectWriter note(object.Begin("note"));
  note.String(direction == LineRecorder::Direction::kToNode ? "is_sent" : "prints",
              ToValidUtf8(line));
  note.Integer("us", NowUs());
  note.Close();
  object.Close();
  return text + "\n";
}

}  // namespace

LineRecorder::LineRecorder(std::string path, const std::string& command)
    : folder_(path.ends_with('/') ? path : ""),
      command_(command),
      path_(folder_.empty() ? std::move(path) : Concat(folder_, "process-", getpid(), ".jsonl")),
      has_final_name_(folder_.empty()) {}

LineRecorder::~LineRecorder() {
  if (fd_ >= 0) close(fd_);
}

absl::Status LineRecorder::Create() {
  constexpr mode_t kOwnerOnlyMode = 0600;
  const MutexLock lock(mutex_);
  if (DescriptorNamed(path_, STDOUT_FILENO) == STDOUT_FILENO) {
    return absl::InvalidArgumentError("stdout carries the node's messages: name a file for --out");
  }
  // Ignore errors in creating the folder: opening the file will report them.
  std::error_code ignored_error;
  std::filesystem::create_directories(std::filesystem::path(path_).parent_path(), ignored_error);
  // Write directly instead of through AtomicFile, so that the lines survive if this process is
  // killed.
  fd_ = OpenOutput(path_, O_CREAT | O_TRUNC | O_APPEND, kOwnerOnlyMode);
  if (fd_ < 0) {
    return absl::InternalError(Concat("cannot write ", path_, ": ", std::strerror(errno)));
  }
  std::string text;
  json::ObjectWriter object(&text);
  object.String("note", ToValidUtf8(command_));
  object.Close();
  Write(text + "\n");
  return absl::OkStatus();
}

void LineRecorder::RecordLine(Direction direction, std::string_view line) {
  const absl::StatusOr<json::Json> json = json::ParseJson(line, json::kNestedLimits);
  const bool is_message = json.ok() && IsMessage(*json);
  const MutexLock lock(mutex_);
  if (!is_message) return Write(FormatNote(direction, line));
  if (!has_final_name_ && direction == Direction::kToNode) RenameAfterNode(NodeIdInInit(*json));
  const size_t closing_brace = line.rfind('}');
  Write(Concat(line.substr(0, closing_brace), ", \"us\": ", NowUs(), "}\n"));
}

// Renames the file after `node`. Never overwrites an existing file, which may be from an earlier
// start or another test.
void LineRecorder::RenameAfterNode(const std::string& node) {
  if (node.empty()) return;
  has_final_name_ = true;
  const std::string name = folder_ + storage::DirectoryName(node);
  for (int number = 1; number < 100'000; ++number) {
    const std::string path = Concat(name, number == 1 ? "" : Concat("-", number), ".jsonl");
    if (link(path_.c_str(), path.c_str()) != 0) {
      if (errno == EEXIST) continue;
      return;  // keep the current name
    }
    unlink(path_.c_str());
    path_ = path;
    return;
  }
}

void LineRecorder::Write(std::string_view text) {
  if (fd_ < 0 || WriteAll(fd_, text)) return;
  PrintFatalMessage(Concat(NameOf(Program::kHarness), " record: cannot write ", path_, ": ",
                           std::strerror(errno), ". The node goes on without it\n"));
  close(std::exchange(fd_, -1));
}

}  // namespace tidemark::recording
