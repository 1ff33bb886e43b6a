#include "node/storage/largest_entry.h"

#include "common/base/concat.h"

namespace tidemark::storage {

absl::Status CheckSegmentsFitLimits(const Limits& limits, const StorageOptions& options) {
  if (options.segment_bytes >= MinSegmentBytes(limits)) return absl::OkStatus();
  return absl::FailedPreconditionError(Concat(
      "its cluster takes messages of up to ", limits.line_bytes, " bytes (", NameOf(Limit::kLine),
      "), and an entry with such a message may not fit into the log's files of ",
      options.segment_bytes, " bytes. Start it with --segment-bytes ", MinSegmentBytes(limits)));
}

const raft::Configuration* LatestConfiguration(const server::RecoveredState& recovered) {
  for (auto entry = recovered.log.rbegin(); entry != recovered.log.rend(); ++entry) {
    const auto* body = ConfigurationIn(**entry);
    if (body != nullptr) return &body->configuration;
  }
  if (recovered.applied_during_recovery.configuration) {
    return &*recovered.applied_during_recovery.configuration;
  }
  return recovered.snapshot ? &recovered.snapshot->configuration : nullptr;
}

}  // namespace tidemark::storage
