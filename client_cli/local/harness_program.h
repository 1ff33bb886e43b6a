// Has the harness do what needs the language of transcripts. It runs as a program of its own, so
// that the client can be built without it.
#ifndef TIDEMARK_CLIENT_CLI_LOCAL_HARNESS_PROGRAM_H_
#define TIDEMARK_CLIENT_CLI_LOCAL_HARNESS_PROGRAM_H_

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "cluster/process.h"

namespace tidemark::cli {

// Errors: NotFound, which says how to get the harness.
absl::StatusOr<std::string> FindHarness();
// Whether the harness is there, or the user could install it.
bool CanGetHarness();

// Makes a transcript of a session, piece by piece: strings that look like patterns are written so
// that they stand for themselves, and a status is left open for the fields of later releases.
class SessionQuoter {
 public:
  // Each of `lines` ends with a newline. The first call starts the harness.
  absl::StatusOr<std::string> Quote(std::string_view lines);

 private:
  std::unique_ptr<cluster::Process> harness_;
};

// Plays `session` again with the program `node`, and writes a page for a browser to `path`.
absl::Status DrawSession(std::string_view session, const std::string& node,
                         const std::string& path);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_HARNESS_PROGRAM_H_
