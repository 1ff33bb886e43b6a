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
  // Reads a segment of an older format: `bytes` has no trailer, and the records begin at offset
  // `first`.
  SegmentReader(std::string_view bytes, uint64_t first, const SegmentHeader& header,
                std::optional<uint64_t> known_end);

  // Returns the payload of the next record, or DataLoss if the segment is damaged at offset(). The
  // message does not name the file. Must not be called again after the end or an error.
  absl::StatusOr<Payload> Next();

  // The offset in the file of the record that Next returned, or of the damage.
  uint64_t offset() const { return offset_; }
  // The offset in the file where the last intact record ends.
  uint64_t end() const { return end_; }
  // Valid after Next has reached the end. The bytes from end() to remains_end() are a torn tail.
  // Only zeros should follow, and flipped() lists the offsets of single-bit flips among them.
  uint64_t remains_end() const { return remains_end_; }
  const std::vector<uint64_t>& flipped() const { return flipped_; }

 private:
  absl::Status DamageAt(uint64_t offset, const char* what);
  // Called when no intact record follows at end_. Returns nullopt if the records may end there, or
  // else DataLoss.
  absl::StatusOr<Payload> End(const char* what);
  void FindRemains();
  bool MayBeUnwritten(uint64_t from, uint64_t to) const;
  // Whether a later intact record shows that the bytes at end_ had been synced, which means damage
  // and not a torn write. See README.md.
  bool LaterRecordProves() const;
  bool OneProvesIn(uint64_t from, uint64_t to) const;
  bool Proves(uint64_t candidate) const;

  std::string_view bytes_;  // the segment's file, without the trailer
  uint64_t start_;
  uint64_t named_end_;
  std::optional<uint64_t> known_end_;
  uint64_t offset_ = 0;
  uint64_t end_;
  uint64_t remains_end_ = 0;
  std::vector<uint64_t> flipped_;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_SEGMENT_READER_H_
