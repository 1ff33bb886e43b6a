// The binary form of the parts of a state, for snapshots: one byte for the kind, four bytes for the
// length of the rest, and the fields in the form of binary.h.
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

// Decodes a state from pieces of any size, and passes on each part as soon as it is complete.
// Memory is allocated for received bytes only, not for lengths that the data claims.
class StateReader {
 public:
  // `take` gets each part. Data that the part refers to is valid until `take` returns. An error of
  // `take` ends the decoding.
  using Take = std::function<absl::Status(const kv::StatePart&)>;

  explicit StateReader(Take take) : take_(std::move(take)) {}

  // Decodes more bytes. Errors: DataLoss, with the field and the offset from the beginning, and the
  // errors of `take`. After an error, every call returns it again.
  absl::Status Feed(std::string_view bytes);
  // Call this at the end. Returns DataLoss if the last part is incomplete. kv::StateBuilder checks
  // whether the state is complete.
  absl::Status Finish();
  // During `take`: whether the part refers to the bytes that Feed was given, and not to a copy.
  bool refers_to_input() const { return begun_.empty(); }

 private:
  // Passes on the complete parts at the beginning of `bytes`. Returns how many bytes they have.
  size_t TakeWhole(std::string_view bytes);
  void TakePart(std::string_view part);
  // Appends the missing bytes to `begun_`, and passes the part on if it is complete.
  void Complete(std::string_view* bytes);

  Take take_;
  std::string begun_;    // an incomplete part
  uint64_t offset_ = 0;  // of the first byte that was not passed on
  absl::Status status_;
};

}  // namespace tidemark::wire

#endif  // TIDEMARK_NODE_WIRE_DISK_STATE_CODEC_H_
