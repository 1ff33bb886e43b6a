#include "node/net/access/file_snapshot.h"

#include "common/tls/piped_files.h"

namespace tidemark::net {

FileSnapshot FileSnapshot::Read(const std::string& path, Time now,
                                const std::optional<FileSnapshot>& previous) {
  // Take the version first, or a change during the read would be missed.
  FileSnapshot file{VersionOfFile(path), ReadFileOrKept(path), now};
  if (previous && file.IsUnchangedSince(*previous))
    file.unchanged_since = previous->unchanged_since;
  return file;
}

// A file that is written again and again may be caught at the same unfinished line each time. So
// only complete lines are compared by their bytes alone.
bool FileSnapshot::IsUnchangedSince(const FileSnapshot& earlier) const {
  if (!bytes.ok() || !earlier.bytes.ok()) {
    return bytes.ok() == earlier.bytes.ok() && version == earlier.version;
  }
  return *bytes == *earlier.bytes && (bytes->ends_with('\n') || version == earlier.version);
}

bool FileSnapshot::IsStable(Time now) const {
  return now >= unchanged_since + Duration::Millis(2'000);
}

}  // namespace tidemark::net
