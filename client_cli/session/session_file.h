// Keeps a session's token in a file, so that several processes can share the session.
#ifndef TIDEMARK_CLIENT_CLI_SESSION_SESSION_FILE_H_
#define TIDEMARK_CLIENT_CLI_SESSION_SESSION_FILE_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "client/session_state.h"
#include "client/token.h"

namespace tidemark::cli {

// The file holds only tokens, which name their cluster. So Load and Save do nothing while a session
// has only an index.
class SessionFile {
 public:
  // If `path` is empty or a device such as /dev/null, the session is not saved.
  explicit SessionFile(std::string path);

  bool is_used() const { return !path_.empty(); }

  // Loads the file's tokens into `session`, and fails if the file is not writable. Call this first.
  absl::Status LoadAndCheckWritable(client::SessionState* session);
  // Merges the file's tokens into `session`. If another client has reset the session, resets
  // `session` too. Errors: InvalidArgument if the file has other content or is a pipe, and I/O
  // errors.
  absl::Status Load(client::SessionState* session);
  // Atomically replaces the file with the session's tokens, after merging in any that another
  // client has saved. If this session was reset and has no token, clears the file. If another
  // client has reset the session, leaves the file unchanged. Errors: as for Load.
  absl::Status Save(client::SessionState* session);

 private:
  const std::string path_;
  std::optional<client::SessionPosition> last_synced_position_;  // the file as last read or written
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SESSION_SESSION_FILE_H_
