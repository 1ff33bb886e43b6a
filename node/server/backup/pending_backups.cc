#include "node/server/backup/pending_backups.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "common/base/concat.h"
#include "node/server/refusals.h"

namespace tidemark::server {

using protocol::BackupOk;
using protocol::BackupRequest;
using protocol::ClientRef;
using protocol::Error;
using protocol::ErrorCode;
using protocol::Reason;

namespace {

Error TooManyBackupsError(const NodeView& node) {
  return {.code = ErrorCode::kUnavailable,
          .text = Concat(node.self(), " has ", PendingBackups::kMaxPendingRequests,
                         " open requests for backups: try later"),
          .reason = Reason::kOverloaded};
}

Error BackupGoneError(const NodeView& node) {
  return {.code = ErrorCode::kPreconditionFailed,
          .text = Concat(node.self(),
                         " does not have the file of this backup any more: begin another one"),
          .reason = Reason::kCompacted};
}

Error NoSpaceForBackupError(const NodeView& node) {
  return {.code = ErrorCode::kUnavailable,
          .text = Concat("the disk of ", node.self(),
                         " has no room for the snapshot that a backup needs: ask another node"),
          .reason = Reason::kNoRoom};
}

}  // namespace

PendingBackups::PendingBackups(const NodeView* node, ReplyPort* reply_port, Freshness* freshness,
                               Output* out)
    : node_(*node), reply_port_(*reply_port), freshness_(*freshness), out_(*out) {}

PendingBackups::~PendingBackups() = default;

void PendingBackups::Add(ClientRef&& from, const BackupRequest& request) {
  if (size() >= kMaxPendingRequests) {
    return reply_port_.Reply(std::move(from), TooManyBackupsError(node_));
  }
  if (!request.checksum) {
    start_requests_.push_back(
        {std::move(from), freshness_.RequiredFreshness(Duration()), node_.NewRequestDeadline()});
    return;
  }
  BackupFile* const file = FindFile(*request.checksum);
  if (file == nullptr) return reply_port_.Reply(std::move(from), BackupGoneError(node_));
  if (request.offset < file->snapshot.file_bytes) {
    return ReadChunk(std::move(from), file, request.offset);
  }
  reply_port_.Reply(std::move(from),
                    Error{.code = ErrorCode::kMalformed,
                          .text = Concat("offset is ", request.offset, ", and the backup has ",
                                         file->snapshot.file_bytes, " bytes")});
}

bool PendingBackups::ProcessStartRequests() {
  required_snapshot_index_ = Index();
  std::vector<StartRequest> still_waiting;
  for (StartRequest& request : start_requests_) {
    if (!TryStartBackup(&request)) still_waiting.push_back(std::move(request));
  }
  start_requests_ = std::move(still_waiting);
  return !start_requests_.empty();
}

bool PendingBackups::TryStartBackup(StartRequest* request) {
  if (!request->min_index && !freshness_.IsFreshAsOf(request->arrived_at)) {
    freshness_.RequestFreshness(request->arrived_at);
    if (request->retry_at <= node_.now()) request->retry_at = node_.NextRetryTime();
    return false;
  }
  if (!request->min_index) request->min_index = node_.applied_index();
  request->expires_at = request->retry_at = Time::Never();
  const std::optional<raft::Snapshot>& snapshot = node_.raft().snapshot();
  if (!snapshot || snapshot->last_included.index < *request->min_index) {
    required_snapshot_index_ = std::max(required_snapshot_index_, *request->min_index);
    return false;
  }
  BackupFile* const file = RetainFile(*snapshot);
  ++file->receiver_count;
  ReadChunk(std::move(request->from), file, 0);
  return true;
}

PendingBackups::BackupFile* PendingBackups::FindFile(uint64_t checksum) {
  const auto file = std::ranges::find(
      files_, checksum, [](const BackupFile& candidate) { return candidate.snapshot.checksum; });
  return file == files_.end() ? nullptr : &*file;
}

// Keeps the snapshot's file for a backup. At the limit, evicts the least recently used file, so
// that vanished clients cannot block new backups.
PendingBackups::BackupFile* PendingBackups::RetainFile(const raft::Snapshot& snapshot) {
  if (BackupFile* const file = FindFile(snapshot.checksum)) return file;
  if (files_.size() == kMaxFiles) {
    files_.erase(std::ranges::min_element(files_, {}, &BackupFile::expires_at));
  }
  have_files_changed_ = true;
  protocol::Session last_position =
      node_.state().history().TokenAt(snapshot.last_included.index.value());
  last_position.cluster = snapshot.configuration.cluster.value();
  return &files_.emplace_back(BackupFile{snapshot, last_position});
}

void PendingBackups::ReadChunk(ClientRef&& from, BackupFile* file, uint64_t offset) {
  file->expires_at = node_.now() + kFileIdleTimeout;
  const raft::SnapshotRead read{file->snapshot, offset,
                                std::min(kChunkBytes, file->snapshot.file_bytes - offset)};
  out_.snapshot_reads.push_back(read);
  chunk_requests_.push_back({std::move(from), read, file->last_position});
}

bool PendingBackups::DeliverChunk(const raft::SnapshotChunk& chunk) {
  const auto request_it =
      std::ranges::find_if(chunk_requests_, [&chunk](const ChunkRequest& pending) {
        return pending.read.offset == chunk.offset && pending.read.snapshot == chunk.snapshot &&
               (chunk.bytes.empty() || chunk.bytes.size() == pending.read.bytes);
      });
  if (request_it == chunk_requests_.end()) return false;
  ChunkRequest request = std::move(*request_it);
  chunk_requests_.erase(request_it);
  const raft::Snapshot& snapshot = chunk.snapshot;
  if (chunk.bytes.empty() || chunk.end_offset() == snapshot.file_bytes) {
    ReleaseFile(snapshot.checksum);
  }
  if (chunk.bytes.empty()) {
    reply_port_.Reply(std::move(request.from), BackupGoneError(node_));
  } else {
    reply_port_.Reply(std::move(request.from),
                      BackupOk{request.last_position, snapshot.file_bytes, snapshot.checksum,
                               chunk.offset, absl::Base64Escape(chunk.bytes)});
  }
  return true;
}

void PendingBackups::ReleaseFile(uint64_t checksum) {
  BackupFile* const file = FindFile(checksum);
  if (file == nullptr || --file->receiver_count > 0) return;
  files_.erase(files_.begin() + (file - files_.data()));
  have_files_changed_ = true;
}

void PendingBackups::MergeRetainedSnapshots() {
  have_files_changed_ = false;
  if (out_.retained_snapshots) snapshots_for_peers_ = *out_.retained_snapshots;
  out_.retained_snapshots = snapshots_for_peers_;
  for (const BackupFile& file : files_) out_.retained_snapshots->push_back(file.snapshot);
}

void PendingBackups::FailStartRequestsIf(const auto& predicate, const Error& error) {
  std::vector<StartRequest> still_waiting;
  for (StartRequest& request : start_requests_) {
    if (predicate(request)) {
      reply_port_.Reply(std::move(request.from), error);
    } else {
      still_waiting.push_back(std::move(request));
    }
  }
  start_requests_ = std::move(still_waiting);
  required_snapshot_index_ = Index();  // the next StartReadyBackups recomputes it
}

void PendingBackups::OnSnapshotFailed() {
  FailStartRequestsIf([](const StartRequest& request) { return request.min_index.has_value(); },
                      NoSpaceForBackupError(node_));
}

void PendingBackups::FailExpired(Time until) {
  for (const bool awaits_leader : {false, true}) {
    const auto is_expired = [&](const StartRequest& request) {
      return request.expires_at <= until &&
             freshness_.AwaitsLeaderFor(request.arrived_at) == awaits_leader;
    };
    FailStartRequestsIf(is_expired,
                        TimeoutError(node_, awaits_leader ? WaitReason::kLeaderReply
                                                          : WaitReason::kMissingEntries));
  }
  have_files_changed_ |= std::erase_if(files_, [until](const BackupFile& file) {
                           return file.expires_at <= until;
                         }) > 0;
}

void PendingBackups::FailAll() {
  FailStartRequestsIf([](const StartRequest&) { return true; }, NotServingError(node_));
  for (ChunkRequest& request : std::exchange(chunk_requests_, {})) {
    reply_port_.Reply(std::move(request.from), NotServingError(node_));
  }
  FailExpired(Time::Never());
}

Time PendingBackups::EarliestDeadline() const {
  Time earliest = Time::Never();
  for (const StartRequest& request : start_requests_) {
    earliest = std::min({earliest, request.expires_at, request.retry_at});
  }
  for (const BackupFile& file : files_) earliest = std::min(earliest, file.expires_at);
  return earliest;
}

}  // namespace tidemark::server
