// The log on disk: the records of one node, in segments of fixed size. README.md describes the
// format.
#ifndef TIDEMARK_NODE_STORAGE_WAL_LOG_STORE_H_
#define TIDEMARK_NODE_STORAGE_WAL_LOG_STORE_H_

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "node/raft/types.h"
#include "node/server/records.h"

namespace tidemark::storage {

// room() of a store that needs no disk.
inline constexpr uint64_t kUnlimitedRoom = ~uint64_t{0};

// Makes records durable in the order in which they are appended. Not thread-safe.
class LogStore {
 public:
  virtual ~LogStore() = default;

  // Queues records. They are durable only after Sync has returned.
  virtual void Append(const std::vector<server::Record>& records) = 0;

  // Makes everything that was appended durable. A batch takes one write and one fdatasync, unless
  // it continues in the next segment. An error is final: the node must stop without acknowledging
  // anything. Nothing may be retried, because the system may have dropped the pages that it failed
  // to write. A full disk causes no error as long as the appended entries fit into room().
  virtual absl::Status Sync() = 0;

  // Notes that the log is committed up to `index`. Everything up to there must have been appended.
  // This is a hint for the next start. It is written after the records of the next batch.
  virtual void NoteCommitted(Index index) = 0;
  // Writes the latest hint, if it is new, without syncing it. It survives the end of the process;
  // it survives a power failure once something else has been synced. Errors are those of Sync.
  virtual absl::Status WriteHint() = 0;

  // How many bytes of further entries (raft::RoomFor each) are certain to fit, whatever else fills
  // the disk. There is always additional room for terms and votes.
  virtual uint64_t room() const = 0;
  // Whether the disk was full at the last MakeRoom.
  virtual bool full() const { return false; }
  // Whether the log takes more than a quarter of what is free on the disk beyond the room for
  // the next snapshot. While there is plenty, this is checked only when the segments change.
  virtual bool scarce() const { return false; }
  // Prepares more room, one part at a time. Returns true if there is more to prepare: call it again
  // soon, for example after the next Sync. A full disk is no error: room() stays the same, and the
  // next call tries again.
  virtual absl::StatusOr<bool> MakeRoom() = 0;
  // Whether the next MakeRoom can wait for a moment, because the preparation is ahead of the log.
  virtual bool may_pause() const { return false; }

  // No entry below `first` is needed any more, because a snapshot that is on disk replaces them.
  // Segments without other entries are removed or reused; of very many, MakeRoom removes the rest.
  virtual absl::Status DropBelow(Index first) = 0;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_LOG_STORE_H_
