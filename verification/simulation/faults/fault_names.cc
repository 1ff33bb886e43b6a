#include "verification/simulation/faults/fault_names.h"

#include <iterator>
#include <optional>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/concat.h"
#include "verification/simulation/settings.h"

namespace tidemark::simulation {
namespace {

// In the order of their bits.
constexpr const char* kFaultNames[] = {"loss",
                                       "duplication",
                                       "lateness",
                                       "clogging",
                                       "partition",
                                       "crash",
                                       "wipe",
                                       "pause",
                                       "clock",
                                       "disk",
                                       "limits",
                                       "directed",
                                       "full-disk",
                                       "hung-disk",
                                       "slow-syncs",
                                       "odd-state",
                                       "catch-up",
                                       "full-tail",
                                       "doubled-requests",
                                       "shared-sessions",
                                       "large-values",
                                       "guessed-names",
                                       "restored",
                                       "forced",
                                       "launches",
                                       "rollback",
                                       "transfer",
                                       "members",
                                       "second-cluster",
                                       "rewind",
                                       "slow",
                                       "moves"};
static_assert(std::size(kFaultNames) == kFaultKindCount);

std::optional<uint32_t> FindFaultMask(std::string_view name) {
  if (name == "all") return kAllFaults;
  if (name == "none") return kNoFaults;
  for (size_t i = 0; i < std::size(kFaultNames); ++i) {
    if (name == kFaultNames[i]) return 1u << i;
  }
  return std::nullopt;
}

}  // namespace

std::string FaultNames() { return absl::StrJoin(kFaultNames, ", "); }

absl::StatusOr<uint32_t> ParseFaults(std::string_view text) {
  uint32_t fault_mask = kNoFaults;
  for (const std::string& word : std::vector<std::string>(absl::StrSplit(std::string(text), ','))) {
    const bool is_excluded = !word.empty() && word.front() == '-';
    const std::optional<uint32_t> mask =
        FindFaultMask(std::string_view(word).substr(is_excluded ? 1 : 0));
    if (!mask) {
      return absl::InvalidArgumentError(
          Concat("\"", word, "\" is not a fault; expected all, none, or some of ", FaultNames()));
    }
    fault_mask = is_excluded ? fault_mask & ~*mask : fault_mask | *mask;
  }
  return fault_mask;
}

std::string FormatFaults(uint32_t fault_mask) {
  if (fault_mask == kAllFaults) return "all";
  if (fault_mask == kNoFaults) return "none";
  std::string text;
  for (size_t i = 0; i < std::size(kFaultNames); ++i) {
    if ((fault_mask & 1u << i) != 0) ConcatTo(&text, text.empty() ? "" : ",", kFaultNames[i]);
  }
  return text;
}

std::string FormatFaultCounts(const std::array<uint64_t, kFaultKindCount>& fault_counts) {
  std::string text;
  for (size_t i = 0; i < std::size(kFaultNames); ++i) {
    if (fault_counts[i] == 0) continue;
    ConcatTo(&text, text.empty() ? "" : ", ", fault_counts[i], " ", kFaultNames[i]);
  }
  return text;
}

}  // namespace tidemark::simulation
