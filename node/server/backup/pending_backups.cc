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

Error TooManyBackups(const NodeView& node) {
  return {.code = ErrorCode::kUnavailable,
          .text = Concat(node.self(), " has ", PendingBackups::kMaxOpen,
                         " open requests for backups: try later"),
          .reason = Reason::kOverloaded};
}

Error BackupIsGone(const NodeView& node) {
  return {.code = ErrorCode::kPreconditionFailed,
          .text = Concat(node.self(),
                         " does not have the file of this backup any more: begin another one"),
          .reason = Reason::kCompacted};
}

Error NoSpaceForBackup(const NodeView& node) {
  return {.code = ErrorCode::kUnavailable,
          .text = Concat("the disk of ", node.self(),
                         " has no room for the snapshot that a backup needs: ask another node"),
          .reason = Reason::kNoRoom};
}

}  // namespace

PendingBackups::PendingBackups(const NodeView* node, ReplyPort* clients, Freshness* freshness,
                               Output* out)
    : node_(*node), clients_(*clients), freshness_(*freshness), out_(*out) {}

PendingBackups::~PendingBackups() = default;

void PendingBackups::Add(ClientRef&& from, const BackupRequest& request) {
  if (size() >= kMaxOpen) return clients_.Reply(std::move(from), TooManyBackups(node_));
  if (!request.checksum) {
    beginning_.push_back(
        {std::move(from), freshness_.RequiredFreshness(Duration()), node_.NewExpiry()});
    return;
  }
  File* const file = FindFile(*request.checksum);
  if (file == nullptr) return clients_.Reply(std::move(from), BackupIsGone(node_));
  if (request.offset < file->snapshot.bytes) return Read(std::move(from), file, request.offset);
  clients_.Reply(std::move(from),
                 Error{.code = ErrorCode::kMalformed,
                       .text = Concat("offset is ", request.offset, ", and the backup has ",
                                      file->snapshot.bytes, " bytes")});
}

bool PendingBackups::AdvanceAll() {
  wanted_ = Index();
  std::vector<Beginning> waiting;
  for (Beginning& request : beginning_) {
    if (!Begin(&request)) waiting.push_back(std::move(request));
  }
  beginning_ = std::move(waiting);
  return !beginning_.empty();
}

bool PendingBackups::Begin(Beginning* request) {
  if (!request->need && !freshness_.IsFreshAsOf(request->arrived)) {
    freshness_.Want(request->arrived);
    if (request->retry_at <= node_.now()) request->retry_at = node_.NextRetry();
    return false;
  }
  if (!request->need) request->need = node_.applied();
  request->expires = request->retry_at = Time::Never();
  const std::optional<raft::Snapshot>& snapshot = node_.raft().snapshot();
  if (!snapshot || snapshot->last_included.index < *request->need) {
    wanted_ = std::max(wanted_, *request->need);
    return false;
  }
  File* const file = Keep(*snapshot);
  ++file->receivers;
  Read(std::move(request->from), file, 0);
  return true;
}

PendingBackups::File* PendingBackups::FindFile(uint64_t checksum) {
  const auto file =
      std::ranges::find(files_, checksum, [](const File& one) { return one.snapshot.checksum; });
  return file == files_.end() ? nullptr : &*file;
}

// Keeps the snapshot's file for a backup. At the limit, evicts the least recently used file, so
// that vanished clients cannot block new backups.
PendingBackups::File* PendingBackups::Keep(const raft::Snapshot& snapshot) {
  if (File* const file = FindFile(snapshot.checksum)) return file;
  if (files_.size() == kMaxFiles) files_.erase(std::ranges::min_element(files_, {}, &File::until));
  files_changed_ = true;
  protocol::Session covers = node_.state().history().At(snapshot.last_included.index.value());
  covers.cluster = snapshot.configuration.cluster.value();
  return &files_.emplace_back(File{snapshot, covers});
}

void PendingBackups::Read(ClientRef&& from, File* file, uint64_t offset) {
  file->until = node_.now() + kKeptFor;
  const raft::SnapshotRead read{file->snapshot, offset,
                                std::min(kPieceBytes, file->snapshot.bytes - offset)};
  out_.snapshot_reads.push_back(read);
  reading_.push_back({std::move(from), read, file->covers});
}

bool PendingBackups::TakeChunk(const raft::SnapshotChunk& chunk) {
  const auto found = std::ranges::find_if(reading_, [&chunk](const Reading& one) {
    return one.read.offset == chunk.offset && one.read.snapshot == chunk.snapshot &&
           (chunk.bytes.empty() || chunk.bytes.size() == one.read.bytes);
  });
  if (found == reading_.end()) return false;
  Reading request = std::move(*found);
  reading_.erase(found);
  const raft::Snapshot& snapshot = chunk.snapshot;
  if (chunk.bytes.empty() || chunk.end() == snapshot.bytes) Release(snapshot.checksum);
  if (chunk.bytes.empty()) {
    clients_.Reply(std::move(request.from), BackupIsGone(node_));
  } else {
    clients_.Reply(std::move(request.from),
                   BackupOk{request.covers, snapshot.bytes, snapshot.checksum, chunk.offset,
                            absl::Base64Escape(chunk.bytes)});
  }
  return true;
}

void PendingBackups::Release(uint64_t checksum) {
  File* const file = FindFile(checksum);
  if (file == nullptr || --file->receivers > 0) return;
  files_.erase(files_.begin() + (file - files_.data()));
  files_changed_ = true;
}

void PendingBackups::UniteKeptFiles() {
  files_changed_ = false;
  if (out_.kept_snapshots) kept_for_peers_ = *out_.kept_snapshots;
  out_.kept_snapshots = kept_for_peers_;
  for (const File& file : files_) out_.kept_snapshots->push_back(file.snapshot);
}

void PendingBackups::EndBeginning(const auto& ends, const Error& error) {
  std::vector<Beginning> waiting;
  for (Beginning& request : beginning_) {
    if (ends(request)) {
      clients_.Reply(std::move(request.from), error);
    } else {
      waiting.push_back(std::move(request));
    }
  }
  beginning_ = std::move(waiting);
  wanted_ = Index();  // the next Advance recomputes it
}

void PendingBackups::SnapshotFailed() {
  EndBeginning([](const Beginning& request) { return request.need.has_value(); },
               NoSpaceForBackup(node_));
}

void PendingBackups::Expire(Time until) {
  for (const bool has_asked : {false, true}) {
    const auto ends = [&](const Beginning& request) {
      return request.expires <= until && freshness_.AwaitsLeaderFor(request.arrived) == has_asked;
    };
    EndBeginning(ends, Expired(node_, has_asked ? Awaited::kLeader : Awaited::kEntries));
  }
  files_changed_ |=
      std::erase_if(files_, [until](const File& one) { return one.until <= until; }) > 0;
}

void PendingBackups::Suspend() {
  EndBeginning([](const Beginning&) { return true; }, Untrusted(node_));
  for (Reading& request : std::exchange(reading_, {})) {
    clients_.Reply(std::move(request.from), Untrusted(node_));
  }
  Expire(Time::Never());
}

Time PendingBackups::Earliest() const {
  Time first = Time::Never();
  for (const Beginning& one : beginning_) first = std::min({first, one.expires, one.retry_at});
  for (const File& file : files_) first = std::min(first, file.until);
  return first;
}

}  // namespace tidemark::server
