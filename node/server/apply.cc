#include "node/server/apply.h"

#include <algorithm>
#include <array>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "node/kv/commands/command_bytes.h"

namespace tidemark::server {

namespace {

std::vector<WantedMember> MembersOf(const raft::Configuration& configuration) {
  std::vector<WantedMember> members;
  for (const raft::ConfiguredMember& member : configuration.members) {
    members.push_back(
        {member.node.id, member.role, member.peer_address, member.client_address, {}});
  }
  return members;
}

// Returns whether `entry` founds a cluster, by a bootstrap or by --force-new-cluster. Only such a
// configuration entry begins a term, and so has the term's random `stamp`.
bool Founds(const raft::ConfigurationEntry& entry) { return static_cast<bool>(entry.stamp); }

}  // namespace

std::optional<AppliedCommand> ApplyEntry(const raft::Entry& entry, Term before,
                                         kv::StateMachine* machine) {
  using Applied = std::optional<AppliedCommand>;
  const Index index = entry.at.index;
  TM_ASSERT(machine->last_applied() < index.value());
  // A term's stamp (its random id) comes from its first entry. A faulty peer may omit the stamped
  // entry or send two: then the term has no stamp, and no session token can name it.
  const bool begins = before != entry.at.term;
  const auto begin = [&](raft::Stamp stamp) {
    if (begins) machine->BeginTerm(index.value(), entry.at.term.value(), stamp.value());
  };
  return std::visit(
      Overloaded{[&](const raft::Payload& payload) -> Applied {
                   Applied done(std::in_place);
                   done->payload = &payload;
                   kv::DecodeOwn(payload, &done->command);
                   done->applied = machine->Apply(index.value(), done->command);
                   return done;
                 },
                 [&](const raft::NoOp& start) -> Applied {
                   begin(start.stamp);
                   return std::nullopt;
                 },
                 [&](const raft::ConfigurationEntry& configuration) -> Applied {
                   begin(configuration.stamp);
                   machine->Configure(index.value(), configuration.configuration.cluster.value(),
                                      configuration.configuration.limits);
                   machine->ConfigureMembers(index.value(), MembersOf(configuration.configuration),
                                             Founds(configuration));
                   machine->ReachLevel(configuration.configuration.level.value());
                   return std::nullopt;
                 }},
      entry.body);
}

std::optional<AppliedCommand> ApplyAt(const raft::Log& log, Index index,
                                      kv::StateMachine* machine) {
  const raft::Entry& entry = *log.At(index);
  TM_ASSERT(entry.at.index == index);
  return ApplyEntry(entry, log.TermAt(index.Prev()), machine);
}

void PrefetchKeys(const kv::StateMachine& machine, size_t count,
                  absl::FunctionRef<const raft::Entry*(size_t)> entry_at) {
  constexpr size_t kWorthPrefetching = 4;
  if (count < kWorthPrefetching) return;
  std::array<std::string_view, kPrefetchedEntries> keys;
  size_t found = 0;
  for (size_t i = 0; i < std::min(count, keys.size()); ++i) {
    const auto* const command = std::get_if<raft::Payload>(&entry_at(i)->body);
    if (command != nullptr) keys[found++] = kv::KeyOf(*command);
  }
  machine.data().Prefetch({keys.data(), found});
}

raft::TermHashes HashesOf(const kv::StateMachine* state) {
  raft::TermHashes hashes;
  if (state == nullptr) return hashes;
  for (const kv::TermRun& run : state->history().terms()) {
    hashes.Begin({Term(run.term), Index(run.first)}, raft::Stamp(run.stamp));
  }
  return hashes;
}

}  // namespace tidemark::server
