#include "verification/explore/commands.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_split.h"
#include "common/base/concat.h"
#include "node/kv/commands/command_bytes.h"
#include "node/kv/state_machine.h"
#include "node/server/apply.h"

namespace tidemark::explore {
namespace {

using Kind = protocol::ChangeMember::Kind;

constexpr protocol::LogIndex kWriterId = 2;
constexpr uint64_t kWriterSecret = 5;
constexpr uint64_t kFirstChangeSeq = 100;  // writes have smaller numbers

constexpr std::pair<Kind, const char*> kChangeKindNames[] = {
    {Kind::kAdd, "add"},         {Kind::kRemove, "remove"}, {Kind::kReplace, "replace"},
    {Kind::kPromote, "promote"}, {Kind::kDemote, "demote"},
};

raft::Payload CommandOf(uint64_t seq, protocol::Operation operation) {
  return kv::EncodeCommand({{kWriterId, seq, 0, kWriterSecret}, std::move(operation), false, {}});
}

}  // namespace

raft::Payload RegistrationCommand() {
  return kv::EncodeCommand({{}, protocol::RegisterWriter{"w", 1, 1, kWriterSecret}, false, {}});
}

raft::Payload WriteCommand(uint64_t number) {
  return CommandOf(number, protocol::Write{"1", Concat(number)});
}

raft::Payload ChangeCommand(size_t number, const protocol::ChangeMember& change) {
  return CommandOf(kFirstChangeSeq + number, change);
}

std::optional<protocol::ChangeMember> ParseChange(std::string_view text) {
  const std::vector<std::string> words = absl::StrSplit(std::string(text), ':');
  const auto* const kind = std::ranges::find_if(
      kChangeKindNames, [&](const auto& entry) { return words[0] == entry.second; });
  if (kind == std::end(kChangeKindNames)) return std::nullopt;
  if (words.size() != (kind->first == Kind::kReplace ? 3u : 2u)) return std::nullopt;
  protocol::ChangeMember change{.kind = kind->first, .node = words[1]};
  if (words.size() == 3) change.replacement = words[2];
  return change;
}

std::string TextOf(const protocol::ChangeMember& change) {
  const auto* const kind = std::ranges::find_if(
      kChangeKindNames, [&](const auto& entry) { return change.kind == entry.first; });
  return Concat(kind->second, " ", change.node, change.replacement.empty() ? "" : " by ",
                change.replacement);
}

Membership MembershipIn(const raft::Log& log, Index commit_index) {
  kv::StateMachine machine;
  for (Index i(1); i <= commit_index; i = i.Next()) server::ApplyLogEntryAt(log, i, &machine);
  return machine.membership();
}

safety::TargetMembership TargetMembershipIn(const raft::Log& log, Index commit_index) {
  safety::TargetMembership target_membership;
  std::set<protocol::WriteName> executed_writes;
  for (Index i(1); i <= commit_index; i = i.Next()) {
    const raft::Entry& entry = *log.At(i);
    if (const auto* configuration = ConfigurationIn(entry)) {
      target_membership.ApplyConfiguration(i.value(), *configuration);
    }
    const auto* payload = std::get_if<raft::Payload>(&entry.body);
    if (payload == nullptr || !kv::IsMemberChange(*payload)) continue;
    const protocol::Command command = kv::DecodeTrusted(*payload);
    const bool is_new = executed_writes.insert(command.id.name()).second;
    if (is_new) {
      target_membership.ApplyChange(i.value(), std::get<protocol::ChangeMember>(command.operation));
    }
  }
  return target_membership;
}

}  // namespace tidemark::explore
