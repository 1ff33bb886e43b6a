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
Level LevelOf(const NoOp&) { return {}; }
Level LevelOf(const ConfigurationEntry&) { return {}; }
Level LevelOf(const Payload&) { return {}; }

}  // namespace

bool Raft::Allows(Level level) const {
  const Configuration* configuration = log_.configuration();
  return configuration == nullptr ? !level : level <= configuration->level;
}

bool Raft::AllowsKind(const Entry& entry) const {
  return std::visit(
      Overloaded{[this](const NoOp& one) { return Allows(LevelOf(one)); },
                 [this](const ConfigurationEntry& one) { return Allows(LevelOf(one)); },
                 [this](const Payload& one) { return Allows(LevelOf(one)); }},
      entry.body);
}

void Raft::Connected(PeerInfo peer) {
  TM_ASSERT(!peer.node.id.empty() && peer.node.id != self().id);
  const NodeId id = peer.node.id;
  peer_infos_.insert_or_assign(id, std::move(peer));
}

void Raft::Disconnected(const NodeId& peer) {
  const auto info = peer_infos_.find(peer);
  if (info != peer_infos_.end()) info->second.newest_level = Level();
  ForgetBootstrapVote(peer);
}

// Returns the highest feature level that `node` is assumed to support when it becomes a member.
// Nodes without addresses exchange no hello messages, and are assumed to run the same program.
Level Raft::LevelKnownBy(const Member& node) const {
  const auto info = peer_infos_.find(node.id);
  if (info != peer_infos_.end() && info->second.node == node) return info->second.newest_level;
  if (node != self() && !options_.peer_address.empty()) return kFirstLevel;
  // A node that runs on stdin and stdout can open data with a higher feature level than its own
  // `newest_level`, so use the higher of the two.
  const Configuration* configuration = log_.configuration();
  return std::max(options_.newest_level, configuration == nullptr ? Level() : configuration->level);
}

// Returns whether `node` supports the cluster's feature level, which it must to become a member.
bool Raft::KnowsLevel(const Member& node) const {
  return log_.configuration()->level <= LevelKnownBy(node);
}

// Returns the highest feature level that every member supports, including learners, which apply the
// same entries. Returns zero if a member is not connected, because it may come back with an older
// release.
Level Raft::LevelOfAll(const Configuration& configuration) const {
  Level of_all = options_.newest_level;
  for (const ConfiguredMember& member : configuration.members) {
    if (member.node == self()) continue;
    const auto info = peer_infos_.find(member.node.id);
    const bool known = info != peer_infos_.end() && info->second.node == member.node;
    of_all = std::min(of_all, known ? info->second.newest_level : Level());
  }
  return of_all;
}

void Raft::RaiseLevel() {
  const Configuration& now = *log_.configuration();
  TM_ASSERT(MayChangeConfiguration());
  const Level level = LevelOfAll(now);
  if (level <= now.level) return;
  ConfigurationEntry raised{now, {}, {}};
  raised.configuration.level = level;
  Entry entry{{hard_state_.term, log_.last_index().Next()}, std::move(raised)};
  if (!HasSpaceFor(DiskBytes(entry))) return;
  Report(RaisesLevel{level});
  AppendOwn(std::move(entry));
}

}  // namespace tidemark::raft
