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

constexpr protocol::LogIndex kWriter = 2;
constexpr uint64_t kBits = 5;
constexpr uint64_t kFirstChange = 100;  // writes have smaller numbers

constexpr std::pair<Kind, const char*> kKinds[] = {
    {Kind::kAdd, "add"},         {Kind::kRemove, "remove"}, {Kind::kReplace, "replace"},
    {Kind::kPromote, "promote"}, {Kind::kDemote, "demote"},
};

raft::Payload CommandOf(uint64_t seq, protocol::Operation operation) {
  return kv::Encode({{kWriter, seq, 0, kBits}, std::move(operation), false, {}});
}

}  // namespace

raft::Payload Opening() {
  return kv::Encode({{}, protocol::OpenWriter{"w", 1, 1, kBits}, false, {}});
}

raft::Payload WriteCommand(uint64_t number) {
  return CommandOf(number, protocol::Write{"1", Concat(number)});
}

raft::Payload ChangeCommand(size_t number, const protocol::ChangeMember& change) {
  return CommandOf(kFirstChange + number, change);
}

std::optional<protocol::ChangeMember> ParseChange(std::string_view text) {
  const std::vector<std::string> words = absl::StrSplit(std::string(text), ':');
  const auto* const kind = std::find_if(std::begin(kKinds), std::end(kKinds),
                                        [&](const auto& one) { return words[0] == one.second; });
  if (kind == std::end(kKinds)) return std::nullopt;
  if (words.size() != (kind->first == Kind::kReplace ? 3u : 2u)) return std::nullopt;
  protocol::ChangeMember change{.kind = kind->first, .node = words[1]};
  if (words.size() == 3) change.by = words[2];
  return change;
}

std::string TextOf(const protocol::ChangeMember& change) {
  const auto* const kind = std::find_if(std::begin(kKinds), std::end(kKinds),
                                        [&](const auto& one) { return change.kind == one.first; });
  return Concat(kind->second, " ", change.node, change.by.empty() ? "" : " by ", change.by);
}

Membership MembershipIn(const raft::Log& log, Index committed) {
  kv::StateMachine machine;
  for (Index i(1); i <= committed; i = i.Next()) server::ApplyAt(log, i, &machine);
  return machine.membership();
}

safety::WantedMembers WantedIn(const raft::Log& log, Index committed) {
  safety::WantedMembers wanted;
  std::set<protocol::WriteName> executed;
  for (Index i(1); i <= committed; i = i.Next()) {
    const raft::Entry& entry = *log.At(i);
    if (const auto* one = ConfigurationIn(entry)) wanted.Configure(i.value(), *one);
    const auto* payload = std::get_if<raft::Payload>(&entry.body);
    if (payload == nullptr || !kv::ChangesMembers(*payload)) continue;
    const protocol::Command command = kv::CommandIn(*payload);
    const bool is_new = executed.insert(command.id.name()).second;
    if (is_new) wanted.Change(i.value(), std::get<protocol::ChangeMember>(command.operation));
  }
  return wanted;
}

}  // namespace tidemark::explore
