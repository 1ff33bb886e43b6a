// The binary form of the state machine's parts in snapshots: a one-byte kind, a four-byte length,
// then the fields, encoded as in binary.h.
#ifndef TIDEMARK_NODE_WIRE_DISK_STATE_CODEC_H_
#define TIDEMARK_NODE_WIRE_DISK_STATE_CODEC_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "node/kv/snapshot/state_part.h"

namespace tidemark::wire {

// Appends the part to `out`.
void AppendStatePart(const kv::StatePart& part, std::string* out);

// Decodes a snapshot's state from chunks of any size, and passes each part to a callback once it is
// complete. Allocates memory only for received bytes, not for lengths that the data claims.
class StateReader {
 public:
  // The callback for each decoded part. Views in the part are valid only during the call. Returning
  // an error stops the decoding.
  using PartCallback = std::function<absl::Status(const kv::StatePart&)>;

  explicit StateReader(PartCallback on_part) : on_part_(std::move(on_part)) {}

  // Decodes more bytes. Returns DataLoss, with the offset from the beginning, if a part is
  // malformed or the callback fails. After an error, every call returns it again.
  absl::Status Feed(std::string_view bytes);
  // Call this at the end. Returns DataLoss if the last part is incomplete. kv::StateBuilder checks
  // whether the state is complete.
  absl::Status Finish();
  // For use within the callback: whether the part's views point into the bytes passed to Feed(),
  // rather than into a copy.
  bool part_refers_to_input() const { return partial_part_.empty(); }

 private:
  // Decodes the complete parts at the front of `bytes`. Returns the number of bytes consumed.
  size_t DecodeCompleteParts(std::string_view bytes);
  void DecodePart(std::string_view part);
  // Moves bytes from `bytes` to `partial_part_`, and decodes that part once it is complete.
  void ContinuePartialPart(std::string_view* bytes);

  PartCallback on_part_;
  std::string partial_part_;
  uint64_t offset_ = 0;  // stream offset of the next part
  absl::Status status_;
};

}  // namespace tidemark::wire

#endif  // TIDEMARK_NODE_WIRE_DISK_STATE_CODEC_H_
