// Writes the certificates and access tokens that nodes and clients need.
#ifndef TIDEMARK_NODE_CREDENTIALS_FILES_H_
#define TIDEMARK_NODE_CREDENTIALS_FILES_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace tidemark::credentials {

// Both return InvalidArgument if the arguments are wrong, or name a file with other contents.

// Writes the files that docs/operations.md lists, as tools/certs does. Each of `nodes` is NAME or
// NAME=HOST,HOST. Returns a sentence about what it has done.
absl::StatusOr<std::string> WriteCertificates(const std::string& directory,
                                              const std::vector<std::string>& nodes);

// Returns the new access token. The file gets only a hash of it, in place of all earlier
// tokens with this id.
absl::StatusOr<std::string> AddToken(const std::string& file, const std::string& id,
                                     const std::string& access);
// Returns what a node would log about the lines of this tokens file.
std::vector<std::string> TokenWarnings(const std::string& file);

}  // namespace tidemark::credentials

#endif  // TIDEMARK_NODE_CREDENTIALS_FILES_H_
