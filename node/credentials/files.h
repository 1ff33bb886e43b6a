// Writes the certificates and access tokens that nodes and clients need.
#ifndef TIDEMARK_NODE_CREDENTIALS_FILES_H_
#define TIDEMARK_NODE_CREDENTIALS_FILES_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace tidemark::credentials {

// WriteCertificates() and AddToken() return InvalidArgument if an argument is wrong or names a file
// with unexpected contents.

// Writes the CAs, certificates and keys that docs/security.md lists, as tools/certs does. Each of
// `nodes` is NAME or NAME=HOST,HOST. Returns a summary for the user.
absl::StatusOr<std::string> WriteCertificates(const std::string& directory,
                                              const std::vector<std::string>& nodes);

// Creates an access token and returns it. Stores only its hash in `file`, replacing all earlier
// tokens with this id.
absl::StatusOr<std::string> AddToken(const std::string& file, const std::string& id,
                                     const std::string& access);

}  // namespace tidemark::credentials

#endif  // TIDEMARK_NODE_CREDENTIALS_FILES_H_
