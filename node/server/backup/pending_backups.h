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
  static constexpr uint64_t kChunkBytes = uint64_t{192} << 10;
  // A backup's file is released when no client has requested a chunk of it for this long.
  static constexpr Duration kFileIdleTimeout = Duration::Millis(300'000);
  static constexpr size_t kMaxFiles = 8;
  static constexpr size_t kMaxPendingRequests = 64;

  PendingBackups(const NodeView* node, ReplyPort* reply_port, Freshness* freshness, Output* out);
  ~PendingBackups();

  void Add(protocol::ClientRef&& from, const protocol::BackupRequest& request);
  // Advances the requests that start a backup. Returns true if some still wait, and so may have
  // sent a request to the leader.
  bool StartReadyBackups() { return !start_requests_.empty() && ProcessStartRequests(); }
  // The index that this node's next snapshot must include; zero if none is needed.
  Index required_snapshot_index() const { return required_snapshot_index_; }
  // Fails the backups that wait for a snapshot, because the disk had no space for it.
  void OnSnapshotFailed();
  // Sends `chunk` to the backup client that waits for it. Returns false if there is none.
  bool DeliverChunk(const raft::SnapshotChunk& chunk);
  // Adds the backups' files to Output::retained_snapshots, beside those that Raft needs.
  void EndStep() {
    if (have_files_changed_ || out_.retained_snapshots) MergeRetainedSnapshots();
  }

  // Fails the requests, and releases the files, that expire at or before `until`.
  void FailExpired(Time until);
  // Refuses all requests, because this node's state can no longer be trusted.
  void FailAll();

  Time deadline() const {
    return start_requests_.empty() && files_.empty() ? Time::Never() : EarliestDeadline();
  }
  size_t size() const { return start_requests_.size() + chunk_requests_.size(); }
  size_t bytes() const { return size() * sizeof(ChunkRequest); }

 private:
  // A request for the first chunk of a backup.
  struct StartRequest {
    protocol::ClientRef from;
    StepTime arrived_at;
    // When the request times out. This applies only until `min_index` is known; waiting for the
    // snapshot has no time limit.
    Time expires_at;
    Time retry_at;
    std::optional<Index> min_index;
  };
  struct ChunkRequest {
    protocol::ClientRef from;
    raft::SnapshotRead read;
    protocol::Session last_position;
  };
  struct BackupFile {
    raft::Snapshot snapshot;
    protocol::Session last_position;
    size_t receiver_count = 0;  // the clients that have not received the last chunk yet
    Time expires_at;
  };

  bool ProcessStartRequests();
  // Starts the backup if a recent enough snapshot exists. Returns false if the request has to wait.
  bool TryStartBackup(StartRequest* request);
  BackupFile* FindFile(uint64_t checksum);
  BackupFile* RetainFile(const raft::Snapshot& snapshot);
  void ReadChunk(protocol::ClientRef&& from, BackupFile* file, uint64_t offset);
  void ReleaseFile(uint64_t checksum);
  void MergeRetainedSnapshots();
  // Replies with `error` to each start request for which `predicate` returns true.
  void FailStartRequestsIf(const auto& predicate, const protocol::Error& error);
  Time EarliestDeadline() const;

  const NodeView& node_;
  ReplyPort& reply_port_;
  Freshness& freshness_;
  Output& out_;

  std::vector<StartRequest> start_requests_;
  std::vector<ChunkRequest> chunk_requests_;
  std::vector<BackupFile> files_;
  bool have_files_changed_ = false;
  std::vector<raft::Snapshot> snapshots_for_peers_;
  Index required_snapshot_index_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_BACKUP_PENDING_BACKUPS_H_
