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
  // nullopt: there are no more records.
  using Payload = std::optional<std::string_view>;

  // `bytes` is the whole file, including header and trailer, and must outlive the reader.
  // `known_end` is the position where the records end, if another segment follows and says so.
  // Without it the records may end in a torn tail.
  SegmentReader(std::string_view bytes, const SegmentHeader& header,
                std::optional<uint64_t> known_end);
  // For a segment of another layout: `bytes` has no trailer, and the records begin at `first`.
  SegmentReader(std::string_view bytes, uint64_t first, const SegmentHeader& header,
                std::optional<uint64_t> known_end);

  // Returns the payload of the next record. DataLoss: the segment is damaged at offset(); the
  // message does not name the file. Must not be called again after the end or an error.
  absl::StatusOr<Payload> Next();

  // The offset in the file of the record that Next returned, or of the damage.
  uint64_t offset() const { return offset_; }
  // The offset in the file where the last intact record ends.
  uint64_t end() const { return end_; }
  // These are valid after Next has found the end. What lies between end() and remains_end() is a
  // torn tail, and zeros should follow it. flipped() has the offsets of those that have changed.
  uint64_t remains_end() const { return remains_end_; }
  const std::vector<uint64_t>& flipped() const { return flipped_; }

 private:
  absl::Status DamageAt(uint64_t offset, const char* what);
  // Called when no intact record follows at end_. Decides whether the records may end there, or
  // whether that is damage.
  absl::StatusOr<Payload> End(const char* what);
  void FindRemains();
  bool MayBeUnwritten(uint64_t from, uint64_t to) const;
  // Whether a later record proves that what is not intact here had been on disk. README.md has the
  // rule.
  bool LaterRecordProves() const;
  bool OneProvesIn(uint64_t from, uint64_t to) const;
  bool Proves(uint64_t candidate) const;

  std::string_view bytes_;  // without the trailer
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
