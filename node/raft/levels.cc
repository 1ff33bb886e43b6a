// Which kinds of entries and commands a leader may append (docs/internals/consensus.md, levels). A
// cluster begins with the highest level that all its members know. Its leader raises the level once
// all run a program that knows a higher one.
#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "node/raft/raft.h"

namespace tidemark::raft {

namespace {

// The level from which on a kind of entry may be appended. No cluster can do without these, so they
// need none. Commands have levels of their own, beginning with the first one.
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

// The highest level that `node` is taken to know when it becomes a member. Where nodes have no
// addresses they send no hellos, and all run the same program.
Level Raft::LevelKnownBy(const Member& node) const {
  const auto info = peer_infos_.find(node.id);
  if (info != peer_infos_.end() && info->second.node == node) return info->second.newest_level;
  if (node != self() && !options_.peer_address.empty()) return kFirstLevel;
  // On stdin, a node opens directories of a higher level than it gives to a cluster.
  const Configuration* configuration = log_.configuration();
  return std::max(options_.newest_level, configuration == nullptr ? Level() : configuration->level);
}

// Whether `node` may become a member: it has to apply what the cluster's level allows.
bool Raft::KnowsLevel(const Member& node) const {
  return log_.configuration()->level <= LevelKnownBy(node);
}

// Returns the highest level that every member knows, learners included, since they apply the same
// entries. Zero if one of them is not connected: it may come back with an older program.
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
  if (!HasRoomFor(RoomFor(entry))) return;
  Report(RaisesLevel{level});
  AppendOwn(std::move(entry));
}

}  // namespace tidemark::raft
