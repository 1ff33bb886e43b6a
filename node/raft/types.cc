#include "node/raft/types.h"

#include <algorithm>
#include <cstddef>
#include <variant>

#include "common/base/overloaded.h"

namespace tidemark::raft {

namespace {

using Members = std::vector<ConfiguredMember>;

const ConfiguredMember* FindById(const Members& members, const NodeId& id) {
  const auto found = std::ranges::find_if(
      members, [&](const ConfiguredMember& member) { return member.node.id == id; });
  return found == members.end() ? nullptr : &*found;
}

bool ContainsMember(const Members& members, const Member& member) {
  return std::ranges::contains(members, member, &ConfiguredMember::node);
}

size_t BytesOf(const Members& members) {
  size_t total_bytes = 0;
  for (const ConfiguredMember& member : members) {
    total_bytes +=
        32 + member.node.id.size() + member.peer_address.size() + member.client_address.size();
  }
  return total_bytes;
}

size_t BytesOf(const Configuration& configuration) {
  size_t total_bytes = BytesOf(configuration.members);
  if (configuration.former) total_bytes += BytesOf(configuration.former->members);
  if (!configuration.removed) return total_bytes;
  for (const Member& member : configuration.removed->members) total_bytes += 16 + member.id.size();
  return total_bytes;
}

}  // namespace

const ConfiguredMember* Configuration::Find(const NodeId& id) const {
  const ConfiguredMember* found = FindById(members, id);
  return found == nullptr && former ? FindById(former->members, id) : found;
}

bool Configuration::Contains(const Member& member) const {
  return ContainsMember(members, member) || (former && ContainsMember(former->members, member));
}

bool Configuration::HasRemoved(const Member& member) const {
  return removed && std::ranges::contains(removed->members, member);
}

const ConfigurationEntry* ConfigurationIn(const Entry& entry) {
  const auto* body = std::get_if<SharedValue<ConfigurationEntry>>(&entry.body);
  return body == nullptr ? nullptr : &**body;
}

size_t Entry::SizeBytes() const {
  constexpr size_t kHeaderBytes = 24;
  return kHeaderBytes +
         std::visit(Overloaded{[](const NoOp&) { return size_t{0}; },
                               [](const ConfigurationEntry& entry) {
                                 return BytesOf(entry.configuration);
                               },
                               [](const Payload& command) { return command.size(); }},
                    body);
}

// SizeBytes counts the payload exactly, and overestimates each member's size on disk. The constant
// covers the rest of the record and its frame.
uint64_t DiskBytes(const Entry& entry) { return entry.SizeBytes() + 256; }

}  // namespace tidemark::raft
