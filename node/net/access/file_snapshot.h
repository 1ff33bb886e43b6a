// Tells a faulty file from one that is still being written, by how long it stays the same.
#ifndef TIDEMARK_NODE_NET_ACCESS_FILE_SNAPSHOT_H_
#define TIDEMARK_NODE_NET_ACCESS_FILE_SNAPSHOT_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "common/base/time.h"

namespace tidemark::net {

// What one read of a file has found.
struct FileSnapshot {
  // `previous` is the result of the last read, if there is one.
  static FileSnapshot Read(const std::string& path, Time now,
                           const std::optional<FileSnapshot>& previous = std::nullopt);

  bool IsUnchangedSince(const FileSnapshot& earlier) const;
  // Whether the file has stayed the same for two seconds, so that nobody is writing it.
  bool IsStable(Time now) const;

  std::string version;
  absl::StatusOr<std::string> bytes;
  Time unchanged_since;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_ACCESS_FILE_SNAPSHOT_H_
