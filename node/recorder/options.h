// Where a node's recording goes.
#ifndef TIDEMARK_NODE_RECORDER_OPTIONS_H_
#define TIDEMARK_NODE_RECORDER_OPTIONS_H_

#include <cstdint>
#include <optional>
#include <string>

namespace tidemark::recorder {

// What only the front end on stdin knows. The first line of each file says it.
struct StdioContext {
  bool stock_replies = false;
  // The number that Maelstrom gave to `init`. Each of its tests counts from the beginning.
  std::optional<uint64_t> init_id;
};

struct Options {
  // The beginning of the files' names. If it ends with a slash or is a directory, the node's name
  // is added. Empty: nothing is recorded.
  std::string path;
  // All files together. The oldest are removed.
  uint64_t max_bytes = uint64_t{1} << 30;
  StdioContext stdio_context = {};
};

}  // namespace tidemark::recorder

#endif  // TIDEMARK_NODE_RECORDER_OPTIONS_H_
