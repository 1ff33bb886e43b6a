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

struct FoundSegment {
  SegmentHeader header;
  Index highest;  // the highest entry in the segment that may still be needed
  // Offsets of bytes that were not in use and have changed, which does no harm (README.md).
  std::vector<uint64_t> flipped;
};

struct FoundLog {
  std::vector<FoundSegment> segments;  // in order; at least one; new records go to the last one
  std::vector<std::string> obsolete;   // names of earlier segments that are no longer needed
  // Offsets in the last segment's file: where its records end, and the end of the last byte after
  // them that is not zero.
  uint64_t end = 0;
  uint64_t remains_end = 0;
  std::string verified;  // the bytes of that file up to `end`
  // The end of the log and the last commit hint as recorded, before the snapshot is taken into
  // account.
  raft::LogPosition last;
  Index noted_commit;
  RecordReplay::Result result;
};

// Errors: DataLoss (names file and offset), FailedPrecondition (another format), and those of the
// file system. `after_segment` may release entries, so that a long log need not fit into memory.
absl::StatusOr<FoundLog> ReadLog(FileSystem* file_system, const std::string& node_dir,
                                 Incarnation incarnation,
                                 const std::optional<raft::Snapshot>& snapshot,
                                 const std::function<void(RecordReplay*)>& after_segment = nullptr);

// Describes FoundSegment::flipped for the operator, in one line for each segment that has some.
std::vector<std::string> DescribeFlipped(const std::string& node_dir, const FoundLog& found);

// Called with a record, its file and its offset.
using RecordVisit =
    std::function<void(const std::string& path, uint64_t offset, const server::Record& record)>;

// Visits what is left of a damaged log: in each segment all records up to its first damage,
// whatever is wrong with the others. Each record is verified, but nothing says that they belong
// together. Passes what is wrong with a segment to `problem`. Changes nothing on disk.
void SalvageLog(FileSystem* file_system, const std::string& node_dir, const RecordVisit& visit,
                const std::function<void(const absl::Status&)>& problem);

// The numbers of all segments in the directory, sorted.
absl::StatusOr<std::vector<uint64_t>> ListSegments(FileSystem* file_system,
                                                   const std::string& node_dir);

// Whether the file is a segment with at least one record, or a damaged one that may have had some.
absl::StatusOr<bool> HasRecords(FileSystem* file_system, const std::string& path);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_READ_LOG_H_
