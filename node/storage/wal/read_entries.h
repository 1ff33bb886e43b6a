// Reads committed entries from the log of a running node, for peers that lack them.
#ifndef TIDEMARK_NODE_STORAGE_WAL_READ_ENTRIES_H_
#define TIDEMARK_NODE_STORAGE_WAL_READ_ENTRIES_H_

#include <cstdint>
#include <deque>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "node/raft/messages.h"
#include "node/storage/files/file_system.h"

namespace tidemark::storage {

// This reader shares nothing with the LogStore, so another thread can write the log meanwhile
// without waiting.
class EntryReader {
 public:
  // The segment and offset at which an entry's record ends.
  struct Bookmark {
    Index entry_index;
    uint64_t segment_number = 0;
    uint64_t offset = 0;
  };

  EntryReader(FileSystem* file_system, std::string node_dir)
      : file_system_(file_system), node_dir_(std::move(node_dir)) {}

  // Returns committed entries from `first_index` on, stopping after a few megabytes. Returns none
  // if the log lacks `first_index`, or does not record it as committed.
  absl::StatusOr<raft::EntryBatch> Read(Index first_index);

 private:
  absl::StatusOr<Bookmark> Seek(Index first_index) const;

  FileSystem* file_system_;
  std::string node_dir_;
  // Where recent reads ended, which is where the next reads probably begin.
  std::deque<Bookmark> bookmarks_;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_READ_ENTRIES_H_
