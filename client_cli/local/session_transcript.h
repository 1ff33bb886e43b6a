// Writes down a session with a cluster that the client has started, as a transcript
// (docs/transcripts.md). Its nodes run in virtual time, so the transcript replays exactly. That
// needs the whole session: each answer depends on everything before it.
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
  // See SessionQuoter::Quote.
  using Quote = std::function<absl::StatusOr<std::string>(std::string_view lines)>;

  // `args` are those of each node. If a session is longer than `max_bytes`, only what RecordTo has
  // begun goes on.
  SessionTranscript(std::vector<std::string> args, Quote quote, size_t max_bytes = size_t{64} << 20)
      : args_(std::move(args)), quote_(std::move(quote)), max_bytes_(max_bytes) {}

  // To be called first. `seed` is that of the world, and `delay` what its network has from now on.
  void Begin(const std::vector<std::string>& nodes, uint64_t seed, Duration delay);

  // To be called for everything that happens, in its order. `now` is the time of the world.
  //
  // The user has typed this. It is written above what it causes, if it causes anything.
  void Type(std::string_view command) { typed_ = command; }
  void Direct(Time now, std::string_view directive);
  // A node is started that the cluster did not have.
  void Start(Time now, const std::string& node);
  // `line` was sent to `node`.
  void Send(Time now, const std::string& node, std::string_view line);
  void Hear(const cluster::Seen& seen);
  // Everything that was due has happened, and no node has said anything to the client.
  void Pass() { passed_ = true; }

  // Also writes the session to a new file, from its beginning to its end. Errors: AlreadyExists if
  // there is such a file, FailedPrecondition if the session is recorded already or was forgotten,
  // and what `quote` or the system reports.
  absl::Status RecordTo(const std::string& path);
  // To be called at the end of the session: completes the file, and adds captures to it
  // (session_captures.h). A stream keeps its numbers, because it cannot be rewritten.
  void Finish();
  // Returns why the file is incomplete or lacks its captures, once; otherwise an empty text.
  std::string TakeFailure() { return std::exchange(failure_, ""); }
  bool failed() const { return failed_; }

  // From now on there is nothing to record or to return, for this reason.
  void Forget(std::string why);

  // The session so far, not quoted. Errors: FailedPrecondition if it was forgotten.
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
  void AddCaptures();
  void GiveUp(std::string_view why);
  // Says which requests have no answer, as a transcript must at its end.
  std::string Unanswered() const;

  const std::vector<std::string> args_;
  const Quote quote_;
  const size_t max_bytes_;
  std::string text_;
  std::string forgotten_;  // why there is no text
  std::string typed_;
  // When the last line happened, and whether everything else has happened that was due then.
  Time written_;
  bool passed_ = false;
  std::map<std::string, std::vector<int64_t>> open_;  // the numbers of requests, by node
  std::string path_;                                  // empty: not recorded
  std::unique_ptr<std::FILE, Close> file_;
  std::string failure_;
  bool failed_ = false;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_SESSION_TRANSCRIPT_H_
