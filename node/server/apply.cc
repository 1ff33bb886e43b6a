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

std::vector<TargetMember> MembersOf(const raft::Configuration& configuration) {
  std::vector<TargetMember> members;
  for (const raft::ConfiguredMember& member : configuration.members) {
    members.push_back(
        {member.node.id, member.role, member.peer_address, member.client_address, {}});
  }
  return members;
}

// Returns whether `entry` founds a cluster, by a bootstrap or by --force-new-cluster. Only such a
// configuration entry begins a term, and so has the term's random `stamp`.
bool FoundsCluster(const raft::ConfigurationEntry& entry) { return static_cast<bool>(entry.stamp); }

}  // namespace

std::optional<AppliedCommand> ApplyEntry(const raft::Entry& entry, Term prev_term,
                                         kv::StateMachine* machine) {
  using MaybeAppliedCommand = std::optional<AppliedCommand>;
  const Index index = entry.position.index;
  TM_ASSERT(machine->last_applied() < index.value());
  // A term's stamp (its random id) comes from its first entry. A faulty peer may omit the stamped
  // entry or send two: then the term has no stamp, and no session token can name it.
  const bool is_first_of_term = prev_term != entry.position.term;
  const auto begin_term = [&](raft::TermStamp stamp) {
    if (is_first_of_term) {
      machine->BeginTerm(index.value(), entry.position.term.value(), stamp.value());
    }
  };
  return std::visit(
      Overloaded{[&](const raft::Payload& payload) -> MaybeAppliedCommand {
                   MaybeAppliedCommand applied(std::in_place);
                   applied->payload = &payload;
                   kv::DecodeTrustedInto(payload, &applied->command);
                   applied->apply_result = machine->Apply(index.value(), applied->command);
                   return applied;
                 },
                 [&](const raft::NoOp& no_op) -> MaybeAppliedCommand {
                   begin_term(no_op.stamp);
                   return std::nullopt;
                 },
                 [&](const raft::ConfigurationEntry& config_entry) -> MaybeAppliedCommand {
                   begin_term(config_entry.stamp);
                   machine->Configure(index.value(), config_entry.configuration.cluster.value(),
                                      config_entry.configuration.limits);
                   machine->ConfigureMembers(index.value(), MembersOf(config_entry.configuration),
                                             FoundsCluster(config_entry));
                   machine->RaiseLevel(config_entry.configuration.level.value());
                   return std::nullopt;
                 }},
      entry.body);
}

std::optional<AppliedCommand> ApplyLogEntryAt(const raft::Log& log, Index index,
                                              kv::StateMachine* machine) {
  const raft::Entry& entry = *log.At(index);
  TM_ASSERT(entry.position.index == index);
  return ApplyEntry(entry, log.TermAt(index.Prev()), machine);
}

void PrefetchKeys(const kv::StateMachine& machine, size_t count,
                  absl::FunctionRef<const raft::Entry*(size_t)> entry_at) {
  constexpr size_t kMinEntriesToPrefetch = 4;
  if (count < kMinEntriesToPrefetch) return;
  std::array<std::string_view, kPrefetchBatchSize> keys;
  size_t key_count = 0;
  for (size_t i = 0; i < std::min(count, keys.size()); ++i) {
    const auto* const command = std::get_if<raft::Payload>(&entry_at(i)->body);
    if (command != nullptr) keys[key_count++] = kv::KeyOf(*command);
  }
  machine.data().Prefetch({keys.data(), key_count});
}

raft::TermHashes TermHashesOf(const kv::StateMachine* state) {
  raft::TermHashes hashes;
  if (state == nullptr) return hashes;
  for (const kv::TermRun& run : state->history().terms()) {
    hashes.BeginTerm({Term(run.term), Index(run.first_index)}, raft::TermStamp(run.stamp));
  }
  return hashes;
}

}  // namespace tidemark::server
