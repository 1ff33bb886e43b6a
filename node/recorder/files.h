// The files of a recording: their names, their first line and the parts in them. recorder.h says
// what they contain.
#ifndef TIDEMARK_NODE_RECORDER_FILES_H_
#define TIDEMARK_NODE_RECORDER_FILES_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "node/raft/types.h"
#include "node/recorder/options.h"
#include "node/storage/files/file_system.h"

namespace tidemark::recorder {

// Returns the beginning of the names of a node's files. See Options::path.
std::string PathFor(const storage::FileSystem& files, const std::string& path, const NodeId& node);

// Returns the paths of a recording's files, by number. `path` is what PathFor returned.
absl::StatusOr<std::map<uint64_t, std::string>> FindFiles(const storage::FileSystem& files,
                                                          const std::string& path);

// Returns the line that each file of `node` begins with. `unix_us` is the time of day.
std::string FirstLine(const NodeId& node, int64_t unix_us, const StdioContext& stdio_context);

// Whether a file that begins with `bytes` can be a recording, of any format. So can an empty one:
// its process ended, or its disk was full, before the first line was written.
bool CanBeRecording(std::string_view bytes);

// The node that the first line names; empty if the line is incomplete or names none.
NodeId NodeOf(std::string_view first_line);

struct RecordedFile {
  NodeId node;                                // empty if the first line is incomplete
  int64_t unix_us = 0;                        // when the file was begun, in microseconds since 1970
  uint32_t format = 0;                        // zero if the first line is incomplete
  std::optional<StdioContext> stdio_context;  // older releases do not write them
  std::string bytes;
  std::vector<std::string_view> parts;  // in `bytes`, without the end mark
  // Whether the file ends with its end mark. If not, the process was killed, or the file is cut or
  // damaged. In both cases it is not known what came next.
  bool complete = false;
  // How many bytes at the end are no whole part. A complete file has none.
  uint64_t torn_bytes = 0;
};

// Errors: FailedPrecondition if the file has another format, which the message names; DataLoss if
// it is no recording; those of the file system.
absl::StatusOr<std::unique_ptr<RecordedFile>> ReadRecordedFile(storage::FileSystem* files,
                                                               const std::string& path);

}  // namespace tidemark::recorder

#endif  // TIDEMARK_NODE_RECORDER_FILES_H_
