// The options for recording a node's steps.
#ifndef TIDEMARK_NODE_RECORDER_OPTIONS_H_
#define TIDEMARK_NODE_RECORDER_OPTIONS_H_

#include <cstdint>
#include <optional>
#include <string>

namespace tidemark::recorder {

// Settings that only the stdin front end has. They are stored in each recording file's first line.
struct StdioContext {
  bool maelstrom_fields_only = false;
  // Maelstrom's message id of `init`. The ids restart in each Maelstrom test.
  std::optional<uint64_t> init_id;
};

struct Options {
  // The path prefix of the recording files. If it ends with a slash or is a directory, the node's
  // name is appended. Empty: nothing is recorded.
  std::string path;
  // The size limit for all recording files together. The oldest files are removed to stay within
  // it.
  uint64_t max_bytes = uint64_t{1} << 30;
  StdioContext stdio_context = {};
};

}  // namespace tidemark::recorder

#endif  // TIDEMARK_NODE_RECORDER_OPTIONS_H_
