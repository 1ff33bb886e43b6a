// Translates the system's error numbers into messages that say what to do.
#ifndef TIDEMARK_NODE_STORAGE_FILES_SYSTEM_ERROR_H_
#define TIDEMARK_NODE_STORAGE_FILES_SYSTEM_ERROR_H_

#include <string>

#include "absl/status/status.h"

namespace tidemark::storage {

// Returns the status for errno `error`, when `action` ("write to", "open") failed on `path`. It is
// ResourceExhausted exactly if the disk (or the user's quota on it) is full.
absl::Status SystemError(int error, const std::string& action, const std::string& path);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_FILES_SYSTEM_ERROR_H_
