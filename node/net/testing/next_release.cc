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

constexpr size_t kKindOffset = 4;
constexpr size_t kVersionOffset = 5;
constexpr char kCommitNoticeKind = 13;  // commit_notice
constexpr std::string_view kNewField = "a field";

std::atomic<size_t> fields_read = 0;
std::atomic<size_t> kinds_read = 0;

// The next version is made from the newest one: the new field is at the end.
void AppendNextVersion(const server::PeerMessage& message, uint8_t version, std::string* out) {
  if (version < kNextVersion) return wire::AppendFrame(message, version, out);
  TM_ASSERT(version == kNextVersion);
  std::string frame;
  wire::AppendFrame(message, wire::kNewestPeerVersion, &frame);
  if (frame[kKindOffset] == kCommitNoticeKind) {
    frame[kKindOffset] = static_cast<char>(kNewMessageKind);
  }
  frame[kVersionOffset] = kNextVersion;
  frame.append(kNewField);
  out->append(wire::WithValidChecksum(std::move(frame)));
}

absl::StatusOr<server::PeerMessage> DecodeNextVersion(std::string_view bytes) {
  if (bytes.size() < wire::kFrameHeaderBytes + kNewField.size() ||
      bytes[kVersionOffset] != kNextVersion) {
    return wire::DecodeFrame(bytes);
  }
  std::string frame(bytes);
  if (wire::WithValidChecksum(frame) != frame) return absl::DataLossError("checksum");
  if (!frame.ends_with(kNewField)) return absl::InvalidArgumentError("the new field is missing");
  ++fields_read;
  frame.resize(frame.size() - kNewField.size());
  frame[kVersionOffset] = wire::kNewestPeerVersion;
  if (frame[kKindOffset] == static_cast<char>(kNewMessageKind)) {
    ++kinds_read;
    frame[kKindOffset] = kCommitNoticeKind;
  }
  return wire::DecodeFrame(wire::WithValidChecksum(std::move(frame)));
}

}  // namespace

FrameCodec NextReleaseCodec() { return {AppendNextVersion, DecodeNextVersion}; }

NextVersionReadCounts NextVersionReadsSoFar() { return {fields_read, kinds_read}; }

}  // namespace tidemark::net
