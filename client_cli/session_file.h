// Keeps a session's token in a file, so that several processes can share the session.
#ifndef TIDEMARK_CLIENT_CLI_SESSION_FILE_H_
#define TIDEMARK_CLIENT_CLI_SESSION_FILE_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "client/session_state.h"
#include "client/token.h"

namespace tidemark::cli {

class SessionFile {
 public:
  // If `path` is empty or a device, like /dev/null, nothing is kept.
  explicit SessionFile(std::string path);

  // To be called first. Does what Load does, and fails if the file cannot be written.
  absl::Status Begin(client::SessionState* session);
  // Makes the session continue from the tokens in the file, too. If another client has
  // begun the session anew, this one does, too. Errors: InvalidArgument if the file contains
  // something else or is a pipe, and the system's.
  absl::Status Load(client::SessionState* session);
  // Writes the session's tokens to the file. If the session has begun anew and has no token yet,
  // the file has none either. If another client has written to the file, the session takes that
  // over first, so that it loses nothing. If another one has begun the session anew, the file stays
  // as it is. The file is replaced as a whole. Errors: as for Load.
  absl::Status Save(client::SessionState* session);

 private:
  const std::string path_;
  std::optional<client::Seen> known_;  // what the file contained when it was last read or written
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SESSION_FILE_H_
