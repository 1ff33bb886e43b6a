#include "client_cli/record/session_recorder.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <optional>
#include <system_error>

#include "client_cli/record/checked_transcript.h"
#include "cluster/envelope.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/atomic_file.h"
#include "common/text/streams.h"
#include "common/text/trimmed.h"
#include "common/text/whole_file.h"

namespace tidemark::cli {

absl::StatusOr<int> CreateTranscriptFile(const std::string& path, const std::string& current_path) {
  if (!current_path.empty()) {
    return absl::FailedPreconditionError(
        Concat("this session is being recorded already, from its beginning, in ", current_path));
  }
  const int fd = OpenOutput(path, O_CREAT | O_EXCL, 0666);
  if (fd >= 0) return fd;
  if (errno == EEXIST) {
    return absl::AlreadyExistsError(Concat(path, " exists already: choose another name"));
  }
  return absl::UnavailableError(Concat("cannot write ", path, ": ", std::strerror(errno)));
}

void SessionRecorder::OnCommandTyped(std::string_view command) {
  is_in_command_ = true;
  command = Trimmed(command);
  if (!end_note_.empty() || command.empty() || command.starts_with('#')) return;
  log_.commands.emplace_back(command);
  has_news_ = true;
  byte_count_ += sizeof(std::string) + command.size();
}

void SessionRecorder::OnFault(const cluster::Fault& fault) {
  pending_events_.clear();
  AddEvent({.fault = fault});
}

void SessionRecorder::OnRequest(const std::string& node, std::string_view line) {
  const std::optional<cluster::Envelope> request = cluster::ParseEnvelope(line);
  if (!request) return;
  // A reply after the end of its command comes too late, except that reads are pipelined.
  const bool was_reading = std::exchange(is_reading_, request->type().ends_with("read"));
  const bool begins_command =
      log_.events.empty() || log_.events.back().command + 1 < log_.commands.size();
  if (begins_command && !(was_reading && is_reading_)) pending_events_.clear();
  if (!AddEvent({.node = node, .request = std::string(request->body)})) return;
  pending_events_[request->IntegerField("msg_id").value_or(0)] = log_.events.size() - 1;
}

void SessionRecorder::OnReply(std::string_view line) {
  const std::optional<cluster::Envelope> reply = cluster::ParseEnvelope(line);
  if (!reply) return;
  log_.is_tidemark |= reply->type() == "open_ok";
  const auto pending = pending_events_.extract(reply->IntegerField("in_reply_to").value_or(-1));
  if (!pending) return;
  SessionEvent& event = log_.events[pending.mapped()];
  event.reply = reply->body;
  event.leader = leader_;
  byte_count_ += line.size();
  has_news_ = true;
}

// The leader is the node that sends entries. Until one does, it is the one that talks to several.
void SessionRecorder::OnPeerMessage(const cluster::Link& link, std::string_view line) {
  const auto& [from, to] = link;
  if (from == leader_ && log_.has_entries) return;
  const std::optional<cluster::Envelope> message = cluster::ParseEnvelope(line);
  if (!message || !world_->HasStarted(to) || message->IntegerField("in_reply_to")) return;
  log_.has_votes |= message->type().contains("vote") || message->type().contains("Vote");
  log_.is_tidemark |= message->type() == "append_entries" && line.contains(R"("incarnation")");
  const bool has_entries = message->HasItems("entries");
  log_.has_entries |= has_entries;
  const std::string last_receiver = std::exchange(last_receivers_[from], to);
  const bool leads = log_.has_entries ? has_entries : !last_receiver.empty() && last_receiver != to;
  // A deposed leader goes on sending into a partition.
  if (!leads || (!leader_.empty() && world_->faults().state().IsCut(link))) return;
  leader_ = from;
  if (log_.events.empty() || log_.first_leader.empty()) log_.first_leader = from;
}

bool SessionRecorder::AddEvent(SessionEvent event) {
  constexpr size_t kMaxBytes = size_t{64} << 20;
  if (!is_in_command_ || log_.commands.empty() || !end_note_.empty()) return false;
  event.command = log_.commands.size() - 1;
  event.leader = leader_;
  byte_count_ += sizeof(event) + event.request.size();
  log_.events.push_back(std::move(event));
  has_news_ = true;
  if (byte_count_ > kMaxBytes) EndAt("the session reached 64 MiB. Start another one");
  return true;
}

void SessionRecorder::EndAt(std::string_view event) {
  if (log_.commands.empty() || !end_note_.empty()) return;
  end_note_ = Concat("note: the recording ends where ", event);
  has_news_ = true;
}

absl::Status SessionRecorder::StartRecordingTo(const std::string& path) {
  const absl::StatusOr<int> fd = CreateTranscriptFile(path, path_);
  if (!fd.ok()) return fd.status();
  close(*fd);
  path_ = path;
  saved_text_.clear();
  has_news_ = true;
  next_save_at_ = {};
  return absl::OkStatus();
}

std::vector<std::string> SessionRecorder::Save(bool has_ended) {
  is_in_command_ = false;
  const Time started_at = world_->Now();
  if (path_.empty() || !(has_ended || (has_news_ && started_at >= next_save_at_))) return {};
  has_news_ = false;
  std::error_code error;
  const std::string& data_dir = world_->options().data_dir;
  log_.has_files = !data_dir.empty() && !std::filesystem::is_empty(data_dir, error);
  CheckedTranscript transcript = Translate(log_, has_ended);
  // Each call translates the whole session, so a long script saves less often.
  constexpr size_t kLongSession = 200;
  if (log_.events.size() > kLongSession)
    next_save_at_ = world_->Now() + (world_->Now() - started_at) * 10;
  transcript.notes[SIZE_MAX] = end_note_;
  std::vector<std::string> news;
  for (const auto& [command, note] : transcript.notes) {
    if (!note.empty() && told_.insert(Concat(command, note)).second) news.push_back(note);
  }
  // A stream cannot be rewritten, so it gets the text only once.
  if (transcript.text == saved_text_ || (DescriptorNamed(path_, STDOUT_FILENO) && !has_ended))
    return news;
  if (const absl::Status status = Write(transcript.text); !status.ok()) {
    news.push_back(Concat("the recording of this session in ", std::exchange(path_, ""),
                          " is incomplete and has ended: ", MessageOf(status)));
    has_failed_ = true;
  }
  saved_text_ = std::move(transcript.text);
  return news;
}

absl::Status SessionRecorder::Write(const std::string& text) const {
  if (!DescriptorNamed(path_, STDOUT_FILENO) && ReadWholeFile(path_).value_or("?") != saved_text_) {
    return absl::AbortedError(
        "another program has changed or moved the file. `record` to a new one");
  }
  AtomicFile file(path_, 0644);
  file.Write(text);
  file.CompleteWithoutSync();
  return file.status();
}

}  // namespace tidemark::cli
