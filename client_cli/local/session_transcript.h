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
  // A function that escapes lines for a transcript, such as SessionQuoter::Quote.
  using Quote = std::function<absl::StatusOr<std::string>(std::string_view lines)>;

  // `args` are each node's arguments. Beyond `max_bytes`, the in-memory text is dropped, and only a
  // recording started by RecordTo continues.
  SessionTranscript(std::vector<std::string> args, Quote quote, size_t max_bytes = size_t{64} << 20)
      : args_(std::move(args)), quote_(std::move(quote)), max_bytes_(max_bytes) {}

  // Call this first. `seed` is the simulation's seed, and `delay` the network delay from now on.
  void Begin(const std::vector<std::string>& nodes, uint64_t seed, Duration delay);

  // Call the following functions for each event, in order. `now` is the virtual time.
  //
  // Type records a command line, as a note above the first event that it causes, if any.
  void Type(std::string_view command) { typed_ = command; }
  void Direct(Time now, std::string_view directive);
  // Records the start of a new node.
  void Start(Time now, const std::string& node);
  // Records that `line` was sent to `node`.
  void Send(Time now, const std::string& node, std::string_view line);
  void Hear(const cluster::Seen& seen);
  // Records that time has advanced without any output from a node to the client.
  void Pass() { passed_ = true; }

  // Starts writing the whole session, including its past, to a new file. Errors: AlreadyExists if
  // the file exists, FailedPrecondition if already recording or after Forget, and errors from
  // `quote` or I/O.
  absl::Status RecordTo(const std::string& path);
  // Records how long the requests that are still open have waited. Call before Finish.
  void End(Time now);
  // Completes the file at the end of the session. Passes its text through `edit`, if that is not
  // null, and replaces its indexes and tokens with variables (session_captures.h). A stream cannot
  // be rewritten, so it stays as it is.
  void Finish(const std::function<std::string(std::string)>& edit = nullptr);
  // Returns and clears the last error in writing the file. Empty if there is none.
  std::string TakeFailure() { return std::exchange(failure_, ""); }
  bool failed() const { return failed_; }

  // Discards the in-memory text. RecordTo and Text then fail with the message `why`.
  void Forget(std::string why);

  // Returns the session so far, unescaped. Errors: FailedPrecondition after Forget.
  absl::StatusOr<std::string> Text() const;

 private:
  struct Close {
    void operator()(std::FILE* file) const { std::fclose(file); }
  };

  void Settle(Time now);
  void Hear(const cluster::Line& line);
  void Hear(const cluster::Exit& exit);
  void Add(std::string_view line);
  void Write(std::string_view text);
  void WriteQuoted(std::string_view text);
  bool IsFileAtPath() const;
  void Rewrite(const std::function<std::string(std::string)>& edit);
  void GiveUp(std::string_view why);
  // Returns the lines that list unanswered requests, which a transcript needs at its end.
  std::string Unanswered() const;

  const std::vector<std::string> args_;
  const Quote quote_;
  const size_t max_bytes_;
  std::string text_;
  std::string forgotten_;  // why `text_` was discarded; empty if it was not
  std::string typed_;
  // The virtual time of the last line. `passed_` says whether Pass was called since then.
  Time written_;
  bool passed_ = false;
  std::map<std::string, std::vector<int64_t>> open_;  // the ids of unanswered requests, by node
  std::string path_;                                  // the file opened by RecordTo; may be empty
  std::unique_ptr<std::FILE, Close> file_;
  std::string failure_;
  bool failed_ = false;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_SESSION_TRANSCRIPT_H_
