#include "node/upgrade/plan.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <string_view>
#include <tuple>

#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "node/storage/largest_entry.h"

namespace tidemark::upgrade {
namespace {

// Checks that all nodes belong to one cluster. A node with an empty log matches any cluster with
// the same node ids.
absl::Status CheckOneCluster(const std::vector<old::NodeData>& nodes) {
  for (const old::NodeData& a : nodes) {
    for (const old::NodeData& b : nodes) {
      const bool clusters_differ = a.configuration.cluster != 0 && b.configuration.cluster != 0 &&
                                   a.configuration.cluster != b.configuration.cluster;
      if (!clusters_differ && a.identity.node_ids == b.identity.node_ids) continue;
      return absl::FailedPreconditionError(
          Concat(a.path, " and ", b.path,
                 " belong to different clusters. Leave only the directories of one cluster here; "
                 "after --force-new-cluster, that of the node which was started with it"));
    }
  }
  return absl::OkStatus();
}

// Returns whether `nodes` overlap every majority of `voters`, and so hold all acknowledged writes.
// Nodes that lost their data or are quarantined (their state may be wrong) do not count.
bool OverlapsEveryMajority(const std::vector<old::NodeData>& nodes,
                           const std::vector<Member>& voters) {
  size_t present_voter_count = 0;
  for (const old::NodeData& node : nodes) {
    const bool is_voter = std::ranges::contains(voters, node.identity.owner);
    if (is_voter && !node.is_quarantined) ++present_voter_count;
  }
  return present_voter_count > 0 && voters.size() - present_voter_count <= voters.size() / 2;
}

std::string MissingNodeNames(const std::vector<old::NodeData>& nodes) {
  std::string names;
  for (const NodeId& id : nodes.front().identity.node_ids) {
    const auto belongs_to_node = [&](const old::NodeData& node) {
      return node.identity.owner.id == id;
    };
    if (std::ranges::none_of(nodes, belongs_to_node)) {
      ConcatTo(&names, names.empty() ? "" : ", ", id);
    }
  }
  return names;
}

absl::Status LimitExceededError(std::string_view key, uint64_t bytes, Limit limit,
                                const Limits& limits) {
  return absl::FailedPreconditionError(Concat(
      "key ", OneLine(key, 100), " needs a ", NameOf(limit), " of ", bytes,
      ", and the new cluster would have ", limits.BytesFor(limit), ". ",
      bytes <= kMaxLimits.BytesFor(limit)
          ? "Give a higher limit, or none"
          : "No cluster can have more: delete or shorten it with the release that wrote it"));
}

}  // namespace

absl::StatusOr<const old::NodeData*> ChooseSource(const std::vector<old::NodeData>& nodes,
                                                  const Options& options,
                                                  std::vector<std::string>* warnings) {
  if (absl::Status status = CheckOneCluster(nodes); !status.ok()) return status;
  const auto rank = [](const old::NodeData& node) {
    return std::tuple(node.last_entry.index && !node.is_quarantined, node.last_entry);
  };
  const old::NodeData& source = *std::ranges::max_element(
      nodes, [&](const old::NodeData& a, const old::NodeData& b) { return rank(a) < rank(b); });
  const std::string missing_names = MissingNodeNames(nodes);
  const bool was_never_bootstrapped = !source.last_entry.index && missing_names.empty();
  if (!was_never_bootstrapped && !OverlapsEveryMajority(nodes, source.configuration.voters)) {
    if (!missing_names.empty() && !options.accept_loss) {
      return absl::FailedPreconditionError(Concat(
          "there is no directory of ", missing_names,
          ", which may have acknowledged writes that the others lack. Put the directories of "
          "all nodes into one DIR. If they are lost for ever, give --accept-loss"));
    }
    warnings->push_back(
        "the data of a majority is missing or under quarantine: acknowledged writes may be lost");
  }
  for (const old::NodeData& node : nodes) {
    if (!node.is_quarantined) continue;
    warnings->push_back(Concat(node.path, " is under quarantine, because its state differed: ",
                               &node == &source ? "no other node has data" : "it is not used"));
  }
  return &source;
}

absl::StatusOr<Limits> ChooseLimits(const old::NodeData& source, const Keys& keys,
                                    const Options& options) {
  uint64_t longest_request_bytes = source.longest_record_bytes;
  uint64_t longest_value_bytes = 0;
  for (const auto& [key, value] : keys) {
    longest_value_bytes = std::max<uint64_t>(longest_value_bytes, value.size());
    // Estimate the longest request. Ignore a list's size: it may have grown by appends, without
    // being sent in one line.
    const size_t request_bytes = key.size() + (value.starts_with('[') ? 0 : value.size());
    longest_request_bytes = std::max<uint64_t>(longest_request_bytes, request_bytes);
  }
  const Limits defaults;
  // The old release did not store its --max-line-bytes, so derive it from the segment size.
  const uint64_t old_line_bytes = storage::MaxLineBytesFor({.segment_bytes = source.segment_bytes});
  Limits limits;
  limits.line_bytes = options.max_line_bytes.value_or(
      longest_request_bytes > defaults.line_bytes
          ? std::clamp(old_line_bytes, defaults.line_bytes, kMaxLimits.line_bytes)
          : defaults.line_bytes);
  limits.key_bytes =
      options.max_key_bytes.value_or(std::max(defaults.key_bytes, limits.line_bytes));
  limits.value_bytes = std::max(defaults.value_bytes, limits.line_bytes);
  // The old release had no size limit for lists, so the longest value may exceed the limit. If so,
  // raise the limit enough for that value to grow.
  if (longest_value_bytes > limits.value_bytes) {
    limits.value_bytes = std::min(std::bit_ceil(2 * longest_value_bytes), kMaxLimits.value_bytes);
  }
  limits.value_bytes = options.max_value_bytes.value_or(limits.value_bytes);
  limits.answer_bytes = options.max_answer_bytes.value_or(
      std::clamp(2 * std::max(limits.line_bytes, limits.value_bytes), defaults.answer_bytes,
                 kMaxLimits.answer_bytes));
  for (const auto& [key, value] : keys) {
    if (key.size() > limits.key_bytes) {
      return LimitExceededError(key, key.size(), Limit::kKey, limits);
    }
    if (value.size() > limits.value_bytes) {
      return LimitExceededError(key, value.size(), Limit::kValue, limits);
    }
  }
  return limits;
}

}  // namespace tidemark::upgrade
