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

// Of identity, log and snapshots. A change to any of them gets the next number.
inline constexpr uint32_t kFormatVersion = 9;
// The oldest that is read as it is. A file that needs nothing newer is written with this number,
// because an older release may have to read it until the cluster's level rises.
inline constexpr uint32_t kOldestFormat = 8;

constexpr bool ReadsFormat(uint32_t version) {
  return version >= kOldestFormat && version <= kFormatVersion;
}

// The format of a snapshot with this configuration.
inline uint32_t FormatOf(const raft::Configuration& configuration) {
  return configuration.level <= raft::kFirstLevel ? kOldestFormat : kFormatVersion;
}

// The format that `node upgrade` converts (node/upgrade). It writes a node's new directory under
// its name with the first suffix, and then gives the old one the second.
inline constexpr uint32_t kUpgradableFormat = 2;
inline constexpr std::string_view kUpgradingSuffix = ".upgrading";
inline constexpr std::string_view kUpgradedSuffix = ".format2";

// FailedPrecondition for a file of format `version`. The message does not name the file.
inline absl::Status OtherFormat(uint32_t version) {
  return absl::FailedPreconditionError(Concat(
      "it has format ", version, ", and this program reads format ", kFormatVersion, ". ",
      version == kUpgradableFormat
          ? Concat("Stop all nodes of its cluster, and convert their directories with `",
                   NameOf(Program::kNode), " upgrade DIR`, where DIR is the value of --data-dir")
          : "Start the program that wrote it"));
}

// FailedPrecondition if this program does not know the level of the cluster that `configuration` is
// of: there may be entries that it cannot apply (docs/internals/consensus.md, levels).
inline absl::Status CheckLevel(const raft::Configuration& configuration) {
  if (configuration.level <= raft::kNewestLevel) return absl::OkStatus();
  return absl::FailedPreconditionError(
      Concat("its cluster has reached level ", configuration.level.value(),
             ", and this program knows levels up to ", raft::kNewestLevel.value(),
             ". Start a newer release"));
}

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_FORMAT_H_
