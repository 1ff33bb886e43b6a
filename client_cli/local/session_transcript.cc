#include "client_cli/local/session_transcript.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <optional>
#include <variant>

#include "client_cli/local/session_captures.h"
#include "client_cli/record/session_recorder.h"
#include "cluster/envelope.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/json/json.h"
#include "common/json/object_writer.h"
#include "common/text/atomic_file.h"
#include "common/text/streams.h"
#include "common/text/whole_file.h"

namespace tidemark::cli {
namespace {

constexpr Duration kTimeResolution = Duration::Millis(1);  // also the initial message delay
// A longer gap needs an explicit `advance_ms`, because a replay waits only 60 s for a message.
constexpr Duration kMaxImplicitWait = Duration::Millis(50'000);

std::string FormatExitLine(const cluster::NodeExit& exit) {
  const bool has_crashed = exit.status.signal != 0;
  return Concat(R"({"exit": {"node": )", json::Json::String(exit.node).ToMessageText(), R"(, ")",
                has_crashed ? "signal" : "status",
                "\": ", has_crashed ? exit.status.signal : exit.status.code, "}}");
}

}  // namespace

void SessionTranscript::Begin(const std::vector<std::string>& nodes, uint64_t seed,
                              Duration delay) {
  AddLine(R"({"note": "A session of client_cli"})");
  std::string start_directive;
  json::ObjectWriter writer(&start_directive);
  writer.Strings("start", nodes);
  if (!node_args_.empty()) writer.Strings("args", node_args_);
  writer.Integer("seed", seed);
  writer.Close();
  AddLine(start_directive);
  if (delay != kTimeResolution) AddLine(FormatFault(cluster::Delay{delay}));
}

void SessionTranscript::OnNodeStarted(Time now, const std::string& node) {
  std::string start_directive;
  json::ObjectWriter writer(&start_directive);
  writer.Strings("start", {node});
  if (!node_args_.empty()) writer.Strings("args", node_args_);
  writer.Close();
  AddDirective(now, start_directive);
}

void SessionTranscript::AddDirective(Time now, std::string_view directive) {
  FlushTimeAndNote(now);
  AddLine(directive);
}

void SessionTranscript::OnMessageSent(Time now, const std::string& node, std::string_view line) {
  FlushTimeAndNote(now);
  AddLine(line);
  const std::optional<cluster::Envelope> envelope = cluster::ParseEnvelope(line);
  const std::optional<int64_t> id = envelope ? envelope->IntegerField("msg_id") : std::nullopt;
  if (id) pending_ids_by_node_[node].push_back(*id);
}

void SessionTranscript::OnNodeOutput(const cluster::NodeOutput& output) {
  std::visit([this](const auto& event) { OnNodeOutput(event); }, output);
}

void SessionTranscript::OnNodeOutput(const cluster::OutputLine& line) {
  if (line.time - last_line_at_ > kMaxImplicitWait) {
    has_time_advanced_ = true;
    FlushTimeAndNote(line.time - kTimeResolution);
  }
  AddLine(line.text);
  last_line_at_ = line.time;
  has_time_advanced_ = false;
  const std::optional<cluster::Envelope> envelope = cluster::ParseEnvelope(line.text);
  const std::optional<int64_t> id = envelope ? envelope->IntegerField("in_reply_to") : std::nullopt;
  if (id) std::erase(pending_ids_by_node_[line.node], *id);
}

// Records a node's exit. The exact time of an external SIGKILL is unknown, so it is placed just
// before it was noticed.
void SessionTranscript::OnNodeOutput(const cluster::NodeExit& exit) {
  if (exit.status.signal == SIGKILL) {
    const Time killed_at = std::max(last_line_at_, exit.time - kTimeResolution);
    has_time_advanced_ = killed_at > last_line_at_;
    AddDirective(killed_at, FormatFault(cluster::Kill{exit.node}));
    return OnTimeAdvanced();
  }
  AddLine(FormatExitLine(exit));
  last_line_at_ = exit.time;
  has_time_advanced_ = false;
}

void SessionTranscript::FlushTimeAndNote(Time now) {
  if (has_time_advanced_) {
    AddLine(Concat(R"({"advance_ms": )", (now - last_line_at_).ToMillis(), "}"));
  }
  last_line_at_ = now;
  has_time_advanced_ = false;
  if (pending_command_note_.empty()) return;
  std::string note = "\n{\"note\": ";
  json::AppendQuoted(pending_command_note_, &note);
  AddLine(note.append("}"));
  pending_command_note_.clear();
}

absl::Status SessionTranscript::StartRecordingTo(const std::string& path) {
  if (file_ == nullptr && !discard_reason_.empty())
    return absl::FailedPreconditionError(discard_reason_);
  const absl::StatusOr<std::string> text = escape_(text_);
  if (!text.ok()) return text.status();
  // Do not use AtomicFile, because the transcript is useful while it grows.
  const absl::StatusOr<int> fd = CreateTranscriptFile(path, file_ == nullptr ? "" : path_);
  if (!fd.ok()) return fd.status();
  file_.reset(fdopen(*fd, "w"));
  if (file_ == nullptr) {
    close(*fd);
    return absl::UnavailableError(Concat("cannot write ", path, ": ", std::strerror(errno)));
  }
  path_ = path;
  WriteToFile(*text);
  return failure_.empty() ? absl::OkStatus() : absl::UnavailableError(TakeFailure());
}

void SessionTranscript::OnSessionEnded(Time now) {
  pending_command_note_.clear();
  if (!FormatUnansweredLines().empty()) FlushTimeAndNote(now);
}

void SessionTranscript::FinishFile(const std::function<std::string(std::string)>& edit) {
  EscapeAndWrite(FormatUnansweredLines());
  if (IsFileAtPath()) RewriteWithCaptures(edit);
  file_.reset();
}

// Whether `path_` still names the open file, which the user may have moved or replaced.
bool SessionTranscript::IsFileAtPath() const {
  struct stat open_file_stat = {}, path_stat = {};
  return file_ != nullptr && !DescriptorNamed(path_, STDOUT_FILENO) &&
         fstat(fileno(file_.get()), &open_file_stat) == 0 && stat(path_.c_str(), &path_stat) == 0 &&
         open_file_stat.st_dev == path_stat.st_dev && open_file_stat.st_ino == path_stat.st_ino;
}

// Rereads the file, because text_ is unescaped, and is discarded in a long session.
void SessionTranscript::RewriteWithCaptures(const std::function<std::string(std::string)>& edit) {
  absl::StatusOr<std::string> text = ReadWholeFile(path_);
  if (text.ok() && edit) text = edit(*std::move(text));
  const absl::Status status =
      text.ok() ? WriteFileAtomically(path_, InsertCaptures(*text)) : text.status();
  if (status.ok()) return;
  failure_ = Concat("the recording of this session in ", path_,
                    " is complete, but has numbers in place of captures: ", MessageOf(status));
}

absl::StatusOr<std::string> SessionTranscript::Text() const {
  if (!discard_reason_.empty()) return absl::FailedPreconditionError(discard_reason_);
  return text_ + FormatUnansweredLines();
}

void SessionTranscript::DiscardText(std::string reason) {
  discard_reason_ = std::move(reason);
  text_ = std::string();
}

std::string SessionTranscript::FormatUnansweredLines() const {
  std::string lines;
  for (const auto& [node, ids] : pending_ids_by_node_) {
    if (ids.empty()) continue;
    ConcatTo(&lines, R"({"unanswered": {"src": "c1", "dest": )",
             json::Json::String(node).ToMessageText(), R"(, "msg_ids": [)");
    std::string_view separator;
    for (const int64_t id : ids) {
      ConcatTo(&lines, separator, id);
      separator = ", ";
    }
    lines.append("]}}\n");
  }
  return lines;
}

void SessionTranscript::AddLine(std::string_view line) {
  const std::string text = Concat(line, "\n");
  EscapeAndWrite(text);
  if (!discard_reason_.empty()) return;
  text_.append(text);
  if (text_.size() <= max_bytes_) return;
  DiscardText(Concat("this session is longer than the ", max_bytes_ >> 20,
                     " MiB that the client remembers; start another one"));
}

void SessionTranscript::EscapeAndWrite(std::string_view text) {
  if (file_ == nullptr) return;
  const absl::StatusOr<std::string> escaped_text = escape_(text);
  if (!escaped_text.ok()) return AbortRecording(MessageOf(escaped_text.status()));
  WriteToFile(*escaped_text);
}

void SessionTranscript::WriteToFile(std::string_view text) {
  const bool was_written = std::fwrite(text.data(), 1, text.size(), file_.get()) == text.size() &&
                           std::fflush(file_.get()) == 0;
  if (!was_written) AbortRecording(std::strerror(errno));
}

void SessionTranscript::AbortRecording(std::string_view reason) {
  failure_ =
      Concat("the recording of this session in ", path_, " is incomplete and has ended: ", reason);
  has_failed_ = true;
  file_.reset();
}

}  // namespace tidemark::cli
