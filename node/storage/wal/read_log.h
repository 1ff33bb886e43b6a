// Reads a log from its segments. Changes nothing on disk.
#ifndef TIDEMARK_NODE_STORAGE_WAL_READ_LOG_H_
#define TIDEMARK_NODE_STORAGE_WAL_READ_LOG_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "node/raft/snapshot.h"
#include "node/raft/types.h"
#include "node/server/records.h"
#include "node/storage/files/file_system.h"
#include "node/storage/wal/record_replay.h"
#include "node/storage/wal/segment.h"

namespace tidemark::storage {

struct RecoveredSegment {
  SegmentHeader header;
  Index highest_index;  // the highest entry in the segment that may still be needed
  // Offsets of harmless single-bit flips in the segment's unused space (README.md).
  std::vector<uint64_t> bit_flip_offsets;
};

struct RecoveredLog {
  std::vector<RecoveredSegment> segments;  // in order; at least one; new records go to the last one
  std::vector<std::string> obsolete_files;  // names of earlier segments that are no longer needed
  // Offsets in the last segment's file: the end of its intact records, and the end of the torn tail
  // after them.
  uint64_t records_end = 0;
  uint64_t torn_tail_end = 0;
  std::string verified_bytes;  // the last segment's bytes up to `records_end`
  // The last entry and the commit index as recorded in the log, without regard to the snapshot.
  raft::LogPosition last_entry;
  Index recorded_commit_index;
  RecordReplay::ReplayedLog replay;
};

// Reads and verifies the node's log. `after_segment` is called after each segment, and may release
// entries, so that a long log need not fit into memory. Errors: DataLoss (names the file and
// offset), FailedPrecondition (another format), and those of the file system.
absl::StatusOr<RecoveredLog> ReadLog(
    FileSystem* file_system, const std::string& node_dir, Incarnation incarnation,
    const std::optional<raft::Snapshot>& snapshot,
    const std::function<void(RecordReplay*)>& after_segment = nullptr);

// Returns one warning for the operator per segment that has flipped bits in its unused space.
std::vector<std::string> DescribeBitFlips(const std::string& node_dir, const RecoveredLog& log);

// A callback that receives a log record, its file and its offset.
using RecordVisitor =
    std::function<void(const std::string& path, uint64_t offset, const server::Record& record)>;

// Visits the records of a damaged log: in each segment, those before its first damage. Each
// record's checksum is verified, but not that the records belong together. Reports each segment's
// error to `report_error`. Changes nothing on disk.
void SalvageLog(FileSystem* file_system, const std::string& node_dir, const RecordVisitor& visit,
                const std::function<void(const absl::Status&)>& report_error);

// The numbers of all segments in the directory, sorted.
absl::StatusOr<std::vector<uint64_t>> ListSegments(FileSystem* file_system,
                                                   const std::string& node_dir);

// Whether the file is a segment with at least one record, or a damaged one that may have had some.
absl::StatusOr<bool> HasRecords(FileSystem* file_system, const std::string& path);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_READ_LOG_H_
