#include "node/upgrade/old_directory.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <memory>
#include <string_view>
#include <utility>
#include <variant>

#include "common/base/byte_reader.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "node/raft/snapshot.h"
#include "node/storage/files/bytes.h"
#include "node/storage/snapshot/snapshot_format.h"
#include "node/storage/snapshot/snapshot_names.h"
#include "node/storage/snapshot/snapshot_reader.h"
#include "node/storage/wal/format.h"
#include "node/storage/wal/frame.h"
#include "node/storage/wal/identity.h"
#include "node/storage/wal/read_log.h"
#include "node/storage/wal/record_replay.h"
#include "node/storage/wal/segment.h"
#include "node/storage/wal/segment_reader.h"
#include "xxhash.h"

namespace tidemark::upgrade::old {
namespace {

using storage::DamageError;
using storage::FileSystem;

constexpr size_t kMagicBytes = 8;
constexpr size_t kChecksumBytes = 8;
constexpr size_t kHeaderBytes = 88;
constexpr uint64_t kMaxFileBytes = uint64_t{1} << 30;
// In format 2, snapshots have their own version number.
constexpr uint32_t kSnapshotVersion = 1;

absl::StatusOr<std::string> ReadFile(FileSystem* files, const std::string& path) {
  absl::StatusOr<std::unique_ptr<storage::File>> file =
      files->Open(path, FileSystem::OpenMode::kRead);
  if (!file.ok()) return file.status();
  const absl::StatusOr<uint64_t> size = (*file)->Size();
  if (!size.ok()) return size.status();
  std::string bytes(std::min(*size, kMaxFileBytes), '\0');
  if (absl::Status read_status = (*file)->ReadAt(0, bytes.size(), bytes.data());
      !read_status.ok()) {
    return read_status;
  }
  return bytes;
}

// Returns the bytes between the magic and the trailing checksum, or nullopt if either is wrong.
std::optional<std::string_view> VerifyAndUnwrap(std::string_view bytes, std::string_view magic) {
  if (bytes.size() < kMagicBytes + kChecksumBytes || !bytes.starts_with(magic)) return std::nullopt;
  const size_t end = bytes.size() - kChecksumBytes;
  if (storage::GetInteger<uint64_t>(bytes, end) != XXH3_64bits(bytes.data(), end)) {
    return std::nullopt;
  }
  return bytes.substr(kMagicBytes, end - kMagicBytes);
}

// Decodes a format 2 snapshot header, keeping only the position, the cluster id and the voters.
absl::StatusOr<raft::Snapshot> DecodeSnapshotHeader(std::string_view header) {
  ByteReader in(VerifyAndUnwrap(header, "TIDESNAP").value_or(""));
  if (in.U32("version") != kSnapshotVersion) return absl::DataLossError("its header is damaged");
  const absl::StatusOr<Record> record = DecodeRecord(in.View("configuration"));
  if (!record.ok()) return record.status();
  const auto* entry = std::get_if<Entry>(&*record);
  const auto* body = entry == nullptr ? nullptr : std::get_if<Configuration>(&entry->body);
  if (body == nullptr) return absl::DataLossError("its header has no configuration");
  raft::Snapshot snapshot;
  snapshot.last_included = entry->position;
  snapshot.configuration.cluster = ClusterId(body->cluster);
  snapshot.configuration.members.assign(body->voters.begin(), body->voters.end());
  return snapshot;
}

struct Segment {
  std::string path;
  storage::SegmentHeader header;
  std::string bytes;  // resized to header.size
  // The file's actual size. It may be less than header.size: the old release padded a short last
  // segment with zeros.
  uint64_t file_bytes = 0;
};

absl::StatusOr<Segment> ReadSegment(FileSystem* files, const NodeData& node, uint64_t number) {
  Segment segment{.path = Concat(node.path, "/", storage::SegmentName(number))};
  absl::StatusOr<std::string> bytes = ReadFile(files, segment.path);
  if (!bytes.ok()) return bytes.status();
  ByteReader in(
      VerifyAndUnwrap(std::string_view(*bytes).substr(0, kHeaderBytes), "TMARKLOG").value_or(""));
  const uint64_t version = in.U64("version");
  storage::SegmentHeader& header = segment.header;
  header = {.number = in.U64("number"),
            .start_position = in.U64("start"),
            .size = in.U64("size"),
            .previous_end = in.U64("previous_end"),
            .synced_at_rename = in.U64("named_end"),
            .previous_entry = {Term(in.U64("term")), Index(in.U64("index"))},
            .incarnation = Incarnation(in.U64("incarnation"))};
  if (!in.Finish().ok() || version != storage::kUpgradableFormat ||
      header.size < storage::kBlockBytes || header.size > kMaxFileBytes ||
      header.size % storage::kBlockBytes != 0) {
    return DamageError(segment.path, 0, "its header is damaged");
  }
  if (header.number != number || header.incarnation != node.identity.owner.incarnation) {
    return DamageError(segment.path, 0, "it was written under another name, or by another node");
  }
  segment.file_bytes = bytes->size();
  segment.bytes = *std::move(bytes);
  segment.bytes.resize(header.size);
  return segment;
}

// Returns whether the file ends in the middle of the record at `offset`. Records written before the
// file got its final name (header.synced_at_rename) do not count.
bool IsCutOff(const Segment& segment, uint64_t offset) {
  const uint64_t position = segment.header.start_position + offset;
  if (segment.file_bytes >= segment.header.size || position < segment.header.synced_at_rename) {
    return false;
  }
  const std::optional<storage::RecordFrame> frame =
      storage::DecodeFrame(position, std::string_view(segment.bytes).substr(offset));
  return offset + (frame ? frame->RecordBytes() : storage::kFrameBytes) > segment.file_bytes;
}

// Reads a format 2 log. RecordReplay, given only the entries' positions, decides which entries were
// overwritten: those rules have not changed.
class LogReader {
 public:
  explicit LogReader(NodeData* node) : node_(node) {}

  // Reads the records of `segment`. `known_end` is where they end according to the next segment's
  // header, if there is one.
  absl::Status ReadSegmentRecords(const Segment& segment, std::optional<uint64_t> known_end) {
    node_->segment_bytes = std::max(node_->segment_bytes, segment.header.size);
    absl::Status status = replay_.BeginSegment(segment.header.previous_entry, ClusterId());
    storage::SegmentReader reader(segment.bytes, kHeaderBytes, segment.header, known_end);
    while (status.ok()) {
      const absl::StatusOr<storage::SegmentReader::Payload> payload = reader.NextPayload();
      if (payload.ok() && payload->has_value()) {
        status = AddRecord(**payload);
      } else if (payload.ok() || (!known_end && IsCutOff(segment, reader.offset()))) {
        node_->has_torn_tail = !payload.ok() || reader.torn_tail_end() > reader.records_end();
        return absl::OkStatus();
      } else {
        status = payload.status();
      }
    }
    return DamageError(segment.path, reader.offset(), std::string(status.message()));
  }

  absl::Status Finish(const std::optional<raft::Snapshot>& snapshot) {
    const absl::StatusOr<storage::RecordReplay::ReplayedLog> result = replay_.Finish(snapshot);
    if (!result.ok()) {
      return absl::DataLossError(
          Concat(node_->path, " is damaged: ", std::string(result.status().message())));
    }
    node_->last_entry = storage::LastLogPosition(result->recovered);
    for (auto& [index, entry] : entries_by_index_) {
      if ((snapshot && index <= snapshot->last_included.index) || index > node_->last_entry.index) {
        continue;
      }
      if (const auto* body = std::get_if<Configuration>(&entry.body)) node_->configuration = *body;
      node_->entries.push_back(std::move(entry));
    }
    return absl::OkStatus();
  }

 private:
  absl::Status AddRecord(std::string_view payload) {
    node_->longest_record_bytes = std::max<uint64_t>(node_->longest_record_bytes, payload.size());
    absl::StatusOr<Record> record = DecodeRecord(payload);
    if (!record.ok()) return record.status();
    return std::visit(
        Overloaded{
            [&](Entry& entry) {
              auto placeholder = std::make_shared<raft::Entry>();
              placeholder->position = entry.position;
              entries_by_index_[placeholder->position.index] = std::move(entry);
              return replay_.ReplayRecord(raft::EntryRef(std::move(placeholder)));
            },
            [&](LogBase& base) { return replay_.ReplayRecord(raft::LogBase{base.position}); },
            [&](Quarantine& quarantine) {
              node_->is_quarantined = quarantine.is_active;
              return absl::OkStatus();
            },
            [](IgnoredRecord&) { return absl::OkStatus(); }},
        *record);
  }

  NodeData* node_;
  storage::RecordReplay replay_;
  std::map<Index, Entry> entries_by_index_;  // the last entry written at each index
};

absl::Status ReadSegments(FileSystem* files, const NodeData& node, LogReader* log) {
  const absl::StatusOr<std::vector<uint64_t>> numbers = storage::ListSegments(files, node.path);
  if (!numbers.ok()) return numbers.status();
  if (numbers->empty()) return absl::DataLossError(Concat(node.path, " is damaged: it has no log"));
  // Start after the last gap in the segment numbers. Earlier segments were being removed when the
  // node stopped.
  uint64_t number = numbers->back();
  while (number > 0 && std::ranges::binary_search(*numbers, number - 1)) --number;
  absl::StatusOr<Segment> segment = ReadSegment(files, node, number);
  while (segment.ok() && number < numbers->back()) {
    absl::StatusOr<Segment> next_segment = ReadSegment(files, node, ++number);
    if (!next_segment.ok()) return next_segment.status();
    if (absl::Status status = log->ReadSegmentRecords(*segment, next_segment->header.previous_end);
        !status.ok()) {
      return status;
    }
    segment = std::move(next_segment);
  }
  return segment.ok() ? log->ReadSegmentRecords(*segment, std::nullopt) : segment.status();
}

absl::StatusOr<std::optional<raft::Snapshot>> FindSnapshot(FileSystem* files, NodeData* node) {
  const absl::StatusOr<storage::SnapshotNames> names = storage::ListSnapshots(*files, node->path);
  if (!names.ok()) return names.status();
  if (names->installed.empty()) return std::optional<raft::Snapshot>();
  node->snapshot_path = Concat(node->path, "/", storage::SnapshotName(names->installed.back()));
  const absl::StatusOr<storage::SnapshotReader> reader =
      storage::SnapshotReader::Open(files, node->snapshot_path, DecodeSnapshotHeader);
  if (!reader.ok()) return reader.status();
  const raft::Snapshot& snapshot = reader->snapshot();
  if (snapshot.last_included != names->installed.back()) {
    return DamageError(node->snapshot_path, 0, "it was written under another name");
  }
  node->configuration.cluster = snapshot.configuration.cluster.value();
  for (const raft::ConfiguredMember& member : snapshot.configuration.members) {
    node->configuration.voters.push_back(member.node);
  }
  return std::optional(snapshot);
}

absl::Status RestoreSnapshot(FileSystem* files, const std::string& path, StateMachine* state) {
  absl::StatusOr<storage::SnapshotReader> reader =
      storage::SnapshotReader::Open(files, path, DecodeSnapshotHeader);
  if (!reader.ok()) return reader.status();
  std::string bytes;
  while (true) {
    const absl::StatusOr<std::optional<std::string_view>> block = reader->NextBlock();
    if (!block.ok()) return block.status();
    if (!*block) {
      return bytes.empty() ? absl::OkStatus() : reader->BlockDamageError("its state is cut off");
    }
    bytes.append(**block);
    const absl::Status restore_status = state->RestoreSnapshotParts(&bytes);
    if (!restore_status.ok()) {
      return reader->BlockDamageError(std::string(restore_status.message()));
    }
  }
}

}  // namespace

absl::StatusOr<std::optional<Identity>> ReadIdentity(FileSystem* files, const std::string& path) {
  const absl::StatusOr<std::string> bytes = ReadFile(files, storage::IdentityPath(path));
  if (!bytes.ok()) return bytes.status();
  ByteReader in(VerifyAndUnwrap(*bytes, "TMARKIDY").value_or(""));
  if (in.U32("version") != storage::kUpgradableFormat && in.ok()) return std::optional<Identity>();
  Identity identity;
  identity.node_ids.resize(in.Count("nodes", sizeof(uint32_t)));
  identity.owner.incarnation = Incarnation(in.U64("incarnation"));
  identity.owner.id = in.String("node");
  for (NodeId& id : identity.node_ids) id = in.String("node");
  std::ranges::sort(identity.node_ids);
  if (!in.Finish().ok() || !std::ranges::binary_search(identity.node_ids, identity.owner.id)) {
    return DamageError(storage::IdentityPath(path), 0, "it is no intact identity");
  }
  return std::optional(std::move(identity));
}

absl::StatusOr<NodeData> ReadNode(FileSystem* files, const std::string& path, Identity identity) {
  NodeData node{.path = path, .identity = std::move(identity)};
  const absl::StatusOr<std::optional<raft::Snapshot>> snapshot = FindSnapshot(files, &node);
  if (!snapshot.ok()) return snapshot.status();
  LogReader log(&node);
  if (absl::Status read_status = ReadSegments(files, node, &log); !read_status.ok()) {
    return read_status;
  }
  if (absl::Status status = log.Finish(*snapshot); !status.ok()) return status;
  return node;
}

absl::StatusOr<Keys> ReadKeys(FileSystem* files, const NodeData& node) {
  StateMachine state;
  if (!node.snapshot_path.empty()) {
    if (absl::Status read_status = RestoreSnapshot(files, node.snapshot_path, &state);
        !read_status.ok()) {
      return read_status;
    }
  }
  for (const Entry& entry : node.entries) state.Apply(entry);
  return std::move(state).TakeKeys();
}

}  // namespace tidemark::upgrade::old
