// The format version of all files in a node's directory.
#ifndef TIDEMARK_NODE_STORAGE_WAL_FORMAT_H_
#define TIDEMARK_NODE_STORAGE_WAL_FORMAT_H_

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "common/base/concat.h"
#include "common/process/names.h"
#include "node/raft/types.h"

namespace tidemark::storage {

// The format version of the identity file, log and snapshots. Increment it when any of them
// changes.
inline constexpr uint32_t kFormatVersion = 9;
// The oldest format version that can be read without conversion. The identity file and the log have
// not changed since, and are still written in this version.
inline constexpr uint32_t kOldestReadableFormat = 8;

constexpr bool IsReadableFormat(uint32_t version) {
  return version >= kOldestReadableFormat && version <= kFormatVersion;
}

// The old format version that `node upgrade` can convert (node/upgrade). It writes the new
// directory under a name ending in kUpgradingSuffix, and then appends kUpgradedSuffix to the old
// directory's name.
inline constexpr uint32_t kUpgradableFormat = 2;
inline constexpr std::string_view kUpgradingSuffix = ".upgrading";
inline constexpr std::string_view kUpgradedSuffix = ".format2";

// Returns the FailedPrecondition error for a file of the unsupported format `version`. The message
// does not name the file.
inline absl::Status UnsupportedFormatError(uint32_t version) {
  return absl::FailedPreconditionError(Concat(
      "it has format ", version, ", and this program reads format ", kFormatVersion, ". ",
      version == kUpgradableFormat
          ? Concat("Stop all nodes of its cluster, and convert their directories with `",
                   NameOf(Program::kNode), " upgrade DIR`, where DIR is the value of --data-dir")
          : "Start the program that wrote it"));
}

// Returns FailedPrecondition if the cluster's feature level is too new for this release, which
// might not be able to apply its entries (docs/internals/consensus.md, levels).
inline absl::Status CheckLevelSupported(const raft::Configuration& configuration) {
  if (configuration.level <= raft::kNewestLevel) return absl::OkStatus();
  return absl::FailedPreconditionError(
      Concat("its cluster has reached level ", configuration.level.value(),
             ", and this program knows levels up to ", raft::kNewestLevel.value(),
             ". Start a newer release"));
}

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_FORMAT_H_
