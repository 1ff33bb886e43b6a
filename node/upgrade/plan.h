// The decisions of an upgrade: which node's log to use, and the new cluster's limits.
#ifndef TIDEMARK_NODE_UPGRADE_PLAN_H_
#define TIDEMARK_NODE_UPGRADE_PLAN_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "node/upgrade/old_directory.h"
#include "protocol/limits.h"

namespace tidemark::upgrade {

struct Options {
  // Continue even if the missing directories may hold the only copies of acknowledged writes.
  bool accept_loss = false;
  // The new cluster's limits. An unset limit gets the default, or more if the data needs it.
  std::optional<uint64_t> max_line_bytes;
  std::optional<uint64_t> max_key_bytes;
  std::optional<uint64_t> max_value_bytes;
  std::optional<uint64_t> max_answer_bytes;
};

// Returns the node with the most up-to-date log, preferring nodes that are not quarantined. `nodes`
// must not be empty. Returns FailedPrecondition if the nodes are from different clusters, or if
// missing directories could mean data loss and `accept_loss` is not set.
absl::StatusOr<const old::NodeData*> ChooseSource(const std::vector<old::NodeData>& nodes,
                                                  const Options& options,
                                                  std::vector<std::string>* warnings);

// Returns the new cluster's limits, or FailedPrecondition if a key or value exceeds a given limit
// or the highest possible one.
absl::StatusOr<Limits> ChooseLimits(const old::NodeData& source, const Keys& keys,
                                    const Options& options);

}  // namespace tidemark::upgrade

#endif  // TIDEMARK_NODE_UPGRADE_PLAN_H_
