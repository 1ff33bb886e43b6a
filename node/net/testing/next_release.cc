#include "node/net/testing/next_release.h"

#include <atomic>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "common/base/assert.h"
#include "node/wire/peer/frame.h"
#include "node/wire/testing/sealed_frame.h"

namespace tidemark::net {
namespace {

constexpr size_t kKindAt = 4;
constexpr size_t kVersionAt = 5;
constexpr char kOldKind = 13;  // commit_notice
constexpr std::string_view kField = "a field";

std::atomic<size_t> fields_read = 0;
std::atomic<size_t> kinds_read = 0;

// The next version is made from the newest one: the new field is at the end.
void Append(const server::PeerMessage& message, uint8_t version, std::string* out) {
  if (version < kNextVersion) return wire::AppendFrame(message, version, out);
  TM_ASSERT(version == kNextVersion);
  std::string frame;
  wire::AppendFrame(message, wire::kNewestPeerVersion, &frame);
  if (frame[kKindAt] == kOldKind) frame[kKindAt] = static_cast<char>(kNewKind);
  frame[kVersionAt] = kNextVersion;
  frame.append(kField);
  out->append(wire::Sealed(std::move(frame)));
}

absl::StatusOr<server::PeerMessage> Decode(std::string_view bytes) {
  if (bytes.size() < wire::kFrameHeadBytes + kField.size() || bytes[kVersionAt] != kNextVersion) {
    return wire::DecodeFrame(bytes);
  }
  std::string frame(bytes);
  if (wire::Sealed(frame) != frame) return absl::DataLossError("checksum");
  if (!frame.ends_with(kField)) return absl::InvalidArgumentError("the new field is missing");
  ++fields_read;
  frame.resize(frame.size() - kField.size());
  frame[kVersionAt] = wire::kNewestPeerVersion;
  if (frame[kKindAt] == static_cast<char>(kNewKind)) {
    ++kinds_read;
    frame[kKindAt] = kOldKind;
  }
  return wire::DecodeFrame(wire::Sealed(std::move(frame)));
}

}  // namespace

FrameCodec CodecOfNextRelease() { return {Append, Decode}; }

ReadOfNextVersion ReadSoFar() { return {fields_read, kinds_read}; }

}  // namespace tidemark::net
