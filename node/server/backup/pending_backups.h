// Hands out the file of a snapshot as a backup (docs/backup.md). The receiver asks for each piece,
// so a slow one costs nothing but the file, which is kept for it.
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
  // A file is given up when nobody has asked for a piece of it for this long.
  static constexpr Duration kKeptFor = Duration::Millis(300'000);
  static constexpr size_t kMaxFiles = 8;
  static constexpr size_t kMaxOpen = 64;

  PendingBackups(const NodeView* node, ReplyPort* clients, Freshness* freshness, Output* out);
  ~PendingBackups();

  void Add(protocol::ClientRef&& from, const protocol::BackupRequest& request);
  // Takes each first request as far as it can get. Returns whether one may have asked a question.
  bool Advance() { return !beginning_.empty() && AdvanceAll(); }
  // The index that this node's next snapshot must include; zero if none is needed.
  Index wanted() const { return wanted_; }
  // The disk had no room for that snapshot.
  void SnapshotFailed();
  // Returns false if no backup has asked the disk for this piece.
  bool TakePiece(const raft::SnapshotPiece& piece);
  // Adds the files of backups to those that consensus wants to be kept.
  void EndStep() {
    if (files_changed_ || out_.kept_snapshots) UniteKeptFiles();
  }

  // Answers the requests whose time ends up to `until`, and gives up the files.
  void Expire(Time until);
  // Refuses all requests, because this node's state can no longer be trusted.
  void Suspend();

  Time deadline() const {
    return beginning_.empty() && files_.empty() ? Time::Never() : Earliest();
  }
  size_t size() const { return beginning_.size() + reading_.size(); }
  size_t bytes() const { return size() * sizeof(Reading); }

 private:
  // A request for a first piece.
  struct Beginning {
    protocol::ClientRef from;
    Moment arrived;
    // Only until `need` is known. A snapshot takes as long as it takes.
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
    size_t receivers = 0;  // that have not asked for the last piece
    Time until;
  };

  bool AdvanceAll();
  // Returns false if the request has to wait.
  bool Begin(Beginning* request);
  File* FindFile(uint64_t checksum);
  File* Keep(const raft::Snapshot& snapshot);
  void Read(protocol::ClientRef&& from, File* file, uint64_t offset);
  void Release(uint64_t checksum);
  void UniteKeptFiles();
  // Answers the requests for a first piece that `ends` selects.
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
