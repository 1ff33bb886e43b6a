// Records a session with a local cluster as a transcript (docs/transcripts.md). The nodes run in
// virtual time, so it replays exactly. The whole session is recorded, since each reply depends on
// all earlier events.
#ifndef TIDEMARK_CLIENT_CLI_LOCAL_SESSION_TRANSCRIPT_H_
#define TIDEMARK_CLIENT_CLI_LOCAL_SESSION_TRANSCRIPT_H_

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cluster/world.h"
#include "common/base/time.h"

namespace tidemark::cli {

class SessionTranscript {
 public:
  // A function that escapes lines for a transcript, such as TranscriptEscaper::Escape.
  using EscapeFunction = std::function<absl::StatusOr<std::string>(std::string_view lines)>;

  // `node_args` are each node's arguments. Beyond `max_bytes`, the in-memory text is dropped, and
  // only a recording started by StartRecordingTo continues.
  SessionTranscript(std::vector<std::string> node_args, EscapeFunction escape,
                    size_t max_bytes = size_t{64} << 20)
      : node_args_(std::move(node_args)), escape_(std::move(escape)), max_bytes_(max_bytes) {}

  // Call this first. `seed` is the simulation's seed, and `delay` the network delay from now on.
  void Begin(const std::vector<std::string>& nodes, uint64_t seed, Duration delay);

  // Call the following functions for each event, in order. `now` is the virtual time.
  //
  // OnCommandTyped records a command line, as a note above the first event that it causes, if any.
  void OnCommandTyped(std::string_view command) { pending_command_note_ = command; }
  void AddDirective(Time now, std::string_view directive);
  void OnNodeStarted(Time now, const std::string& node);
  void OnMessageSent(Time now, const std::string& node, std::string_view line);
  void OnNodeOutput(const cluster::NodeOutput& output);
  // Records that time has advanced without any output from a node to the client.
  void OnTimeAdvanced() { has_time_advanced_ = true; }

  // Starts writing the whole session, including its past, to a new file. Errors: AlreadyExists if
  // the file exists, FailedPrecondition if already recording or after DiscardText, and errors from
  // `escape` or I/O.
  absl::Status StartRecordingTo(const std::string& path);
  // Records how long the requests that are still pending have waited. Call before FinishFile.
  void OnSessionEnded(Time now);
  // Completes the file at the end of the session. Passes its text through `edit`, if that is not
  // null, and replaces its indexes and tokens with variables (session_captures.h). A stream cannot
  // be rewritten, so it stays as it is.
  void FinishFile(const std::function<std::string(std::string)>& edit = nullptr);
  // Returns and clears the last error in writing the file. Empty if there is none.
  std::string TakeFailure() { return std::exchange(failure_, ""); }
  bool has_failed() const { return has_failed_; }

  // Discards the in-memory text. StartRecordingTo and Text then fail with the message `reason`.
  void DiscardText(std::string reason);

  // Returns the session so far, unescaped. Errors: FailedPrecondition after DiscardText.
  absl::StatusOr<std::string> Text() const;

 private:
  struct FileCloser {
    void operator()(std::FILE* file) const { std::fclose(file); }
  };

  void FlushTimeAndNote(Time now);
  void OnNodeOutput(const cluster::OutputLine& line);
  void OnNodeOutput(const cluster::NodeExit& exit);
  void AddLine(std::string_view line);
  void EscapeAndWrite(std::string_view text);
  void WriteToFile(std::string_view text);
  bool IsFileAtPath() const;
  void RewriteWithCaptures(const std::function<std::string(std::string)>& edit);
  void AbortRecording(std::string_view reason);
  // Returns the lines that list unanswered requests, which a transcript needs at its end.
  std::string FormatUnansweredLines() const;

  const std::vector<std::string> node_args_;
  const EscapeFunction escape_;
  const size_t max_bytes_;
  std::string text_;
  std::string discard_reason_;  // why `text_` was discarded; empty if it was not
  std::string pending_command_note_;
  // The virtual time of the last line. `has_time_advanced_` says whether OnTimeAdvanced was called
  // since then.
  Time last_line_at_;
  bool has_time_advanced_ = false;
  std::map<std::string, std::vector<int64_t>> pending_ids_by_node_;
  std::string path_;  // the file opened by StartRecordingTo; may be empty
  std::unique_ptr<std::FILE, FileCloser> file_;
  std::string failure_;
  bool has_failed_ = false;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_SESSION_TRANSCRIPT_H_
