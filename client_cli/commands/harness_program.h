// Runs the test harness to escape session transcripts and to draw them as diagrams. The harness is
// a separate program, so that the client builds without it.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_HARNESS_PROGRAM_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_HARNESS_PROGRAM_H_

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "cluster/process.h"

namespace tidemark::cli {

// Returns the harness binary's path. Errors: NotFound, with advice on how to get it.
absl::StatusOr<std::string> FindHarness();
// Whether the harness is installed, or the user could install it.
bool IsHarnessObtainable();

// Escapes a session's lines for a transcript, so that strings that look like patterns match
// literally. Also lets each status reply match the version and extra fields of later releases.
class TranscriptEscaper {
 public:
  // Each of `lines` ends with a newline. The first call starts the harness.
  absl::StatusOr<std::string> Escape(std::string_view lines);

 private:
  std::unique_ptr<cluster::Process> harness_;
};

// Replays the recorded `transcript` with the binary `node_program`, and returns it without the
// faults that did nothing, because a replay fails for these. Says on stderr if it has left some
// out, or if it could not check them.
std::string DropIneffectiveFaults(std::string transcript, const std::string& node_program);

// Replays `session` with the binary `node_program`, and writes an HTML diagram to `path`.
absl::Status DrawSession(std::string_view session, const std::string& node_program,
                         const std::string& path);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_HARNESS_PROGRAM_H_
