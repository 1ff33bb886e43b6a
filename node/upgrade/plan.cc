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
absl::Status CheckOneCluster(const std::vector<old::Node>& nodes) {
  for (const old::Node& a : nodes) {
    for (const old::Node& b : nodes) {
      const bool differ = a.configuration.cluster != 0 && b.configuration.cluster != 0 &&
                          a.configuration.cluster != b.configuration.cluster;
      if (!differ && a.identity.node_ids == b.identity.node_ids) continue;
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
bool MeetEveryMajority(const std::vector<old::Node>& nodes, const std::vector<Member>& voters) {
  size_t present = 0;
  for (const old::Node& node : nodes) {
    const bool votes = std::find(voters.begin(), voters.end(), node.identity.owner) != voters.end();
    if (votes && !node.quarantined) ++present;
  }
  return present > 0 && voters.size() - present <= voters.size() / 2;
}

std::string MissingNames(const std::vector<old::Node>& nodes) {
  std::string names;
  for (const NodeId& id : nodes.front().identity.node_ids) {
    const auto is_its = [&](const old::Node& node) { return node.identity.owner.id == id; };
    if (std::none_of(nodes.begin(), nodes.end(), is_its)) {
      ConcatTo(&names, names.empty() ? "" : ", ", id);
    }
  }
  return names;
}

absl::Status Exceeds(std::string_view key, uint64_t bytes, Limit limit, const Limits& limits) {
  return absl::FailedPreconditionError(Concat(
      "key ", OneLine(key, 100), " needs a ", NameOf(limit), " of ", bytes,
      ", and the new cluster would have ", limits.Of(limit), ". ",
      bytes <= kMaxLimits.Of(limit)
          ? "Give a higher limit, or none"
          : "No cluster can have more: delete or shorten it with the release that wrote it"));
}

}  // namespace

absl::StatusOr<const old::Node*> ChooseSource(const std::vector<old::Node>& nodes,
                                              const Options& options,
                                              std::vector<std::string>* warnings) {
  if (absl::Status one = CheckOneCluster(nodes); !one.ok()) return one;
  const auto rank = [](const old::Node& node) {
    return std::tuple(node.last.index && !node.quarantined, node.last);
  };
  const old::Node& source =
      *std::max_element(nodes.begin(), nodes.end(),
                        [&](const old::Node& a, const old::Node& b) { return rank(a) < rank(b); });
  const std::string missing = MissingNames(nodes);
  const bool never_founded = !source.last.index && missing.empty();
  if (!never_founded && !MeetEveryMajority(nodes, source.configuration.voters)) {
    if (!missing.empty() && !options.accept_loss) {
      return absl::FailedPreconditionError(Concat(
          "there is no directory of ", missing,
          ", which may have acknowledged writes that the others lack. Put the directories of "
          "all nodes into one DIR. If they are lost for ever, give --accept-loss"));
    }
    warnings->push_back(
        "the data of a majority is missing or under quarantine: acknowledged writes may be lost");
  }
  for (const old::Node& node : nodes) {
    if (!node.quarantined) continue;
    warnings->push_back(Concat(node.path, " is under quarantine, because its state differed: ",
                               &node == &source ? "no other node has data" : "it is not used"));
  }
  return &source;
}

absl::StatusOr<Limits> ChooseLimits(const old::Node& source, const Keys& keys,
                                    const Options& options) {
  uint64_t longest_sent = source.longest_record;
  uint64_t longest_value = 0;
  for (const auto& [key, value] : keys) {
    longest_value = std::max<uint64_t>(longest_value, value.size());
    // Estimate the longest request. Ignore a list's size: it may have grown by appends, without
    // being sent in one line.
    const size_t sent = key.size() + (value.starts_with('[') ? 0 : value.size());
    longest_sent = std::max<uint64_t>(longest_sent, sent);
  }
  const Limits usual;
  // The old release did not store its --max-line-bytes, so derive it from the segment size.
  const uint64_t old_line = storage::MaxLineBytesFor({.segment_bytes = source.segment_bytes});
  Limits limits;
  limits.line = options.max_line_bytes.value_or(
      longest_sent > usual.line ? std::clamp(old_line, usual.line, kMaxLimits.line) : usual.line);
  limits.key = options.max_key_bytes.value_or(std::max(usual.key, limits.line));
  limits.value = std::max(usual.value, limits.line);
  // The old release had no size limit for lists, so the longest value may exceed the limit. If so,
  // raise the limit enough for that value to grow.
  if (longest_value > limits.value) {
    limits.value = std::min(std::bit_ceil(2 * longest_value), kMaxLimits.value);
  }
  limits.value = options.max_value_bytes.value_or(limits.value);
  limits.answer = options.max_answer_bytes.value_or(
      std::clamp(2 * std::max(limits.line, limits.value), usual.answer, kMaxLimits.answer));
  for (const auto& [key, value] : keys) {
    if (key.size() > limits.key) return Exceeds(key, key.size(), Limit::kKey, limits);
    if (value.size() > limits.value) return Exceeds(key, value.size(), Limit::kValue, limits);
  }
  return limits;
}

}  // namespace tidemark::upgrade
