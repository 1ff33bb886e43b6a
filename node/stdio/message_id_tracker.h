// Remembers the highest Maelstrom message id that a node has read. Ids restart in each test, so
// `--data-dir auto` uses this to distinguish a node restart within a test from the next test. The
// value is in a memory-mapped file, so it survives if the process is killed. It is not synced,
// because a machine crash ends the test anyway.
#ifndef TIDEMARK_NODE_STDIO_MESSAGE_ID_TRACKER_H_
#define TIDEMARK_NODE_STDIO_MESSAGE_ID_TRACKER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"

namespace tidemark::stdio {

class MessageIdTracker {
 public:
  // Opens the file at `path`, or creates it. Only one process may use it at a time. Errors are
  // those of the file system.
  static absl::StatusOr<std::unique_ptr<MessageIdTracker>> Open(const std::string& path);
  ~MessageIdTracker();
  MessageIdTracker(const MessageIdTracker&) = delete;
  MessageIdTracker& operator=(const MessageIdTracker&) = delete;

  // Returns the number of the test (1, 2, …) that an init with message id `id` belongs to. Ids
  // restart in each test, so a new test has begun if `id` is at most the highest id seen. The same
  // holds if `id` < 2 * `node_count`, because a test begins with one init and one reply per node.
  uint64_t OnInit(uint64_t id, size_t node_count);
  // To be called for each message that is read.
  void RecordId(uint64_t id);

 private:
  struct MappedState {
    uint64_t largest_id = 0;
    uint64_t test_number = 0;  // 0: there was no test yet
  };

  explicit MessageIdTracker(MappedState* state) : state_(state) {}

  MappedState* const state_;  // memory-mapped
};

}  // namespace tidemark::stdio

#endif  // TIDEMARK_NODE_STDIO_MESSAGE_ID_TRACKER_H_
