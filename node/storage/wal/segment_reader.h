// Reads the records of one segment and finds out where they end, and whether they end in a torn
// tail or in damage. README.md has the rules.
#ifndef TIDEMARK_NODE_STORAGE_WAL_SEGMENT_READER_H_
#define TIDEMARK_NODE_STORAGE_WAL_SEGMENT_READER_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "node/storage/wal/segment.h"

namespace tidemark::storage {

class SegmentReader {
 public:
  // A record's payload, or nullopt if there are no more records.
  using Payload = std::optional<std::string_view>;

  // `bytes` is the whole file, including header and trailer, and must outlive the reader.
  // `known_end` is the position where the records end, according to the next segment's header. If
  // it is nullopt, the records may end in a torn write.
  SegmentReader(std::string_view bytes, const SegmentHeader& header,
                std::optional<uint64_t> known_end);
  // Reads a segment of an older format: `bytes` has no trailer, and the records begin at
  // `first_offset`.
  SegmentReader(std::string_view bytes, uint64_t first_offset, const SegmentHeader& header,
                std::optional<uint64_t> known_end);

  // Returns the payload of the next record, or DataLoss if the segment is damaged at offset(). The
  // message does not name the file. Must not be called again after the end or an error.
  absl::StatusOr<Payload> NextPayload();

  // The offset in the file of the record that NextPayload returned, or of the damage.
  uint64_t offset() const { return offset_; }
  // The offset in the file where the last intact record ends.
  uint64_t records_end() const { return records_end_; }
  // Valid after NextPayload has reached the end. The bytes from records_end() to torn_tail_end()
  // are a torn tail. Only zeros should follow, and bit_flip_offsets() lists the offsets of
  // single-bit flips among them.
  uint64_t torn_tail_end() const { return torn_tail_end_; }
  const std::vector<uint64_t>& bit_flip_offsets() const { return bit_flip_offsets_; }

 private:
  absl::Status FailAt(uint64_t offset, const char* problem);
  // Called when no intact record follows at records_end_. Returns nullopt if the records may end
  // there, or else DataLoss.
  absl::StatusOr<Payload> FinishAtEnd(const char* problem);
  void FindTornTail();
  bool MayBeUnwritten(uint64_t from, uint64_t to) const;
  // Whether a later intact record shows that the bytes at records_end_ had been synced, which means
  // damage and not a torn write. See README.md.
  bool LaterRecordProvesSynced() const;
  bool AnyRecordProvesSynced(uint64_t from, uint64_t to) const;
  bool RecordProvesSynced(uint64_t frame_offset) const;

  std::string_view bytes_;  // the segment's file, without the trailer
  uint64_t start_position_;
  uint64_t synced_at_rename_;
  std::optional<uint64_t> known_end_;
  uint64_t offset_ = 0;
  uint64_t records_end_;
  uint64_t torn_tail_end_ = 0;
  std::vector<uint64_t> bit_flip_offsets_;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_SEGMENT_READER_H_
