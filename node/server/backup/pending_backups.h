// Serves a snapshot file as a backup (docs/backup.md). The client requests each chunk, so a slow
// client costs only the disk space of the file that is kept for it.
#ifndef TIDEMARK_NODE_SERVER_BACKUP_PENDING_BACKUPS_H_
#define TIDEMARK_NODE_SERVER_BACKUP_PENDING_BACKUPS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/base/time.h"
#include "node/raft/snapshot.h"
#include "node/server/io.h"
#include "node/server/node_view.h"
#include "node/server/ports.h"
#include "node/server/reads/freshness.h"
#include "protocol/requests.h"

namespace tidemark::server {

class PendingBackups {
 public:
  static constexpr uint64_t kPieceBytes = uint64_t{192} << 10;
  // A backup's file is released when no client has requested a chunk of it for this long.
  static constexpr Duration kKeptFor = Duration::Millis(300'000);
  static constexpr size_t kMaxFiles = 8;
  static constexpr size_t kMaxOpen = 64;

  PendingBackups(const NodeView* node, ReplyPort* clients, Freshness* freshness, Output* out);
  ~PendingBackups();

  void Add(protocol::ClientRef&& from, const protocol::BackupRequest& request);
  // Advances the requests that start a backup. Returns true if some still wait, and so may have
  // sent a request to the leader.
  bool Advance() { return !beginning_.empty() && AdvanceAll(); }
  // The index that this node's next snapshot must include; zero if none is needed.
  Index wanted() const { return wanted_; }
  // Fails the backups that wait for a snapshot, because the disk had no space for it.
  void SnapshotFailed();
  // Sends `chunk` to the backup client that waits for it. Returns false if there is none.
  bool TakeChunk(const raft::SnapshotChunk& chunk);
  // Adds the backups' files to Output::kept_snapshots, beside those that Raft needs.
  void EndStep() {
    if (files_changed_ || out_.kept_snapshots) UniteKeptFiles();
  }

  // Fails the requests, and releases the files, that expire at or before `until`.
  void Expire(Time until);
  // Refuses all requests, because this node's state can no longer be trusted.
  void Suspend();

  Time deadline() const {
    return beginning_.empty() && files_.empty() ? Time::Never() : Earliest();
  }
  size_t size() const { return beginning_.size() + reading_.size(); }
  size_t bytes() const { return size() * sizeof(Reading); }

 private:
  // A request for the first chunk of a backup.
  struct Beginning {
    protocol::ClientRef from;
    StepTime arrived;
    // When the request times out. This applies only until `need` is known; waiting for the snapshot
    // has no time limit.
    Time expires;
    Time retry_at;
    std::optional<Index> need;
  };
  struct Reading {
    protocol::ClientRef from;
    raft::SnapshotRead read;
    protocol::Session covers;
  };
  struct File {
    raft::Snapshot snapshot;
    protocol::Session covers;
    size_t receivers = 0;  // the clients that have not received the last chunk yet
    Time until;
  };

  bool AdvanceAll();
  // Starts the backup if a recent enough snapshot exists. Returns false if the request has to wait.
  bool Begin(Beginning* request);
  File* FindFile(uint64_t checksum);
  File* Keep(const raft::Snapshot& snapshot);
  void Read(protocol::ClientRef&& from, File* file, uint64_t offset);
  void Release(uint64_t checksum);
  void UniteKeptFiles();
  // Replies with `error` to each first-chunk request for which `ends` returns true.
  void EndBeginning(const auto& ends, const protocol::Error& error);
  Time Earliest() const;

  const NodeView& node_;
  ReplyPort& clients_;
  Freshness& freshness_;
  Output& out_;

  std::vector<Beginning> beginning_;
  std::vector<Reading> reading_;
  std::vector<File> files_;
  bool files_changed_ = false;
  std::vector<raft::Snapshot> kept_for_peers_;
  Index wanted_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_BACKUP_PENDING_BACKUPS_H_
