// What an upgrade decides: whose log it takes, and which limits the new cluster has.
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
  // Go on although the directories that are missing may have acknowledged writes that no other has.
  bool accept_loss = false;
  // The new cluster's limits. Those that are not given are the usual ones, or what the data needs.
  std::optional<uint64_t> max_line_bytes;
  std::optional<uint64_t> max_key_bytes;
  std::optional<uint64_t> max_value_bytes;
  std::optional<uint64_t> max_answer_bytes;
};

// Returns the node with the most complete log: the one that an election would choose. `nodes` is
// not empty. FailedPrecondition if they are not of one cluster, or too few to be sure.
absl::StatusOr<const old::Node*> ChooseSource(const std::vector<old::Node>& nodes,
                                              const Options& options,
                                              std::vector<std::string>* warnings);

// FailedPrecondition if a key or a value exceeds the limit that was given, or the highest one.
absl::StatusOr<Limits> ChooseLimits(const old::Node& source, const Keys& keys,
                                    const Options& options);

}  // namespace tidemark::upgrade

#endif  // TIDEMARK_NODE_UPGRADE_PLAN_H_
