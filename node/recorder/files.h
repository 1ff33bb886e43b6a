// Names and reads the files of a recording. recorder.h describes their contents.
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

// Returns the path prefix of a node's recording files. See Options::path.
std::string RecordingPathFor(const storage::FileSystem& files, const std::string& path,
                             const NodeId& node);

// Returns the paths of a recording's files, by number. `path` is what RecordingPathFor returned.
absl::StatusOr<std::map<uint64_t, std::string>> FindRecordingFiles(const storage::FileSystem& files,
                                                                   const std::string& path);

// Returns the header line of each recording file of `node`. `unix_us` is the wall-clock time.
std::string FormatHeaderLine(const NodeId& node, int64_t unix_us,
                             const StdioContext& stdio_context);

// Returns whether a file that begins with `bytes` can be a recording, of any format. An empty file
// can: the process may have died, or the disk filled up, before the first line was written.
bool CanBeRecording(std::string_view bytes);

// Returns the node id in a recording's first line; empty if the line is incomplete or has none.
NodeId ParseNodeFromHeader(std::string_view first_line);

struct RecordedFile {
  NodeId node;                                // empty if the first line is incomplete
  int64_t unix_us = 0;                        // when the file was begun, in microseconds since 1970
  std::string release;                        // the version of the program that wrote the file
  uint32_t format = 0;                        // zero if the first line is incomplete
  std::optional<StdioContext> stdio_context;  // absent in files of older releases
  std::string bytes;
  std::vector<std::string_view> parts;  // views into `bytes`, excluding PartType::kEnd
  // Whether the file ends with PartType::kEnd. If not, the following steps are unknown, for example
  // because the process was killed or the file is damaged.
  bool is_complete = false;
  // The number of trailing bytes that do not form a whole part. Zero for a complete file.
  uint64_t torn_bytes = 0;
};

// Reads a recording file. Errors: FailedPrecondition (unsupported format, named in the message),
// DataLoss (not a recording), or a file system error.
absl::StatusOr<std::unique_ptr<RecordedFile>> ReadRecordedFile(storage::FileSystem* files,
                                                               const std::string& path);

}  // namespace tidemark::recorder

#endif  // TIDEMARK_NODE_RECORDER_FILES_H_
