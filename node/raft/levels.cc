// Feature levels: which kinds of entries and commands a leader may append
// (docs/internals/consensus.md, levels). A cluster starts at the highest level that all its members
// support. The leader raises the level once all members support a higher one.
#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "node/raft/raft.h"

namespace tidemark::raft {

namespace {

// Returns the lowest feature level at which this kind of entry may be appended. Every cluster needs
// these three kinds, so their level is zero. Individual commands have their own levels, starting at
// kFirstLevel.
FeatureLevel RequiredLevel(const NoOp&) { return {}; }
FeatureLevel RequiredLevel(const ConfigurationEntry&) { return {}; }
FeatureLevel RequiredLevel(const Payload&) { return {}; }

}  // namespace

bool Raft::HasFeatureLevel(FeatureLevel level) const {
  const Configuration* configuration = log_.configuration();
  return configuration == nullptr ? !level : level <= configuration->level;
}

bool Raft::AllowsEntryKind(const Entry& entry) const {
  return std::visit(
      Overloaded{
          [this](const NoOp& entry_body) { return HasFeatureLevel(RequiredLevel(entry_body)); },
          [this](const ConfigurationEntry& entry_body) {
            return HasFeatureLevel(RequiredLevel(entry_body));
          },
          [this](const Payload& entry_body) { return HasFeatureLevel(RequiredLevel(entry_body)); }},
      entry.body);
}

void Raft::OnPeerConnected(PeerInfo peer) {
  TM_ASSERT(!peer.node.id.empty() && peer.node.id != self().id);
  const NodeId id = peer.node.id;
  peer_infos_.insert_or_assign(id, std::move(peer));
}

void Raft::OnPeerDisconnected(const NodeId& peer) {
  const auto peer_info = peer_infos_.find(peer);
  if (peer_info != peer_infos_.end()) peer_info->second.newest_level = FeatureLevel();
  ForgetBootstrapVote(peer);
}

// Returns the highest feature level that `node` is assumed to support when it becomes a member.
// Nodes without addresses exchange no hello messages, and are assumed to run the same program.
FeatureLevel Raft::LevelSupportedBy(const Member& node) const {
  const auto peer_info = peer_infos_.find(node.id);
  if (peer_info != peer_infos_.end() && peer_info->second.node == node) {
    return peer_info->second.newest_level;
  }
  if (node != self() && !options_.peer_address.empty()) return kFirstLevel;
  // A node that runs on stdin and stdout can open data with a higher feature level than its own
  // `newest_level`, so use the higher of the two.
  const Configuration* configuration = log_.configuration();
  return std::max(options_.newest_level,
                  configuration == nullptr ? FeatureLevel() : configuration->level);
}

// Returns whether `node` supports the cluster's feature level, which it must to become a member.
bool Raft::SupportsClusterLevel(const Member& node) const {
  return log_.configuration()->level <= LevelSupportedBy(node);
}

// Returns the highest feature level that every member supports, including learners, which apply the
// same entries. Returns zero if a member is not connected, because it may come back with an older
// release.
FeatureLevel Raft::LevelSupportedByAll(const Configuration& configuration) const {
  FeatureLevel min_level = options_.newest_level;
  for (const ConfiguredMember& member : configuration.members) {
    if (member.node == self()) continue;
    const auto peer_info = peer_infos_.find(member.node.id);
    const bool is_known = peer_info != peer_infos_.end() && peer_info->second.node == member.node;
    min_level = std::min(min_level, is_known ? peer_info->second.newest_level : FeatureLevel());
  }
  return min_level;
}

void Raft::MaybeRaiseLevel() {
  const Configuration& current = *log_.configuration();
  TM_ASSERT(MayChangeConfiguration());
  const FeatureLevel level = LevelSupportedByAll(current);
  if (level <= current.level) return;
  ConfigurationEntry raised_entry{current, {}, {}};
  raised_entry.configuration.level = level;
  Entry entry{{hard_state_.term, log_.last_index().Next()}, std::move(raised_entry)};
  if (!HasSpaceFor(DiskBytes(entry))) return;
  ReportEvent(RaisingFeatureLevel{level});
  AppendAsLeader(std::move(entry));
}

}  // namespace tidemark::raft
