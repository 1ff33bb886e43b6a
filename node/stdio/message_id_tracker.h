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

class SeenIds {
 public:
  // Opens the file at `path`, or creates it. Only one process may use it at a time. Errors are
  // those of the file system.
  static absl::StatusOr<std::unique_ptr<SeenIds>> Open(const std::string& path);
  ~SeenIds();
  SeenIds(const SeenIds&) = delete;
  SeenIds& operator=(const SeenIds&) = delete;

  // Returns the number of the test (1, 2, …) that an init with message id `id` belongs to. Ids
  // restart in each test, so a new test has begun if `id` is at most the highest id seen. The same
  // holds if `id` < 2 * `nodes`, because a test begins with one init and one reply per node.
  uint64_t TestOf(uint64_t id, size_t nodes);
  // To be called for each message that is read.
  void Saw(uint64_t id);

 private:
  struct Kept {
    uint64_t largest_id = 0;
    uint64_t test = 0;  // 0: there was no test yet
  };

  explicit SeenIds(Kept* kept) : kept_(kept) {}

  Kept* const kept_;  // memory-mapped
};

}  // namespace tidemark::stdio

#endif  // TIDEMARK_NODE_STDIO_MESSAGE_ID_TRACKER_H_
