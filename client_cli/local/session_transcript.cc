#include "client_cli/local/session_transcript.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <optional>
#include <variant>

#include "client_cli/local/session_captures.h"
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

constexpr Duration kTick = Duration::Millis(1);  // also the initial message delay
// A longer gap needs an explicit `advance_ms`, because a replay waits only 60 s for a message.
constexpr Duration kLongWait = Duration::Millis(50'000);

std::string ExitLine(const cluster::Exit& exit) {
  const bool crashed = exit.status.signal != 0;
  return Concat(R"({"exit": {"node": )", json::Json::String(exit.node).Spaced(), R"(, ")",
                crashed ? "signal" : "status",
                "\": ", crashed ? exit.status.signal : exit.status.code, "}}");
}

}  // namespace

void SessionTranscript::Begin(const std::vector<std::string>& nodes, uint64_t seed,
                              Duration delay) {
  Add(R"({"note": "A session of client_cli"})");
  std::string start;
  json::ObjectWriter writer(&start);
  writer.Strings("start", nodes);
  if (!args_.empty()) writer.Strings("args", args_);
  writer.Integer("seed", seed);
  writer.Close();
  Add(start);
  if (delay != kTick) Add(FaultLine(cluster::Delay{delay}));
}

void SessionTranscript::Start(Time now, const std::string& node) {
  std::string start;
  json::ObjectWriter writer(&start);
  writer.Strings("start", {node});
  if (!args_.empty()) writer.Strings("args", args_);
  writer.Close();
  Direct(now, start);
}

void SessionTranscript::Direct(Time now, std::string_view directive) {
  Settle(now);
  Add(directive);
}

void SessionTranscript::Send(Time now, const std::string& node, std::string_view line) {
  Settle(now);
  Add(line);
  const std::optional<cluster::Envelope> envelope = cluster::ParseEnvelope(line);
  const std::optional<int64_t> id = envelope ? envelope->Integer("msg_id") : std::nullopt;
  if (id) open_[node].push_back(*id);
}

void SessionTranscript::Hear(const cluster::Seen& seen) {
  std::visit([this](const auto& one) { Hear(one); }, seen);
}

void SessionTranscript::Hear(const cluster::Line& line) {
  if (line.at - written_ > kLongWait) {
    passed_ = true;
    Settle(line.at - kTick);
  }
  Add(line.text);
  written_ = line.at;
  passed_ = false;
  const std::optional<cluster::Envelope> envelope = cluster::ParseEnvelope(line.text);
  const std::optional<int64_t> id = envelope ? envelope->Integer("in_reply_to") : std::nullopt;
  if (id) std::erase(open_[line.node], *id);
}

// Records a node's exit. The exact time of an external SIGKILL is unknown, so it is placed just
// before it was noticed.
void SessionTranscript::Hear(const cluster::Exit& exit) {
  if (exit.status.signal == SIGKILL) {
    const Time before = std::max(written_, exit.at - kTick);
    passed_ = before > written_;
    Direct(before, FaultLine(cluster::Kill{exit.node}));
    return Pass();
  }
  Add(ExitLine(exit));
  written_ = exit.at;
  passed_ = false;
}

void SessionTranscript::Settle(Time now) {
  if (passed_) Add(Concat(R"({"advance_ms": )", (now - written_).ToMillis(), "}"));
  written_ = now;
  passed_ = false;
  if (typed_.empty()) return;
  std::string note = "\n{\"note\": ";
  json::AppendQuoted(typed_, &note);
  Add(note.append("}"));
  typed_.clear();
}

absl::Status SessionTranscript::RecordTo(const std::string& path) {
  if (file_ != nullptr) {
    return absl::FailedPreconditionError(
        Concat("this session is being recorded already, from its beginning, in ", path_));
  }
  if (!forgotten_.empty()) return absl::FailedPreconditionError(forgotten_);
  const absl::StatusOr<std::string> text = quote_(text_);
  if (!text.ok()) return text.status();
  // Do not use AtomicFile, because the transcript is useful while it grows.
  const int fd = OpenOutput(path, O_CREAT | O_EXCL, 0666);
  if (fd >= 0) file_.reset(fdopen(fd, "w"));
  if (fd >= 0 && file_ == nullptr) close(fd);
  if (file_ == nullptr && errno == EEXIST) {
    return absl::AlreadyExistsError(Concat(path, " exists already: choose another name"));
  }
  if (file_ == nullptr) {
    return absl::UnavailableError(Concat("cannot write ", path, ": ", std::strerror(errno)));
  }
  path_ = path;
  WriteQuoted(*text);
  return failure_.empty() ? absl::OkStatus() : absl::UnavailableError(TakeFailure());
}

void SessionTranscript::End(Time now) {
  typed_.clear();
  if (!Unanswered().empty()) Settle(now);
}

void SessionTranscript::Finish(const std::function<std::string(std::string)>& edit) {
  Write(Unanswered());
  if (IsFileAtPath()) Rewrite(edit);
  file_.reset();
}

// Whether `path_` still names the open file, which the user may have moved or replaced.
bool SessionTranscript::IsFileAtPath() const {
  struct stat written = {}, named = {};
  return file_ != nullptr && !DescriptorNamed(path_, STDOUT_FILENO) &&
         fstat(fileno(file_.get()), &written) == 0 && stat(path_.c_str(), &named) == 0 &&
         written.st_dev == named.st_dev && written.st_ino == named.st_ino;
}

// Rereads the file, because text_ is unescaped, and is discarded in a long session.
void SessionTranscript::Rewrite(const std::function<std::string(std::string)>& edit) {
  absl::StatusOr<std::string> text = ReadWholeFile(path_);
  if (text.ok() && edit) text = edit(*std::move(text));
  const absl::Status status =
      text.ok() ? WriteFileAtomically(path_, WithCaptures(*text)) : text.status();
  if (status.ok()) return;
  failure_ = Concat("the recording of this session in ", path_,
                    " is complete, but has numbers in place of captures: ", MessageOf(status));
}

absl::StatusOr<std::string> SessionTranscript::Text() const {
  if (!forgotten_.empty()) return absl::FailedPreconditionError(forgotten_);
  return text_ + Unanswered();
}

void SessionTranscript::Forget(std::string why) {
  forgotten_ = std::move(why);
  text_ = std::string();
}

std::string SessionTranscript::Unanswered() const {
  std::string lines;
  for (const auto& [node, ids] : open_) {
    if (ids.empty()) continue;
    ConcatTo(&lines, R"({"unanswered": {"src": "c1", "dest": )", json::Json::String(node).Spaced(),
             R"(, "msg_ids": [)");
    std::string_view separator;
    for (const int64_t id : ids) {
      ConcatTo(&lines, separator, id);
      separator = ", ";
    }
    lines.append("]}}\n");
  }
  return lines;
}

void SessionTranscript::Add(std::string_view line) {
  const std::string text = Concat(line, "\n");
  Write(text);
  if (!forgotten_.empty()) return;
  text_.append(text);
  if (text_.size() <= max_bytes_) return;
  Forget(Concat("this session is longer than the ", max_bytes_ >> 20,
                " MiB that the client remembers; start another one"));
}

void SessionTranscript::Write(std::string_view text) {
  if (file_ == nullptr) return;
  const absl::StatusOr<std::string> quoted = quote_(text);
  if (!quoted.ok()) return GiveUp(MessageOf(quoted.status()));
  WriteQuoted(*quoted);
}

void SessionTranscript::WriteQuoted(std::string_view text) {
  const bool written = std::fwrite(text.data(), 1, text.size(), file_.get()) == text.size() &&
                       std::fflush(file_.get()) == 0;
  if (!written) GiveUp(std::strerror(errno));
}

void SessionTranscript::GiveUp(std::string_view why) {
  failure_ =
      Concat("the recording of this session in ", path_, " is incomplete and has ended: ", why);
  failed_ = true;
  file_.reset();
}

}  // namespace tidemark::cli
